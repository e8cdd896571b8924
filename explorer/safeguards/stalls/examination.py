"""Examines a progress promise that holds only because runs leave the boundary.

Pruning counts such a run as progress. But a client that is locked out for ever leaves the boundary too, as it numbers
its attempts. So each state in which the goal is owed, and cannot be reached within the boundary, is followed beyond it.

- If a run from each of them reaches the goal, ``recoverable`` holds in every state within the boundary.
- If a complete search within a much wider bound does not, the run has *stalled*. That is no proof, as the goal may lie
  further away, so the promise is undecided.
- A temporal promise also fails if a fair run can avoid the goal, as when two proposers outbid each other for ever.
  ``goal_waits.py`` searches for that. Unless it shows that all waits end, random runs follow. They reach further than
  a complete search where messages pile up. A long one is a stall too, but their failure supports no pass.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice, zip_longest
from typing import Any, cast

from attrs import evolve

from everyway.explorer.engine import Explored
from everyway.explorer.liveness.boundary import NOT_FOLLOWED
from everyway.explorer.liveness.pending import Obligation, PendingStates, StoredGraph, StuckStates
from everyway.explorer.safeguards.regions.region import OutOfWorkError, ReferenceRegion, Region
from everyway.explorer.safeguards.regions.tables import WORK_PER_CALL, TableRegion
from everyway.explorer.verdict import (
    TOO_MANY_WAITS,
    Outcome,
    Path,
    Stall,
    Unconfirmed,
    Verdict,
    Waits,
    as_path,
    weakest,
)
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.action import is_repair
from everyway.language.boundary import bound_of, own_boundary
from everyway.language.fairness import Strength, fairness_classes
from everyway.language.semantics.runs import Transition, follow, trigger_of
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated

from .beyond import Beyond, Lockout
from .goal_waits import Followed, GoalWaits
from .held_timers import SHOWN_STEPS, timer_that_never_fires

MAX_FAIR_STARTS, MAX_DECODED_STATES = 64, 400
"""Fair runs begin in at most so many states outside the boundary, which are chosen among this many."""
EARLY_STATES = 200
"""This many stuck states are examined in the order of the search, and the others from the last one backwards."""
MAX_SEARCH_WORK = 20.0
"""After this much work, only short random runs go on. Their work is proportional to the number of states."""


def examine(
    verdict: Verdict, system: TransitionSystem, search: Explored, max_work: float, region_work: float
) -> tuple[Verdict, float]:
    """Return the verdict on a progress promise that ``rests_on_boundary``, and the work that this has taken.

    ``max_work`` limits the search for lock-outs, and ``region_work`` that of the waits. If nothing can be followed, a
    pass stands under the model's own boundary, where it has a notice. Under a bound, which the model does not know of,
    the promise is undecided.

    Raises ``WaitAuditError`` if the search of the waits differs from the reference semantics.
    """
    prop, graph = verdict.property, search.with_graph
    undecided = Verdict(prop, Outcome.UNKNOWN, why=NOT_FOLLOWED, rests_on_boundary=True)
    unexamined = undecided if bound_of(system) else verdict
    obligations = Obligation.all_of(prop)
    if not obligations or graph is None or not graph.has_edges or search.statistics.processes > 1:
        return unexamined, 0.0
    results, work = [], 0.0
    for position, obligation in enumerate(obligations):
        examination = _Examination(verdict, system, graph, obligation, position, max_work, region_work)
        examined = None
        with suppress(OutOfWorkError, MemoryError, ModelError):  # the model need not work beyond the boundary
            examined = search.time_limit.try_call(examination.run)
        examined = examination.stall_without_run if examined is None else examined
        results.append(unexamined if examined is None else examined)
        work += examination.beyond.work + examination.region.work
        if results[-1].waits is Waits.GROWING:
            break
    return weakest(results), work


class _Examination:
    def __init__(
        self,
        verdict: Verdict,
        system: TransitionSystem,
        search: Explored,
        obligation: Obligation,
        position: int,
        max_work: float,
        region_work: float,
    ) -> None:
        self._verdict, self._system = verdict, system
        self._obligation, self._position = obligation, position
        self._graph, self._starts = cast(StoredGraph, search), search.statistics.starts
        self._is_temporal = verdict.property.kind is PropertyKind.TEMPORAL
        self._max_work = max_work
        self.beyond = Beyond(system, obligation, self._may_repair, min(max_work, MAX_SEARCH_WORK))
        self.stall_without_run: Verdict | None = None
        """A stall that was found. It stands if a limit is reached while its run is built."""
        self.region: Region = ReferenceRegion(system, region_work)
        if self._is_temporal and isinstance(system, System | Shared):
            self.region = TableRegion(system, region_work, search.time_limit)

    def _may_repair(self, action: Any) -> bool:
        if self._is_temporal:
            return fairness_classes(self._system)(action).strength is not Strength.NONE
        return self._verdict.property.repairs

    def run(self) -> Verdict:
        pending = PendingStates(self._graph, self._starts, self._obligation, is_temporal=self._is_temporal)
        if self._obligation.excuses:  # only the search of the waits knows them
            verdict = self._follow_waits(pending)
            return evolve(verdict, outcome=self._verdict.outcome) if verdict.is_partial else verdict
        try:
            if (stall := self._find_lockout(pending)) is not None:
                return stall
        except OutOfWorkError:
            if not self._is_temporal or (verdict := self._follow_waits(pending)).is_partial:
                raise
            return verdict
        if not self._is_temporal:
            return Verdict(self._verdict.property, Outcome.HOLDS)
        verdict = self._follow_waits(pending)
        stall = None if verdict.waits in (Waits.ENDED, Waits.GROWING) else self._sample_fair_runs(pending)
        return verdict if stall is None else stall

    def _find_lockout(self, pending: PendingStates) -> Verdict | None:
        # For a temporal promise the graph does not say which repairs are fair. ``Beyond`` takes those that are.
        stuck = pending.stuck(repairs=self._verdict.property.repairs and not self._is_temporal)
        first, others = stuck.numbers[:EARLY_STATES], stuck.numbers[EARLY_STATES:]
        found = self._first_lockout(stuck, first)
        # A way from a deep state also serves its many ancestors. But the earliest lock-out has the shortest run.
        if found is None and (found := self._first_lockout(stuck, others[::-1])) is not None:
            with suppress(OutOfWorkError):
                found = self._first_lockout(stuck, others[: others.index(found[0])]) or found
        if found is None:
            return None
        number, lockout = found
        return self._locked_out(pending.run_to(number, self._system), lockout)

    def _first_lockout(self, stuck: StuckStates, numbers: Sequence[int]) -> tuple[int, Lockout] | None:
        for number in filter(stuck.is_open, numbers):
            if self.beyond.work > self._max_work:
                raise OutOfWorkError
            if (lockout := self.beyond.find_lockout(self._graph.world(number))) is not None:
                return number, lockout
            stuck.resolve(number)
        return None

    def _follow_waits(self, pending: PendingStates) -> Verdict:
        prop, exits = self._verdict.property, pending.outside()
        if not exits:
            return Verdict(prop, Outcome.HOLDS)
        waits = GoalWaits(self.region, self._obligation)
        try:
            self.region.spend_ahead(WORK_PER_CALL * len(exits))
            found = waits.follow([self._graph.world(number) for number in exits])
        except OutOfWorkError:
            found = Followed(Waits.UNFOLLOWED)
        except ModelError:
            why = "some waits leave the bound, and the model raises an error beyond it"
            return Verdict(prop, Outcome.HOLDS, why=why, rests_on_boundary=True)
        if found.waits is Waits.ENDED:
            return Verdict(prop, Outcome.HOLDS)
        why = _describe(found)
        if found.waits is not Waits.GROWING:
            return Verdict(
                prop,
                Outcome.HOLDS,
                why=why,
                rests_on_boundary=True,
                waits=found.waits,
                followed_to=found.bound,
            )
        self.stall_without_run = self._stalled(None, why, Stall())
        if (path := pending.run_to(exits[found.seed], self._system)) is None:
            return self.stall_without_run
        # The run may end in another state than the search has stored, because of symmetry or dead messages.
        actions = waits.endless_run(path[-1].state)
        steps = follow(self.region.system, path[-1].state, actions)[1:]
        return self._stalled_fairly(path, steps, why, _steps_to_show(steps) if found.bound else len(steps))

    def _sample_fair_runs(self, pending: PendingStates) -> Verdict | None:
        paths: list[Path] = []

        def starts() -> Iterator[Any]:
            for number in self._diverse(pending.outside()):
                if (path := pending.run_to(number, self._system)) is not None:
                    paths.append(path)
                    yield path[-1].state

        if (found := self.beyond.find_fair_run(starts())) is None:
            return None
        position, steps = found
        why = f"no progress in {len(steps):,} steps of a fair run beyond the bound"
        return self._stalled_fairly(paths[position], steps, why, _steps_to_show(steps))

    def _stalled_fairly(self, path: Path, steps: Sequence[Transition], why: str, shown: int) -> Verdict:
        """Return the stall of a run that leaves the boundary, with about ``shown`` of the steps after that."""
        # A run that ended while a node is down would look unfair.
        shown += max((number for number, (action, _) in enumerate(steps) if is_repair(action)), default=0)
        if (timer := timer_that_never_fires(as_path(steps[shown:]), self._system)) is not None:
            why += f", in which the late timeout {timer.handler} of {timer.node} never fires"
        # A goal that must last may be true for a while. The run ends where it is false.
        run = (*path, *as_path(steps))
        lengths = [length for length, visit in enumerate(run, 1) if not self._obligation.is_met(visit.state)]
        length = next((one for one in lengths if one >= len(path) + shown), max(lengths, default=0))
        return self._stalled(run[:length] or None, why, Stall())

    def _diverse(self, numbers: Sequence[int]) -> list[int]:
        """Choose some states, so that they have had different faults."""
        by_faults: defaultdict[Hashable, list[int]] = defaultdict(list)
        for number in numbers[:: 1 + len(numbers) // MAX_DECODED_STATES]:
            state = self._graph.world(number)
            faults = (
                (state.left, state.up, state.cut_off, state.cut_links) if isinstance(state, World) else None
            )
            by_faults[faults].append(number)
        in_turns = chain.from_iterable(zip_longest(*by_faults.values()))
        return list(islice((number for number in in_turns if number is not None), MAX_FAIR_STARTS))

    def _locked_out(self, path: Path | None, lockout: Lockout) -> Verdict:
        prop = self._verdict.property
        if self._is_temporal and path is not None:  # the example that follows this run has no repairs
            path = (*path, *as_path(self.beyond.repairs_from(path[-1].state, lockout)))
        if lockout.region is None:
            why = "no progress in long random runs from here"
        elif lockout.region:
            parts = enumerated([name for name, _ in lockout.region.limits])
            why = f"no progress in the next {lockout.rises} increases of {parts}"
        elif path is None or self._is_temporal or own_boundary(self._system) is not None:
            why = "no progress in any run from here, even beyond the boundary"
        else:  # the trap is complete, and only the bound had cut it off
            return Verdict(prop, Outcome.VIOLATED, path, prop.judge(path[-1].state), is_shortest=False)
        return self._stalled(path, why, Stall(lockout.region))

    def _stalled(self, path: Path | None, why: str, stall: Stall) -> Verdict:
        stall = evolve(stall, obligation=self._position, found_within=bound_of(self._system))
        run = Verdict(self._verdict.property, Outcome.VIOLATED, path, is_shortest=False, why=why, stall=stall)
        copies = self._system.copy_bound if isinstance(self._system, System) else 1
        unconfirmed = Unconfirmed(evolve(run, waits=Waits.GROWING), copies)
        return evolve(
            self._verdict, outcome=Outcome.UNKNOWN, why=why, unconfirmed=unconfirmed, waits=Waits.GROWING
        )


def _steps_to_show(steps: Sequence[Transition]) -> int:
    """Return how many steps of a long run show each kind of step in its first rounds."""
    kinds = [trigger_of(action) for action, _ in steps[: 3 * SHOWN_STEPS]]
    return max([SHOWN_STEPS, *(kinds.index(kind) + 1 for kind in kinds)])


def _describe(found: Followed) -> str:
    if found.waits is Waits.LEVEL:
        return f"waits did not get longer when the bound was doubled to {found.bound}"
    if found.is_backlog:
        return "a wider bound allows longer waits, as behind a longer queue, but no endless one was found"
    if found.waits is Waits.UNFOLLOWED:
        return TOO_MANY_WAITS
    if found.bound:
        return f"no progress in a fair run that gets longer with the bound, up to {found.bound}"
    return "no progress in a fair run that loops or stops beyond the bound"
