"""Finds traps: states from which no run without faults reaches the goal of a ``recoverable`` promise.

One run without faults usually reaches the goal. If it does not, a complete search from its last state decides.
"""

import random
from collections import deque
from collections.abc import Hashable, Sequence
from typing import cast

from everyway.explorer.growth.weighted_runs import WeightedRuns
from everyway.explorer.shrinking.steps import shrink_path
from everyway.explorer.shrinking.violations import explain_violation
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.semantics.timeouts.livelocks import LookaheadLimitError
from everyway.language.system import System
from everyway.language.world import World

from .run import LazyRun

RECOVERY_ROUNDS = 8
"""How many timers or choices the run without faults may fire."""
MAX_TRAP_WORK = 0.1
"""A search that needs more work than this shows nothing."""
MAX_SHORTENING_WORK = 1.0


class TrapFinder:
    """Tests the last states of runs against some ``recoverable`` promises."""

    def __init__(self, system: System, promises: Sequence[Property], rng: random.Random) -> None:
        self._system = system
        self._promises = promises
        self._random = rng
        self._steps = WeightedRuns(system.with_own_lookahead())
        self._searched: set[Hashable] = set()

    @property
    def work(self) -> float:
        """The work of the complete searches so far."""
        return self._steps.work

    def find_violated(self, run: LazyRun) -> Property | None:
        """Extend a run without faults; return a promise that its last state then violates, if one is found."""
        for prop in self._try_to_recover(run):
            key = prop.name, run.world.live()
            if key not in self._searched:
                self._searched.add(key)
                if self.is_trapped(prop, run.world):
                    return prop
        return None

    def _try_to_recover(self, run: LazyRun) -> list[Property]:
        """Return the promises whose goals a few undisturbed rounds do not reach."""
        names = run.system.roster.names
        for name in names:
            run.restart(name)
        pending = _unreached(self._promises, run)
        for _ in range(RECOVERY_ROUNDS):
            if not pending:
                break
            run.settle()
            pending = _unreached(pending, run)
            triggers = [one for name in names for one in run.triggers(name, with_faults=False)]
            if not (pending and triggers):
                break
            run.fire(self._random.choice(triggers))
        return _unreached(pending, run)

    def shorten(self, prop: Property, path: Path) -> Path:
        """Return a shorter run into a trap, or the same one.

        The usual shrinking searches from each candidate, and so gives up long before it is through a run of rounds.
        This first delivers the messages, and takes all states with the same live nodes to be alike. That is a guess,
        so the result gets a search of its own.
        """
        trap = cast(World, path[-1].state)
        known: dict[Hashable, bool] = {trap.live(): True}

        def seems_recoverable(world: World) -> bool:
            if world.up != trap.up or prop.judge(world) is None:
                return True
            settled = self._settled([Visit(None, world)]).world
            if settled.live() not in known:
                known[settled.live()] = self.is_trapped(prop, settled)
            return not known[settled.live()]

        end = self.work + MAX_SHORTENING_WORK
        invariant = Property(prop.name, PropertyKind.ALWAYS, seems_recoverable)
        shorter = shrink_path(self._system, invariant, path, lambda: self.work > end)
        run = self._settled(shorter)
        # Settling ignores the boundary, but a state outside it counts as a goal.
        has_no_goal = all(prop.judge(visit.state) is not None for visit in run.path[len(shorter) - 1 :])
        is_violated = has_no_goal and _unreached([prop], run) and self.is_trapped(prop, run.world)
        return tuple(run.path) if is_violated else path

    def _settled(self, path: Sequence[Visit]) -> LazyRun:
        run = LazyRun(self._system, path, self._random, lambda _: None)
        run.settle()
        return run

    def is_trapped(self, prop: Property, start: World) -> bool:
        """Return whether a complete search from a state finds no goal. Any state outside the boundary is a goal."""
        end = self.work + MAX_TRAP_WORK
        seen, waiting = {start}, deque([start])
        while waiting:
            world = waiting.popleft()
            if self.work >= end or prop.judge(world) is None:
                return False
            try:
                steps = self._steps.all_steps(world, end - self.work)
            except LookaheadLimitError:
                self._steps.work = end
                return False
            for action, after in steps:
                may_recover = not action.is_fault and (prop.repairs or not action.is_repair)
                if may_recover and after not in seen:
                    seen.add(after)
                    waiting.append(after)
        return True


def _unreached(promises: Sequence[Property], run: LazyRun) -> list[Property]:
    return [prop for prop in promises if explain_violation(prop, run.path) is not None]
