"""The syntax trees of the model's functions, and which of their locals may be changed in place."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from functools import cache
from types import CodeType
from typing import Any, NamedTuple

from everyway.inspection import source

from .paths import refusal_at

Definition = ast.FunctionDef | ast.Lambda
YIELDED = "<yielded>"
_CHANGING = ("append", "add", "extend", "update", "discard", "remove", "sort", "reverse", "pop", "clear")
_NEW = ast.List | ast.Set | ast.Dict | ast.BinOp | ast.ListComp | ast.SetComp | ast.DictComp
_READING = ast.Compare | ast.BinOp | ast.UnaryOp | ast.Subscript | ast.Starred | ast.comprehension


def definition_of(code: CodeType) -> Any:
    """Return the syntax tree of a function. Raises ``Refusal`` unless its source compiles to exactly this code."""
    definition = source.definition_of(code)
    if not isinstance(definition, Definition):
        raise refusal_at(code, f"the function {code.co_name}, whose source is missing or has changed")
    return definition


class Change(NamedTuple):
    """A statement that may change a variable's value in place: with a method, an operator, or both."""

    variable: ast.Name
    method: str
    operands: Sequence[ast.expr]
    op: Any = None


@cache
def change_in(statement: ast.AST) -> Change | None:
    """Return the change in place that a statement may make."""
    match statement:
        case ast.Expr(ast.Call(ast.Attribute(ast.Name() as name, how), operands, [])) if how in _CHANGING:
            return Change(name, how, operands)
        case ast.Expr(ast.Call(ast.Attribute(ast.Call(inner, [key, empty]), "add" | "append"), [member])):
            match inner, ast.unparse(empty):
                case ast.Attribute(ast.Name() as name, "setdefault"), "set()" | "list()" | "[]":
                    return Change(name, "setdefault", [key, empty, member])
        case ast.Assign([ast.Subscript(ast.Name() as name, key)], value):
            return Change(name, "__setitem__", [key, value])
        case ast.AugAssign(ast.Subscript(ast.Name() as name, key), op, value):
            return Change(name, "__setitem__", [key, value], type(op))
        case ast.Delete([ast.Subscript(ast.Name() as name, key)]):
            return Change(name, "__delitem__", [key])
        case ast.AugAssign(ast.Name() as name, op, value):
            return Change(name, "", [value], type(op))
    return None


@cache
def assigned_in(node: ast.AST) -> tuple[str, ...]:
    """Return the names that may be bound or changed in place anywhere within a node."""
    found = []
    for one in ast.walk(node):
        if change := change_in(one):
            found.append(change.variable.id)
        elif isinstance(one, ast.Name) and not isinstance(one.ctx, ast.Load):
            found.append(one.id)
        elif isinstance(one, ast.alias):
            found.append(one.asname or one.name)
        elif isinstance(one, ast.MatchAs | ast.FunctionDef | ast.Yield | ast.YieldFrom):
            found.append(getattr(one, "name", YIELDED))
    return tuple(filter(None, dict.fromkeys(found)))


def is_rebound(loop: ast.For, name: str) -> bool:
    """Return whether a loop has an augmented assignment to a name, and also binds it in another way."""
    augmented = {one.target for one in ast.walk(loop) if isinstance(one, ast.AugAssign)}
    binders = (ast.Name, ast.MatchAs, ast.alias)
    own = [one for one in ast.walk(loop) if isinstance(one, binders) and name in assigned_in(one)]
    return len({one in augmented for one in own}) > 1


@cache
def is_generator(function: ast.AST) -> bool:
    """Return whether a function yields."""
    inner = (one for one in ast.iter_child_nodes(function) if not isinstance(one, Definition))
    return isinstance(function, (ast.Yield, ast.YieldFrom)) or any(map(is_generator, inner))


@cache
def callees_of(function: Any, name: str) -> list[str] | None:
    """Return None if something else may refer to a local's value when the function changes it in place.

    Otherwise return the functions that make the value or get it. The caller must check that they keep no reference.
    """
    parents: Any = {child: node for node in ast.walk(function) for child in ast.iter_child_nodes(node)}
    changes: dict[Any, Change] = {x: found for x in parents if (found := change_in(x))}
    changes = {node: one for node, one in changes.items() if one.variable.id == name}
    is_grouped, callees = any(one.method == "setdefault" for one in changes.values()), []

    def above(node: Any) -> list[Any]:
        return [node, *above(parents[node])] if node is not function else []

    def is_copy(node: Any) -> bool:
        match node:
            case ast.Call(ast.Name(callee), [] | [_]):
                callees.append(callee)
                return not node.keywords or callee == "sorted"
        return isinstance(node, _NEW) or getattr(getattr(node, "func", None), "attr", "") == "copy"

    def is_safe(use: Any) -> bool:
        parent, kinds = parents[use], set(map(type, above(use)))
        if kinds & {ast.FunctionDef, ast.Lambda}:
            return False
        if isinstance(use.ctx, ast.Store) and not isinstance(parent, ast.AugAssign):
            is_single = type(parent) is ast.AnnAssign or len(getattr(parent, "targets", ())) == 1
            return is_single and is_copy(parent.value)
        if use.lineno > last or ast.Return in kinds or any(use is one.variable for one in changes.values()):
            return True
        is_read = isinstance(parent, _READING) or getattr(parent, "test", None) is use
        is_read |= getattr(parent, "attr", "") in ("get", "count") and _is_called(parent, parents[parent])
        return not is_grouped and (is_read or (use in getattr(parent, "args", ()) and is_copy(parent)))

    last = max(x.end_lineno or 0 for own in changes for x in above(own) if x is own or type(x) is ast.For)
    bound = {one.arg for one in parents if type(one) is ast.arg} | {getattr(x, "name", "") for x in parents}
    is_local = name not in bound and all(is_safe(one) for one in parents if getattr(one, "id", "") == name)
    return callees if is_local and bound.union(assigned_in(function)).isdisjoint(callees) else None


def _is_called(node: ast.AST, parent: ast.AST) -> bool:
    return isinstance(parent, ast.Call) and parent.func is node
