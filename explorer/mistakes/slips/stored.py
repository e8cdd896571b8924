"""What a model's code may store in its state, even if no state of the sample has it."""

import ast
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from enum import Enum
from functools import cached_property
from types import FunctionType
from typing import Any

import attrs

from everyway.inspection.references import closure_of
from everyway.inspection.source import definition_of
from everyway.language.shared import State
from everyway.language.transition_system import TransitionSystem, initial_nodes, model_of
from everyway.language.world import World

from .expressions import ANYTHING, DISPLAYS, UNRESOLVED, fallbacks_in, resolve
from .instrumentation import Record
from .kinds import Kind, kind_of, unions_in
from .writes import Writes

_DECLARATIONS = ("promises", "variables", "nodes")
"""The methods of a model that compute no steps. The initial values that they return are in the sample."""
MAX_PARTS = 20_000
"""The number of values within the states and constants that are inspected."""

Slot = tuple[type | None, str]
"""A class and the name of its field, or None and the name of a shared variable."""


class _Fragment(str):
    """A constant part of an f-string."""

    __slots__ = ()


class StoredValues:
    """The values and the annotated classes in a sample of states, and the constants in the code that computes states.

    Args:
        system: the system under check.
        functions: the functions of the model.
        states: the sample.
        record: the values of a promise; the functions that it ran compute no states.
    """

    def __init__(
        self,
        system: TransitionSystem,
        functions: Collection[FunctionType],
        states: Sequence[Any],
        record: Record,
    ) -> None:
        self.system, self._functions, self._states, self._record = system, functions, states, record

    def kinds_written(self, slots: Collection[Slot]) -> set[Kind]:
        """Return the kinds of ``classes_written``."""
        return set(map(kind_of, self.classes_written(slots)))

    def classes_written(self, slots: Collection[Slot]) -> set[type]:
        """Return the classes of the values that the model's code may write to some fields or variables.

        These are any classes if there are no slots, or if no write to a variable is found: a library may write it.
        """
        found: set[type] = set() if slots and not self._runs_production_code else {*ANYTHING}
        for owner, name in slots:
            written = self._writes.classes_written_to(name)
            found |= ANYTHING if owner is None and not written else written
        return found

    def is_fallback(self, value: Any) -> bool:
        """Return whether some function may use a constant in place of a value from the state."""
        return any(type(constant) is type(value) and constant == value for constant in self._fallbacks)

    def may_store(self, value: Any) -> bool:
        """Return whether the model's code has a value other than None, or its class, among its constants."""
        if self._runs_production_code:
            return True
        if isinstance(value, str) and any(
            isinstance(one, _Fragment) and one in value for one in self._constants
        ):
            return True
        if isinstance(value, (tuple, list, frozenset, set, Mapping)):
            kind = kind_of(type(value))
            return any(kind_of(one) is kind for one in self._constants if isinstance(one, type))
        wanted = type(value) if attrs.has(type(value)) or hasattr(value, "__dataclass_fields__") else value
        return any(one is wanted or (type(one) is type(wanted) and one == wanted) for one in self._constants)

    def has_stored(self, value: Any) -> bool:
        """Return whether a value occurs in a state of the sample."""
        return any(type(one) is type(value) and one == value for one in self._state_parts)

    def kinds_in(self, slots: Iterable[Slot]) -> set[Kind]:
        """Return the kinds of the values that some fields or variables have in the sample."""
        return {kind for slot in slots for kind in self._kinds_by_slot.get(slot, ())}

    def declares_union(self, one: Kind, other: Kind) -> bool:
        """Return whether a field of the state is annotated with a union of two kinds."""
        return any({one, other} <= union for union in self._unions)

    @cached_property
    def _runs_production_code(self) -> bool:
        """Whether nodes run production code, which computes its results in any way."""
        return any(node._runs() for node in initial_nodes(self.system).values())

    @cached_property
    def _writes(self) -> Writes:
        return Writes(function for function in self._functions if function.__name__ not in _DECLARATIONS)

    @cached_property
    def _fallbacks(self) -> list[Any]:
        found = []
        for function in self._functions:
            definition = definition_of(function.__code__)
            for node in fallbacks_in(definition) if definition else ():
                is_empty_tuple = isinstance(node, ast.Tuple) and not node.elts
                found.append(() if is_empty_tuple else resolve(node, function.__globals__))
        return found

    @cached_property
    def _state_parts(self) -> list[Any]:
        return list(contained_in(self._states[::-1]))  # the initial states first

    @cached_property
    def _kinds_by_slot(self) -> Mapping[Slot, set[Kind]]:
        found: dict[Slot, set[Kind]] = defaultdict(set)
        for part in self._state_parts:
            values: list[tuple[Slot, Any]] = []
            if isinstance(part, (State, World)):
                layout, cells = (
                    (part._layout, part._cells)
                    if isinstance(part, State)
                    else (part.roster.layout, part.cells)
                )
                values = [((None, name), value) for (name, _), value in zip(layout.cells, cells, strict=True)]
            elif attrs.has(type(part)):
                values = [
                    ((type(part), one.name), getattr(part, one.name, None))
                    for one in attrs.fields(type(part))
                ]
            for slot, value in values:
                found[slot].add(kind_of(type(value)))
        return found

    @cached_property
    def _unions(self) -> list[set[Kind]]:
        classes = {type(part) for part in self._state_parts}
        classes.update(one for one in self._constants if isinstance(one, type))
        return [union for one in classes if attrs.has(one) for union in unions_in(one)]

    @cached_property
    def _constants(self) -> list[Any]:
        promises = {site.function for site in self._record.sites()}
        found: list[Any] = []
        # Code reads parameters, the configuration of nodes and class attributes through self.
        for owner in [model_of(self.system), *initial_nodes(self.system).values()]:
            classes = [one for one in type(owner).__mro__ if one.__module__ != "builtins"]
            shared = [
                value for one in classes for name, value in vars(one).items() if not name.startswith("_")
            ]
            found += [
                one for one in contained_in([owner, *shared]) if isinstance(one, (str, int, float, Enum))
            ]
        for function in self._functions:
            code = function.__code__
            node = definition_of(code)
            if node is not None and node not in promises and code.co_name not in _DECLARATIONS:
                hidden = dict.fromkeys(code.co_varnames[: code.co_argcount], UNRESOLVED)
                found += _constants_in(node, function.__globals__ | hidden)
                found += closure_of(function).values()
        return [one for one in contained_in(found) if one is not UNRESOLVED]


def _constants_in(node: ast.AST, names: Mapping[str, Any]) -> Iterator[Any]:
    """Yield the constants and the classes of collections in a piece of code, except those that it only tests for."""
    match node:
        case ast.Compare() | ast.pattern() | ast.arg():
            return
        case ast.JoinedStr(parts):
            texts = (str(one.value) for one in parts if isinstance(one, ast.Constant))
            yield from (_Fragment(text) for text in texts if text.strip())
            return
        case ast.Constant() | ast.Name() | ast.Attribute() | ast.UnaryOp(ast.USub()):
            if (value := resolve(node, names)) is not UNRESOLVED:
                yield value
                return
    if type(node) in DISPLAYS:
        yield DISPLAYS[type(node)]
    for child in ast.iter_child_nodes(node):
        if child not in (getattr(node, "returns", None), *getattr(node, "decorator_list", ())):
            yield from _constants_in(child, names)


def contained_in(values: Sequence[Any]) -> Iterator[Any]:
    """Yield values and everything that they contain."""
    seen: dict[int, Any] = {}
    waiting = list(values)
    while waiting and len(seen) < MAX_PARTS:
        if id(value := waiting.pop()) not in seen:
            seen[id(value)] = value
            yield value
            if attrs.has(type(value)):
                waiting += [getattr(value, one.name, None) for one in attrs.fields(type(value)) if one.eq]
            elif isinstance(value, (tuple, list, set, frozenset)):
                waiting += value
            elif isinstance(value, (dict, frozendict)):
                waiting += [*value, *value.values()]
