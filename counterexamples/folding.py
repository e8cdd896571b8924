"""Folding: collapses the steps of a long run that are not relevant to its violation."""

from __future__ import annotations

import itertools
from collections.abc import Iterator

from .trace import Trace

MAX_ROWS = 60
"""Longer runs are folded."""
_MAX_KEPT_STEPS = 30
"""Maximum number of unfolded steps. With the folds between them they need at most ``MAX_ROWS`` rows."""
_MIN_FOLD_STEPS = 3
"""Fewer steps than this are not worth folding."""


def folds(trace: Trace) -> tuple[range, ...]:
    """Return the ranges of step numbers that are collapsed into one row each.

    The blamed steps stay visible, as do the last faults and the nearest predecessors of blamed steps in the
    happened-before order.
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
    groups = (list(same) for _, same in itertools.groupby(range(1, len(steps) + 1), kept.__contains__))
    found = (range(one[0], one[-1] + 1) for one in groups if one[0] not in kept)
    return tuple(one for one in found if len(one) >= _MIN_FOLD_STEPS)


def _before(trace: Trace, numbers: list[int]) -> Iterator[int]:
    """Yield the happened-before predecessors of some steps, in breadth-first order."""
    seen = set(numbers)
    for number in numbers:  # the list is also the queue
        for cause in trace.steps[number - 1].causes:
            if cause and cause not in seen:
                seen.add(cause)
                numbers.append(cause)
                yield cause
