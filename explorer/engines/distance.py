"""Distance to violation: the minimum number of steps from each explored state to a violation of a property.

It is computed backwards from the violating states, over the explored graph. If a state cannot reach a violation, its
distance is ``NEVER`` (under the bounds of the check), or ``UNKNOWN`` if it can reach a state that was not expanded.
"""

import time
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.control.deadline import AbortedError, end_of_check, run_until
from everyway.explorer.engine import Explored
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.fair_runs import premises_of
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.support.errors import EverywayError

from .tables.arrays import MAX_ROWS
from .tables.kernel import Mask, Numbers
from .tables.symmetry.symmetry import NotSymmetricError

NEVER, UNKNOWN = -1, -2
BYTES_PER_STEP, BYTES_PER_STATE = 12, 32
"""Upper bounds on the memory for the graph and the search through it."""
MAX_TRANSITIONS = 30_000_000
"""In a larger graph, distances are ``UNKNOWN``."""
ABORT_AFTER_SECONDS = 0.1
"""Seconds past the deadline after which a slow call into the model is aborted."""
_INFINITY = 1 << 30
"""Stands for infinity: no path has been found yet."""
_STATE_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER)


class _Edges(NamedTuple):
    """A block of edges of the explored graph, one array per attribute. Self-loops are left out."""

    before: Numbers
    after: Numbers
    is_fault: Mask
    is_repair: Mask


class _Graph(NamedTuple):
    """All edges, ordered by source state, and a mask of the expanded states."""

    blocks: list[_Edges]
    is_expanded: Mask


class ViolationDistances:
    """Computes the distance to violation for the states of a finished search, on demand.

    Args:
        search: the finished search.
        seconds: the time budget for all properties together. Once it is spent, distances are ``UNKNOWN``.
    """

    def __init__(self, search: Explored | None, seconds: float) -> None:
        self.search: Any = None if search is None else search.with_graph
        self._search: Any = self.search if self.search is not None and self.search.has_edges else None
        self._seconds_left, self._deadline = seconds, 0.0
        self._graph: _Graph | None = None
        self._found: dict[Property, Any] = {}
        self._numbers: dict[Any, int] = {}

    def of(self, verdict: Verdict, states: Sequence[Any]) -> list[int]:
        """Return each state's number of steps to a violation of the verdict's property, or ``NEVER`` or ``UNKNOWN``."""
        if verdict.outcome is Outcome.HOLDS and verdict.property.kind is not PropertyKind.POSSIBLE:
            return [NEVER] * len(states)
        if self.search is not None and not self.search.has_edges:
            return self._ask_search(verdict.property, states)
        try:
            if verdict.property not in self._found:
                deadline = time.monotonic() + max(self._seconds_left, 0) + ABORT_AFTER_SECONDS
                compute = partial(self._compute_distances, verdict.property)
                self._found[verdict.property] = run_until(
                    deadline, compute, end_of_check(), ends_endless_calls=True
                )
            found = self._found[verdict.property]
            if found is None:
                return [UNKNOWN] * len(states)
            numbers = self._numbers_of(states)
        except AbortedError, MemoryError:  # the search may be inconsistent now
            self._search, self._found = None, {}
            return [UNKNOWN] * len(states)
        except EverywayError, NotSymmetricError, TimeoutError:
            # The search ended before the model was evaluated on some of these states, and there it raises an error or
            # breaks its declared symmetry. Or the graph needs too much time.
            self._found[verdict.property] = None
            return [UNKNOWN] * len(states)
        return [UNKNOWN if number < 0 else int(found[number]) for number in numbers]

    def _ask_search(self, prop: Property, states: Sequence[Any]) -> list[int]:
        found, deadline = None, time.monotonic() + self._seconds_left
        if self._seconds_left > 0 and prop.kind is not PropertyKind.POSSIBLE:
            try:
                ask = partial(self.search.distances, prop, states)
                found = run_until(deadline, ask, end_of_check(), ends_endless_calls=True)
                self._seconds_left = deadline - time.monotonic()
            except AbortedError, MemoryError:
                self._seconds_left = 0
        return [UNKNOWN] * len(states) if found is None else [NEVER if one is None else one for one in found]

    def _numbers_of(self, states: Sequence[Any]) -> list[int]:
        assert self._search is not None
        new = [state for state in dict.fromkeys(states) if state not in self._numbers]
        if new:
            self._numbers.update(zip(new, self._search.numbers_of(new), strict=True))
        return [self._numbers[state] for state in states]

    def _compute_distances(self, prop: Property) -> Any:
        """Return the distances of all states, or None if this search or kind of property has none."""
        if self._search is None or prop.kind in (PropertyKind.POSSIBLE, PropertyKind.TEMPORAL):
            return None
        self._deadline = time.monotonic() + self._seconds_left
        try:
            self._check_clock()
            graph = self._graph = self._graph or self._build_graph()
            distance = self._distances(graph, self._violating_states(prop, graph))
            leads_out = self._distances(graph, ~graph.is_expanded) >= 0
        finally:
            self._seconds_left = self._deadline - time.monotonic()
        if prop.kind is PropertyKind.EVERY_STEP:
            distance[distance >= 0] += 1
        distance[(distance < 0) & leads_out] = UNKNOWN
        return distance

    def _check_clock(self) -> None:
        if time.monotonic() > self._deadline:
            raise TimeoutError

    def _build_graph(self) -> _Graph:
        assert self._search is not None
        statistics = self._search.statistics
        if statistics.states > MAX_ROWS or statistics.transitions > MAX_TRANSITIONS:
            raise MemoryError
        self._search.memory.claim(
            BYTES_PER_STEP * statistics.transitions + BYTES_PER_STATE * statistics.states
        )
        expanded = self._search.expanded_numbers()
        graph = _Graph([], np.zeros(statistics.states, np.bool_))
        graph.is_expanded[expanded] = True
        for block in self._search.edges(expanded):
            self._check_clock()
            steps = _Edges(*map(np.asarray, block, (np.int32, np.int32, np.bool_, np.bool_), strict=False))
            is_known = steps.after >= 0
            graph.is_expanded[steps.before[~is_known]] = False
            graph.blocks.append(_Edges(*(column[is_known] for column in steps)))
        return graph

    def _distances(
        self, graph: _Graph, goals: Mask, counts: Callable[[_Edges], Mask] | None = None
    ) -> Numbers:
        """Return each state's minimum number of steps to a goal, or ``NEVER``. ``counts`` selects the usable edges.

        Edges are relaxed until nothing changes (Bellman, "On a routing problem", 1958). Most edges lead to higher state
        numbers, so a few passes from the last block to the first are enough.
        """
        distance, has_changed = np.where(goals, np.int32(0), np.int32(_INFINITY)), bool(goals.any())
        while has_changed:
            has_changed = False
            for steps in reversed(graph.blocks):
                self._check_clock()
                chosen = slice(None) if counts is None else counts(steps)
                before, after = steps.before[chosen], steps.after[chosen]
                while ((through := distance.take(after) + 1) < distance.take(before)).any():
                    np.minimum.at(distance, before, through)
                    self._check_clock()
                    has_changed = True
        distance[distance == _INFINITY] = NEVER
        return distance

    def _violating_states(self, prop: Property, graph: _Graph) -> Mask:
        """Return a mask of the states that violate a property, or have an outgoing step that does."""
        assert self._search is not None
        if prop.kind is PropertyKind.EVERY_STEP:
            broken = np.zeros(len(graph.is_expanded), np.bool_)
            broken[self._search.breaking(prop)] = True
            return broken
        marked = np.asarray(self._search.marked(prop), np.bool_)
        if prop.kind in _STATE_KINDS:
            return marked
        if prop.kind is PropertyKind.NO_DEADLOCK:
            is_end = np.zeros(len(marked), np.bool_)
            is_end[self._search.ends()] = True
            return marked & is_end
        distance = self._distances(
            graph,
            marked | ~graph.is_expanded,
            lambda steps: ~steps.is_fault & (prop.repairs | ~steps.is_repair),
        )
        trapped: Mask = distance < 0
        for premise in premises_of(prop):
            trapped &= np.asarray(self._search.marked(premise), np.bool_)
        return trapped
