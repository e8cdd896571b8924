"""Exact counts of the states in a diagram, and of the steps out of them."""

from collections.abc import Callable, Hashable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from .events import Assignment, Effect, Effects, Events, apply
from .mdd import Edges, StateSet

MAX_MACHINE_COUNT = 2.0**52
"""Larger sets are counted with Python's integers. The margin below 63 bits is for states with several steps."""

Counts = NDArray[Any]
Guards = tuple[tuple[int, Hashable], ...]
"""For some levels, from the top: the value that is required, or the number of steps for each value as bytes."""


def _sums(groups: NDArray[np.int64], weights: Counts, size: int) -> Counts:
    sums = np.zeros(size, weights.dtype)
    np.add.at(sums, groups, weights)
    return sums


def _paths_below(diagram: list[Edges], dtype: Any) -> list[Counts]:
    """Return for each level, and for the terminal, the number of paths from each node."""
    counts = [np.ones(1, dtype)]
    for edges in reversed(diagram):
        counts.append(np.add.reduceat(counts[-1][edges.children], _firsts(edges)))
    return counts[::-1]


def _firsts(edges: Edges) -> NDArray[np.int64]:
    """Return the position of each node's first edge."""
    return np.searchsorted(edges.parents, np.arange(edges.parents[-1] + 1))


def _exact_paths_below(diagram: list[Edges]) -> list[Counts]:
    with np.errstate(over="ignore"):
        approximate = _paths_below(diagram, np.float64)
    if approximate[0][0] < MAX_MACHINE_COUNT:
        return [counts.astype(np.int64) for counts in approximate]
    return _paths_below(diagram, object)


def size_of(diagram: list[Edges]) -> int:
    """Return the number of vectors in a diagram."""
    return int(_exact_paths_below(diagram)[0][0]) if len(diagram[0].values) else 0


def count(states: StateSet) -> int:
    """Return the number of states in a set."""
    return size_of(states.edges())


class Census:
    """Counts the states of a non-empty set by the values of their parts, and the steps of events out of them.

    Args:
        states: the set.
        events: the levels of the parts.
        poll: called often; it may raise an exception to stop the counting.
    """

    def __init__(self, states: StateSet, events: Events, poll: Callable[[], object]) -> None:
        self._diagram, self._level, self._poll = states.edges(), events.level, poll
        self._below = _exact_paths_below(self._diagram)
        self.states = int(self._below[0][0])
        self._above = [np.ones(1, self._below[0].dtype)]
        for level, edges in enumerate(self._diagram):
            weights = self._above[-1][edges.parents]
            self._above.append(_sums(edges.children, weights, len(self._below[level + 1])))
        self._firsts = [_firsts(edges) for edges in self._diagram]
        self._values = [np.unique(edges.values).tolist() for edges in self._diagram]
        self._tables: dict[Effect, bytes] = {}
        self._node_counts: dict[tuple[int, Guards], Counts] = {}
        self._value_counts: dict[tuple[int, Guards], Counts] = {}

    def by_value(self, part: int) -> dict[int, int]:
        """Return the number of states for each value that a part takes."""
        level = self._level[part]
        counts = self._count_by_value(level, ())
        return {value: int(counts[value]) for value in self._values[level]}

    def steps(self, effects: Effects) -> int:
        """Return the number of steps that an event has out of the states."""
        guards = sorted([(self._level[part], self._guard(part, effect)) for part, effect in effects.items()])
        if not guards:
            return self.states
        level, guard = guards[0]
        counts = self._count_by_value(level, tuple(guards[1:]))
        if isinstance(guard, bytes):
            return int((counts * np.frombuffer(guard, np.int32)).sum())
        return int(counts[guard]) if guard < len(counts) else 0

    def _guard(self, part: int, effect: Effect) -> int | bytes:
        if isinstance(effect, Assignment):
            return effect.before
        if effect not in self._tables:
            values = self._values[self._level[part]]
            table = np.zeros(values[-1] + 1, np.int32)
            table[values] = [len(apply(effect, value)) for value in values]
            self._tables[effect] = table.tobytes()
        return self._tables[effect]

    def _count_by_value(self, level: int, guards: Guards) -> Counts:
        """Return for each value at a level the number of states with that value that satisfy some guards below."""
        if (level, guards) not in self._value_counts:
            edges = self._diagram[level]
            weights = (
                self._above[level][edges.parents] * self._count_by_node(level + 1, guards)[edges.children]
            )
            self._value_counts[level, guards] = _sums(edges.values, weights, self._values[level][-1] + 1)
        return self._value_counts[level, guards]

    def _count_by_node(self, top: int, guards: Guards) -> Counts:
        """Return for each node at a level the number of paths from it that satisfy some guards."""
        if not guards:
            return self._below[top]
        if (top, guards) not in self._node_counts:
            self._poll()
            guarded, guard = guards[0]
            counts = self._count_by_node(guarded + 1, guards[1:])
            for level in range(guarded, top - 1, -1):
                edges = self._diagram[level]
                weights = counts[edges.children]
                if level == guarded and isinstance(guard, bytes):
                    weights = weights * np.frombuffer(guard, np.int32)[edges.values]
                elif level == guarded:
                    weights = weights * (edges.values == guard)
                counts = np.add.reduceat(weights, self._firsts[level])
            self._node_counts[top, guards] = counts
        return self._node_counts[top, guards]
