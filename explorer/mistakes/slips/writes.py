"""The kinds of values that a model's code can write to each field and shared variable."""

from __future__ import annotations

import ast
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from numbers import Number
from types import FunctionType, NoneType
from typing import Any

import attrs

from everyway.inspection.source import Definition, definition_of

from .expressions import ANYTHING, UNRESOLVED, possible_kinds, resolve
from .kinds import Kind, kind_of

_ANY_NAME = "*"
"""The target of a write whose name is computed."""


class Writes:
    """The writes in some functions. Targets are identified by name alone, which can only add kinds."""

    def __init__(self, functions: Iterable[FunctionType]) -> None:
        self._kinds: dict[str, set[Kind]] = defaultdict(set)
        for function in functions:
            definition = definition_of(function.__code__)
            if definition is None:
                self._kinds[_ANY_NAME] |= ANYTHING
                continue
            scope = _Scope(definition, function)
            for node in ast.walk(definition):
                for name, kinds in scope.writes_of(node):
                    self._kinds[name] |= kinds

    def kinds_written_to(self, name: str) -> set[Kind]:
        """Return the kinds that may be written to the fields and variables of this name."""
        return {*self._kinds.get(name, ()), *self._kinds.get(_ANY_NAME, ())}


class _Scope:
    """The names of one function."""

    def __init__(self, definition: Definition, function: FunctionType) -> None:
        nodes = list(ast.walk(definition))
        assigned = {node.id for node in nodes if isinstance(node, ast.Name) and type(node.ctx) is ast.Store}
        parameters = {node.arg for node in nodes if isinstance(node, ast.arg)}
        captured = {node.name for node in nodes if isinstance(node, ast.MatchAs) and node.name}
        local_names = {*assigned, *parameters, *captured, *function.__code__.co_freevars}
        self._names: Mapping[str, Any] = function.__globals__ | dict.fromkeys(local_names, UNRESOLVED)
        self._domains = {
            keyword.arg: keyword.value
            for decorator in getattr(definition, "decorator_list", ())
            for keyword in getattr(decorator, "keywords", ())
            if keyword.arg in parameters - assigned
        }
        """The values of an action's parameters, as in ``@action(i=[0, 1])``."""

    def writes_of(self, node: ast.AST) -> Iterator[tuple[str, Set[Kind]]]:
        """Yield the name that a statement or a call writes to, with the kinds of the value."""
        match node:
            case ast.Assign(targets, value):
                for target in targets:
                    yield from self._assignment(target, value)
            case ast.AnnAssign(target, _, ast.expr() as value):
                yield from self._assignment(target, value)
            case ast.AugAssign(target, operator, value):
                yield from self._assignment(target, ast.BinOp(target, operator, value))
            case ast.keyword(name, value):  # as in become(...), evolve(...) or a constructor
                yield (name, self._kinds_of(value)) if name else (_ANY_NAME, ANYTHING)
            case ast.Call(ast.Name("setattr")):
                yield _ANY_NAME, ANYTHING
            case ast.Call(function, arguments) if _is_record(cls := resolve(function, self._names)):
                yield from self._constructor_call(cls, arguments)

    def _assignment(self, target: ast.expr, value: ast.expr | None) -> Iterator[tuple[str, Set[Kind]]]:
        kinds = ANYTHING if value is None else self._kinds_of(value)
        match target:
            case ast.Attribute(_, name) | ast.Subscript(ast.Attribute(_, name)):
                yield name, kinds
            case ast.Subscript():  # it may be now[name], or a variable under another name
                yield _ANY_NAME, kinds
            case ast.Tuple(targets) | ast.List(targets):
                values = value.elts if isinstance(value, ast.Tuple) else []
                is_pairwise = len(values) == len(targets) and ast.Starred not in map(type, values)
                for index, part in enumerate(targets):
                    yield from self._assignment(part, values[index] if is_pairwise else None)

    def _constructor_call(self, cls: type, arguments: list[ast.expr]) -> Iterator[tuple[str, Set[Kind]]]:
        fields = [field for field in attrs.fields(cls) if field.init and not field.kw_only]
        is_unpacked = ast.Starred in map(type, arguments)
        for index, field in enumerate(fields):
            if is_unpacked:
                yield field.name, ANYTHING
            elif index < len(arguments):
                yield field.name, self._kinds_of(arguments[index])
            elif field.default is None:
                yield field.name, {NoneType}

    def _kinds_of(self, value: ast.expr) -> Set[Kind]:
        if not isinstance(value, ast.Name) or value.id not in self._domains:
            return possible_kinds(value, self._names)
        match domain := self._domains[value.id]:
            case ast.List(items) | ast.Tuple(items) | ast.Set(items):
                return {kind for item in items for kind in possible_kinds(item, self._names)}
            case ast.Call(ast.Name("range")):
                return {Number}
        constants = resolve(domain, self._names)
        if isinstance(constants, (tuple, list, Set, range)):
            return {kind_of(type(constant)) for constant in constants}
        return ANYTHING


def _is_record(cls: Any) -> bool:
    return isinstance(cls, type) and attrs.has(cls)
