"""What the form of an expression shows about all its values, whatever the state. No code of the model is run."""

import ast
import builtins
import inspect
from collections.abc import Iterator, Mapping, Set
from numbers import Number
from types import NoneType
from typing import Any

from .kinds import UNKNOWN, Kind

UNRESOLVED: Any = object()
ANYTHING: frozenset[Kind] = frozenset({UNKNOWN, NoneType})
"""The kinds of an expression about which nothing is known. ``UNKNOWN`` alone stands for any value but None."""
DISPLAYS: Mapping[type, type] = {
    ast.Tuple: tuple,
    ast.List: list,
    ast.ListComp: list,
    ast.Set: set,
    ast.SetComp: set,
    ast.Dict: dict,
    ast.DictComp: dict,
}
"""The class of the collection that each kind of expression creates."""
Comprehension = ast.GeneratorExp | ast.ListComp | ast.SetComp | ast.DictComp


def resolve(node: ast.AST, names: Mapping[str, Any]) -> Any:
    """Return the value of a literal, or of a global name with attributes; otherwise ``UNRESOLVED``."""
    match node:
        case ast.Constant(value):
            return value
        case ast.UnaryOp(ast.USub(), ast.Constant(int(number) | float(number))):
            return -number
        case ast.Name(name):
            return names.get(name, vars(builtins).get(name, UNRESOLVED))
        case ast.Attribute(owner, name) if (found := resolve(owner, names)) is not UNRESOLVED:
            members = getattr(found, "__members__", {}) if isinstance(found, type) else {}
            return members[name] if name in members else inspect.getattr_static(found, name, UNRESOLVED)
    return UNRESOLVED


def item_of(node: ast.expr) -> ast.expr:
    """Return an expression that stands for any item of a collection."""
    return ast.Subscript(node, ast.Constant(...))


def possible_classes(node: ast.expr, names: Mapping[str, Any]) -> Set[type]:
    """Return all classes that the value of an expression can have."""
    if (value := resolve(node, names)) is not UNRESOLVED:
        return {type(value)}
    if type(node) in DISPLAYS:
        return {DISPLAYS[type(node)]}
    match node:
        case ast.JoinedStr():
            return {str}
        case ast.Compare() | ast.UnaryOp() | ast.BinOp(_, ast.Add() | ast.Sub(), ast.Constant(int())):
            return {Number}
        case ast.BinOp():
            return {UNKNOWN}
        case ast.IfExp(_, first, second):
            return {*possible_classes(first, names), *possible_classes(second, names)}
        case ast.BoolOp(_, values):
            return {cls for part in values for cls in possible_classes(part, names)}
        case ast.Call(function):
            callee = resolve(function, names)
            if callee is len:
                return {Number}
            if isinstance(callee, type):
                return {callee}
    return ANYTHING


def fallbacks_in(function: ast.AST) -> Iterator[ast.expr]:
    """Yield what a function may use in place of a value from the state, such as the default of ``get``."""
    for node in ast.walk(function):
        match node:
            case ast.Call(ast.Name("next" | "getattr") | ast.Attribute(_, "get" | "pop"), [_, *_, default]):
                yield default
            case (
                ast.keyword("default", value)
                | ast.Assign([ast.Name()], value)
                | ast.Return(ast.expr() as value)
            ):
                yield value
            case ast.IfExp(_, first, second):
                yield from (first, second)
            case ast.BoolOp(ast.Or(), [*_, last]):
                yield last
