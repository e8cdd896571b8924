"""Instruments a model's functions, so that loops over a split variable pass their conditions to ``hooks.py``.

``[f(m) for m in now.msgs if m.kind == "vote"]`` becomes
``[f(m) for m in select(now.msgs, lambda m: m.kind == "vote") if m.kind == "vote"]``. The original conditions stay. A
function without source is left as it is; its loops then read every element.
"""

import ast
import copy
from collections.abc import Iterable, Iterator, Sequence
from types import CodeType, FunctionType
from typing import Any

from everyway.inspection.source import SourceFile, recompile

from . import hooks

HOOKS = "__everyway_elements__"
"""The global name under which instrumented code finds ``hooks.py``."""
_ELEMENT = "__everyway_element__"
_READ_ONLY_BUILTINS = frozenset({"isinstance", "len", "type", "abs", "min", "max", "any", "all", "sum"})
_CONVERSIONS = frozenset({"sorted", "list", "tuple", "set"})
_CALLING_HOOKS = frozenset({"apply", "freeze", "listed", "composed", "extended"})
_SET_OPERATORS = (ast.BitOr, ast.BitAnd, ast.Sub)

Comprehension = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


class Instrumentation:
    """A context in which some functions run their instrumented code."""

    def __init__(self, functions: Iterable[FunctionType]) -> None:
        self._swaps: list[tuple[FunctionType, CodeType, CodeType]] = []
        for function in functions:
            code = function.__code__
            new = recompile(code, _instrument)
            if new is not None and new != code:
                function.__globals__[HOOKS] = hooks
                self._swaps.append((function, code, new))

    def __enter__(self) -> None:
        for function, _, code in self._swaps:
            function.__code__ = code

    def __exit__(self, *exception: object) -> None:
        for function, code, _ in self._swaps:
            function.__code__ = code


def _instrument(source: SourceFile) -> ast.Module:
    tree = source.parse()
    _Rewriter().visit(tree)
    return ast.fix_missing_locations(tree)


class _Rewriter(ast.NodeTransformer):
    def __init__(self) -> None:
        self._leaked: set[str] = set()
        """The names that the current function reads outside of the loops that bind them."""

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        outer, self._leaked = self._leaked, self._leaked | set(_reads_outside_loops(node))
        self.generic_visit(node)
        self._leaked = outer
        return node

    def visit_comprehension(self, node: ast.comprehension) -> ast.AST:
        self.generic_visit(node)
        node.iter = _keep_view(node.iter)
        return node

    def visit_For(self, node: ast.For) -> ast.AST:
        self.generic_visit(node)
        node.iter = _keep_view(node.iter)
        conditions = _guards(node.body)
        # Skipping an element changes the loop variable's last value, so that must not be used afterwards.
        if conditions and _can_copy(*conditions) and not _names(node.target) & self._leaked:
            loop = ast.comprehension(node.target, node.iter, conditions, 0)
            if all(isinstance(one, (ast.Name, ast.Tuple, ast.expr_context)) for one in ast.walk(node.target)):
                node.iter = _hook("select", node.iter, node.iter, *_filter([loop]))
        return node

    def _filter_loops(self, node: Comprehension, last: ast.expr | None = None) -> ast.AST:
        """Filter each loop of a comprehension whose parts have been visited; ``last`` is one more condition."""
        if _can_copy(node) and not any(loop.is_async for loop in node.generators):
            for at, loop in enumerate(node.generators):
                if last is not None or any(later.ifs for later in node.generators[at:]):
                    loop.iter = _hook("select", loop.iter, loop.iter, *_filter(node.generators[at:], last))
        return node

    def visit(self, node: ast.AST) -> Any:
        visited = super().visit(node)
        return self._filter_loops(node) if isinstance(node, Comprehension) else visited

    def visit_Call(self, node: ast.Call) -> ast.AST:
        name = getattr(node.func, "id", None) or getattr(node.func, "attr", None)
        if len(node.args) != 1 or node.keywords or isinstance(argument := node.args[0], ast.Starred):
            return self.generic_visit(node)
        if name == "pick" and (conversion := _as_conversion(argument)):
            node.func = _hook("composed", node, self.visit(node.func), conversion.func)
            node.args = [argument := conversion.args[0]]
        if name in ("len", "frozenset", "pick", "sum") and (kind := _filtering_kind(argument)):
            return self._apply(self.visit(node.func), argument, kind)
        if (
            name in ("any", "all", "sum")
            and isinstance(node.func, ast.Name)
            and isinstance(argument, (ast.GeneratorExp, ast.ListComp))
        ):
            self.generic_visit(argument)
            self._filter_loops(argument, _contributes(name, argument.elt))
            return node
        self.generic_visit(node)
        if name == "frozenset" and (extended := _extend_view(node)):
            return extended
        if name == "frozenset":
            return _hook("freeze", node, node.func, *node.args)
        if name in ("type", "id"):
            node.args = [_hook("concrete", node, *node.args)]
        return node

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        if not isinstance(node.op, _SET_OPERATORS) or isinstance(node.right, (ast.Constant, ast.Set)):
            return self.generic_visit(node)
        node.left, node.right = (
            self.visit(node.left),
            _hook("right_operand", node.right, self._operand(node.right)),
        )
        return node

    def visit_AugAssign(self, node: ast.AugAssign) -> ast.AST:
        if not isinstance(node.op, _SET_OPERATORS) or isinstance(node.target, ast.Name):
            return self.generic_visit(node)
        node.target, node.value = self.visit(node.target), self._operand(node.value)
        return node

    def _operand(self, node: ast.expr) -> Any:
        if isinstance(node, ast.SetComp) and _filtering_kind(node) == "collection":
            return self._apply(_name_in_hooks("keep"), node, "collection")
        return self.visit(node)

    def _apply(self, function: ast.expr, node: Any, kind: str) -> ast.expr:
        self.generic_visit(node)
        [loop] = node.generators
        items, accepts = loop.iter, _filter([loop])
        loop.iter = ast.Name(_ELEMENT, ast.Load())
        return _hook("apply", node, function, items, *accepts, ast.Constant(kind), _lambda(_ELEMENT, node))


def _as_conversion(node: ast.expr) -> ast.Call | None:
    """Return an expression if it is a call such as ``sorted(items)``."""
    if not isinstance(node, ast.Call) or getattr(node.func, "id", None) not in _CONVERSIONS:
        return None
    return None if len(node.args) != 1 or node.keywords or isinstance(node.args[0], ast.Starred) else node


def _keep_view(items: ast.expr) -> ast.expr:
    """Rewrite what a loop iterates over, so that a conversion such as ``sorted`` does not read a view."""
    call = _as_conversion(items)
    return items if call is None else _hook("listed", call, call.func, *call.args)


def _extend_view(node: ast.Call) -> ast.expr | None:
    """Rewrite ``frozenset({*items, ...})``, so that it does not read a view; None for any other argument."""
    [display] = node.args
    if not isinstance(display, (ast.Set, ast.List, ast.Tuple)) or not _can_copy(display):
        return None
    if not display.elts or not isinstance(first := display.elts[0], ast.Starred):
        return None
    items, first.value = first.value, ast.Name(_ELEMENT, ast.Load())
    more = ast.List(copy.deepcopy(display.elts[1:]), ast.Load())
    no_arguments = ast.arguments([], [], None, [], [], None, [])
    return _hook(
        "extended", node, node.func, items, ast.Lambda(no_arguments, more), _lambda(_ELEMENT, display)
    )


def _filtering_kind(node: ast.expr) -> str:
    """Return the ``kind`` for ``hooks.apply`` if an expression is a comprehension that only filters; else ""."""
    if not isinstance(node, (ast.ListComp, ast.SetComp, ast.GeneratorExp)) or not _can_copy(node):
        return ""
    loop, *others = node.generators
    if others or loop.is_async:
        return ""
    if isinstance(node.elt, ast.Name) and isinstance(loop.target, ast.Name) and node.elt.id == loop.target.id:
        return "generator" if isinstance(node, ast.GeneratorExp) else "collection"
    return "ones" if ast.unparse(node.elt) == "1" and not isinstance(node, ast.SetComp) else ""


def _contributes(name: str, element: ast.expr) -> ast.expr:
    """Return the condition under which an item can affect the result of ``any``, ``all`` or ``sum``."""
    is_shadowed = ast.Compare(ast.Name(name, ast.Load()), [ast.IsNot()], [_name_in_hooks(name.upper())])
    matters = {
        "any": element,
        "all": ast.UnaryOp(ast.Not(), element),
        "sum": ast.Compare(element, [ast.IsNot()], [ast.Constant(False)]),
    }
    return ast.BoolOp(ast.Or(), [is_shadowed, matters[name]])


def _guards(body: Sequence[ast.stmt]) -> list[ast.expr]:
    """Return the conditions without which a loop's body does nothing."""
    first, *rest = body
    if not isinstance(first, ast.If):
        return []
    if not first.orelse and rest and [type(one) for one in first.body] == [ast.Continue]:
        return [ast.UnaryOp(ast.Not(), first.test), *_guards(rest)]
    if rest:
        return []
    if not first.orelse:
        return [first.test, *_guards(first.body)]
    others = _guards(first.orelse)
    return [ast.BoolOp(ast.Or(), [first.test, others[0]])] if others else []


def _filter(loops: Sequence[ast.comprehension], last: ast.expr | None = None) -> tuple[ast.expr, ast.expr]:
    """Return a function that says whether an element of the first loop can pass all conditions, and ``makes_calls``."""
    first, *inner = loops = copy.deepcopy(loops)
    if last is not None:
        loops[-1].ifs.append(copy.deepcopy(last))
    if not inner and isinstance(first.target, ast.Name):
        function = _lambda(
            first.target.id, ast.BoolOp(ast.And(), [ast.Constant(True), *first.ifs, ast.Constant(True)])
        )
    else:
        first.iter = ast.Tuple([ast.Name(_ELEMENT, ast.Load())], ast.Load())
        for loop in inner:
            loop.iter = ast.Call(_name_in_hooks("possible"), [loop.iter], [])
        passes = ast.GeneratorExp(ast.Constant(True), list(loops))
        function = _lambda(_ELEMENT, ast.Call(_name_in_hooks("ANY"), [passes], []))
    callees = [node.func for node in ast.walk(function) if isinstance(node, ast.Call)]
    makes_calls = any(
        getattr(callee, "id", None) not in _READ_ONLY_BUILTINS and not ast.unparse(callee).startswith(HOOKS)
        for callee in callees
    ) or any(isinstance(node, ast.Attribute) and node.attr in _CALLING_HOOKS for node in callees)
    return function, ast.Constant(makes_calls)


def _can_copy(*nodes: ast.AST) -> bool:
    """Return whether some expressions mean the same inside a lambda."""
    binding = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)
    return not any(isinstance(part, binding) for node in nodes for part in ast.walk(node))


def _names(node: ast.AST) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def _reads_outside_loops(node: ast.AST, bound: frozenset[str] = frozenset()) -> Iterator[str]:
    """Yield the names that are read where no enclosing loop binds them."""
    if isinstance(node, ast.Name) and node.id not in bound and not isinstance(node.ctx, ast.Store):
        yield node.id
    if isinstance(node, ast.AugAssign):
        yield from _names(node.target) - bound
    if isinstance(node, (ast.Lambda, ast.FunctionDef)):  # it may be called after the loop has moved on
        bound = frozenset(argument.arg for argument in node.args.args) if bound else bound
    if isinstance(node, Comprehension):
        yield from _reads_outside_loops(node.generators[0].iter, bound)
        bound = bound.union(*(_names(loop.target) for loop in node.generators))
    for child in ast.iter_child_nodes(node):
        is_in_loop = isinstance(node, ast.For) and child in node.body
        yield from _reads_outside_loops(child, bound | _names(node.target) if is_in_loop else bound)  # type: ignore[attr-defined]


def _lambda(name: str, body: ast.expr) -> ast.expr:
    return ast.Lambda(ast.arguments([], [ast.arg(name)], None, [], [], None, []), body)


def _name_in_hooks(name: str) -> ast.expr:
    return ast.Attribute(ast.Name(HOOKS, ast.Load()), name, ast.Load())


def _hook(name: str, place: ast.AST, *arguments: ast.expr) -> ast.expr:
    return ast.copy_location(ast.Call(_name_in_hooks(name), list(arguments), []), place)
