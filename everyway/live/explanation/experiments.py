"""Controlled experiments on a failing schedule: replays that differ in one fault, or in the order of two steps.

A replay that passes after two requests are swapped does not show that this pair matters, because the requests that
follow the first must move with it. So each swap has a control, in which the same requests have moved and only the pair
is in its old order. The pair is a cause of the symptoms that the control has and the swap lacks.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from ..events import LiveEvent
from ..runner import Runner
from ..search.footprint import Footprint, conflict
from ..search.schedule import CLOCK, Move, Option, Policy
from .conflict import Swap
from .plans import INCIDENTAL, FollowPlan, Plan, PlannedStep, plan_of

MAX_REPLAYS = 80
MAX_SECONDS = 60.0
"""Beyond either limit no experiment is run, so no further cause is named."""

Symptoms = frozenset[str]
"""A name for each way in which a schedule fails."""
Replay = Callable[[Policy, float], Symptoms | None]
"""Runs a policy with a time limit, given as a value of ``time.monotonic()``. Returns None if it did not finish."""
NO_SYMPTOMS: Symptoms = frozenset()


class _Trial(NamedTuple):
    symptoms: Symptoms | None
    followed: frozenset[int]
    """The planned steps that sent the same kind of request as in the failing schedule."""
    repeated: frozenset[int]
    """Those of them that also sent the same values."""


class Experiments:
    """The experiments on one schedule. Each returns the symptoms that it has shown a step or a pair to cause.

    Args:
        runner: has run the schedule.
        events: its steps, and then those that the actors would have taken next, had it not failed.
        footprints: one for each event.
        symptoms: those of the schedule.
        replay: runs another schedule.
    """

    def __init__(
        self,
        runner: Runner,
        events: Sequence[LiveEvent],
        footprints: Sequence[Footprint],
        symptoms: Symptoms,
        replay: Replay,
    ) -> None:
        self.events, self.symptoms = events, symptoms
        self._runner, self._footprints, self._replay = runner, footprints, replay
        self._plan = plan_of(events, by_connection=runner.scenario.interleave)
        self._trials: dict[Plan, _Trial] = {}
        self._give_up = time.monotonic() + MAX_SECONDS

    def remove_fault(self, number: int) -> Symptoms:
        """Replay the schedule without a fault."""
        before, fault, after = self._plan[: number - 1], self._plan[number - 1], self._plan[number:]
        if fault.option.move in (Move.LOSS, Move.DROP):
            before += (fault._replace(option=fault.option._replace(move=Move.STEP)),)
        return self._missing_in(self._run(before + after))

    def crash_earlier(self, crash: int, write: int, commit: int) -> Symptoms:
        """Compare a crash just before a write with one just after its commit."""
        actor = self._plan[crash - 1].option.actor

        def crash_from(first: int) -> _Trial:
            skipped = [step for step in self._plan[first - 1 : crash - 1] if step.option.actor == actor]
            return self._run(tuple(step for step in self._plan if step not in skipped))

        early = crash_from(write)
        if crash not in early.followed or not self._missing_in(early):
            return NO_SYMPTOMS
        late = crash_from(commit + 1)
        return (
            self._missing_in(early) & (late.symptoms or NO_SYMPTOMS)
            if crash in late.followed
            else NO_SYMPTOMS
        )

    def stop_before(self, number: int) -> Symptoms:
        """Replay the schedule with a crash in the place of a step."""
        step = self._plan[number - 1]
        crash = step._replace(option=Option(step.option.actor, Move.CRASH), is_forced=True)
        return self._missing_in(self._run((*self._plan[: number - 1], crash, *self._plan[number:])))

    def postpone(self, first: int, second: int) -> Symptoms:
        """Replay the schedule with one step after another, without a control."""
        return self._missing_in(self._run(self._move(first, second, rest_after=second)))

    def swap(self, first: int, second: int) -> Symptoms:
        """Swap two steps of different actors, and move as little else as possible."""
        return self._compare((first, second), self._way_to(first, second), rest_after=second)

    def swap_in_isolation(self, first: int, second: int) -> Symptoms:
        """Swap two steps after all that the first one's actor has done before has been moved up to them.

        This removes the earlier races of that actor, which would fail the swap too.
        """
        thread = self._plan[first - 1].thread
        earlier = tuple(step for step in self._plan[: first - 1] if step.thread == thread)
        others = tuple(step for step in self._plan[: second - 1] if step.thread != thread)
        return self._compare((first, second), others + earlier, rest_after=second) if earlier else NO_SYMPTOMS

    def find_swaps(self, symptom: str) -> Iterator[Swap]:
        """Yield pairs of steps that cause a symptom, without any guess from the text of the requests.

        An actor's steps are moved behind all others, one step and one place at a time, beginning with its last. If the
        symptom is gone at the end, some single move has removed it, and a binary search finds that one.
        """
        requests = [step for step in self._plan if step.option.actor != CLOCK]
        for thread in dict.fromkeys(step.thread for step in reversed(requests)):
            own = [step.number for step in requests if step.thread == thread]
            others = [step.number for step in requests if step.thread != thread]
            moves = [
                (first, second) for first in reversed(own) for second in others if self._race(first, second)
            ]
            if moves and (swap := self._bisect(moves, others[-1], symptom)):
                yield swap

    def _race(self, first: int, second: int) -> bool:
        are_requests = bool(self.events[first - 1].server and self.events[second - 1].server)
        return (
            first < second
            and are_requests
            and conflict(self._footprints[first - 1], self._footprints[second - 1])
        )

    def _bisect(self, moves: Sequence[Swap], end: int, symptom: str) -> Swap | None:
        def is_gone(index: int) -> bool:
            first, second = moves[index]
            return symptom in self._missing_in(self._run(self._move(first, second, rest_after=end)))

        last = len(moves) - 1
        if not is_gone(last):
            return None
        # The symptom may go and come back along the way. Doubling the distance finds a change near the failure.
        failing, passing = -1, 0
        while not is_gone(passing):
            failing, passing = passing, min(2 * passing + 1, last)
        while passing - failing > 1:
            middle = (failing + passing) // 2
            if is_gone(middle):
                passing = middle
            else:
                failing = middle
        # No pattern vouches for this pair. If other values are sent on the way, it is a race of another schedule.
        swap = moves[passing]
        symptoms = self._compare(swap, self._way_to(*swap), rest_after=end, needs_same_values=True)
        return swap if symptom in symptoms else None

    def _compare(
        self, swap: Swap, way: Plan, rest_after: int, *, needs_same_values: bool = False
    ) -> Symptoms:
        """Run the steps of ``way``, and then a pair in both orders."""
        early, late = (self._plan[number - 1] for number in swap)
        threads = {early.thread, late.thread}
        if early.number >= late.number or len(threads) == 1:
            return NO_SYMPTOMS
        placed = {*way, early, late}
        rest = [step for step in self._move(*swap, rest_after) if step not in placed]
        swapped = self._run((*way, late, early, *rest))
        # If either actor took another path on its way to the pair, other requests than these were swapped.
        needed = {step.number for step in way if step.thread in threads and step.summary not in INCIDENTAL}
        unchanged = swapped.repeated if needs_same_values else swapped.followed
        if not self._missing_in(swapped) or not unchanged >= {*needed, late.number}:
            return NO_SYMPTOMS
        control = self._run((*way, early, late, *rest))
        if early.number not in control.followed:
            return NO_SYMPTOMS
        return self._missing_in(swapped) & (control.symptoms or NO_SYMPTOMS)

    def _way_to(self, first: int, second: int) -> Plan:
        """Return the steps that precede a pair once its first step has been moved up to the second."""
        thread = self._plan[first - 1].thread
        return tuple(
            step for step in self._plan[: second - 1] if step.thread != thread or step.number < first
        )

    def _move(self, first: int, second: int, rest_after: int) -> Plan:
        """Return the plan with one step just after another, and its actor's next steps after ``rest_after``."""
        thread = self._plan[first - 1].thread

        def position(step: PlannedStep) -> tuple[int, int]:
            if step.thread != thread or step.number < first:
                return step.number, 0
            return max(step.number, second if step.number == first else rest_after), step.number

        return tuple(sorted(self._plan, key=position))

    def _missing_in(self, trial: _Trial) -> Symptoms:
        """Return the symptoms that a replay lacks; none if it has a new one, which may merely hide them."""
        if trial.symptoms is None or not trial.symptoms <= self.symptoms:
            return NO_SYMPTOMS
        return self.symptoms - trial.symptoms

    def _run(self, plan: Plan) -> _Trial:
        if plan not in self._trials:
            if len(self._trials) >= MAX_REPLAYS or time.monotonic() >= self._give_up:
                return _Trial(None, frozenset(), frozenset())
            policy = FollowPlan(self._runner, plan)
            symptoms = self._replay(policy, self._give_up)
            taken = [(step, policy.taken[step.number]) for step in plan if step.number in policy.taken]
            followed = frozenset(step.number for step, option in taken if option.label == step.option.label)
            repeated = frozenset(step.number for step, option in taken if option.digest == step.option.digest)
            self._trials[plan] = _Trial(symptoms, followed, followed & repeated)
        return self._trials[plan]
