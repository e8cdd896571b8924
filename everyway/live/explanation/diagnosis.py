"""Finds the tested causes of the counterexample of a live test."""

import time
from collections.abc import Iterator
from contextlib import suppress

from everyway.language import UsageError

from ..errors import DivergedError, EndlessError, OutOfTimeError
from ..events import LiveEvent, ScheduleFailure
from ..runner import Runner
from ..scheduler import ScheduleResult
from ..search.footprint import EVERYTHING, Footprint
from ..search.schedule import FollowLoosely, Move, Policy
from .causes import find_causes
from .conflict import Conflict, Pattern
from .experiments import MAX_SECONDS, NO_SYMPTOMS, Experiments, Symptoms
from .ranking import find_candidates

MAX_NEXT_STEPS = 20
"""How many of the steps that an actor would have taken after the failure can be part of a swap."""
_UNFINISHED = (DivergedError, EndlessError, OutOfTimeError, UsageError)
"""An experiment that ends like this shows nothing, and must not cost the user her counterexample."""


def diagnose(runner: Runner, failed: ScheduleResult) -> tuple[Conflict, ...]:
    """Return the causes of a recorded failure, the most relevant first: one for each table or key, and a dual write."""
    assert failed.failure is not None

    def replay(policy: Policy, give_up: float) -> Symptoms | None:
        with suppress(*_UNFINISHED):
            return _symptoms_of(runner.run(policy, give_up).failure)
        return None

    next_steps = list(_find_next_steps(runner, failed))
    footprints: list[Footprint] = [frozenset()] if failed.ticks else []
    footprints += [step.footprint for step in failed.steps]
    footprints += [frozenset([EVERYTHING]) for _ in next_steps]
    events = [*failed.events, *next_steps]
    experiments = Experiments(runner, events, footprints, _symptoms_of(failed.failure), replay)
    candidates = find_candidates(failed.events, failed.failure.actors, failed.check_requests)
    found: dict[tuple[str, str, bool], Conflict] = {}
    for conflict, _ in find_causes(experiments, candidates, len(failed.events)):
        found.setdefault((conflict.server, conflict.target, conflict.pattern is Pattern.DUAL_WRITE), conflict)
    return tuple(found.values())


def _symptoms_of(failure: ScheduleFailure | None) -> Symptoms:
    """Name a failure. The line of an actor's exception is left out: after a swap, the other actor may be the victim."""
    if failure is None:
        return NO_SYMPTOMS
    line = failure.source if failure.kind == "check" else ""
    return frozenset([f"{failure.kind} {failure.exception} {line}"])


def _find_next_steps(runner: Runner, failed: ScheduleResult) -> Iterator[LiveEvent]:
    """Yield the steps that the failure has cut off, such as the commit for which another actor did not wait."""
    last_chances = {}
    for index, step in enumerate(failed.steps, start=int(failed.ticks)):
        for option in step.options:
            if option.move is Move.STEP:
                last_chances[option.actor] = (index, option)
        last_chances.pop(step.choice.actor, None)
    give_up = time.monotonic() + MAX_SECONDS
    for actor, (index, option) in last_chances.items():
        policy = FollowLoosely([*failed.choices[:index], *[option] * MAX_NEXT_STEPS])
        with suppress(*_UNFINISHED):
            result = runner.run(policy, give_up, is_recording=True)
            for event in result.events[index : index + MAX_NEXT_STEPS]:
                if event.option.actor != actor:
                    break
                yield event
