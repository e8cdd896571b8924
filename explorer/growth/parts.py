"""Growth: finds the part of the state that keeps taking new values when a search does not terminate."""

import math
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Sized
from functools import cache
from typing import Any

import attrs
from attrs import frozen

from everyway.explorer.control import prices
from everyway.language.network import Link, Mailbox
from everyway.language.node import Node
from everyway.language.semantics.bound import Bound, size_of
from everyway.language.world import World
from everyway.support.naming import shown, truncate

MIN_SIZES = 10
"""A part that has had fewer sizes is not reported as growing: it may be a status that is coded as a number."""
MIN_INCREASES = 5
"""A part grows steadily if its largest size increases at this many depths, and in each quarter of a search's depth."""
MIN_DEPTH = 12
"""In a shallower search, a counter with a small bound may still be rising."""
SUGGESTED_RISES = 3
FIELD_SEPARATOR = ", field "


@frozen
class GrowingPart:
    """A part that a ``Bound`` can name, with its initial size and each larger one that it had in a long run."""

    name: str
    sizes: tuple[float, ...]

    @property
    def is_length(self) -> bool:
        """Whether the part is the length of a collection."""
        return self.name.startswith("len(")

    def size_after(self, rises: int) -> float:
        """Return the size after some increases. Those beyond the run are taken to be as large as its last one."""
        if rises < len(self.sizes):
            return self.sizes[rises]
        last_two = self.sizes[-2:]
        further_rises = rises + 1 - len(self.sizes)
        return self.sizes[-1] + further_rises * (last_two[-1] - last_two[0])

    def rises_to(self, size: float) -> int:
        """Return the fewest increases after which the part has at least some size; the inverse of ``size_after``."""
        rises = bisect_left(self.sizes, size)
        last_increase = self.sizes[-1] - self.sizes[-2:][0]
        if rises < len(self.sizes) or not last_increase:
            return rises
        return len(self.sizes) - 1 + math.ceil((size - self.sizes[-1]) / last_increase)


def bound_after(rises: int, parts: Iterable[GrowingPart]) -> Bound:
    """Return the bound that lets each part grow some number of times."""
    return Bound(tuple((part.name, part.size_after(rises)) for part in parts))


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
    parts: tuple[GrowingPart, ...] = attrs.field(default=(), kw_only=True, eq=False, repr=False)
    """If long runs have shown the growth: this part, and the others that they could raise without it."""
    widened: Bound = attrs.field(default=Bound(), kw_only=True, eq=False, repr=False)
    """The limits that leave room for jumps, and keep the counterexamples and witnesses of the search."""

    excludes_jump: bool = attrs.field(default=False, kw_only=True, eq=False, repr=False)
    """Whether some step makes a part jump too far for a bound that allows it."""

    @property
    def bound(self) -> Bound:
        """A small bound on all of the ``parts``."""
        return bound_after(SUGGESTED_RISES, self.parts) | self.widened

    @classmethod
    def of(cls, component: str, values: int, latest: Any) -> Growth:
        """Return the growth of a part, with its latest value abbreviated."""
        return cls(
            component, values, truncate(shown(latest), 60), is_message_count=isinstance(latest, MessageCount)
        )

    @property
    def name(self) -> str:
        """The part as the subject of a sentence, such as "S1.term" or "the number of messages to B"."""
        owner, is_field, field = self.component.partition(FIELD_SEPARATOR)
        if is_field:
            return f"{owner.removeprefix('node ')}.{field}"
        return f"the number of {owner}" if self.is_message_count else owner

    def as_json(self) -> dict[str, Any]:
        """Return the growth as JSON-serialisable values."""
        return {
            "component": self.component,
            "values": self.values,
            "latest": self.latest,
            "bound": dict(self.bound.limits),
        }

    def __str__(self) -> str:
        return f"{self.component} kept growing: {self.values:,} distinct values, lately {self.latest}"


@frozen
class MessageCount:
    """The size of a link or a mailbox."""

    count: int

    def __len__(self) -> int:
        return self.count

    def __str__(self) -> str:
        return f"{self.count} messages"


def fastest_growing(states: Sequence[Any]) -> Growth | None:
    """Return the part of the state whose largest size has risen most often in the second half of the visited states.

    None if no part has become ever larger. New values alone mean nothing: a large finite space keeps producing them.
    """
    late = len(states) // 2
    return growing_part(
        (name, value, number >= late)
        for number, state in enumerate(states)
        for name, value in state_parts(state)
    )


def growing_part(values: Iterable[tuple[str, Any, bool]]) -> Growth | None:
    """Like ``fastest_growing``, for triples of part name, value, and whether it was seen in the second half."""
    seen: dict[str, set[Any]] = defaultdict(set)
    sizes: dict[str, list[float]] = defaultdict(list)
    late_increases: Counter[str] = Counter()
    largest: dict[str, Any] = {}
    for name, value, is_late in values:
        if value in seen[name]:
            continue
        seen[name].add(value)
        size = _size_or_length(value)
        if not sizes[name] or size > sizes[name][-1]:
            sizes[name].append(size)
            late_increases[name] += is_late
            largest[name] = value
    growing = [name for name in sizes if len(sizes[name]) >= MIN_SIZES and late_increases[name]]
    if not growing:
        return None
    # Break ties in favour of the part with fewer values, which is usually a single field.
    component = max(growing, key=lambda name: (late_increases[name], -len(seen[name])))
    return Growth.of(component, len(seen[component]), largest[component])


def _size_or_length(value: Any) -> float:
    return max(size_of(value), len(value)) if isinstance(value, str) else size_of(value)


def steadily_growing(values: Iterable[tuple[str, Any, int]], depth: int) -> Growth | None:
    """Return a part whose size has increased throughout a breadth-first search.

    It needs fewer sizes than ``growing_part``, and counts values of equal size as one.

    Args:
        values: triples of part name, value, and a depth at which it was seen, in the order of depth.
        depth: the depth that the search has reached.
    """
    if depth < MIN_DEPTH:
        return None
    size = cache(size_of)
    seen: dict[str, set[Any]] = defaultdict(set)
    largest: dict[str, Any] = {}
    increases: dict[str, set[int]] = defaultdict(set)
    for name, value, at in values:
        seen[name].add(value)
        if size(value) > size(largest.setdefault(name, value)):
            largest[name] = value
            increases[name].add(at)
    growing = [
        name
        for name, depths in increases.items()
        if len(depths) >= MIN_INCREASES and len({4 * at // (depth + 1) for at in depths}) == 4
    ]
    if not growing:
        return None

    def priority(name: str) -> tuple[bool, int]:
        # Messages come last, because they pile up behind most counters.
        return not isinstance(largest[name], MessageCount), len(increases[name])

    name = max(sorted(growing), key=priority)
    return Growth.of(name, len(set(map(size, seen[name]))), largest[name])


def extra_work_per_call(state: Any) -> float:
    """Return how much longer a call of the model takes because of the longest mailbox, field or variable of a state."""
    return prices.CALL_ELEMENT * max(0, longest_part(state) - prices.FREE_CALL_ELEMENTS)


def longest_part(state: Any) -> int:
    """Return the length of the longest collection or mailbox in a state, or in a node."""
    values = (value for _, value in state_parts(state) if not isinstance(value, str))
    return max((len(value) for value in values if isinstance(value, Sized)), default=0)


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
                yield f"{name}{FIELD_SEPARATOR}{field}", part
    elif isinstance(value, (Link, Mailbox)):
        yield name, MessageCount(value.count)
    else:
        yield name, value
