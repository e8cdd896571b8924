"""What the interpreter may assume about the model's code: its syntax trees, its classes, and its mutable locals."""

from __future__ import annotations

import ast
import builtins
import dataclasses
import linecache
from collections.abc import Iterator, Sequence
from enum import Enum
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any

import attrs

from everyway.inspection.attributes import per_class
from everyway.inspection.references import nested_codes
from everyway.language import Message, Model, Node, Observer, Protocol

from .values import Refusal

Definition = ast.FunctionDef | ast.Lambda
MUTATORS = ("append", "add", "extend", "update", "discard", "remove")
_FRAMEWORK = {*Node.__mro__, *Message.__mro__, *Protocol.__mro__, *Observer.__mro__, tuple}
_FORMATTING = {"__str__", "__repr__", "__format__"}
_PICKLING = {"__getstate__", "__setstate__", "__getnewargs__", "__replace__"}
_DECLARING = {"__init_subclass__", "__class_getitem__", "__annotate__", "__annotate_func__"}
_HARMLESS = _FORMATTING | _PICKLING | _DECLARING
_ORDER = {"__lt__", "__le__", "__gt__", "__ge__"}
_CONSTRUCTORS = {"sorted", "set", "frozenset", "list", "tuple", "dict"}
_COPYING = _CONSTRUCTORS | {"len", "any", "all", "sum", "min", "max", "bool"}
"""The builtins that keep no reference to their argument."""
_READING = {"get", "count", "index", "copy", "issubset", "issuperset", "isdisjoint", "union", "intersection"}


def definition_of(code: CodeType) -> Definition:
    """Return the syntax tree of a function. Raises ``Refusal`` unless the source on disk compiles to this code."""
    source = "".join(linecache.getlines(code.co_filename))
    definitions, codes = _parse(source, code.co_filename)
    found: Sequence[Definition] = definitions.get((code.co_name, code.co_firstlineno), [])
    if len(found) > 1:  # several lambdas begin on this line
        spans = [(line, column) for line, _, column, end in code.co_positions() if line and end]
        found = [one for one in found if isinstance(one, ast.Lambda) and _covers(one.body, spans)][-1:]
    is_rewritten = any(
        name.startswith("@py") for one in nested_codes(code) for name in one.co_names
    )  # by pytest
    if len(found) != 1 or not (is_rewritten or _fingerprint(code) in codes):
        place = f"{Path(code.co_filename).name}, line {code.co_firstlineno}"
        raise Refusal(f"the function {code.co_name}, whose source is missing or has changed", place)
    return found[0]


def _covers(node: ast.expr, spans: list[tuple[int, Any]]) -> bool:
    first, last = (node.lineno, node.col_offset), (node.end_lineno or 0, node.end_col_offset or 0)
    return bool(spans) and all(first <= span <= last for span in spans)


def _fingerprint(code: CodeType) -> tuple[Any, ...]:
    constants = tuple(_fingerprint(one) if isinstance(one, CodeType) else one for one in code.co_consts)
    return code.co_firstlineno, code.co_code, code.co_names, code.co_varnames, constants


@cache
def _parse(source: str, path: str) -> tuple[dict[tuple[str, int], list[Definition]], set[tuple[Any, ...]]]:
    try:
        tree = ast.parse(source)
        codes = set(map(_fingerprint, nested_codes(compile(tree, path, "exec", dont_inherit=True))))
    except SyntaxError:
        return {}, set()
    found: dict[tuple[str, int], list[Definition]] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            found.setdefault(
                (node.name, min([node.lineno, *(one.lineno for one in node.decorator_list)])), []
            ).append(node)
        elif isinstance(node, ast.Lambda):
            found.setdefault(("<lambda>", node.lineno), []).append(node)
    return found, codes


def _is_generated(method: Any) -> bool:
    method = getattr(method, "__wrapped__", getattr(method, "__func__", method))
    if not isinstance(method, FunctionType):
        return False
    path, module = method.__code__.co_filename, method.__globals__.get("__name__", "")
    is_dataclass = path == "<string>" and "__create_fn__" in method.__code__.co_qualname
    return is_dataclass or path.startswith("<attrs generated") or module.startswith(("attr.", "namedtuple_"))


def is_record(cls: type) -> bool:
    """Return whether a class is an attrs class, a dataclass or a named tuple."""
    return (
        attrs.has(cls)
        or dataclasses.is_dataclass(cls)
        or (issubclass(cls, tuple) and hasattr(cls, "_fields"))
    )


def _special_methods(cls: type) -> Iterator[tuple[str, Any]]:
    for base in (
        one for one in cls.__mro__ if one not in _FRAMEWORK and one.__module__ not in ("enum", "builtins")
    ):
        for name, value in vars(base).items():
            is_method = isinstance(value, (FunctionType, staticmethod, classmethod)) or callable(value)
            if name.startswith("__") and name not in _HARMLESS and is_method and not isinstance(value, type):
                yield name, value


def _refuse_class(cls: type, what: str, method: Any = None) -> Refusal:
    code = getattr(method, "__code__", None)
    return Refusal(
        f"{cls.__name__}{what}", f"{Path(code.co_filename).name}, line {code.co_firstlineno}" if code else ""
    )


@per_class
def check_enum(cls: type[Enum]) -> None:
    """Raise ``Refusal`` if an enum defines an operator."""
    for name, method in _special_methods(cls):
        if isinstance(method, FunctionType) and method.__module__ != "enum" and name != "__init__":
            raise _refuse_class(cls, f".{name}, which changes how values behave", method)


@per_class
def fields_of(cls: Any) -> tuple[str, ...]:
    """Return the fields of a record. Raises ``Refusal`` unless its construction and equality are the plain ones."""
    for name, method in _special_methods(cls):
        is_read = name in ("__attrs_post_init__", "__post_init__") or name in _ORDER
        if name == "__getattr__" and _is_generated(method):
            raise _refuse_class(cls, ", which has a cached_property")
        if not is_read and (name in ("__getattr__", "__getattribute__") or not _is_generated(method)):
            raise _refuse_class(cls, f".{name}, which changes how values behave", method)
    is_model = issubclass(cls, Model)
    if type(cls).__call__ is not type.__call__ and not type(cls).__module__.startswith("everyway."):
        raise _refuse_class(cls, ", which has a metaclass")
    if any(base.__module__ == "builtins" and base not in (object, tuple) for base in cls.__mro__):
        raise _refuse_class(cls, ", which derives from a builtin type")
    if issubclass(cls, tuple):
        return tuple(cls._fields)
    if attrs.has(cls):
        declared = list(attrs.fields(cls))
        odd = [one for one in declared if one.converter or not one.eq or one.eq_key or one.alias != one.name]
        odd += [
            one
            for one in declared
            if one.validator and not one.validator.__module__.startswith(("attr", "everyway."))
        ]
    else:
        declared = list(dataclasses.fields(cls))
        odd = [one for one in declared if not one.compare]
    for one in odd:
        raise _refuse_class(
            cls, f".{one.name}, a field with a converter, a validator, an alias, or its own equality"
        )
    for one in (one for one in declared if not one.init):
        raise _refuse_class(cls, f".{one.name}, a field with init=False")
    owners = [next(base for base in cls.__mro__ if name in vars(base)) for name in ("__eq__", "__init__")]
    described = [
        len(attrs.fields(base)) if attrs.has(base) else len(getattr(base, "__dataclass_fields__", ()))
        for base in owners
    ]
    if not is_model and (object in owners or min(described) < len(declared)):
        raise _refuse_class(cls, ", whose equality does not compare all its fields")
    return tuple(one.name for one in declared)


def is_ordered(cls: Any) -> bool:
    """Return whether instances of a record are ordered like the tuples of their fields."""
    if not attrs.has(cls) and not dataclasses.is_dataclass(cls):
        return all(getattr(cls, name) is getattr(tuple, name) for name in _ORDER)
    is_plain = all(one.order and not one.order_key for one in getattr(cls, "__attrs_attrs__", ()))
    return is_plain and all(_is_generated(vars(cls).get(name)) for name in _ORDER)


def mutation_in(statement: ast.AST) -> tuple[ast.Name, str] | None:
    """Return the variable that a statement may change in place, and the kind of change."""
    match statement:
        case ast.Expr(ast.Call(ast.Attribute(ast.Name() as name, method))) if method in MUTATORS:
            return name, method
        case ast.Expr(
            ast.Call(
                ast.Attribute(ast.Call(ast.Attribute(ast.Name() as name, "setdefault")), "add" | "append")
            )
        ):
            return name, "group"
        case ast.Assign([ast.Subscript(ast.Name() as name)]) | ast.Delete(
            [ast.Subscript(ast.Name() as name)]
        ):
            return name, "item"
        case ast.AugAssign(ast.Name() as name) | ast.AugAssign(ast.Subscript(ast.Name() as name)):
            return name, "operator" if isinstance(statement.target, ast.Name) else "item"
    return None


@cache
def assigned_in(node: ast.AST) -> tuple[str, ...]:
    """Return the names that may be bound or changed in place anywhere within a node."""
    found = []
    for one in ast.walk(node):
        if isinstance(one, ast.Name) and not isinstance(one.ctx, ast.Load):
            found.append(one.id)
        elif isinstance(one, (ast.MatchAs, ast.MatchStar, ast.FunctionDef)) and one.name:
            found.append(one.name)
        elif isinstance(one, (ast.Yield, ast.YieldFrom)):
            found.append("<yield>")
        elif mutation := mutation_in(one):
            found.append(mutation[0].id)
    return tuple(dict.fromkeys(found))


@cache
def is_generator(function: ast.AST) -> bool:
    """Return whether a function yields."""
    inner = (one for one in ast.iter_child_nodes(function) if not isinstance(one, Definition))
    return isinstance(function, (ast.Yield, ast.YieldFrom)) or any(map(is_generator, inner))


@cache
def builds_steps(function: Definition) -> bool:
    """Return whether a function seems to make steps or nodes. The answer affects only speed and precision."""
    names = {getattr(one, "attr", getattr(one, "id", "")) for one in ast.walk(function)}
    return is_generator(function) or not names.isdisjoint(
        ("become", "send", "stay", "evolve", "Step", "named")
    )


@cache
def is_unaliased(function: Definition, name: str, shadowed: frozenset[str]) -> bool:
    """Return whether nothing else refers to a local's value whenever the function changes it in place.

    The interpreter treats such a change as an assignment. ``shadowed`` names the builtins that have another meaning.
    """
    parents = {child: node for node in ast.walk(function) for child in ast.iter_child_nodes(node)}
    arguments = {one.arg for one in parents if isinstance(one, ast.arg)}
    copying = (
        _COPYING - shadowed - arguments - set(assigned_in(function)[isinstance(function, ast.FunctionDef) :])
    )
    changes: dict[Any, Any] = {
        one: found for one in parents if (found := mutation_in(one)) and found[0].id == name
    }
    kinds = {kind for _, kind in changes.values()}

    def ancestors(node: Any) -> list[Any]:
        return (
            [parents[node], *ancestors(parents[node])] if parents.get(node, function) is not function else []
        )

    def is_new(value: Any) -> bool:
        if "group" in kinds:
            return kinds == {"group"} and isinstance(value, ast.Dict) and not value.keys
        match value:
            case ast.Call(ast.Name(called)):
                return called in copying & _CONSTRUCTORS
            case ast.Subscript(slice=ast.Slice()) | ast.Call(ast.Attribute(attr="copy"), []):
                return True
        displays = (ast.List, ast.Set, ast.Dict, ast.Tuple, ast.Constant, ast.BinOp)
        return isinstance(value, (*displays, ast.ListComp, ast.SetComp, ast.DictComp))

    def is_read_only(use: ast.Name) -> bool:
        above, parent = ancestors(use), parents[use]
        is_lazy = any(isinstance(one, ast.GeneratorExp) for one in above) and any(
            one in changes for one in above
        )
        if is_lazy or "group" in kinds or any(isinstance(one, Definition) for one in above):
            return False
        match parent:
            case ast.Call(ast.Name(called), [only]):
                return only is use and called in copying
            case ast.Attribute():
                return parent.attr in _READING and getattr(parents[parent], "func", None) is parent
            case ast.If() | ast.IfExp() | ast.Assert():
                return parent.test is use
            case ast.For():
                return not any(parent in ancestors(change) for change in changes)
        operators = (ast.Compare, ast.BinOp, ast.UnaryOp, ast.Subscript)
        return isinstance(parent, (*operators, ast.Starred, ast.FormattedValue, ast.comprehension))

    def is_safe(use: ast.Name) -> bool:
        parent = parents[use]
        if any(use is found[0] for found in changes.values()):
            return not any(isinstance(one, Definition) for one in ancestors(use))
        if isinstance(use.ctx, ast.Store):
            is_single = isinstance(parent, ast.AnnAssign) or len(getattr(parent, "targets", ())) == 1
            return is_single and is_new(getattr(parent, "value", None))
        loops = {one for one in ancestors(use) if isinstance(one, ast.For)}
        is_later = all(
            (use.lineno, use.col_offset) >= (one.end_lineno, one.end_col_offset)
            and loops.isdisjoint(ancestors(one))
            for one in changes
        )
        is_returned = any(isinstance(one, ast.Return) for one in ancestors(use))
        is_nested = any(isinstance(one, Definition) for one in ancestors(use))
        return is_read_only(use) or is_later or (is_returned and not is_nested)

    uses = [one for one in parents if isinstance(one, ast.Name) and one.id == name]
    is_captured = any(isinstance(one, (ast.MatchAs, ast.MatchStar)) and one.name == name for one in parents)
    return name not in arguments and not is_captured and all(map(is_safe, uses))


def shadowed_builtins(function: FunctionType) -> frozenset[str]:
    """Return the builtins that mean something else within a function."""
    own = {
        name
        for name in _COPYING
        if function.__globals__.get(name, vars(builtins)[name]) is not vars(builtins)[name]
    }
    return frozenset(own | _COPYING & {*function.__code__.co_freevars, *function.__code__.co_cellvars})
