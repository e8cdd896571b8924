"""Continues a wait without a loop: mostly by the fair step that has been put off longest."""

from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import cycle, islice, takewhile
from typing import Any

from everyway.explorer.verdict import Path
from everyway.support.errors import ModelError

from .loops import MIN_STEPS, REPETITION_WORK
from .waiting_runs import EnabledStep, WaitingRun, WaitSemantics

MAX_DELAY_STEPS = 200
"""A run without a loop must take each fair step, and lose a goal that must last, within this many steps."""
RANDOM_SHARE = 0.2
"""The share of its steps that are chosen at random, so that it also takes those that need never happen."""
MAX_TRIES, TRIES_WORK = 16, 0.05
"""The search for a long run begins at most this many, and none after this much work."""
TRY_DELAY_STEPS = 30
"""Each may put off a fair step for only this many steps, so that a right design pays little."""


def fair_steps(
    semantics: WaitSemantics, start: Any, *, avoids_goal: bool, max_delay: int = MAX_DELAY_STEPS
) -> Iterator[EnabledStep]:
    """Yield a fair run without progress. Unless it ``avoids_goal``, it ends where a step could meet the goal."""
    run = WaitingRun(semantics, start)
    rng = semantics.runs.random
    recent: deque[Any] = deque(maxlen=MAX_DELAY_STEPS)
    while (options := run.options()) and run.longest_delay <= max_delay:
        if not avoids_goal and len(options) < len(run.enabled):
            return
        rng.shuffle(options)
        step = options[0] if rng.random() < RANDOM_SHARE else run.most_delayed(options)
        run.take(step)
        recent.append(step.after)
        if run.length % MAX_DELAY_STEPS == 0 and not semantics.is_violated_by(recent):
            return
        yield step


def long_fair_runs(
    semantics: WaitSemantics, starts: Iterable[Path]
) -> Iterator[tuple[Path, list[EnabledStep]]]:
    """Yield some of the ``starts``, each with a fair continuation of ``MIN_STEPS`` without the goal.

    This finds a livelock whose rounds lengthen, if a longer finite wait hides its growth from ``goal_waits.py``.
    """
    max_work = semantics.work + TRIES_WORK
    for start in islice(cycle(starts), MAX_TRIES):
        if semantics.work > max_work:
            return
        steps = _try_long_run(semantics, start[-1].state)
        if len(steps) == MIN_STEPS:
            yield start, steps


def _try_long_run(semantics: WaitSemantics, start: Any) -> list[EnabledStep]:
    max_work = semantics.work + REPETITION_WORK
    steps = islice(fair_steps(semantics, start, avoids_goal=True, max_delay=TRY_DELAY_STEPS), MIN_STEPS)
    with suppress(ModelError):  # the model need not work beyond its boundary
        return list(takewhile(lambda _: semantics.work < max_work, steps))
    return []
