"""Verdicts on a symbolic state space. Each violation is confirmed by the reference semantics."""

import sys
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence, Set
from functools import partial
from typing import Any

from everyway.explorer.control.statistics import Statistics, judge_unreached
from everyway.explorer.liveness.recoverability import confirmed_violation
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit
from everyway.invariants.machinery.fair_runs import premises_of
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import is_any_deadlock_excused, is_any_trap_excused
from everyway.language.reads import Read

from .adapter import UnsupportedError
from .counting import count
from .mdd import Change, StateSet, WorkLimitError
from .paths import PathFinder
from .predicates import Judgement, StateEvaluator, StepEvaluator
from .space import StateSpace, Transitions


class Worlds(Set[Hashable]):
    """A set of states as a collection of worlds, which are created on demand."""

    def __init__(self, space: StateSpace, states: StateSet) -> None:
        self._space, self._states, self.size = space, states, count(states)

    @classmethod
    def _from_iterable(cls, worlds: Iterable[Hashable]) -> frozenset[Hashable]:  # type: ignore[override]
        return frozenset(worlds)

    def __len__(self) -> int:
        return min(self.size, sys.maxsize)

    def __iter__(self) -> Iterator[Hashable]:
        states = self._states
        while states:
            yield self._space.world(vector := states.first())
            states -= self._space.manager.set_of([vector])

    def __contains__(self, world: object) -> bool:
        return bool(self._space.singleton(world) & self._states)


MIN_DISTANCE_WORK = 6_000_000
"""The least work that distances to violations may take, in the units of ``Manager.work``."""


class Decider:
    """Decides properties on the states that were reached.

    Args:
        space: the state space.
        starts: the initial worlds.
        premises: receives for each property the number of states in which its premise is true.
        poll: called often; it may raise an exception to stop.
    """

    def __init__(
        self, space: StateSpace, starts: Sequence[Any], premises: Counter[str], poll: Callable[[], object]
    ) -> None:
        self._space, self._starts, self._premises, self._poll = space, starts, premises, poll
        self._system, self._time_limit = space.model.system, space.model.time_limit
        self._evaluators: dict[Property, Any] = {}
        self._ends: StateSet | None = None
        self._all_steps: Transitions | None = None
        self._violations: dict[Property, StateSet] = {}
        self._distance_work_end: int | None = None
        self._within_steps: dict[Property, tuple[StateSet, list[StateSet]]] = {}
        """For each property the states that can reach a violation, and those that can within 0, 1, ... steps."""
        self.begin(0, is_complete=False)

    def begin(self, path_work: float, *, is_complete: bool) -> None:
        """Prepare for the states that are reached now, allowing this much work for shortest paths."""
        self._path_work, self._is_complete = path_work, is_complete
        self._paths: PathFinder | None = None

    def path_to(self, states: StateSet) -> tuple[Path, bool]:
        """Return a path into a set, and whether it is known to be a shortest one."""
        self._paths = self._paths or PathFinder(self._space, self._path_work)
        path, is_shortest = self._paths.path_to(states)
        return path, is_shortest and self._is_complete

    def ends(self) -> StateSet:
        """Return the states in which only faults change more than observers. The space must be complete."""
        if self._ends is None:
            ends, model = self._space.reached, self._space.model
            ignored = model.observer_parts
            changes = [Change.IGNORED if part in ignored else Change.COUNTS for part in self._space.order]
            changes.append(Change.COUNTS)  # the level of actions
            for states, relation in self._space.transitions(lambda event: not event.action.is_fault).all:
                ends = (ends - states) | (ends & states).disabling(relation, changes)
            self._ends = ends
        return self._ends

    def decide(self, prop: Property) -> Verdict:
        """Return the verdict on a property. Deadlocks and ``recoverable`` need the complete space.

        Raises:
            ModelError: if a predicate fails.
            UnsupportedError: if the reference semantics disagrees.
        """
        if prop.kind is PropertyKind.RECOVERABLE:
            return self._decide_recoverable(prop)
        if prop.kind is PropertyKind.EVERY_STEP:
            return self._decide_steps(prop)
        judgement = self._judge(
            prop, self.ends() if prop.kind is PropertyKind.NO_DEADLOCK else self._space.reached
        )
        if prop.kind in (PropertyKind.ALWAYS, PropertyKind.NEVER):
            self._premises[prop.name] = count(judgement.premise)
        self._violations[prop] = judgement.found
        if not judgement.found:
            return self._not_found(prop)
        path, is_shortest = self.path_to(judgement.found)
        with self._time_limit:
            broken = prop.judge(path[-1].state)
        if (broken is None) != (prop.kind is PropertyKind.POSSIBLE):
            raise _disagreement(prop)
        return Verdict(prop, Outcome.HOLDS if broken is None else Outcome.VIOLATED, path, broken, is_shortest)

    def reads_of(self, prop: Property) -> list[Read]:
        """Return everything that a property has read so far."""
        return self._evaluators[prop].reads if prop in self._evaluators else []

    def _not_found(self, prop: Property) -> Verdict:
        if not self._is_complete:
            return Verdict(prop, Outcome.UNKNOWN)
        if prop.kind is PropertyKind.POSSIBLE:
            return judge_unreached(prop, Statistics())
        if prop.kind is PropertyKind.NO_DEADLOCK:
            is_excused = is_any_deadlock_excused(prop, self._system, partial(self._is_found_in, self.ends()))
            return Verdict(prop, Outcome.HOLDS, holds_without_constraint=not is_excused)
        return Verdict(prop, Outcome.HOLDS)

    def _is_found_in(self, states: StateSet, prop: Property) -> bool:
        return bool(self._judge(prop, states).found)

    def _judge(self, prop: Property, states: StateSet) -> Judgement:
        if prop not in self._evaluators:
            self._evaluators[prop] = StateEvaluator(self._space, prop, self._poll)
        judgement: Judgement = self._evaluators[prop].judge(states)
        if judgement.raised:
            world = self._space.world(judgement.raised.first())
            with self._time_limit:  # raises the error again, from the user's own code
                _ = (
                    prop.kind is not PropertyKind.RECOVERABLE and prop.is_premise_met(world),
                    prop.judge(world),
                )
            raise _disagreement(prop)
        return judgement

    def _decide_steps(self, prop: Property) -> Verdict:
        if prop not in self._evaluators:
            self._evaluators[prop] = StepEvaluator(self._space, prop, self._poll)
        judgement: Judgement = self._evaluators[prop].judge()
        self._premises[prop.name] = count(judgement.premise)
        if judgement.raised:
            list(
                self._violating_steps(prop, self._space.world(judgement.raised.first()))
            )  # raises the error again
            raise _disagreement(prop)
        for start in self._starts if prop.refines is not None else ():
            with self._time_limit:
                if (broken := prop.judge_start(start)) is not None:
                    return Verdict(prop, Outcome.VIOLATED, (Visit(None, start),), broken)
        self._violations[prop] = judgement.found
        if not judgement.found:
            return self._not_found(prop)
        path, is_shortest = self.path_to(judgement.found)
        for visit, broken in self._violating_steps(prop, path[-1].state):
            return Verdict(prop, Outcome.VIOLATED, (*path, visit), broken, is_shortest)
        raise _disagreement(prop)

    def _violating_steps(self, prop: Property, before: Any) -> list[tuple[Visit, Any]]:
        with self._time_limit:
            return [
                (Visit(*step), broken)
                for step in self._system.steps(before)
                if prop.is_premise_met(before, *step) and (broken := prop.judge(before, *step)) is not None
            ]

    def _decide_recoverable(self, prop: Property) -> Verdict:
        space = self._space
        allowed = space.transitions(
            lambda event: not event.action.is_fault and (prop.repairs or not event.action.is_repair)
        )
        # Most states lead to an end that is a goal, and then the predicate need not be evaluated on them.
        trapped = space.reached - allowed.reaching(self._judge(prop, self.ends()).found, space.reached)
        trapped -= allowed.reaching(self._judge(prop, trapped).found, trapped)
        cut_off = trapped
        for premise in premises_of(prop):
            concerned = self._judge(premise, space.reached).found
            self._premises[prop.name] = count(concerned)
            trapped &= concerned
        self._violations[prop] = trapped
        if not trapped:
            is_excused = bool(cut_off) and is_any_trap_excused(prop, partial(self._is_found_in, cut_off))
            return Verdict(prop, Outcome.HOLDS, holds_without_constraint=not is_excused)
        path, is_shortest = self.path_to(trapped)
        broken = confirmed_violation(self._system, prop, path[-1].state, self._time_limit)
        if broken is None:
            raise _disagreement(prop)
        worlds = Worlds(space, trapped)
        why = f"{worlds.size:,} of {count(space.reached):,} states are trapped"
        return Verdict(prop, Outcome.VIOLATED, path, broken, is_shortest, why=why, trapped=worlds)

    def distances(self, prop: Property, worlds: Sequence[Any]) -> list[int | None] | None:
        """Return the number of steps from each world to a violation; see ``DiagramSearch.distances``."""
        manager = self._space.manager
        if self._distance_work_end is None:  # all calls together may repeat the work of the search
            self._distance_work_end = manager.work + max(manager.work, MIN_DISTANCE_WORK)
        try:
            with manager.work_limit(self._distance_work_end - manager.work):
                return self._compute_distances(prop, worlds)
        except WorkLimitError:
            return None

    def _compute_distances(self, prop: Property, worlds: Sequence[Any]) -> list[int | None] | None:
        space, singletons = self._space, [self._space.singleton(world) for world in worlds]
        if prop not in self._violations or not all(state & space.reached for state in singletons):
            return None
        self._all_steps = steps = self._all_steps or space.transitions()
        if prop not in self._within_steps:
            violations = self._violations[prop]
            self._within_steps[prop] = steps.reaching(violations, space.reached), [violations]
        unsafe, within = self._within_steps[prop]
        asked = space.manager.union(singletons) & unsafe
        while asked - within[-1]:
            within.append(within[-1] | steps.predecessors(unsafe, within[-1]))
        first = 1 if prop.kind is PropertyKind.EVERY_STEP else 0
        return [
            next((distance for distance, near in enumerate(within, first) if state & near), None)
            for state in singletons
        ]


def _disagreement(prop: Property) -> UnsupportedError:
    return UnsupportedError(f"'{prop.name}' has another result under the reference semantics")
