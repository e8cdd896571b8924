"""Counterfactual runs under time bounds, on the reference semantics with integer clocks.

Each planned step is tried at the time that it had in the counterexample, and is postponed if it is not enabled then.
Whatever falls due in between happens at the last moment. So without a pause or a partition, the heartbeats that it held
up arrive in time, and the timer that they reset cannot fire.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from fractions import Fraction
from functools import partial
from typing import NamedTuple, override

from everyway.invariants.machinery.property import Property
from everyway.language.action import Action, Kind
from everyway.language.boundary import boundary_of
from everyway.language.message import Envelope
from everyway.language.semantics.runs import Transition, similarity, trigger_of
from everyway.language.system import System
from everyway.language.time.detectors import detector_of
from everyway.language.time.timed_system import Ticks, TimedSystem, TimedWorld
from everyway.language.time.timing import AnyTimer, Timing

from .experiments import EXPANSION_WORK, MAX_FINAL_STEPS, Avoidance, Experiments, Plan, delivery_of
from .goals import InconclusiveError


class _TimedStep(NamedTuple):
    action: Action
    state: TimedWorld
    """The state after the step."""
    time: Ticks


class TimedExperiments(Experiments):
    """Runs variations of a counterexample whose states are reached at these ``times``, in seconds."""

    def __init__(
        self,
        system: System,
        prop: Property,
        run: Sequence[Transition],
        loop: int | None,
        timing: Timing,
        times: Sequence[Fraction],
    ) -> None:
        super().__init__(system, prop, run, loop)
        self._timed, self._run = TimedSystem(system, timing), run
        self._ticks = [time / self._timed.bounds.tick for time in times]
        self._is_within = boundary_of(system) or (lambda _: True)
        self._expanded = set(self.states)
        self._last_by_trigger = {trigger_of(action): action for action in self.actions[1:]}

    @override
    def planned_avoidance(self, position: int, plan: Plan) -> Avoidance | None:
        """Like ``avoidance``, but the variation keeps to the time bounds. ``missed`` has the postponed actions."""
        postponed: list[Action] = []
        try:
            self._spend(position)
            states, _ = self._timed.follow(self._run[: position + 1], self._ticks[: position + 1])
            last = _TimedStep(self.actions[position], states[0], self._ticks[position])
            for step in self._planned_steps(last, plan, postponed):
                if self._is_violated(last.state.world, step.action, step.state.world):
                    return None
                last = step
            ends_well = self._ends_well(last.state.world, self._later_steps(last, list(postponed)))
        except Exception:  # also if the model fails in a state that the search had not reached
            return None
        return Avoidance(tuple(postponed)) if ends_well else None

    def _planned_steps(self, last: _TimedStep, plan: Plan, postponed: list[Action]) -> Iterator[_TimedStep]:
        """Yield the steps of a plan and those that time forces. Add the others of the plan to ``postponed``."""
        for number, wanted in plan:
            time = self._ticks[number]
            while (forced := self._forced_step(last, before=time)) is not None:
                yield (last := forced)
            alike = self._steps_at(last, time, partial(self._can_replace, wanted=wanted))
            if (step := _most_similar(alike, wanted)) is None:
                postponed.append(wanted)
            else:
                yield (last := step)

    def _later_steps(self, last: _TimedStep, postponed: list[Action]) -> Iterator[Transition]:
        """Yield the postponed steps and the deliveries as early as possible, and otherwise the forced steps."""
        for _ in range(MAX_FINAL_STEPS):
            if not self._is_within(last.state.world):
                return
            flying = sorted(set(last.state.world.in_flight()), key=str)
            # As without time bounds, timeouts come last.
            waiting = [*dict.fromkeys(postponed), *map(delivery_of, flying)]
            waiting.sort(key=lambda action: action.kind is Kind.TIMEOUT)
            self._count_work(last.state)
            earliest = [
                _TimedStep(action, state, last.time + seconds / self._timed.bounds.tick)
                for action, state, seconds in self._timed.earliest_steps(last.state)
            ]
            for wanted in waiting:
                alike = (one for one in earliest if self._can_replace(one.action, wanted))
                if (step := _most_similar(alike, wanted)) is not None:
                    if wanted in postponed:
                        postponed.remove(wanted)
                    break
            else:
                if (step := self._forced_step(last)) is None:
                    return
            yield step.action, step.state.world
            last = step

    def _forced_step(self, last: _TimedStep, before: Ticks | None = None) -> _TimedStep | None:
        """Return the step that is due first, at the last moment; None if none is, or none ``before`` some time."""
        left = self._timed.ticks_left(last.state)
        if not left:
            return None
        due = min(left, key=left.__getitem__)
        time = last.time + left[due]
        if before is not None and time >= before:
            return None
        steps = self._steps_at(last, time, partial(self._meets, due=due))
        if not steps:
            raise InconclusiveError("time cannot pass")
        model = self._last_by_trigger.get(trigger_of(steps[0].action), steps[0].action)
        return _most_similar(steps, model)

    def _meets(self, action: Action, due: AnyTimer | Envelope | None) -> bool:
        """Return whether a step is no fault, and is the one that a key of ``TimedSystem.ticks_left`` waits for."""
        if action.is_fault or action.is_behind:
            return False
        if due is None:
            return action.catches_up
        if isinstance(due, Envelope):
            return action.kind.effects.arrives and action.envelope == due
        return due in (self._timed.clocks.timers.guard_of(action), detector_of(action))

    def _can_replace(self, action: Action, wanted: Action) -> bool:
        """Return whether a step can stand for a planned one. A budget that has become free is not spent on it."""
        if (action.by_outage, action.is_false) != (wanted.by_outage, wanted.is_false):
            return False
        return trigger_of(action) == trigger_of(wanted) and self._is_like(action, wanted)

    def _steps_at(
        self, last: _TimedStep, time: Ticks, is_wanted: Callable[[Action], bool]
    ) -> list[_TimedStep]:
        """Return the wanted steps that are enabled at a time. Nothing may be due before it."""
        self._count_work(last.state)
        state = self._timed.advanced(last.state, time - last.time)
        assert state is not None
        return [
            _TimedStep(action, after, time)
            for action, world in self._timed.clocks.situation(state.world).steps
            if is_wanted(action)
            for after in self._timed.after(state, action, world)
        ]

    def _count_work(self, state: TimedWorld) -> None:
        self._spend(1 if state.world in self._expanded else 1 + EXPANSION_WORK)
        self._expanded.add(state.world)


def _most_similar(steps: Iterable[_TimedStep], wanted: Action) -> _TimedStep | None:
    return max(steps, key=lambda step: similarity(step.action, wanted), default=None)
