"""What a model's code can write to each field and shared variable."""

import ast
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from numbers import Number
from types import FunctionType
from typing import Any

import attrs

from everyway.inspection.source import Definition, definition_of

from .expressions import ANYTHING, UNRESOLVED, item_of, possible_classes, resolve

ANY_NAME = "*"
"""The target of a write whose name is computed."""

Write = tuple[str, ast.expr]
"""The name of a field or a shared variable, and the value that is written to it."""


class Writes:
    """The writes in some functions. Targets are identified by name alone, which can only add classes."""

    def __init__(self, functions: Iterable[FunctionType]) -> None:
        self._classes: dict[str, set[type]] = defaultdict(set)
        for function in functions:
            definition = definition_of(function.__code__)
            if definition is None:
                self._classes[ANY_NAME] |= ANYTHING
                continue
            scope = _Scope(definition, function)
            for node in ast.walk(definition):
                for name, value in writes_of(node, scope.names):
                    self._classes[name] |= scope.classes_of(value)

    def classes_written_to(self, name: str) -> set[type]:
        """Return the classes of the values that may be written to the fields and variables of this name."""
        return {*self._classes.get(name, ()), *self._classes.get(ANY_NAME, ())}


def writes_of(node: ast.AST, names: Mapping[str, Any]) -> Iterator[Write]:
    """Yield what a statement or a call writes, given the values of the global names."""
    for target, value in assignments_of(node):
        match target:
            case ast.Attribute(_, name) | ast.Subscript(ast.Attribute(_, name)):
                yield name, value
            case ast.Subscript():  # it may be now[name], or a variable under another name
                yield ANY_NAME, value
    match node:
        case ast.keyword(field, value):  # as in become(...), evolve(...) or a constructor
            yield (field, value) if field else (ANY_NAME, item_of(value))
        case ast.Call(ast.Name("setattr"), [*_, value]):
            yield ANY_NAME, value
        case ast.Call(function, arguments) if isinstance(cls := resolve(function, names), type):
            yield from _constructor_writes(cls, arguments)


def assignments_of(node: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Yield each single target of an assignment or a loop, with its value."""
    match node:
        case ast.Assign(targets, value):
            for target in targets:
                yield from _unpacked(target, value)
        case ast.AnnAssign(target, _, ast.expr() as value) | ast.NamedExpr(target, value):
            yield target, value
        case ast.AugAssign(target, operator, value):
            yield target, ast.BinOp(target, operator, value)
        case ast.For(target, items) | ast.AsyncFor(target, items) | ast.comprehension(target, items):
            for value in getattr(items, "elts", [item_of(items)]):
                yield from _unpacked(target, value)
        case ast.withitem(manager, ast.expr() as target):
            yield from _unpacked(target, item_of(manager))


def _unpacked(target: ast.expr, value: ast.expr) -> Iterator[tuple[ast.expr, ast.expr]]:
    match target:
        case ast.Tuple(targets) | ast.List(targets):
            values = value.elts if isinstance(value, ast.Tuple) else []
            is_pairwise = len(values) == len(targets) and ast.Starred not in map(type, values)
            for index, part in enumerate(targets):
                yield from _unpacked(part, values[index] if is_pairwise else item_of(value))
        case ast.Starred(rest):
            yield rest, item_of(value)
        case _:
            yield target, value


def _constructor_writes(cls: type, arguments: list[ast.expr]) -> Iterator[Write]:
    fields = attrs.fields_dict(cls) if attrs.has(cls) else {}
    is_unpacked = ast.Starred in map(type, arguments)
    for index, name in enumerate(getattr(cls, "__match_args__", ())):
        if is_unpacked:
            yield name, item_of(ast.Tuple(arguments))
        elif index < len(arguments):
            yield name, arguments[index]
        elif name in fields and fields[name].default is None:
            yield name, ast.Constant(None)


class _Scope:
    """The names of one function."""

    def __init__(self, definition: Definition, function: FunctionType) -> None:
        nodes = list(ast.walk(definition))
        assigned = {node.id for node in nodes if isinstance(node, ast.Name) and type(node.ctx) is ast.Store}
        parameters = {node.arg for node in nodes if isinstance(node, ast.arg)}
        captured = {node.name for node in nodes if isinstance(node, ast.MatchAs) and node.name}
        local_names = {*assigned, *parameters, *captured, *function.__code__.co_freevars}
        self.names: Mapping[str, Any] = function.__globals__ | dict.fromkeys(local_names, UNRESOLVED)
        self._domains = {
            keyword.arg: keyword.value
            for decorator in getattr(definition, "decorator_list", ())
            for keyword in getattr(decorator, "keywords", ())
            if keyword.arg in parameters - assigned
        }
        """The values of an action's parameters, as in ``@action(i=[0, 1])``."""

    def classes_of(self, value: ast.expr) -> Set[type]:
        """Return the classes that an expression of the function can have."""
        if not isinstance(value, ast.Name) or value.id not in self._domains:
            return possible_classes(value, self.names)
        match domain := self._domains[value.id]:
            case ast.List(items) | ast.Tuple(items) | ast.Set(items):
                return {cls for item in items for cls in possible_classes(item, self.names)}
            case ast.Call(ast.Name("range")):
                return {Number}
        constants = resolve(domain, self.names)
        return set(map(type, constants)) if isinstance(constants, (tuple, list, Set, range)) else ANYTHING
