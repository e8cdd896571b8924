"""Judges temporal promises on the walks that return to a state with the same clock values, or that end.

Such a lasso is a run under the time bounds, however long its stem is. A search over exact zones may never get that far:
a lock-out after an hour of heartbeats lies thousands of steps deep.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from itertools import groupby

from attrs import evolve

from everyway.explorer.control import prices
from everyway.explorer.liveness.decision import violated
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.temporal import truth
from everyway.language.fairness import Strength, fairness_classes
from everyway.support.errors import EverywayError

from .fair_graph import is_fair_loop
from .location import Edge, GuardedStep, Location, LocationGraph
from .schedule import NO_SCHEDULE, timed_run
from .trails import Trail

Letter = frozenset[Property]
"""The atoms that are true in a state."""


class LassoJudge:
    """Judges those of some properties that are temporal."""

    def __init__(self, graph: LocationGraph, properties: Sequence[Property]) -> None:
        self._graph = graph
        self.promises = [prop for prop in properties if prop.kind is PropertyKind.TEMPORAL]
        self._atoms = properties_to_evaluate(self.promises)
        self._class_of = fairness_classes(graph.clocks.system)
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
        if not self.promises:
            return
        if trail.ticks == stem.ticks and (trail.steps > stem.steps or not self._may_end(trail.location)):
            return  # time must go on
        self.work += prices.WALK_LASSO_STEP * trail.steps
        loop = tuple(trail.edges_since(stem.steps))
        before = self._letters(stem.prefixes()[0].location, stem.edges_since())
        letters = before + self._letters(stem.location, loop)
        for prop in self.promises:
            if not truth(prop.formula, letters, len(before))[0] and self._is_fair(stem.location, loop):
                yield prop

    def verdict(self, prop: Property, stem: Trail, trail: Trail) -> Verdict:
        """Return the violation that ``broken_by`` has found, with times that are computed anew."""
        run = timed_run(self._graph, trail.prefixes()[0].location, trail.edges_since(), stem.steps)
        if run is None:
            raise EverywayError(NO_SCHEDULE)
        path, times = run
        return evolve(
            violated(prop, path, stem.steps, self._graph.clocks.system, self._class_of), times=times
        )

    def _may_end(self, location: Location) -> bool:
        invariant = self._graph.invariant(location)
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
