"""The search by rounds: returns to a state with a rare shape, and adds a few rounds to the run that led there."""

import random
from collections.abc import Sequence
from functools import lru_cache
from itertools import islice
from typing import cast

from everyway.explorer.automatic.novelty.search import Sample
from everyway.explorer.control import prices
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.time_limit import ProgressCallback
from everyway.explorer.engines.bounded_search import BoundedSearch, add_schedule_to_error
from everyway.explorer.growth.parts import extra_work_per_call
from everyway.explorer.safeguards.copies import confirm, confirm_error
from everyway.explorer.shrinking.violations import SAFETY, explain_violation
from everyway.explorer.verdict import Outcome, Verdict, Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.boundary import boundary_of
from everyway.language.node import Node
from everyway.language.purity.equality import field_names
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import ModelError

from .run import LazyRun
from .scheduler import RoundScheduler
from .shapes import MAX_CACHED_NODES, ShapeArchive
from .traps import TrapFinder

SAFETY_WORK_PER_SHAPE, TRAP_WORK_PER_SHAPE = 0.025, 0.06
"""Each shape that a search finds lets it do this much more work. So a simple model takes little."""
FRESH_RUN_RATE = 0.1
"""The probability that a run begins in an initial state."""
FINAL_CRASH_RATE = 0.75
"""The probability that a node crashes before the test for a trap."""
EXTENSION_STEPS, MAX_SAVED_STEPS = 25, 200
"""A run is extended by about this many steps at a time, and only up to this length."""
MAX_STARTS = 1_000
MAX_NODE_VALUES = 500
"""A run ends once a node holds this many values. If each update carries its predecessors, that number doubles in each
step, and so does the time of a step."""


class _EndOfRunError(Exception):
    """The run has violated a promise, or left the boundary."""


def _is_oversized(node: Node) -> bool:
    """Return whether a node holds more than ``MAX_NODE_VALUES``, counting the nested ones."""
    waiting: list[object] = [node]
    for _ in range(MAX_NODE_VALUES):
        value = waiting.pop()
        if isinstance(value, tuple | frozenset):
            waiting.extend(value)
        elif not isinstance(value, int | str):
            kind: type = type(value)
            waiting.extend(getattr(value, name) for name in field_names(kind) or ())
        if not waiting:
            return False
    return True


class RoundSearch(BoundedSearch):
    """Searches for a violation of a safety promise or a ``recoverable`` one. Finding none proves nothing.

    Args:
        system: a protocol under its faults, without time bounds and without timers of production code.
        properties: what to look for.
        seed: the same seed gives the same runs.
        base_work: the work that it does even if it finds no new shape.
        max_work: the work after which the search ends at the latest.
        limits: the limits on time and memory.
        on_progress: called several times a second.

    ``run`` raises ``ModelError`` if the model has failed in some run, and no other has violated a promise.
    """

    def __init__(
        self,
        system: System,
        properties: Sequence[Property],
        seed: int,
        base_work: float,
        max_work: float,
        limits: Limits | None = None,
        on_progress: ProgressCallback | None = None,
    ) -> None:
        super().__init__(properties, limits, on_progress)
        self.sample: Sample | None = None
        """The violation, once one is found."""
        self._system = system
        self._base_work = base_work
        self._max_work = max_work
        self._random = random.Random(seed)
        self._safety = [prop for prop in properties if prop.kind in SAFETY]
        self._recoverable = [prop for prop in properties if prop.kind is PropertyKind.RECOVERABLE]
        self._traps = TrapFinder(system, self._recoverable, self._random)
        self._boundary = boundary_of(system)
        self._starts = list(islice(system.initial(), MAX_STARTS))
        self._is_oversized = lru_cache(MAX_CACHED_NODES)(_is_oversized)
        self._limits_size = not any(map(_is_oversized, self._starts[0].states))
        """False if a node is large from the start, as with a constant table."""
        self._archive = ShapeArchive()
        self._sampling_work = 0.0
        self._error: ModelError | None = None

    @property
    def work(self) -> float:
        """The work done so far."""
        return self._sampling_work + self._traps.work

    @property
    def _allowed_work(self) -> float:
        per_shape = TRAP_WORK_PER_SHAPE if self._recoverable else SAFETY_WORK_PER_SHAPE
        return min(self._base_work + per_shape * max(1, len(self._archive)), self._max_work)

    def _search(self) -> None:
        # Repeating handler calls to test their purity would double the time. A violation is replayed instead.
        with self._system.behaviour.postponed_confirmation():
            while self.sample is None and self.work < self._allowed_work and not self._must_stop(0):
                with self.time_limit:
                    self._sample_run()
        if self.sample is None and self._error is not None and not self.stopped_by:
            confirm_error(self._system, self._error)
            raise self._error

    def _sample_run(self) -> None:
        if self._archive and self._random.random() >= FRESH_RUN_RATE:
            prefix = self._archive.take_rare(self._random)
        else:
            prefix = (Visit(None, self._random.choice(self._starts)),)
        run = LazyRun(self._system, prefix, self._random, self._inspect)
        try:
            self._inspect(prefix)
            self._add_rounds(run)
            if self._recoverable:
                self._look_for_trap(run)
        except _EndOfRunError:
            pass
        except ModelError as error:
            if self._error is None:
                add_schedule_to_error(error, self._system, tuple(run.path))
                self._error = error
        self._sampling_work += extra_work_per_call(run.world) * (len(run.path) - len(prefix))

    def _add_rounds(self, run: LazyRun) -> None:
        scheduler = RoundScheduler(run, self._random)
        end = len(run.path) + EXTENSION_STEPS
        for _ in range(EXTENSION_STEPS):  # a round may have no step
            scheduler.play_round()
            self._sampling_work += prices.ROUNDS_PAIR * len(run.world) ** 2
            if self._limits_size and any(map(self._is_oversized, run.world.states)):
                return
            if len(run.path) <= MAX_SAVED_STEPS:
                self._archive.add(run.path)
            if len(run.path) > end:
                return

    def _look_for_trap(self, run: LazyRun) -> None:
        if self._random.random() < FINAL_CRASH_RATE:
            run.crash(self._random.choice(self._system.roster.names))
        if (prop := self._traps.find_violated(run)) is not None:
            self._record(prop, self._traps.shorten(prop, tuple(run.path)))

    def _inspect(self, path: Sequence[Visit]) -> None:
        """Count the last step of a run, and end the run if it must not go on."""
        self.statistics.states += 1
        self._sampling_work += prices.ROUNDS_STEP + prices.ROUNDS_EVALUATION * len(self._safety)
        for prop in self._safety:
            if explain_violation(prop, path) is not None:
                if self._occurs_with_every_copy(prop, path):
                    self._record(prop, path)
                raise _EndOfRunError
        if self._boundary is not None and not self._boundary(path[-1].state):
            raise _EndOfRunError

    def _occurs_with_every_copy(self, prop: Property, path: Sequence[Visit]) -> bool:
        self._sampling_work += prices.ROUNDS_REPLAYED_STEP * len(path)
        verdict = Verdict(prop, Outcome.VIOLATED, tuple(path))
        return confirm(self._system, verdict) is verdict

    def _record(self, prop: Property, path: Sequence[Visit]) -> None:
        start = self._starts.index(cast(World, path[0].state))
        self.sample = Sample(prop.name, start, tuple(visit.action for visit in path[1:]))
