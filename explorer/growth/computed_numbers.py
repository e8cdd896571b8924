"""Records the numbers that a model's code computes or compares, such as the value of ``PAGES * ROWS``."""

import ast
import sys
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from numbers import Real
from types import FunctionType
from typing import NamedTuple

from everyway.inspection.source import SourceFile, recompiled
from everyway.language.semantics.bound import size_of

MAX_THRESHOLDS = 4
"""An expression may have this many fixed values, as for different nodes. One with more values follows a counter."""
_HOOKS = "__everyway_numbers__"
"""The global variable through which instrumented functions call this module."""
_sizes: ContextVar[dict[tuple[str, bool], set[float]] | None] = ContextVar("sizes", default=None)


class ComputedNumbers(NamedTuple):
    """One number for each recorded expression."""

    values: list[float]
    divisors: list[float]


def computed_numbers(functions: Iterable[FunctionType], run: Callable[[], None]) -> ComputedNumbers:
    """Return a number for each operation, divisor and side of a comparison that some functions evaluate during ``run``.

    That is its largest value. If it follows a counter, as ``2 ** attempt`` does, it is the smallest one, because no run
    can outlast a number that grows with it. Functions without source code contribute nothing.
    """
    by_expression: dict[tuple[str, bool], set[float]] = defaultdict(set)
    token = _sizes.set(by_expression)
    try:
        with recompiled(functions, _instrument, {_HOOKS: sys.modules[__name__]}):
            run()
    finally:
        _sizes.reset(token)
    found = ComputedNumbers([], [])
    for (_, is_divisor), sizes in by_expression.items():
        numbers = found.divisors if is_divisor else found.values
        numbers.append(max(sizes) if len(sizes) <= MAX_THRESHOLDS else min(sizes))
    return found


def record(value: object, expression: str, is_divisor: bool) -> object:
    """Record the value of an expression if it is a number, and return it. Instrumented code calls this."""
    if isinstance(value, Real) and (sizes := _sizes.get()) is not None:
        sizes[expression, is_divisor].add(size_of(value))
    return value


def _instrument(source: SourceFile) -> ast.Module:
    tree = source.parse()
    _NumberInstrumenter(source.name).visit(tree)
    return ast.fix_missing_locations(tree)


class _NumberInstrumenter(ast.NodeTransformer):
    """Wraps binary operations, divisors and the sides of comparisons in calls of ``record``."""

    def __init__(self, file: str) -> None:
        self._file = file
        self._count = 0

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        self.generic_visit(node)
        if isinstance(node.op, ast.Div | ast.FloorDiv):
            node.right = self._recorded(node.right, is_divisor=True)
        return self._recorded(node)

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        match node:
            case ast.Call(ast.Name("divmod"), [_, divisor]) if not isinstance(divisor, ast.Starred):
                node.args[1] = self._recorded(divisor, is_divisor=True)
        return node

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        self.generic_visit(node)
        node.left = self._recorded(node.left)
        node.comparators = [self._recorded(side) for side in node.comparators]
        return node

    def visit_MatchValue(self, node: ast.MatchValue) -> ast.AST:
        return node  # a pattern cannot contain a call

    def _recorded(self, node: ast.expr, *, is_divisor: bool = False) -> ast.expr:
        self._count += 1
        function = ast.Attribute(ast.Name(_HOOKS, ast.Load()), record.__name__, ast.Load())
        expression = ast.Constant(f"{self._file}:{self._count}")
        return ast.copy_location(ast.Call(function, [node, expression, ast.Constant(is_divisor)], []), node)
