"""Judges temporal promises on the walks that return to a state with the same clock values, or that end.

Such a lasso is a run under the time bounds, however long its stem is. A search over exact zones may never get that far:
a lock-out after an hour of heartbeats lies thousands of steps deep.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import groupby

from attrs import evolve

from everyway.explorer.control import prices
from everyway.explorer.engines.timed.fair_graph import is_fair_loop
from everyway.explorer.engines.timed.location import Edge, GuardedStep, Location, LocationGraph
from everyway.explorer.engines.timed.schedule import NO_SCHEDULE, timed_run
from everyway.explorer.engines.timed.trails import Trail
from everyway.explorer.liveness.decision import violated
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.temporal import truth
from everyway.language.boundary import boundary_of
from everyway.language.fairness import Strength, fairness_classes
from everyway.language.time.timed_system import Ticks
from everyway.support.errors import EverywayError

from .shrinking import TimedShrinker

Letter = frozenset[Property]
"""The atoms that are true in a state."""


class LassoJudge:
    """Judges those of some properties that are temporal."""

    def __init__(self, graph: LocationGraph, properties: Sequence[Property]) -> None:
        self._graph = graph
        self.promises = [prop for prop in properties if prop.kind is PropertyKind.TEMPORAL]
        self._atoms = properties_to_evaluate(self.promises)
        self._class_of = fairness_classes(graph.clocks.system)
        self._is_within = boundary_of(graph.clocks.system) or (lambda _: True)
        self.work = 0.0
        self._letter_at, self._is_fair = cache(self._find_letter), cache(self._find_fairness)
        self._letter_after = cache(lambda edge: self._letter_at(edge.target))

    def owed_repair(self, location: Location) -> GuardedStep | None:
        """Return a restart or a heal that no fair run puts off forever."""
        for step in self._graph.steps(location):
            kind = self._class_of(step.action) if step.action.is_repair else None
            if kind is not None and kind.strength is not Strength.NONE:
                return step
        return None

    def broken_by(self, stem: Trail, trail: Trail) -> Iterator[Property]:
        """Yield the promises that a fair lasso violates. Its loop, if any, leads from ``stem`` to ``trail``."""
        if not self.promises or not self._lets_time_pass(
            trail.location, trail.steps - stem.steps, trail.ticks - stem.ticks
        ):
            return
        self.work += prices.WALK_LASSO_STEP * trail.steps
        yield from self._violated(stem.prefixes()[0].location, trail.edges_since(), stem.steps)

    def verdict(self, prop: Property, stem: Trail, trail: Trail) -> Verdict:
        """Return the violation that ``broken_by`` has found, with a shrunk stem, and times that are computed anew."""
        start, loop_length = trail.prefixes()[0].location, trail.steps - stem.steps
        shrinker = TimedShrinker(self._graph, start, partial(self._if_violating, prop, start, loop_length))
        edges = shrinker.shrink(trail.edges_since(), loop_length)
        loop = len(edges) - loop_length
        if (run := timed_run(self._graph, start, edges, loop)) is None:
            raise EverywayError(NO_SCHEDULE)
        path, times = run
        return evolve(violated(prop, path, loop, self._graph.clocks.system, self._class_of), times=times)

    def _if_violating(
        self, prop: Property, start: Location, loop_length: int, edges: list[Edge]
    ) -> list[Edge] | None:
        """Return some edges if their last ones form a fair loop within the time bounds, which violates a promise."""
        locations, loop = [start, *(edge.target for edge in edges)], len(edges) - loop_length
        end = locations[-1]
        if loop < 0 or locations[loop] != end or not self._is_within(end.world) or self.owed_repair(end):
            return None
        if prop not in self._violated(start, edges, loop):
            return None
        if (run := timed_run(self._graph, start, edges, loop)) is None:
            return None
        _, times = run
        return edges if self._lets_time_pass(end, loop_length, times[-1] - times[loop]) else None

    def _violated(self, start: Location, edges: Sequence[Edge], loop: int) -> Iterator[Property]:
        """Yield the promises that a lasso violates, if it is fair. Its loop begins after ``loop`` edges."""
        entry, repeated = edges[loop - 1].target if loop else start, tuple(edges[loop:])
        before = self._letters(start, edges[:loop])
        letters = before + self._letters(entry, repeated)
        for prop in self.promises:
            if not truth(prop.formula, letters, len(before))[0] and self._is_fair(entry, repeated):
                yield prop

    def _lets_time_pass(self, end: Location, loop_length: int, period: Ticks) -> bool:
        """Return whether a loop takes time, or a run without a loop may stay in its last location."""
        if loop_length:
            return period > 0
        invariant = self._graph.invariant(end)
        return not (invariant.limits or invariant.is_urgent)

    def _letters(self, start: Location, edges: Iterable[Edge]) -> list[Letter]:
        """Return the letters of a path. Formulas have no "next" operator, so repetitions are left out."""
        return [letter for letter, _ in groupby([self._letter_at(start), *map(self._letter_after, edges)])]

    def _find_letter(self, location: Location) -> Letter:
        return frozenset(atom for atom in self._atoms if atom.judge(location.world) is None)

    def _find_fairness(self, start: Location, loop: tuple[Edge, ...]) -> bool:
        self.work += prices.WALK_LOOP_STEP * len(loop)
        run = [(None, start.world), *((edge.action, edge.target.world) for edge in loop)]
        return is_fair_loop(self._graph.clocks, run)
