"""Folding: long runs show what led to the broken promise, and one row for each stretch of other steps."""

from __future__ import annotations

import itertools
from collections.abc import Iterator

from .trace import Trace

MAX_ROWS = 60
"""Longer runs are folded."""
_MAX_KEPT_STEPS = 30
"""So many steps keep their rows, so that those and the stretches between them are no more rows than ``MOST_ROWS``."""
_MIN_FOLD_STEPS = 3
"""Fewer steps than this are not worth folding."""


def folds(trace: Trace) -> tuple[range, ...]:
    """Return the stretches of steps that take one row together, by the steps' numbers.

    The steps that broke the promise keep their rows. So do the last faults, and of the steps that happened before those
    to blame (Lamport 1978) the nearest.
    """
    steps = trace.steps
    if len(steps) <= MAX_ROWS:
        return ()
    blamed = {cause.step for cause in trace.blame if cause.step} or {len(steps)}
    kept = {1, len(steps), *blamed, *trace.repeated[:1], *trace.repeated[-1:]}
    faults = [step.number for step in steps if step.is_fault][-_MAX_KEPT_STEPS // 3 :]
    for number in itertools.chain(faults, _before(trace, sorted(blamed, reverse=True))):
        if len(kept) >= _MAX_KEPT_STEPS:
            break
        kept.add(number)
    segments = (list(same) for _, same in itertools.groupby(range(1, len(steps) + 1), kept.__contains__))
    found = (range(one[0], one[-1] + 1) for one in segments if one[0] not in kept)
    return tuple(one for one in found if len(one) >= _MIN_FOLD_STEPS)


def _before(trace: Trace, numbers: list[int]) -> Iterator[int]:
    """Yield the steps that happened before some others, those with the fewest steps between first."""
    seen = set(numbers)
    for number in numbers:  # grows on the way
        for cause in trace.steps[number - 1].causes:
            if cause and cause not in seen:
                seen.add(cause)
                numbers.append(cause)
                yield cause
