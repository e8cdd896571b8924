"""Danger: how many steps each explored state is from breaking a promise, at least.

One search backwards from the states that break it, over the steps between all explored states. A state from which none
of them can be reached is safe for good, under the bounds of the check. If it leads to states that were not expanded,
nothing is known of it.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from everyway.invariants.fair_runs import premises_of
from everyway.invariants.property import Property, PropertyKind
from everyway.language.errors import EverywayError

from .deadline import AbortedError, run_until
from .tables.arrays import MAX_ROWS
from .tables.kernel import Mask, Numbers
from .tables.symmetry import NotSymmetricError
from .verdict import Outcome, Verdict

NEVER, UNKNOWN = -1, -2
BYTES_PER_STEP, BYTES_PER_STATE = 12, 32
"""What the graph takes at most, and a search through it."""
ABORT_AFTER_SECONDS = 0.1
"""How long after the time is up a slow call into the model is aborted."""
_FAR = 1 << 30
"""The distance of a state from which no way is known yet."""
_OF_STATES = (PropertyKind.ALWAYS, PropertyKind.NEVER)


class _Steps(NamedTuple):
    """The steps out of some explored states that lead to others, as columns."""

    before: Numbers
    after: Numbers
    is_fault: Mask
    is_repair: Mask


class _Graph(NamedTuple):
    """All of them, in the order of the states; and which states were expanded."""

    blocks: list[_Steps]
    is_expanded: Mask


class ViolationDistances:
    """How near the states of one search are to breaking its promises.

    Args:
        search: the search, after it has ended.
        seconds: how long it may take for all promises together; of those that come later no danger is known.
    """

    def __init__(self, search: Any, seconds: float) -> None:
        self.search = search
        self._search = search if hasattr(search, "edges") else None  # one in zones has no states to ask about
        self._left, self._until = seconds, 0.0
        self._graph: _Graph | None = None
        self._found: dict[Property, Any] = {}
        self._numbers: dict[Any, int] = {}

    def of(self, verdict: Verdict, states: Sequence[Any]) -> list[int]:
        """Return for each of some states how many steps it is from breaking a promise, ``NEVER`` or ``UNKNOWN``."""
        if verdict.outcome is Outcome.HOLDS and verdict.property.kind is not PropertyKind.POSSIBLE:
            return [NEVER] * len(states)
        try:
            if verdict.property not in self._found:
                deadline = time.monotonic() + max(self._left, 0) + ABORT_AFTER_SECONDS
                self._found[verdict.property] = run_until(deadline, partial(self._all, verdict.property))
            found = self._found[verdict.property]
            if found is None:
                return [UNKNOWN] * len(states)
            numbers = self._numbers_of(states)
        except AbortedError:  # the search may be inconsistent now
            self._search, self._found = None, {}
            return [UNKNOWN] * len(states)
        except (EverywayError, NotSymmetricError, MemoryError, TimeoutError):
            # The search ended before the model was asked about some of these states, and there it is wrong, or tells
            # nodes apart that it said are alike. Or there is no memory or time for the graph.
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
        self._until = time.monotonic() + self._left
        try:
            self._check_clock()
            graph = self._graph = self._graph or self._built()
            far = self._distances(graph, self._broken(prop, graph))
            leads_out = self._distances(graph, ~graph.is_expanded) >= 0
        finally:
            self._left = self._until - time.monotonic()
        if prop.kind is PropertyKind.EVERY_STEP:
            far[far >= 0] += 1
        far[(far < 0) & leads_out] = UNKNOWN
        return far

    def _check_clock(self) -> None:
        if time.monotonic() > self._until:
            raise TimeoutError

    def _built(self) -> _Graph:
        assert self._search is not None
        statistics = self._search.statistics
        if statistics.states > MAX_ROWS:
            raise MemoryError
        self._search.memory.claim(
            BYTES_PER_STEP * statistics.transitions + BYTES_PER_STATE * statistics.states
        )
        expanded = self._search.expanded_numbers()
        graph = _Graph([], np.zeros(statistics.states, np.bool_))
        graph.is_expanded[expanded] = True
        for block in self._search.edges(expanded):
            self._check_clock()
            steps = _Steps(*map(np.asarray, block, (np.int32, np.int32, np.bool_, np.bool_)))
            is_known = steps.after >= 0
            graph.is_expanded[steps.before[~is_known]] = False
            graph.blocks.append(_Steps(*(column[is_known] for column in steps)))
        return graph

    def _distances(
        self, graph: _Graph, goals: Mask, counts: Callable[[_Steps], Mask] | None = None
    ) -> Numbers:
        """Return for each state the least number of steps to a goal, over those steps that count; or ``NEVER``.

        Steps are relaxed until nothing changes (Bellman, "On a routing problem", 1958). Most lead to states with
        greater numbers, so it takes few passes from the last block to the first.
        """
        far, has_changed = np.where(goals, np.int32(0), np.int32(_FAR)), bool(goals.any())
        while has_changed:
            has_changed = False
            for steps in reversed(graph.blocks):
                self._check_clock()
                chosen = slice(None) if counts is None else counts(steps)
                before, after = steps.before[chosen], steps.after[chosen]
                while ((through := far.take(after) + 1) < far.take(before)).any():
                    np.minimum.at(far, before, through)
                    self._check_clock()
                    has_changed = True
        far[far == _FAR] = NEVER
        return far

    def _broken(self, prop: Property, graph: _Graph) -> Mask:
        """Return which states break a property, or have a step that does."""
        assert self._search is not None
        if prop.kind is PropertyKind.EVERY_STEP:
            broken = np.zeros(len(graph.is_expanded), np.bool_)
            broken[self._search.breaking(prop)] = True
            return broken
        marked = np.asarray(self._search.marked(prop), np.bool_)
        if prop.kind in _OF_STATES:
            return marked
        if prop.kind is PropertyKind.NO_DEADLOCK:
            for steps in graph.blocks:
                marked[steps.before[~steps.is_fault]] = False
            marked &= graph.is_expanded
            return marked
        far = self._distances(
            graph,
            marked | ~graph.is_expanded,
            lambda steps: ~steps.is_fault & (prop.repairs | ~steps.is_repair),
        )
        trapped: Mask = far < 0
        for premise in premises_of(prop):
            trapped &= np.asarray(self._search.marked(premise), np.bool_)
        return trapped
