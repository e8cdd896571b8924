"""Danger: how many steps each explored state is from breaking a promise, at least.

One search backwards from the states that break it, over the steps between all explored states. A state from which none
of them can be reached is safe for good, under the bounds of the check. If it leads to states that were not expanded,
nothing is known of it.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

import numpy as np
from attrs import frozen

from everyway.invariants.fair_runs import premises_of
from everyway.invariants.property import Property, PropertyKind
from everyway.language.errors import EverywayError

from .tables.symmetry import NotSymmetricError
from .verdict import Outcome, Verdict

NEVER, UNKNOWN = -1, -2
BYTES_PER_STEP = 60
"""What the graph takes at most, with the copies that a search through it makes."""
_OF_STATES = (PropertyKind.ALWAYS, PropertyKind.NEVER)


@frozen(eq=False)
class _Graph:
    """The steps between explored states that change anything, and which states were expanded."""

    before: Any
    after: Any
    is_fault: Any
    is_repair: Any
    is_expanded: Any

    def distances(self, goals: Any, counts: Any = slice(None)) -> Any:
        """Return for each state the least number of steps to a goal, over those steps that count; or ``NEVER``."""
        before, after = self.before[counts], self.after[counts]
        far = np.full(len(goals), NEVER, np.int32)
        far[goals] = 0
        frontier, steps = goals, 0
        while frontier.any():
            steps += 1
            reached = before[frontier[after]]
            reached = reached[far[reached] < 0]
            far[reached] = steps
            frontier = np.zeros(len(goals), np.bool_)
            frontier[reached] = True
            is_open = far[before] < 0
            before, after = before[is_open], after[is_open]
        return far


class Dangers:
    """How near the states of one search are to breaking its promises.

    Args:
        search: the search, after it has ended.
        seconds: how long the graph may take to build; after that no danger is known.
    """

    def __init__(self, search: Any, seconds: float) -> None:
        self.search = search
        self._search = search if hasattr(search, "edges") else None  # one in zones has no states to ask about
        self._seconds = seconds
        self._graph: _Graph | None = None
        self._found: dict[Property, Any] = {}
        self._numbers: dict[Any, int] = {}

    def of(self, verdict: Verdict, states: Sequence[Any]) -> list[int]:
        """Return for each of some states how many steps it is from breaking a promise, ``NEVER`` or ``UNKNOWN``."""
        if verdict.outcome is Outcome.HOLDS and verdict.property.kind is not PropertyKind.POSSIBLE:
            return [NEVER] * len(states)
        try:
            if verdict.property not in self._found:
                self._found[verdict.property] = self._all(verdict.property)
            found = self._found[verdict.property]
            if found is None:
                return [UNKNOWN] * len(states)
            numbers = self._numbers_of(states)
        except (EverywayError, NotSymmetricError, MemoryError):
            # The search ended before the model was asked about some of these states, and there it is wrong, or tells
            # nodes apart that it said are alike. Or the graph does not fit.
            self._found[verdict.property] = None
            return [UNKNOWN] * len(states)
        return [UNKNOWN if number < 0 else int(found[number]) for number in numbers]

    def _numbers_of(self, states: Sequence[Any]) -> list[int]:
        assert self._search is not None
        new = [state for state in dict.fromkeys(states) if state not in self._numbers]
        if new:
            self._numbers.update(zip(new, self._search.numbers_of(new), strict=True))
        return [self._numbers[state] for state in states]

    def _all(self, prop: Property) -> Any:
        """Return the danger of all states; None if it cannot be told."""
        if self._search is None or prop.kind in (PropertyKind.POSSIBLE, PropertyKind.TEMPORAL):
            return None
        if self._graph is None:
            self._graph = self._built()
        if self._graph is None:
            self._search = None  # else each other promise would take as long again
            return None
        graph, nearest = self._graph, 0
        if prop.kind is PropertyKind.EVERY_STEP:
            broken, nearest = np.zeros(len(graph.is_expanded), np.bool_), 1
            broken[self._search.breaking(prop)] = True
        else:
            broken = self._broken(prop, graph)
        far = graph.distances(broken)
        leads_out = graph.distances(~graph.is_expanded) >= 0
        return np.where(far >= 0, far + nearest, np.where(leads_out, UNKNOWN, NEVER))

    def _built(self) -> _Graph | None:
        assert self._search is not None
        self._search.memory.claim(BYTES_PER_STEP * self._search.statistics.transitions)
        until = time.monotonic() + self._seconds
        expanded = self._search.expanded_numbers()
        is_expanded = np.zeros(self._search.statistics.states, np.bool_)
        is_expanded[expanded] = True
        columns = [(np.zeros(0, np.int64),) * 2 + (np.zeros(0, np.bool_),) * 2]
        for block in self._search.edges(expanded):
            if time.monotonic() > until:
                return None
            before, after = (np.asarray(column, np.int64) for column in block[:2])
            is_fault, is_repair = (np.asarray(column, np.bool_) for column in block[2:])
            is_expanded[before[after < 0]] = False
            known = after >= 0
            columns.append((before[known], after[known], is_fault[known], is_repair[known]))
        before, after, is_fault, is_repair = (np.concatenate(column) for column in zip(*columns, strict=True))
        return _Graph(before, after, is_fault, is_repair, is_expanded)

    def _broken(self, prop: Property, graph: _Graph) -> Any:
        """Return which states break a property."""
        assert self._search is not None
        marked = np.asarray(self._search.marked(prop), np.bool_)
        if prop.kind in _OF_STATES:
            return marked
        if prop.kind is PropertyKind.NO_DEADLOCK:
            goes_on = np.zeros(len(marked), np.bool_)
            goes_on[graph.before[~graph.is_fault]] = True
            return marked & ~goes_on & graph.is_expanded
        counts = ~graph.is_fault & (prop.repairs | ~graph.is_repair)
        trapped = graph.distances(marked | ~graph.is_expanded, counts) < 0
        for premise in premises_of(prop):
            trapped &= np.asarray(self._search.marked(premise), np.bool_)
        return trapped
