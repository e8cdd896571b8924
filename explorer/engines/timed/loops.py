"""Decides temporal promises where messages take no time.

Only a cycle of exact zones is a counterexample: clocks need not allow a cycle of locations, or one that closes by
inclusion. But exact zones are many, so ``TailSearch`` first tries to prove each promise on a graph that has all runs
and some others. ``TimedLoopSearch`` decides the rest.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator
from functools import cached_property
from typing import Any

from attrs import evolve

from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.liveness.boundary import qualify
from everyway.explorer.liveness.decision import violated
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property
from everyway.language.fairness import fairness_classes
from everyway.support.errors import EverywayError

from .fair_graph import FairGraph
from .location import Edge, Location
from .schedule import NO_SCHEDULE, timed_run
from .search import TimedSearch
from .zone import Zone

FIRST_ANALYSIS_ZONES, ANALYSIS_FACTOR = 250, 4
"""The unfinished graph of zones is searched for cycles at this size, and whenever it has grown by this factor."""


class TimedLoopSearch(TimedSearch):
    """Decides temporal promises, given a complete search that has ``reached`` all locations. See ``TimedSearch``."""

    def __init__(self, *arguments: Any, reached: TimedSearch, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._reached = reached
        self._numbers: dict[Hashable, int] = {}
        self._successors: dict[int, list[tuple[Edge, int]]] = {}
        self._next_analysis = FIRST_ANALYSIS_ZONES

    def _search(self) -> None:
        self._explore()
        if self._open and not self.time_limit.reason:
            with self.time_limit:
                self._find_violations()
                for prop in self._open if self.is_complete else ():
                    self._accept(prop)

    @property
    def _open(self) -> list[Property]:
        return [prop for prop in self.properties if prop not in self.adopted]

    @cached_property
    def _location_edges(self) -> dict[int, list[tuple[Edge, int]]]:
        """The edges that the first search has taken. Its locations are numbered in the order of ``passed``."""
        numbers = {location: number for number, location in enumerate(self._reached.passed)}
        successors: dict[int, list[tuple[Edge, int]]] = {number: [] for number in numbers.values()}
        for edge, source in self._reached.edges.items():
            successors[numbers[source]].append((edge, numbers[edge.target]))
        return successors

    @cached_property
    def _location_graph(self) -> FairGraph:
        reached = self._reached
        return FairGraph(self.clocks, list(reached.passed), self._location_edges, reached.statistics.starts)

    def _accept(self, prop: Property) -> None:
        """Record a pass, with a caveat if some path of locations leaves the boundary while the goal is owed."""
        verdict = Verdict(prop, Outcome.HOLDS)
        if self._reached.statistics.pruned:
            graph = self._location_graph
            verdict = qualify(verdict, lambda other: graph.find_lasso(other) is not None, graph.truths)
        self.adopted[prop] = verdict

    def _is_known(self, location: Location, zone: Zone) -> bool:
        return (location, zone.bounds.tobytes()) in self._numbers

    def _remember(self, location: Location, zone: Zone) -> None:
        self._numbers[location, zone.bounds.tobytes()] = len(self._nodes) - 1

    def _expand(self, number: int) -> list[int]:
        node, first_new = self._nodes[number], len(self._nodes)
        successors = []
        for edge, zone in self.followed(node.location, node.zone):
            self.statistics.transitions += 1
            self._visit(edge.target, zone, number, edge, node.depth + 1, is_staying=True)
            if self.stopped_by:
                return []
            successors.append((edge, self._numbers[edge.target, zone.bounds.tobytes()]))
        self._successors[number] = successors
        if len(self._nodes) >= self._next_analysis:
            self._next_analysis *= ANALYSIS_FACTOR
            with self.time_limit:
                self._find_violations()
            self.stopped_by = "" if self._open else StopReason.DECIDED
        return list(range(first_new, len(self._nodes)))

    def _find_violations(self) -> None:
        """Record the promises that the zones so far violate."""
        locations = [node.location for node in self._nodes]
        graph = FairGraph(self.clocks, locations, self._successors, self.statistics.starts)
        for prop in self._open:
            if (lasso := graph.find_lasso(prop)) is not None:
                self.adopted[prop] = self._violation(prop, locations[lasso.stem[0]], *graph.edges_of(lasso))

    def _violation(self, prop: Property, start: Location, stem: list[Edge], loop: list[Edge]) -> Verdict:
        """Return the verdict for a lasso, whose loop begins as early as a fixed period allows."""
        edges = [*stem, *loop, *loop[:1]]
        first = len(stem)
        while loop and first and edges[first - 1] is edges[first - 1 + len(loop)]:
            first -= 1
        # The stem can always wait for a suitable moment before the first step of the loop, which the last try adds.
        for begin in dict.fromkeys([first, min(first + len(loop), len(stem)), len(stem), len(stem) + 1]):
            if run := timed_run(self.graph, start, edges[: begin + len(loop)], begin):
                path, times = run
                system = self.clocks.system
                return evolve(violated(prop, path, begin, system, fairness_classes(system)), times=times)
        raise EverywayError(NO_SCHEDULE)


class TailSearch(TimedLoopSearch):
    """Proves temporal promises, or leaves them undecided.

    A run follows edges that the first search has taken. If it violates a promise, it ends up within a fair component
    of their graph, from some zone of that search on. So exact zones are needed only there.
    """

    _suspects: Collection[Location] = ()

    def _search(self) -> None:
        with self.time_limit:
            for prop in self.properties:
                if suspects := self._location_graph.suspects(prop):
                    self._suspects = {*self._suspects, *suspects}
                else:
                    self._accept(prop)
        super()._search()

    def _starts(self) -> Iterator[tuple[Location, Zone]]:
        passed = self._reached.passed
        return (
            (location, zone) for location in passed if location in self._suspects for zone in passed[location]
        )

    def _expand(self, number: int) -> list[int]:
        return super()._expand(number) if self._nodes[number].location in self._suspects else []

    def _find_violations(self) -> None:
        """Give up on the promises that a path of locations, followed by zones, violates."""
        locations = list(self._reached.passed)
        offset = len(locations)
        entries = defaultdict(list)
        for number, node in enumerate(self._nodes[: self.statistics.starts]):
            entries[node.location].append(offset + number)
        transient = {
            vertex: [*(target for _, target in edges), *entries[locations[vertex]]]
            for vertex, edges in self._location_edges.items()
        }
        successors = {
            offset + number: [(edge, offset + target) for edge, target in edges]
            for number, edges in self._successors.items()
        }
        locations += [node.location for node in self._nodes]
        graph = FairGraph(self.clocks, locations, successors, self._reached.statistics.starts, transient)
        for prop in self._open:
            if graph.find_lasso(prop) is not None:
                self.adopted[prop] = Verdict(prop, Outcome.UNKNOWN)
