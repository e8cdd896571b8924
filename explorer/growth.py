"""Growth: finds the part of the state that keeps taking new values when a search does not terminate."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from numbers import Real
from typing import Any

import attrs
from attrs import frozen

from everyway.language.network import Link, Mailbox
from everyway.language.node import Node
from everyway.language.world import World
from everyway.support.naming import shown, truncate

MIN_NEW_VALUES = 3
"""Number of new values in the second half of the search that count as growth."""
MIN_INCREASES = 5
"""A part grows steadily if its largest size increases at this many depths, and in each quarter of a search's depth."""
MIN_DEPTH = 12
"""In a shallower search, a counter with a small bound may still be rising."""
_FIELD_SEPARATOR = ", field "


@frozen
class Growth:
    """A part of the state that kept growing."""

    component: str
    values: int
    """Number of distinct values."""
    latest: str
    """The most recent new value, as text."""
    is_message_count: bool = attrs.field(default=False, kw_only=True, eq=False, repr=False)
    """Whether the part is the number of messages in a link or a mailbox."""

    @classmethod
    def of(cls, component: str, values: int, latest: Any) -> Growth:
        """Return the growth of a part, with its latest value abbreviated."""
        return cls(
            component, values, truncate(shown(latest), 60), is_message_count=isinstance(latest, MessageCount)
        )

    @property
    def name(self) -> str:
        """The part as the subject of a sentence, such as "S1.term" or "the number of messages to B"."""
        owner, is_field, field = self.component.partition(_FIELD_SEPARATOR)
        if is_field:
            return f"{owner.removeprefix('node ')}.{field}"
        return f"the number of {owner}" if self.is_message_count else owner

    def as_json(self) -> dict[str, Any]:
        """Return the growth as JSON-serialisable values."""
        return {"component": self.component, "values": self.values, "latest": self.latest}

    def __str__(self) -> str:
        return f"{self.component} kept growing: {self.values:,} distinct values, lately {self.latest}"


@frozen
class MessageCount:
    """The size of a link or a mailbox."""

    count: int

    def __str__(self) -> str:
        return f"{self.count} messages"


def fastest_growing(states: Sequence[Any]) -> Growth | None:
    """Return the part of the state with the most new values in the second half of the visited states.

    None if no part had more than a few, as in a state space that is large but finite.
    """
    late = len(states) // 2
    return growing_part(
        (name, value, number >= late)
        for number, state in enumerate(states)
        for name, value in state_parts(state)
    )


def growing_part(values: Iterable[tuple[str, Any, bool]]) -> Growth | None:
    """Like ``fastest_growing``, for triples of part name, value, and whether it was seen in the second half."""
    seen: dict[str, set[Any]] = {}
    new: dict[str, int] = {}
    latest: dict[str, Any] = {}
    for name, value, is_late in values:
        known = seen.setdefault(name, set())
        if value not in known:
            known.add(value)
            if is_late:
                new[name] = new.get(name, 0) + 1
                latest[name] = value
    if max(new.values(), default=0) < MIN_NEW_VALUES:
        return None
    # Break ties in favour of the part with fewer values, which is usually a single field.
    component = max(new, key=lambda name: (new[name], -len(seen[name])))
    return Growth.of(component, len(seen[component]), latest[component])


def steadily_growing(values: Iterable[tuple[str, Any, int]], depth: int) -> Growth | None:
    """Return a part whose size has increased throughout a breadth-first search.

    This is stricter than ``growing_part``: a large finite model keeps producing new values too, but not larger ones.

    Args:
        values: triples of part name, value, and a depth at which it was seen, in the order of depth.
        depth: the depth that the search has reached.
    """
    if depth < MIN_DEPTH:
        return None
    size = cache(_size)
    seen: dict[str, set[Any]] = defaultdict(set)
    largest: dict[str, Any] = {}
    increases: dict[str, set[int]] = defaultdict(set)
    for name, value, level in values:
        seen[name].add(value)
        if size(value) > size(largest.setdefault(name, value)):
            largest[name] = value
            increases[name].add(level)
    growing = [
        name
        for name, levels in increases.items()
        if len(levels) >= MIN_INCREASES and len({4 * level // (depth + 1) for level in levels}) == 4
    ]
    if not growing:
        return None

    def priority(name: str) -> tuple[bool, int]:
        # Messages come last, because they pile up behind most counters.
        return not isinstance(largest[name], MessageCount), len(increases[name])

    name = max(sorted(growing), key=priority)
    return Growth.of(name, len(seen[name]), largest[name])


def _size(value: Any) -> Any:
    """Return the largest number, or length of a collection, anywhere in a value."""
    if isinstance(value, Real):
        return abs(value)
    if isinstance(value, (str, bytes)):
        return 0
    if isinstance(value, Collection):
        items = value.items() if isinstance(value, Mapping) else value
        return max([len(value), *map(_size, items)])
    fields = attrs.astuple(value, recurse=False) if attrs.has(type(value)) else ()
    return max(map(_size, fields), default=0)


def state_parts(state: Any) -> Iterator[tuple[str, Any]]:
    """Yield the name and the value of each part of a state."""
    if isinstance(state, World):
        for name, value in state.components():
            yield from component_parts(name, value)
    elif isinstance(state, Mapping):
        yield from ((str(key), value) for key, value in state.items())
    elif attrs.has(type(state)):
        for field in attrs.fields(type(state)):
            yield field.name, getattr(state, field.name)
    elif isinstance(state, tuple):
        yield from ((f"position {number}", value) for number, value in enumerate(state))
    else:
        yield "the state", state


def component_parts(name: str, value: Any) -> Iterator[tuple[str, Any]]:
    """Split a component of a world into parts: a node's fields, a mailbox's size."""
    if isinstance(value, Node):
        for field, part in state_parts(value):
            if field != "id":
                yield f"{name}{_FIELD_SEPARATOR}{field}", part
    elif isinstance(value, (Link, Mailbox)):
        yield name, MessageCount(len(value.content()))
    else:
        yield name, value
