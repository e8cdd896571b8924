"""Which strings an expression may have in any protocol of a model's files, and whether it reads the state."""

import ast
import re
from collections.abc import Collection, Iterable, Iterator
from enum import Enum, auto
from functools import cached_property
from types import BuiltinFunctionType, ModuleType
from typing import Any

import attrs

from everyway.inspection.classes import with_subclasses
from everyway.inspection.contents import is_code
from everyway.inspection.source import Definition
from everyway.language.message import Message
from everyway.language.node import survives
from everyway.language.transition_system import TransitionSystem, initial_nodes, model_of, parameters_of

from .comparisons import Comparison
from .expressions import UNRESOLVED
from .flows import CONVERSIONS, TESTS, Expression, Flows, name_called, upstream
from .stored import contained_in
from .writes import ANY_NAME

_WITHOUT_OWN_STRINGS = frozenset(
    {"builtins", "everyway", "attr", "attrs", "dataclasses", "enum", "typing", "collections", "copy"}
    | {"itertools", "functools", "operator", "contextlib", "asyncio", "math", "fractions", "heapq", "bisect"}
)
"""The packages that return no strings but those that they were given, except through ``_COMPUTING``."""
_COMPUTING = frozenset(
    {"str", "repr", "ascii", "format", "chr", "bin", "oct", "hex", "open", "eval", "getattr", "vars", "dir"}
    | {"globals", "locals", "asdict", "fields", "attrgetter", "methodcaller", "sqlite", "postgres"}
)
_COMPUTING_ATTRIBUTES = frozenset(
    {"name", "handler", "label", "note", "actor", "describe_event", "method", "decode", "_asdict", "_fields"}
    | {"__name__", "__qualname__", "__dict__", *(set(dir(str)) - set(dir(tuple)) - TESTS)}
)
_OF_THE_LANGUAGE = ("everyway.language.", "everyway.invariants.")
_OWN_COMPARISONS = ("__eq__", "__contains__", "__getitem__")
"""With these methods, a value may match any string."""
_PASSING_ATTRIBUTES = ("id", "sender", "to", "node", "message", "value")
"""Attributes of everyway's classes and of enums, which a field of the model may share its name with."""


class Origin(Enum):
    """Where strings come from, other than literals and f-strings."""

    ESCAPED = auto()
    """Any value that has escaped."""
    JOINED = auto()
    SLICED = auto()
    COMPUTED = auto()
    """A computation or a parameter that may give any string."""
    FOREIGN = auto()
    """An object of a library, whose attributes may be any strings too."""


Origins = set[str | re.Pattern[str] | Origin]


class Strings:
    """The strings of a model.

    Args:
        flows: the data flow in the model's files.
        system: the system under check.
        classes: the classes that the model refers to, or that its files define.
        definitions: the functions of the model.
    """

    def __init__(
        self,
        flows: Flows,
        system: TransitionSystem,
        classes: Collection[type],
        definitions: Collection[Definition | None],
    ) -> None:
        self._flows, self._definitions = flows, definitions
        self._modules = {file.names.get("__name__") for file in flows.files}
        self._members = [member for cls in classes if issubclass(cls, Enum) for member in cls]
        model, nodes = model_of(system), {type(node) for node in initial_nodes(system).values()}
        parameters = {one.name: getattr(model, one.name) for one in parameters_of(system)}
        self._parameters = {
            name for name, value in parameters.items() if not isinstance(value, (int, float, Enum))
        }
        fields = [field for cls in nodes for field in attrs.fields(cls)]
        self._configuration = {*parameters, *(field.name for field in fields if survives(field) is None)}
        self._state = {
            *flows.changed,
            *(field.name for field in fields if survives(field) is not None),
            *(name for cls in classes if issubclass(cls, Message) for name in attrs.fields_dict(cls)),
        }

    def rules_out(self, test: Comparison) -> bool:
        """Return whether a test compares a value from the state with a string that it cannot have."""
        if not test.text or any(map(self._flows.defines, _OWN_COMPARISONS)):
            return False
        if test.text in self._stored_literals:
            return False
        return self._is_read_from_state(test.operand) and not self._may_have(test)

    def _is_read_from_state(self, expression: Expression) -> bool:
        """Return whether a value comes from the state or from a message, and never from the configuration."""
        if isinstance(expression.node, ast.Tuple):
            return all(self._is_read_from_state(expression.part(one)) for one in expression.node.elts)
        values = upstream([expression], self._sources_and_owner)
        names = {one.node.attr for one in values if type(one.node) is ast.Attribute and not one.is_global}
        return bool(names & self._state) and not names & self._configuration

    def _sources_and_owner(self, expression: Expression) -> Iterator[Expression]:
        """Yield the sources of a value, and the record or the attribute that it is a part of."""
        yield from self._flows.sources(expression)
        match expression.node:
            case ast.Attribute(owner, name) if name not in self._state or isinstance(owner, ast.Attribute):
                yield expression.part(owner)

    def _may_have(self, test: Comparison) -> bool:
        """Return whether the model's files may store the string of a test, or compute it as its operand."""
        text, literals = test.text, tuple(self.literals(test.operand))
        own = self._origins([test.operand])
        origins = own | self._escaped if Origin.ESCAPED in own else own
        if text in literals or Origin.JOINED in own or origins & {Origin.COMPUTED, Origin.FOREIGN}:
            return True
        may_be_part = test.may_test_substring or Origin.SLICED in origins or len(text) == 1
        if may_be_part and any(text in one for one in literals):
            return True
        if Origin.JOINED in origins and text.startswith(literals) and text.endswith(literals):
            return True
        patterns = [one for one in origins if isinstance(one, re.Pattern)]
        return any(test.may_test_substring or one.fullmatch(text) for one in patterns)

    def literals(self, expression: Expression) -> set[str]:
        """Return the literal strings that an expression may have, or that the model may store anywhere else."""
        members = {one.value for one in self._members if isinstance(one, str)}
        origins = self._origins([expression]) | self._stored_literals | members
        return {one for one in origins if isinstance(one, str) and one}

    @cached_property
    def _stored(self) -> list[Expression]:
        """The values that escape, or are written to the state."""
        written = [one for name in self._state for one in self._flows.written.get(name, ())]
        return [*self._flows.escaping, *written]

    @cached_property
    def _stored_literals(self) -> set[str]:
        values = upstream(self._stored, self._sources)
        return {origin for one in values for origin in self._own_origins(one) if isinstance(origin, str)}

    @cached_property
    def _escaped(self) -> Origins:
        """The origins of the values that may come back anywhere, without what tests and the configuration compute."""
        configuration = {one for name in self._configuration for one in self._flows.written.get(name, ())}
        return self._origins(
            one for one in self._stored if one not in configuration and self._may_be_model_code(one)
        )

    def _may_be_model_code(self, expression: Expression) -> bool:
        scopes = expression.scope.outwards()
        return any(one.node in self._definitions or isinstance(one.node, ast.ClassDef) for one in scopes)

    def _origins(self, expressions: Iterable[Expression]) -> Origins:
        values = upstream(expressions, self._sources)
        found = {origin for one in values for origin in self._own_origins(one)}
        owners = [one.part(one.node.value) for one in values if isinstance(one.node, ast.Attribute)]
        if any(Origin.FOREIGN in self._own_origins(one) for one in upstream(owners, self._sources_and_owner)):
            found.add(Origin.FOREIGN)
        return found

    def _sources(self, expression: Expression) -> Iterator[Expression]:
        yield from self._flows.sources(expression)
        if isinstance(expression.node, ast.Attribute) and expression.constant() is UNRESOLVED:
            for name in (expression.node.attr, ANY_NAME):
                yield from self._flows.written.get(name, ())

    def _own_origins(self, expression: Expression) -> Iterator[str | re.Pattern[str] | Origin]:
        """Yield the origins that an expression adds to those of its sources."""
        if (value := expression.constant()) is not UNRESOLVED:
            for part in contained_in([value]):
                yield from self._origins_of_constant(part)
            return
        match expression.node:
            case ast.JoinedStr(parts):
                yield re.compile("".join(self._pattern_of(expression.part(one)) for one in parts), re.DOTALL)
            case ast.Attribute(_, name):
                yield from self._origins_of_attribute(name)
            case ast.Name(name):
                owner = expression.scope.owner_of(name)
                if name in owner.arguments:  # not all callers are known
                    yield Origin.ESCAPED
                elif name not in owner.values and not self._flows.defines(name):  # as after a local import
                    yield Origin.FOREIGN
            case ast.Call(function) if (name := name_called(expression.node)) not in CONVERSIONS | TESTS:
                is_resolved = expression.part(function).constant() is not UNRESOLVED
                is_computing = name in (_COMPUTING if is_resolved else _COMPUTING_ATTRIBUTES)
                yield Origin.COMPUTED if is_computing else Origin.ESCAPED
            case ast.BinOp(left, ast.Mod()) if isinstance(expression.part(left).constant(), str):
                yield Origin.COMPUTED
            case ast.BinOp(left, ast.Add() | ast.Mult(), right) if _may_be_text(left) and _may_be_text(right):
                yield Origin.JOINED
            case ast.Subscript(_, ast.Slice()):
                yield Origin.SLICED
            case ast.List() | ast.Dict() | ast.Set() | ast.ListComp() | ast.DictComp() | ast.SetComp():
                yield Origin.ESCAPED  # other code may add to it
            case ast.Call(ast.Name("set" | "list" | "sorted")) | ast.Yield():
                yield Origin.ESCAPED

    def _origins_of_attribute(self, name: str) -> Iterator[str | Origin]:
        if name in _COMPUTING_ATTRIBUTES or name in self._parameters:
            yield Origin.COMPUTED
        if name in _PASSING_ATTRIBUTES or name not in self._flows.initialized:
            yield Origin.ESCAPED
        if name == "value":
            own = [cls for cls in with_subclasses(Enum) if cls.__module__.startswith(_OF_THE_LANGUAGE)]
            members = [*self._members, *(member for cls in own for member in cls.__members__.values())]
            yield from (one.value for one in members if isinstance(one.value, str))

    def _origins_of_constant(self, value: Any) -> Iterator[str | Origin]:
        if issubclass(type(value), str):
            yield str.__str__(value)
            return
        code = value if is_code(value) or type(value) is BuiltinFunctionType else type(value)
        module = str(code.__name__ if isinstance(code, ModuleType) else getattr(code, "__module__", None))
        is_known = module.lstrip("_").partition(".")[0] in _WITHOUT_OWN_STRINGS
        if module in self._modules:
            return
        if not is_known or module.startswith("everyway.models"):
            yield Origin.FOREIGN
        elif code is value and getattr(code, "__name__", "") in _COMPUTING:
            yield Origin.COMPUTED

    def _pattern_of(self, part: Expression) -> str:
        """Return a regular expression for a part of an f-string."""
        if isinstance(part.node, ast.Constant):
            return re.escape(str(part.node.value))
        values = upstream([part.part(part.node.value)], self._flows.sources)
        leaves = [one for one in values if not self._flows.sources(one)]
        return r"[-\d]+" if all(map(_is_number, leaves)) and not part.node.format_spec else ".*"


def _may_be_text(node: ast.expr) -> bool:
    is_number = isinstance(node, ast.Constant) and not isinstance(node.value, str)
    return not is_number and not isinstance(node, ast.Tuple | ast.List)


def _is_number(expression: Expression) -> bool:
    is_range = isinstance(expression.node, ast.Call) and name_called(expression.node) in ("range", "len")
    return is_range or type(expression.constant()) is int
