"""Finds the condition that decided a predicate's result and its values, as pytest does for a failed ``assert``.

The predicate is called once more under a trace function, which captures its local variables when it returns. The
returned expression is then taken apart, and its operands are evaluated again; predicates are pure, so this is safe.
This runs only when a counterexample is replayed, and any failure in it results in no description.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import sys
from collections.abc import Callable, Sequence
from types import FrameType
from typing import Any

from everyway.invariants.quantified import Quantified
from everyway.language.naming import enumerated, shown
from everyway.language.node import Node
from everyway.language.shared import State
from everyway.language.world import World

MAX_VALUE_CHARS = 80
MAX_CONDITIONS = 3
"""The maximum number of conditions listed for one ``and``, ``or``, ``all`` or ``any``."""
MAX_CALL_DEPTH = 4
"""The maximum depth to which helper functions are followed."""
_REDUCERS = (len, sum, min, max)
"""Functions whose argument is shown beside their result."""

Scope = dict[str, Any]


def describe_comparison(predicate: Callable[..., Any], arguments: Sequence[Any]) -> str:
    """Return e.g. "new == last failed: new = 0, last = 1"; an empty string if the predicate cannot be analysed."""
    try:
        if isinstance(predicate, Quantified):
            part = next(part for part in predicate.parts(arguments[0]) if part(arguments[0]) is not True)
            predicate, arguments = part.relation, [arguments[0][name] for name in part.names]
        return _describe_call(predicate, arguments, 0)
    except Exception:  # the verdict is already confirmed, and must be reported even without this detail
        return ""


def _describe_call(function: Callable[..., Any], arguments: Sequence[Any], depth: int) -> str:
    code = function.__code__
    scope: Scope = {}
    offsets: list[int] = []

    def trace(frame: FrameType, event: str, _: Any) -> Any:
        if frame.f_code is not code:
            return None
        frame.f_trace_opcodes = True
        if event == "return":
            scope.update({**frame.f_globals, **frame.f_locals})
        if event in ("line", "opcode", "return"):
            offsets.append(frame.f_lasti)
        return trace

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        function(*arguments)
    finally:
        sys.settrace(previous)
    positions = list(code.co_positions())
    tree = ast.parse("".join(linecache.getlines(code.co_filename, scope)))
    expression = _deciding_expression(tree, code.co_name, [positions[offset // 2] for offset in offsets])
    return "" if expression is None else _describe(expression, scope, depth)


def _deciding_expression(tree: ast.AST, name: str, executed: Sequence[tuple[Any, ...]]) -> ast.expr | None:
    """Return the expression that a function returned; for ``return False``, the test of the ``if`` around it."""
    spans = [span for span in executed if None not in span and span[2:] != (0, 0)]

    def contains(node: Any, span: tuple[Any, ...]) -> bool:
        starts_before = (node.lineno, node.col_offset) <= (span[0], span[2])
        return starts_before and (span[1], span[3]) <= (node.end_lineno, node.end_col_offset)

    if name == "<lambda>":
        lambdas = [node for node in ast.walk(tree) if isinstance(node, ast.Lambda)]
        return [node for node in lambdas if all(contains(node, span) for span in spans)][-1].body
    statement = [
        node for node in ast.walk(tree) if isinstance(node, ast.Return) and contains(node, spans[-1])
    ][-1]
    if not isinstance(statement.value, ast.Constant):
        return statement.value
    tests = (node.test for node in ast.walk(tree) if isinstance(node, ast.If) and node.body == [statement])
    return next(tests, None)


def _evaluate(expression: ast.expr, scope: Scope) -> Any:
    return eval(compile(ast.unparse(expression), "<predicate>", "eval"), scope)


def _describe(expression: ast.expr, scope: Scope, depth: int) -> str:
    """Describe the innermost conditions that decide the truth value of an expression."""
    is_true = bool(_evaluate(expression, scope))
    match expression:
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return _describe(operand, scope, depth)
        case ast.IfExp(test=test, body=body, orelse=orelse):
            return _describe(body if _evaluate(test, scope) else orelse, scope, depth)
        case ast.BoolOp(op=op, values=values):
            if isinstance(op, ast.Or) == is_true:  # short-circuited by one operand
                values = [next(value for value in values if bool(_evaluate(value, scope)) == is_true)]
            return _join([_describe(value, scope, depth) for value in values])
        case ast.Call(
            func=ast.Name(id="all" | "any" as name), args=[ast.GeneratorExp() | ast.ListComp() as loop]
        ):
            scopes = _iterations(loop.generators, scope)
            if (name == "any") == is_true:  # decided by one element
                scopes = [next(one for one in scopes if bool(_evaluate(loop.elt, one)) == is_true)]
            if scopes:
                return _join([_describe(loop.elt, one, depth) for one in scopes])
        case ast.Call(func=func, args=args, keywords=[]) if depth < MAX_CALL_DEPTH:
            helper = _evaluate(func, scope)
            if inspect.isfunction(helper):
                arguments = _evaluate(ast.List(args, ast.Load()), scope)
                if description := _describe_call(helper, arguments, depth + 1):
                    return description
        case ast.Compare(left=left, comparators=comparators):
            operands = [text for operand in (left, *comparators) for text in _values(operand, scope)]
            outcome = f"{_source(expression, scope)} {'is true' if is_true else 'failed'}"
            return f"{outcome}: {', '.join(dict.fromkeys(operands))}" if operands else outcome
    return ", ".join(_values(expression, scope))


def _iterations(generators: Sequence[ast.comprehension], scope: Scope) -> list[Scope]:
    """Return the scope of each iteration of a comprehension."""
    targets = (node for generator in generators for node in ast.walk(generator.target))
    names = ", ".join(f"{node.id!r}: {node.id}" for node in targets if isinstance(node, ast.Name))
    bindings = ast.ListComp(ast.parse(f"{{{names}}}", mode="eval").body, list(generators))
    return [scope | one for one in _evaluate(bindings, scope)]


def _join(conditions: Sequence[str]) -> str:
    distinct = list(dict.fromkeys(filter(None, conditions)))
    more = [f"and {len(distinct) - MAX_CONDITIONS} more"] if len(distinct) > MAX_CONDITIONS else []
    return "; ".join([*distinct[:MAX_CONDITIONS], *more])


def _values(operand: ast.expr, scope: Scope) -> list[str]:
    """Return "source = value" for an operand and for the values that it is computed from; nothing for a constant."""
    if not any(isinstance(node, ast.Name) and not node.id.isupper() for node in ast.walk(operand)):
        return []
    if isinstance(operand, ast.Attribute) and operand.attr.isupper():  # an enum member
        return []
    value = _evaluate(operand, scope)
    text = shown(tuple(value) if isinstance(value, list) else value)
    text = text if len(text) <= MAX_VALUE_CHARS else f"{text[: MAX_VALUE_CHARS - 1]}…"
    found = [f"{_source(operand, scope)} = {text}"]
    match operand:
        case ast.BinOp(left=left, right=right):
            found += _values(left, scope) + _values(right, scope)
        case ast.Call(func=func, args=[argument]) if _evaluate(func, scope) in _REDUCERS:
            items = enumerated(sorted(shown(item) for item in _evaluate(argument, scope))[:8])
            found[0] += f" ({items})" if items else ""
    return found


def _source(expression: ast.expr, scope: Scope) -> str:
    """Return an expression's source, with nodes called by their ids and the state's name left out."""
    states = [name for name, value in scope.items() if isinstance(value, (World, State))]
    only_state = states[0] if len(states) == 1 else None

    def is_state(node: ast.expr) -> bool:
        return isinstance(node, ast.Name) and node.id == only_state

    class Simplify(ast.NodeTransformer):
        def visit_Name(self, node: ast.Name) -> ast.expr:
            value = scope.get(node.id)
            return ast.Name(value.id) if isinstance(value, Node) and node.id not in bound else node

        def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
            return ast.Name(node.attr) if is_state(node.value) else self.generic_visit(node)

        def visit_Subscript(self, node: ast.Subscript) -> ast.AST:
            if is_state(node.value) and isinstance(node.slice, ast.Constant):
                return ast.Name(str(node.slice.value))
            if isinstance(node.slice, ast.Name) and node.slice.id not in bound:
                key = scope.get(node.slice.id)
                node.slice = ast.Name(str(key)) if isinstance(key, (int, str)) else node.slice
            return self.generic_visit(node)

    names = (node for node in ast.walk(expression) if isinstance(node, ast.Name))
    bound = {node.id for node in names if isinstance(node.ctx, ast.Store)}
    return ast.unparse(Simplify().visit(ast.parse(ast.unparse(expression), mode="eval")))
