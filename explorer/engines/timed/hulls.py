"""Convex hulls: a search that keeps one zone for each location, the smallest that includes all zones reached there.

Periodic timers drift apart, and each of their relative phases gives a zone of its own. A hull forgets the phases, but
keeps every bound on the difference of two clocks that all runs obey, which is what a lease relies on (Balarin 1996;
Daws & Tripakis 1998). It also has clock values that no run has. So hulls can prove a promise, but a violation or a goal
that they reach counts only if an exact search finds a run to it.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping
from typing import Any

from attrs import evolve

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Explored, TimerRun
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.world import Timer
from everyway.support.errors import ModelError

from .location import Location
from .search import TimedSearch
from .zone import Zone


class _SupersedingSearch(TimedSearch):
    """Drops a zone, without expanding it, once a later one includes it. So its runs are not the shortest."""

    def _remember(self, location: Location, zone: Zone) -> None:
        others = [other for other in self.passed.get(location, ()) if not other.is_within(zone)]
        self.passed[location] = [*others, zone]

    def _expand(self, number: int) -> list[int]:
        node = self._nodes[number]
        return super()._expand(number) if node.zone in self.passed[node.location] else []


class GuidedSearch(_SupersedingSearch):
    """An exact search that expands the locations with the least ``distances`` first.

    A long timer expires only after many rounds of a short one, which is too deep for a breadth-first search.
    """

    def __init__(self, *arguments: Any, distances: Mapping[Location, int], **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._distances = distances

    def _priority(self, location: Location) -> float:
        return self._distances.get(location, math.inf)

    def _verdict(self, position: int, prop: Property) -> Verdict:
        verdict = super()._verdict(position, prop)
        return verdict if verdict.path is None else evolve(verdict, is_shortest=False)


class HullSearch(_SupersedingSearch):
    """A search over convex hulls. See ``TimedSearch``."""

    exact: TimedSearch | None = None
    """The search over exact zones that this one replaces."""

    def _search(self) -> None:
        self.statistics.engine_note = "similar timings were merged (convex hulls); this hides no violation"
        try:
            super()._search()
        except ModelError:  # only an exact search knows whether a run reaches that state
            self.stopped_by = StopReason.MAX_WORK

    def _widened(self, location: Location, zone: Zone) -> Zone:
        return Zone.hull([zone, *self.passed.get(location, ())])

    def _violated(self) -> tuple[str, ...]:
        return ()

    @property
    def unconfirmed(self) -> list[Property]:
        """The promises that a hull violates and the goals that it reaches, unless an exact search has decided them."""
        reached = (self.properties[position] for position in sorted(self.found))
        return [prop for prop in reached if prop not in self.adopted]

    def distances_to(self, prop: Property) -> dict[Location, int]:
        """Return for each location the number of edges to the violation, or the goal, of an ``unconfirmed`` promise."""
        number, _, _ = self.found[self.properties.index(prop)]
        queue = [self._nodes[number].location]
        if prop.kind in (
            PropertyKind.ALWAYS,
            PropertyKind.NEVER,
        ):  # the first violation may be an impossible one
            queue = [
                one
                for one in self.passed
                if prop.is_premise_met(one.world) and prop.judge(one.world) is not None
            ]
        predecessors = defaultdict(list)
        for edge, source in self.edges.items():
            predecessors[edge.target].append(source)
        distances = dict.fromkeys(queue, 0)
        for location in queue:  # the list grows
            for source in predecessors[location]:
                if source not in distances:
                    distances[source] = distances[location] + 1
                    queue.append(source)
        return distances

    def _verdict(self, position: int, prop: Property) -> Verdict:
        if position in self.found:
            return Verdict(prop, Outcome.UNKNOWN, why="no run confirms what the convex hulls allow")
        return super()._verdict(position, prop)

    def run_while_waiting(self, timer: Timer) -> TimerRun | None:
        """Return None, because a path through hulls may be impossible."""
        return None

    @property
    def is_over_approximation(self) -> bool:
        """True, because a hull may enable a step that no run can take."""
        return True

    @property
    def with_graph(self) -> Explored | None:
        """The exact search, which ``ways_out.py`` continues for the counterexamples that it has found."""
        return None if self.exact is None else self.exact.with_graph
