"""Examines a progress promise that holds only because runs leave the boundary.

Pruning counts such a run as progress. But a client that is locked out for ever leaves the boundary too, as it numbers
its attempts. So each state in which the goal is owed, and cannot be reached within the boundary, is followed beyond it.

- If a run from each of them reaches the goal, ``recoverable`` holds in every state within the boundary.
- If a complete search within a much wider bound does not, the run has *stalled*. That is no proof, as the goal may lie
  further away, so the promise is undecided.
- A temporal promise also fails if a fair run can avoid the goal, as when two proposers outbid each other for ever.
  Random runs look for that. A long one is a stall too; if they find none, the verdict says that this was a sample.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import chain, islice, zip_longest
from typing import Any, cast

from attrs import evolve

from everyway.explorer.engine import Explored
from everyway.explorer.verdict import Outcome, Path, Stall, Unconfirmed, Verdict, as_path
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.action import is_repair
from everyway.language.boundary import bound_of, own_boundary
from everyway.language.fairness import Strength, fairness_classes
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.naming import enumerated

from .beyond import Beyond, Lockout, OutOfWorkError
from .boundary import GOAL_SAMPLED, NOT_FOLLOWED
from .held_timers import timer_that_never_fires
from .pending import Obligation, PendingStates, StoredGraph

MAX_FAIR_STARTS, MAX_DECODED_STATES = 64, 400
"""Fair runs begin in at most so many states outside the boundary, which are chosen among this many."""
SHOWN_FAIR_STEPS = 8
MAX_SEARCH_WORK = 20.0
"""After this much work, only short random runs go on. Their work is proportional to the number of states."""


def examine(
    verdict: Verdict, system: TransitionSystem, search: Explored, max_work: float
) -> tuple[Verdict, float]:
    """Return the verdict on a progress promise that ``rests_on_boundary``, and the work that this has taken.

    If the runs cannot be followed, a pass stands under the model's own boundary, where it has a notice. Under a bound,
    which the model does not know of, the promise is undecided.
    """
    prop, graph = verdict.property, search.with_graph
    undecided = Verdict(prop, Outcome.UNKNOWN, why=NOT_FOLLOWED, rests_on_boundary=True)
    unexamined = undecided if bound_of(system) else verdict
    obligation = Obligation.of(prop)
    if obligation is None or graph is None or not graph.has_edges or search.statistics.processes > 1:
        return unexamined, 0.0
    examination = _Examination(verdict, system, graph, obligation, max_work)
    try:
        examined = search.time_limit.try_call(examination.run)
    except (OutOfWorkError, MemoryError):
        examined = None
    except ModelError:  # the model need not work beyond the boundary
        examined = None
    return unexamined if examined is None else examined, examination.beyond.work


class _Examination:
    def __init__(
        self,
        verdict: Verdict,
        system: TransitionSystem,
        search: Explored,
        obligation: Obligation,
        max_work: float,
    ) -> None:
        self._verdict, self._system, self._obligation = verdict, system, obligation
        self._graph, self._starts = cast(StoredGraph, search), search.statistics.starts
        self._is_temporal = verdict.property.kind is PropertyKind.TEMPORAL
        self._max_work = max_work
        self.beyond = Beyond(system, obligation, self._may_repair, min(max_work, MAX_SEARCH_WORK))

    def _may_repair(self, action: Any) -> bool:
        if self._is_temporal:
            return fairness_classes(self._system)(action).strength is not Strength.NONE
        return self._verdict.property.repairs

    def run(self) -> Verdict:
        pending = PendingStates(self._graph, self._starts, self._obligation, is_temporal=self._is_temporal)
        # For a temporal promise the graph does not say which repairs are fair. ``Beyond`` takes those that are.
        for number in pending.stuck(repairs=self._verdict.property.repairs and not self._is_temporal):
            if self.beyond.work > self._max_work:
                raise OutOfWorkError
            if (lockout := self.beyond.find_lockout(self._graph.world(number))) is not None:
                return self._locked_out(pending.run_to(number, self._system), lockout)
        if not self._is_temporal:
            return Verdict(self._verdict.property, Outcome.HOLDS)
        paths: list[Path] = []

        def starts() -> Iterator[Any]:
            for number in self._diverse(pending.outside()):
                if (path := pending.run_to(number, self._system)) is not None:
                    paths.append(path)
                    yield path[-1].state

        if (found := self.beyond.find_fair_run(starts())) is not None:
            position, steps = found
            # A run that ended while a node is down would look unfair.
            repairs = [number for number, (action, _) in enumerate(steps) if is_repair(action)]
            shown = SHOWN_FAIR_STEPS + max(repairs, default=0)
            while self._obligation.is_met(
                steps[shown - 1][1]
            ):  # a goal that must last may be true for a while
                shown += 1
            why = f"no progress in the next {len(steps) - shown:,} steps of a fair run"
            if (timer := timer_that_never_fires(as_path(steps[shown:]), self._system)) is not None:
                why += f", in which the late timeout {timer.handler} of {timer.node} never fires"
            return self._stalled((*paths[position], *as_path(steps[:shown])), why, Stall())
        return Verdict(self._verdict.property, Outcome.HOLDS, why=GOAL_SAMPLED, rests_on_boundary=True)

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
        run = Verdict(self._verdict.property, Outcome.VIOLATED, path, is_shortest=False, why=why, stall=stall)
        copies = self._system.copy_bound if isinstance(self._system, System) else 1
        return evolve(self._verdict, outcome=Outcome.UNKNOWN, why=why, unconfirmed=Unconfirmed(run, copies))
