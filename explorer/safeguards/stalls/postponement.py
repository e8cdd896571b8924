"""Tests whether a run still shows its result if its timeouts beside numbered traffic fire many rounds later.

A numbered cycle treats all rounds as one, so its timeout may fire before the first heartbeat. A real late timeout
comes after many. The run is therefore replayed with further rounds before these timeouts, and with steps that are the
same but for their numbers. It counts only if some replay has the same result: the violation, the reached goal, the
lack of progress, or the error. If a step has vanished, or the replays reach their limit, it does not count.
"""

import random
from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from functools import cache
from typing import cast

from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.shrinking.violations import SAFETY, ViolationTest
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import without_boundary
from everyway.language.action import Action
from everyway.language.semantics.bound import NO_BOUNDARY
from everyway.language.semantics.runs import follow, likely_steps, similarity, steps_to_match, trigger_of
from everyway.language.system import System
from everyway.language.transition_system import short_lookahead, with_bound
from everyway.language.world import World
from everyway.support.errors import ModelError

from .waiting_runs import WaitingRun, WaitSemantics

MAX_POSTPONEMENTS = 16
"""All replays of a run together postpone this many timeouts, besides those of the first replay."""
MAX_ALTERNATIVE_STEPS = 300
"""All replays of a run together take this many steps more than it has, without the further rounds."""
WAITING_STEPS = 60
"""After a run without progress, the goal gets this many further steps."""


class PostponedRun:
    """Replays a run of a system with numbered cycles."""

    def __init__(self, system: System, run: Path) -> None:
        assert system.numbered_cycles is not None
        self._rule = system.numbered_cycles
        self._system = with_bound(system, NO_BOUNDARY)
        self._run = run
        self._timeouts = [at for at in range(1, len(run)) if run[at].action.ignored_fields]
        """The positions of the timeouts that fire in numbered cycles."""
        self._postponements_left = len(self._timeouts) + MAX_POSTPONEMENTS

    def has_same_verdict(self, prop: Property) -> bool:
        """Return whether a replay breaks the promise that the run breaks, or reaches the goal that it reaches."""
        prop = without_boundary(prop)
        if prop.kind is PropertyKind.POSSIBLE:
            return self._has_replay(lambda _, step: prop.judge(step[-1].state) is None)
        if prop.kind in (*SAFETY, PropertyKind.NO_DEADLOCK):
            test = ViolationTest(self._system, prop)
            return self._has_replay(lambda _, step: test.is_violated(step))
        return self._also_lacks_progress(prop)

    def has_error(self, error: ModelError) -> bool:
        """Return whether the line that raises an error at the end of the run also does so at the end of a replay.

        The error may lie some steps further, where the exact look-ahead for late timeouts meets it.
        """

        def raises(position: int, step: Path) -> bool:
            if position < len(self._run) - 1:
                return False
            try:
                with short_lookahead(self._system):
                    list(steps_to_match(self._system, step[-1].state))
            except ModelError as later:
                return (later.file, later.line) == (error.file, error.line)
            return False

        return self._has_replay(raises)

    # Progress.

    def _also_lacks_progress(self, prop: Property) -> bool:
        """Return whether the promise sees no difference between the run and a replay, nor in what follows them."""
        atoms = properties_to_evaluate([prop])
        goals = [WaitSemantics(self._system, prop, one) for one in Obligation.all_of(prop) or ()]
        end = self._run[-1].state

        def truths(state: Hashable) -> list[bool]:
            return [atom.judge(state) is None for atom in atoms]

        @cache
        def missed_goals() -> list[WaitSemantics]:
            return [goal for goal in goals if _misses_goal(goal, prop, end)]

        def ends_alike(position: int, step: Path) -> bool:
            if position < len(self._run) - 1:
                return False
            if missed_goals():
                return all(_misses_goal(goal, prop, step[-1].state) for goal in missed_goals())
            # Only some schedules avoid the goal. With a further enabled step, that of the run might be unfair.
            return self._triggers(step[-1].state) == self._triggers(end)

        return self._has_replay(ends_alike, truths)

    def _triggers(self, state: Hashable) -> set[object]:
        steps = likely_steps(self._system, state)
        return {trigger_of(action) for action, after in steps if after != state and not action.is_fault}

    # Replaying.

    def _has_replay(
        self, is_result: Callable[[int, Path], bool], observe: Callable[[Hashable], object] = lambda _: None
    ) -> bool:
        """Search the replays depth-first. A run without a timeout in a numbered cycle is its own replay.

        Args:
            is_result: gets a position in the run, and the two ends of the step that replaces the one there.
            observe: returns what must be equal in a state of the run and in its counterpart.
        """
        if not self._timeouts:
            return True
        first = self._timeouts[0]
        stack = [self._steps_like(first, self._run[first - 1].state)]
        seen: set[tuple[int, Hashable]] = set()
        while stack and len(seen) < len(self._run) + MAX_ALTERNATIVE_STEPS:
            position = first + len(stack) - 1
            with suppress(ModelError):  # the model need not work beyond its boundary
                if (step := next(stack[-1], None)) is None:
                    stack.pop()
                    continue
                state = step[-1].state
                if (position, state) in seen or observe(state) != observe(self._run[position].state):
                    continue
                seen.add((position, state))
                if is_result(position, step):
                    return True
                if position + 1 < len(self._run):
                    stack.append(self._steps_like(position + 1, state))
        return False

    def _steps_like(self, position: int, state: Hashable) -> Iterator[Path]:
        """Yield the steps that may replace one of the run, the most similar first."""
        wanted: Action = self._run[position].action
        for before in self._later_states(cast(World, state)) if wanted.ignored_fields else [state]:
            steps = likely_steps(self._system, before)
            alike = [step for step in steps if trigger_of(step[0]) == trigger_of(wanted)]
            alike.sort(key=lambda step: similarity(step[0], wanted), reverse=True)
            for action, after in alike:
                if wanted.is_fault or not action.is_fault:
                    yield Visit(None, before), Visit(action, after)

    def _later_states(self, world: World) -> Iterator[World]:
        """Yield several states many rounds after one, because the result may depend on whose turn it is."""
        if not self._postponements_left:
            return
        self._postponements_left -= 1
        for actions in self._rule.later_rounds(world):
            run = follow(self._system, world, actions)
            if len(run) <= len(actions):
                return
            _, world = run[-1]
            yield world


def _misses_goal(semantics: WaitSemantics, prop: Property, state: Hashable) -> bool:
    """Return whether one continuation from a state makes no progress.

    It is fair for a temporal promise. Any way to the goal keeps a ``recoverable`` promise, so there it is random.
    """
    run = WaitingRun(semantics, state)
    choose = run.most_delayed if prop.kind is PropertyKind.TEMPORAL else random.Random(0).choice
    states = [state]
    while run.length < WAITING_STEPS:
        options = run.options()
        if not run.enabled:
            return semantics.is_violated_by([run.state])
        if (step := choose(run.enabled)) not in options:
            return False
        run.take(step)
        states.append(run.state)
    return semantics.is_violated_by(states[WAITING_STEPS // 2 :])
