"""Plans: rearrangements of a recorded schedule, and the policy that follows one as closely as the actors allow."""

import itertools
from collections.abc import Sequence
from typing import NamedTuple

from ..events import LiveEvent
from ..runner import Runner
from ..search.schedule import CLOCK, TICK, Move, Option, Options, Taken, default_choice

INCIDENTAL = ("lock", "record")
"""The summaries of steps that a replay may take although they are not planned. A wait for a lock comes and goes with
the order, and ``--races`` hides the record with which its actors begin."""


class PlannedStep(NamedTuple):
    """A step of the recorded schedule."""

    number: int
    option: Option
    summary: str
    thread: tuple[str, int]
    """Steps of the same thread keep their order: those of an actor, or with ``interleave=`` of a connection."""
    nanoseconds: int
    """How much virtual time it took."""
    is_forced: bool = False
    """Whether it is a crash that is taken even if the budget has none left."""


Plan = tuple[PlannedStep, ...]


def plan_of(events: Sequence[LiveEvent], *, by_connection: bool) -> Plan:
    """Return the plan that repeats a recorded schedule."""
    steps = []
    for number, (event, following) in enumerate(itertools.pairwise([*events, *events[-1:]]), 1):
        thread = (event.option.actor, event.option.link if by_connection else 0)
        steps.append(PlannedStep(number, event.option, event.summary, thread, following.time - event.time))
    return tuple(steps)


class FollowPlan:
    """The policy that takes the planned steps where they are possible, and ends with default choices."""

    def __init__(self, runner: Runner, plan: Plan) -> None:
        self._runner, self._plan, self._position = runner, plan, 0
        self.ticks = any(step.option == TICK for step in plan)
        self.taken: dict[int, Option] = {}
        """What was taken for each planned step, by its number. The runner's copies of the policy share it."""

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        """See ``Policy``."""
        if not history:
            self.taken.clear()
        while options and self._position < len(self._plan):
            step = self._plan[self._position]
            if unplanned := self._find_unplanned(step, options):
                return unplanned
            self._position += 1
            if choice := self._find(step, options):
                self.taken[step.number] = choice
                return choice
        return default_choice(history, options)

    def _find_unplanned(self, step: PlannedStep, options: Options) -> Option | None:
        for option in options:
            if option.actor == step.option.actor != CLOCK and option.move is Move.STEP:
                summary = self._summary_of(option)
                if summary in INCIDENTAL and summary != step.summary:
                    return option
        return None

    def _find(self, step: PlannedStep, options: Options) -> Option | None:
        wanted = step.option
        if step.is_forced:
            return wanted if any(option.actor == wanted.actor for option in options) else None
        fitting = [option for option in options if (option.actor, option.move) == (wanted.actor, wanted.move)]
        if step.summary in INCIDENTAL:
            fitting = [option for option in fitting if self._summary_of(option) == step.summary]
        if wanted.move is Move.WAIT and not fitting and self._is_awaited(options):
            # The search lets time pass only if nothing else can happen. Here a postponed request is pending meanwhile.
            execution = self._runner.execution
            execution.set_clock(execution.now + step.nanoseconds)
            return wanted
        return min(fitting, key=lambda option: option.link != wanted.link, default=None)

    def _is_awaited(self, options: Options) -> bool:
        """Return whether the actor of the next planned step sleeps."""
        actors = (step.option.actor for step in self._plan[self._position :] if step.option.actor != CLOCK)
        actor = next(actors, None)
        return actor is not None and all(option.actor != actor for option in options)

    def _summary_of(self, option: Option) -> str:
        pending = self._runner.execution.actors[option.actor].links[option.link].step
        return pending.summary if pending else ""
