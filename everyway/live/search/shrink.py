"""Shrinks a failing schedule: fewer faults first, then fewer steps, then fewer switches between actors."""

import itertools
from collections.abc import Callable, Iterator, Sequence

from .schedule import FAULTS, Move, Option

MAX_ATTEMPTS = 80


def shrink(
    steps: Sequence[Option], attempt: Callable[[list[Option]], Sequence[Option] | None]
) -> list[Option]:
    """Return the simplest schedule found that fails in the same way.

    Args:
        steps: the failing schedule.
        attempt: runs a candidate loosely, and returns the steps that it took if it failed in the same way.
    """
    best, tried = list(steps), {tuple(steps)}
    candidates = _candidates(best)
    while len(tried) <= MAX_ATTEMPTS and (candidate := next(candidates, None)) is not None:
        if tuple(candidate) not in tried:
            tried.add(tuple(candidate))
            taken = attempt(candidate)
            if taken is not None and _complexity(taken) < _complexity(best):
                best = list(taken)
                candidates = _candidates(best)
    return best


def _complexity(steps: Sequence[Option]) -> tuple[int, int, int]:
    switches = sum(a.actor != b.actor for a, b in itertools.pairwise(steps))
    return sum(step.move in FAULTS for step in steps), len(steps), switches


def _candidates(steps: list[Option]) -> Iterator[list[Option]]:
    for index, step in enumerate(steps):
        if step.move in FAULTS:
            instead = [step._replace(move=Move.STEP)] if step.move.budget is Move.LOSS else []
            yield [*steps[:index], *instead, *steps[index + 1 :]]
    blocks = [list(block) for _, block in itertools.groupby(steps, key=lambda step: step.actor)]
    for count in range(len(blocks) - 1):  # default choices from here on
        yield _flatten(blocks[:count])
    for index in range(len(blocks) - 1):  # a swap joins a block with another of its actor
        yield _flatten([*blocks[:index], blocks[index + 1], blocks[index], *blocks[index + 2 :]])
    for index, block in enumerate(blocks[:-1]):  # an earlier switch avoids a wait for a lock
        yield _flatten([*blocks[:index], block[:-1], blocks[index + 1], block[-1:], *blocks[index + 2 :]])


def _flatten(blocks: list[list[Option]]) -> list[Option]:
    return [step for block in blocks for step in block]
