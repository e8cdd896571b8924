"""Bounds on the parts of a state that grow without end, such as ``client.attempt ≤ 4``.

A bound prunes the search as a model's own ``within_boundary`` does (``language/boundary.py``), but is a setting of
the check. It names parts, and limits the *size* of each:

- ``client.attempt``: a field of a node, or of all nodes of a class or role. Its size is the largest number or length
  in its value, so the same measure serves a counter, a ballot and a vector clock. If each request to a process has its
  own copy of the field, the largest counts.
- ``len(broker.log)``: only the length of a part, whose entries may be large numbers.
- ``store.row.version``, ``store.row[1]``: a field or a position inside a part, whose other numbers may be larger.
- ``Token.laps``: a field of the messages of a class that are in flight.
- ``ticket``: a shared variable, or an observer.
- ``messages``: the number of messages in flight on one link.
"""

import dataclasses
import math
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sized
from functools import lru_cache, partial
from numbers import Real
from typing import Any

import attrs
from attrs import frozen

from everyway.language.deadlines import Deadline
from everyway.language.handler import message_types
from everyway.language.node import Node, role_of
from everyway.language.variables import VariableLayout
from everyway.language.workers import values_in_workers
from everyway.support.errors import UsageError, did_you_mean
from everyway.support.naming import enumerated

from .declarations import names_for

MESSAGES = "messages"
_PRINTED_MESSAGES = "messages on a link"
_SEPARATOR = re.compile(r",|\sand\s")
_LENGTH = re.compile(r"len\((.+)\)")
_INNER = re.compile(r"(.+)(\.\w+|\[[0-9]+\])")
_KEYED = re.compile(r"(.+?)\[[^0-9\]]")
_SEGMENT = re.compile(r"[.\[]?[^.\[]+")
_NUMBER = re.compile(r"[0-9]{1,18}")
MAX_NAME_SEGMENTS = 100
"""No value in a state is nested more deeply, and a name is resolved by recursion."""
MAX_POSITIONS = 4
"""A tuple of up to this many items is taken for a record, and a longer one for a collection."""

Measure = Callable[[Any], float]
"""Returns the size of one part of a state."""
_Reader = Callable[[Any], Iterable[Any]]
"""Returns the values of one part of a state: one for each node, message or cell."""


@frozen
class Bound:
    """The largest size of some parts of the state. The empty bound prunes nothing, and is false."""

    limits: tuple[tuple[str, float], ...] = ()
    replaces_boundary: bool = False
    """Whether the model's own ``within_boundary`` is ignored, to follow runs beyond it."""

    @classmethod
    def parse(cls, given: Bound | Mapping[str, float] | str) -> Bound:
        """Return the bound for ``{"client.attempt": 4}`` or "client.attempt=4,messages=3", or its printed form.

        Raises ``UsageError``.
        """
        if isinstance(given, Bound):
            return given
        limits = dict(map(_parse_limit, _SEPARATOR.split(given))) if isinstance(given, str) else given
        if not isinstance(limits, Mapping) or not all(isinstance(name, str) for name in limits):
            raise UsageError(f"bound must name what it limits, as in {{'client.attempt': 4}}, not {given!r}.")
        for name, limit in limits.items():
            if len(_SEGMENT.findall(name)) > MAX_NAME_SEGMENTS:
                raise UsageError(
                    f"bound: '{name[:40]}...' has more than {MAX_NAME_SEGMENTS} nested fields and positions. "
                    f"Name an outer part, as in client.attempt=4."
                )
            if isinstance(limit, bool) or not isinstance(limit, int | float) or not 0 <= limit < math.inf:
                raise UsageError(f"the bound on {name} must be a number, 0 or more, not {limit!r}.")
        return cls(tuple(limits.items()))

    def __bool__(self) -> bool:
        return bool(self.limits)

    def __or__(self, other: Bound) -> Bound:
        """Return the limits of both bounds. If both limit a part, the other bound decides."""
        return Bound(tuple((dict(self.limits) | dict(other.limits)).items()))

    def __str__(self) -> str:
        names = {MESSAGES: _PRINTED_MESSAGES}
        return enumerated([f"{names.get(name, name)} ≤ {limit}" for name, limit in self.limits])

    @property
    def argument(self) -> str:
        """The text that ``parse`` turns into this bound."""
        return ",".join(f"{name}={limit}" for name, limit in self.limits)


NO_BOUND = Bound()
NO_BOUNDARY = Bound(replaces_boundary=True)
"""Lifts the model's own ``within_boundary`` too."""


def _parse_limit(text: str) -> tuple[str, float]:
    name, _, number = (word.strip() for word in re.sub("≤|<=", "=", text).rpartition("="))
    if name.endswith((">", "=", "!")):
        raise UsageError(f"a bound is an upper limit, as in client.attempt=4, not '{text}'.")
    if re.search(r"=\s*[0-9]+[\s;]", name):
        raise UsageError(
            f"separate the limits of a bound by commas, as in client.attempt=4,messages=3, not '{text}'."
        )
    if name == _PRINTED_MESSAGES:
        name = MESSAGES
    if name and re.fullmatch(r"-?[0-9]{1,30}", number):
        return name, int(number)
    try:
        if name:
            return name, float(number)
    except ValueError:
        pass
    raise UsageError(f"a bound is a name and a number, as in client.attempt=4, not '{text}'.")


@frozen(eq=False)
class StateParts:
    """The parts of a model's states that a bound can name."""

    layout: VariableLayout
    nodes: tuple[Node, ...] = ()
    """The initial states of the nodes."""
    observers: tuple[str, ...] = ()

    def names(self) -> list[str]:
        """Return one name for each part, without ``len``. Nodes of one kind share theirs, which preserves symmetry."""
        fields = dict.fromkeys(
            f"{self._name_of_kind(node)}.{name}"
            for node in self.nodes
            for name in node._part_names()
            if name != "other_workers"  # the bound on a field applies to each worker
        )
        return [*fields, *self.layout.places, *self.observers, *self.message_names()]

    def _name_of_kind(self, node: Node) -> str:
        """Return the name of a node, or one that it shares with the others of its class that run the same code."""
        code = tuple(node._runs())
        if sum(type(other) is type(node) and tuple(other._runs()) == code for other in self.nodes) == 1:
            return node.id
        return role_of(type(node)) if code else type(node).__name__

    def message_names(self) -> list[str]:
        """Return the names of the parts that are in flight."""
        fields = [f"{kind.__name__}.{name}" for kind in self._message_classes for name in _field_names(kind)]
        return [*fields, MESSAGES] if self.nodes else []

    def owners(self, name: str) -> list[str]:
        """Return the nodes that have a part."""
        owner, _, field = name.rpartition(".")
        return [node.id for node in self.nodes if owner in names_for(node) and field in node._part_names()]

    def measure(self, name: str) -> Measure:
        """Return the measure of a part. A part that this instance of the model lacks has the size 0."""
        length = _LENGTH.fullmatch(name)
        readers = list(self._readers(length[1] if length else name))
        size = _length_of if length else size_of
        return lambda state: max((size(value) for read in readers for value in read(state)), default=0)

    def limit_test(self, name: str, limit: float) -> Callable[[Any], bool]:
        """Return a test of whether a part of a state is within a limit."""
        is_about_links = name == MESSAGES and name not in (*self.layout.places, *self.observers)
        if is_about_links and self.nodes:  # a result is then cached by one bit for each link
            return lambda world: not world._has_longer_link(limit)
        measure = self.measure(name)
        return lambda state: measure(state) <= limit

    def of_node(self, name: str) -> StateParts:
        """Return the parts without those of the other nodes."""
        return attrs.evolve(self, nodes=tuple(node for node in self.nodes if node.id == name))

    def on_nodes(self, bound: Bound) -> Bound:
        """Return the limits of a bound that are on fields of nodes, and on nothing else."""
        return Bound(tuple((name, limit) for name, limit in bound.limits if self.is_in_nodes(name)))

    def is_in_nodes(self, name: str) -> bool:
        """Return whether a part lies in the fields of nodes, and nowhere else."""
        length = _LENGTH.fullmatch(name)
        enclosing = [length[1] if length else name]
        while inner := _INNER.fullmatch(enclosing[-1]):
            enclosing.append(inner[1])
        others = {*self.layout.places, *self.observers, *self.message_names()}
        return any(map(self.owners, enclosing)) and others.isdisjoint(enclosing)

    def inner_names(self, name: str, state: Any) -> list[str]:
        """Return the names of the fields and positions directly inside a part, as it is in some state."""
        values = [value for read in self._readers(name) for value in read(state)]
        return sorted({name + suffixes[0] for value in values for suffixes, _ in _inner_values(value)})

    def occurs_in(self, name: str, state: Any) -> bool:
        """Return whether a part has a value in some state."""
        return any(list(read(state)) for read in self._readers(name))

    def has_no_size(self, name: str, state: Any) -> bool:
        """Return whether a part is a Boolean in some state, or the length of a number. Both measure 0."""
        length = _LENGTH.fullmatch(name)
        values = [value for read in self._readers(length[1] if length else name) for value in read(state)]
        return bool(values) and all(isinstance(value, Real if length else bool) for value in values)

    def inner_steps(self, name: str) -> list[tuple[str, str]]:
        """Return the way from a declared part to a name inside its values, as pairs of an outer and an inner name."""
        length = _LENGTH.fullmatch(name)
        part = length[1] if length else name
        inner = _INNER.fullmatch(part)
        is_declared = self.owners(part) or part in self.names()
        if is_declared or inner is None or not any(self._readers(inner[1])):
            return []
        return [*self.inner_steps(inner[1]), (inner[1], part)]

    def widen(self, bound: Bound, states: Collection[Any]) -> Bound:
        """Return a bound with its limits raised so that it prunes none of some states."""
        return Bound(
            tuple((name, max([limit, *map(self.measure(name), states)])) for name, limit in bound.limits)
        )

    def require_start_within(self, bound: Bound, start: Any) -> None:
        """Raise ``UsageError`` if a bound allows no step from an initial state."""
        for name, limit in bound.limits:
            if (size := self.measure(name)(start)) > limit:
                raise UsageError(
                    f"bound: {name} has the size {size} at the start, so a bound of {limit} allows no step. "
                    f"Choose more than {size}."
                )

    def require_known(self, bound: Bound) -> None:
        """Raise ``UsageError`` if a bound names something that is no part."""
        for name, _ in bound.limits:
            length = _LENGTH.fullmatch(name)
            if not any(self._readers(part := length[1] if length else name)):
                raise UsageError(f"bound: {self._describe_unknown(part)}")

    def _describe_unknown(self, part: str) -> str:
        keyed = _KEYED.match(part)
        if keyed and any(self._readers(keyed[1])):
            return (
                f"'{part}' names a key, but a bound can name only a field or a position. "
                f"Bound all of {keyed[1]}, or make it a record."
            )
        known = self.names()
        if complete := [name for name in known if part in name.split(".")]:
            return f"the state has no part '{part}'. Name one of: {', '.join(complete)}."
        # A suggestion keeps what follows the declared name, because the whole value has another size.
        segments = _SEGMENT.findall(part)
        suggestions = []
        for name in known:
            inner = [] if name == MESSAGES else segments[len(_SEGMENT.findall(name)) :]
            suggestions.append("".join([name, *inner]))
        return f"the state has no part '{part}'.{did_you_mean(part, suggestions)} Known: {', '.join(known)}."

    @property
    def _message_classes(self) -> list[type]:
        return list(message_types(tuple(dict.fromkeys(map(type, self.nodes)))))

    def _readers(self, name: str) -> Iterator[_Reader]:
        owner, _, field = name.rpartition(".")
        for node in self.owners(name):
            yield partial(_read_node, node, field)
        for kind in self._message_classes:
            if owner == kind.__name__ and field in _field_names(kind):
                yield partial(_read_messages, kind, field)
        if (place := self.layout.places.get(name)) is not None:
            yield partial(_read_variable, name, None if isinstance(place, int) else tuple(place))
        if name in self.observers:
            yield lambda world: [world.observer(name)]
        if name == MESSAGES and self.nodes:
            yield lambda world: Counter(envelope.ends for envelope in world.in_flight()).values()
        if inner := _INNER.fullmatch(name):
            yield from (partial(_read_inner, read, inner[2]) for read in self._readers(inner[1]))


def _field_names(kind: type) -> list[str]:
    return [field.name for field in attrs.fields(kind) if field.name != "id"] if attrs.has(kind) else []


def _read_node(name: str, field: str, world: Any) -> list[Any]:
    return values_in_workers(world[name], field)


def _read_messages(kind: type, field: str, world: Any) -> list[Any]:
    return [getattr(envelope.message, field) for envelope in world.in_flight(kind)]


def _read_variable(name: str, keys: tuple[Any, ...] | None, state: Any) -> list[Any]:
    variable = getattr(state, name)
    return [variable] if keys is None else [variable[key] for key in keys]


def _read_inner(read_outer: _Reader, wanted: str, state: Any) -> list[Any]:
    return [
        inner for value in read_outer(state) for suffixes, inner in _inner_values(value) if wanted in suffixes
    ]


def _inner_values(value: Any) -> Iterator[tuple[tuple[str, ...], Any]]:
    """Yield the fields of a record, or of all records in a collection, each with the suffixes that name it.

    A field of a named tuple has two: its name, which reports use, and then its position.
    """
    if fields := record_fields(value):
        for position, (name, inner) in enumerate(fields.items()):
            suffixes = (f".{name}", f"[{position}]") if isinstance(value, tuple) else (f".{name}",)
            yield suffixes, inner
    elif isinstance(value, tuple) and len(value) <= MAX_POSITIONS:
        for position, inner in enumerate(value):
            yield (f"[{position}]",), inner
    elif isinstance(value, Mapping | tuple | frozenset):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _inner_values(item)


def record_fields(value: Any) -> dict[str, Any]:
    """Return the fields of a named tuple, an attrs class or a dataclass; none for other values."""
    if isinstance(value, Collection):
        names = getattr(value, "_fields", ())
    elif attrs.has(type(value)):
        names = attrs.fields_dict(type(value))
    else:
        names = (
            [field.name for field in dataclasses.fields(value)]
            if dataclasses.is_dataclass(type(value))
            else ()
        )
    return {name: getattr(value, name) for name in names}


def size_of(value: Any) -> float:
    """Return the largest number, or length of a collection, anywhere in a value. Infinity counts as 0.

    The text "req-7" has the size 7. Inside another value text counts as 0, because there it is mostly a node's name.
    """
    if isinstance(value, str):
        return max(map(int, _NUMBER.findall(value)), default=0)
    return _size_without_text(value)


def _size_without_text(value: Any) -> float:
    if isinstance(value, bool | str | bytes | Deadline | None):  # a deadline's slot is no number of the model
        return 0
    if isinstance(value, int):
        return abs(value)
    if isinstance(value, Real):
        return abs(float(value)) if math.isfinite(value) else 0
    try:
        return _size_of_compound(value)
    except TypeError:  # the fakes of production code have sets, lists and dicts, which the cache cannot hash
        return _size_of_compound.__wrapped__(value)


@lru_cache(maxsize=1_024)  # a log is measured again in many states
def _size_of_compound(value: Any) -> float:
    if isinstance(value, Collection):
        items = [*value, *value.values()] if isinstance(value, Mapping) else value
        return max([len(value), *map(_size_without_text, items)])
    return max(map(_size_without_text, record_fields(value).values()), default=0)


def _length_of(value: Any) -> int:
    return len(value) if isinstance(value, Sized) else 0
