"""Selects the conditions of a promise that a passing check should evaluate, and makes them report when it does.

Code that only describes a violation never runs in a correct design, so it is left out.
"""

import ast
from collections.abc import Iterator, Sequence

from everyway.inspection.source import SourceFile

from .instrumentation import call_recorder
from .recorders import Site

_EXITS = (ast.Return, ast.Assert, ast.Raise, ast.Continue, ast.Break)


def instrument_promises(source: SourceFile) -> ast.Module:
    """Rewrite a file so that each function reports its conditions when it is called, and each one that it reaches."""
    tree = source.parse()
    _ConditionMarker(source.name).visit(tree)
    return ast.fix_missing_locations(tree)


class _ConditionMarker(ast.NodeTransformer):
    """Inserts calls of ``expect`` and ``reach``. Both return None, so ``reach(...) or x`` has the value of ``x``."""

    def __init__(self, file: str) -> None:
        self._file = file
        self._sites: dict[ast.expr, Site] = {}

    def visit(self, node: ast.AST) -> ast.AST:
        if isinstance(node, (ast.FunctionDef, ast.Lambda)):
            self._mark_function(node)
            return node
        self.generic_visit(node)
        if isinstance(node, ast.expr) and node in self._sites:
            return _preceded_by(call_recorder("reach", self._sites[node]), node)
        return node

    def _mark_function(self, function: ast.FunctionDef | ast.Lambda) -> None:
        body: Sequence[ast.stmt] = (
            function.body if isinstance(function.body, list) else [ast.Return(function.body)]
        )
        sites = {node: (self._file, node.lineno, ast.unparse(node)) for node in _conditions(body)}
        self._sites.update(sites)
        self.generic_visit(function)
        entry = call_recorder("expect", tuple(sites.values()))
        if isinstance(function, ast.Lambda):
            function.body = _preceded_by(entry, function.body)
        else:
            function.body.insert(0, ast.copy_location(ast.Expr(entry), function.body[0]))


def _preceded_by(call: ast.Call, expression: ast.expr) -> ast.expr:
    return ast.copy_location(ast.BoolOp(ast.Or(), [call, expression]), expression)


def _conditions(body: Sequence[ast.stmt]) -> Iterator[ast.expr]:
    """Yield the expressions that a function tests, returns or counts."""
    assigned: dict[str, ast.expr] = {}
    for node in _deciding_code(body):
        match node:
            case ast.If(test) | ast.IfExp(test) | ast.Assert(test) | ast.Return(ast.expr() as test):
                yield from _operands(test)
            case ast.comprehension(ifs=tests):
                for test in tests:
                    yield from _operands(test)
            case ast.Call(ast.Name("all" | "any"), [ast.GeneratorExp(element) | ast.ListComp(element)]):
                yield from _operands(element)
            case ast.Assign([ast.Name(name)], value):
                assigned[name] = value
            case ast.Compare(ast.Call(ast.Name("len" | "sum"), [counted]), [ast.LtE() | ast.Gt()], [limit]):
                # "At most one leader" says nothing if there never is one. A list of offenders should stay empty.
                must_be_empty = isinstance(limit, ast.Constant) and limit.value == 0
                items = assigned.get(counted.id) if isinstance(counted, ast.Name) else counted
                if isinstance(items, (ast.ListComp, ast.SetComp, ast.GeneratorExp)) and not must_be_empty:
                    yield items.elt


def _operands(test: ast.expr) -> Iterator[ast.expr]:
    """Yield the parts of an expression that a short circuit can skip."""
    match test:
        case ast.BoolOp(values=values):
            for value in values:
                yield from _operands(value)
        case ast.UnaryOp(ast.Not(), operand):
            yield from _operands(operand)
        case ast.IfExp(body=if_true, orelse=if_false):
            yield from _operands(if_true)
            yield from _operands(if_false)
        case _ if not _is_fixed_answer(test) and not isinstance(test, ast.Lambda):
            yield test


def _deciding_code(nodes: Sequence[object]) -> Iterator[ast.AST]:
    """Walk a block or other sibling nodes, without nested functions and the code that words a fixed answer."""
    kept = [node for node in nodes if isinstance(node, ast.AST)]
    if kept and isinstance(kept[-1], ast.stmt) and _is_fixed_answer(kept[-1]):
        answer = kept.pop()
        while kept and not _may_avoid(kept[-1], answer):
            kept.pop()
    for node in kept:
        if isinstance(node, (ast.FunctionDef, ast.Lambda)) or _is_fixed_answer(node):
            continue
        yield node
        for name, value in ast.iter_fields(node):
            if name != "msg":  # the message of an assert
                yield from _deciding_code(value if isinstance(value, list) else [value])


def _may_avoid(statement: ast.AST, answer: ast.AST) -> bool:
    """Return whether a statement may lead to another verdict than the fixed answer that follows it."""
    exits = [node for node in ast.walk(statement) if isinstance(node, _EXITS)]
    return any(not (_is_failure(node) and _is_failure(answer)) for node in exits)


def _is_fixed_answer(node: ast.AST) -> bool:
    """Return whether code gives the same verdict in every state."""
    value = node.value if isinstance(node, ast.Return) else node
    return value is None or isinstance(value, ast.Constant) or _is_failure(value)


def _is_failure(node: ast.AST | None) -> bool:
    """Return whether code raises, or gives the reason for a violation: a text or ``broken(...)``."""
    match node:
        case ast.Constant(str()) | ast.JoinedStr() | ast.Raise():
            return True
        case ast.Call(ast.Name("broken") | ast.Attribute(attr="broken" | "format" | "join")):
            return True
        case ast.Return(value) | ast.BinOp(value, ast.Add() | ast.Mod()):
            return _is_failure(value)
        case ast.IfExp(body=if_true, orelse=if_false):
            return _is_failure(if_true) and _is_failure(if_false)
    return False
