"""Explains why a schedule is not deterministic: runs it several times, and shows the first step that differs."""

import itertools
from collections.abc import Sequence
from contextlib import suppress

from everyway.live.errors import EndlessError, OutOfTimeError
from everyway.live.events import LiveEvent
from everyway.live.runner import Runner
from everyway.live.search.schedule import FollowLoosely, Option
from everyway.live.text import common_length

MAX_RUNS = 6
MAX_CHARACTERS, CONTEXT_CHARACTERS = 150, 60


def explain_divergence(runner: Runner, steps: Sequence[Option], give_up: float) -> str:
    """Return the difference between two runs of a schedule in words, or "" if none is visible."""

    def record() -> list[LiveEvent]:
        return runner.run(FollowLoosely(steps), give_up, is_fresh=True, is_recording=True).events

    with suppress(EndlessError, OutOfTimeError):
        first = record()
        for _ in range(MAX_RUNS - 1):
            if difference := _compare(first, record()):
                return difference
    return ""


def _compare(first: Sequence[LiveEvent], second: Sequence[LiveEvent]) -> str:
    cause = ""
    for one, other in itertools.zip_longest(first, second):
        event = one or other
        actor, place = event.option.actor, f" at {event.source}" if event.source else ""
        start = f"{cause}, after which" if cause else "after the same answers,"
        if not (one and other and one.option.actor == other.option.actor):
            steps = (f"{step.option.actor}: {step.request}" if step else "none" for step in (one, other))
            return "{} the next step was first {} and then {}".format(start, *contrast(*steps))
        if one.request != other.request:
            before, after = contrast(one.request, other.request)
            return f"{start} {actor} first sent {before} and then {after}{place}"
        if one.answer != other.answer and not cause:
            before, after = contrast(one.answer, other.answer)
            cause = f"the answer to {_quote(one.request, 0)}{place} was first {before} and then {after}"
        elif one.ending != other.ending and not cause:
            before, after = one.ending or "continues", other.ending or "continues"
            return f"{start} {actor} first {before} and then {after}"
    return cause


def contrast(first: str, second: str) -> tuple[str, str]:
    """Return two texts in quotes, shortened so that their first difference shows."""
    same = common_length(first, second)
    start = same - CONTEXT_CHARACTERS if same > MAX_CHARACTERS - CONTEXT_CHARACTERS else 0
    return _quote(first, start), _quote(second, start)


def _quote(text: str, start: int) -> str:
    end = start + MAX_CHARACTERS
    return f'"{"..." * (start > 0)}{text[start:end]}{"..." * (len(text) > end)}"'
