"""Calls a predicate under a trace function, to learn its variables, the lines that it ran and its database queries."""

import ast
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from types import CodeType, FrameType
from typing import Any, NamedTuple

from everyway.inspection.source import definition_of
from everyway.language.node import Node

from .scope import Origin, Scope, UnknownValue, stored_names


class Query(NamedTuple):
    """A query that a predicate ran on a database node."""

    node: str
    sql: str
    parameters: tuple[Any, ...]
    rows: Sequence[tuple[Any, ...]]


class Invocation(NamedTuple):
    """One finished call of a function."""

    code: CodeType
    values: Mapping[str, Any]
    """Its global and local variables at the end."""
    lines: Sequence[int]
    """The numbers of the lines that it ran, in order."""
    queries: Sequence[Query]


class Decision(NamedTuple):
    """The expression that decided the result of a call."""

    expression: ast.expr
    guards: Sequence[ast.expr]
    """The tests of the ``if`` statements around it."""
    scope: Scope
    definitions: Mapping[str, ast.expr]
    """The expression of each local variable that is assigned once."""


def invoke(function: Callable[..., Any], arguments: Mapping[str, Any] | Sequence[Any]) -> Invocation:
    """Call a function. If an ``assert`` fails, return the invocation of the function that contains it."""
    frames: list[FrameType] = []
    values: dict[str, Any] = {}
    lines: list[int] = []
    queries: list[Query] = []

    def trace_call(frame: FrameType, event: str, _: Any) -> Any:
        if not frames and frame.f_code is getattr(function, "__code__", frame.f_code):
            frames.append(frame)
            return trace_function
        is_query = frame.f_code.co_name == "query" and {"sql", "parameters"} <= set(frame.f_locals)
        return trace_query if is_query and isinstance(frame.f_locals.get("self"), Node) else None

    def trace_function(frame: FrameType, event: str, _: Any) -> Any:
        if event == "line":
            lines.append(frame.f_lineno)
        elif event == "return":
            values.update({**frame.f_globals, **frame.f_locals})
        return trace_function

    def trace_query(frame: FrameType, event: str, rows: Any) -> Any:
        if event == "return" and rows is not None:
            own = frame.f_locals
            queries.append(Query(own["self"].id, own["sql"], own["parameters"], list(rows)))
        return trace_query

    call = partial(function, **arguments) if isinstance(arguments, Mapping) else partial(function, *arguments)
    previous = sys.gettrace()
    sys.settrace(trace_call)
    try:
        call()
    except AssertionError as error:
        *_, (frame, line) = traceback.walk_tb(error.__traceback__)
        return Invocation(frame.f_code, {**frame.f_globals, **frame.f_locals}, [line], queries)
    finally:
        sys.settrace(previous)
    return Invocation(frames[0].f_code, values, lines, queries)


def decide(function: Any, arguments: Mapping[str, Any], origins: Mapping[str, Origin]) -> Decision | None:
    """Call a function, and return the expression that decided its result; None if its source is not available.

    ``origins`` has an entry for each argument that is computed from the state.
    """
    invocation = invoke(function, arguments)
    definition = definition_of(invocation.code)
    scope = Scope(invocation.values, origins if invocation.code is function.__code__ else {})
    if definition is None or isinstance(definition, ast.AsyncFunctionDef):
        return None
    if isinstance(definition, ast.Lambda):
        return Decision(definition.body, (), scope, {})

    def rerun(name: str, state: Any) -> Any:
        moved = {**arguments, **{one: origin(state) for one, origin in origins.items()}}
        values = invoke(function, moved).values
        if name not in values:  # it returned earlier
            raise UnknownValue(name)
        return values[name]

    statements = list(_statements(definition))
    stored = [name for one in statements for target in _targets(one) for name in stored_names(target)]
    scope = scope.with_origins({name: partial(rerun, name) for name in stored})
    definitions = {}
    for statement in statements:
        match statement:
            case ast.For(target=target, iter=items) if statement.lineno in invocation.lines:
                scope = scope.iterated(target, items)
            case ast.Assign(targets=[target], value=value) | ast.AnnAssign(target=target, value=value) if (
                value and all(stored.count(name) == 1 for name in stored_names(target))
            ):
                if scope.origin(value) or isinstance(value, ast.Constant):  # else it may be filled later
                    scope = scope.assigned(target, value)
                if isinstance(target, ast.Name):
                    definitions[target.id] = value
    expression = _deciding_expression(statements, invocation.lines)
    if expression is None:
        return None
    guards = [
        one.test
        for one in statements
        if isinstance(one, ast.If) and one.test is not expression and _spans(one, expression.lineno)
    ]
    return Decision(expression, guards, scope, definitions)


def _deciding_expression(statements: Sequence[ast.stmt], lines: Sequence[int]) -> ast.expr | None:
    """Return the failed assertion or the returned expression; for ``return False``, the last test of an ``if``."""
    ends = [one for one in statements if isinstance(one, (ast.Return, ast.Assert))]
    last = next((one for line in reversed(lines) for one in ends if _spans(one, line)), None)
    if isinstance(last, ast.Assert):
        return last.test
    if last is not None and not isinstance(last.value, ast.Constant):
        return last.value
    tests = [one.test for one in statements if isinstance(one, ast.If)]
    return next((test for line in reversed(lines) for test in tests if _spans(test, line)), None)


def _spans(node: ast.stmt | ast.expr, line: int) -> bool:
    return node.lineno <= line <= (node.end_lineno or node.lineno)


def _statements(tree: ast.AST) -> Iterator[ast.stmt]:
    """Yield the statements of a function in order, without those of nested functions."""
    for child in ast.iter_child_nodes(tree):
        if isinstance(child, ast.stmt):
            yield child
        if not isinstance(child, (ast.FunctionDef, ast.ClassDef, ast.expr)):
            yield from _statements(child)


def _targets(statement: ast.stmt) -> Sequence[ast.expr]:
    if isinstance(statement, (ast.AnnAssign, ast.AugAssign, ast.For)):
        return [statement.target]
    return statement.targets if isinstance(statement, ast.Assign) else []
