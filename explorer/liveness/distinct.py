"""Distinct values of integer arrays, many times faster than ``numpy.unique`` for small ranges."""

from typing import Any

import numpy as np

DENSE = 8
"""Use a lookup table instead of sorting if the range is at most 8 times the number of values."""


def distinct(numbers: Any, bound: int) -> Any:
    """Return the distinct numbers in ascending order; all must lie in [0, bound)."""
    if bound <= DENSE * len(numbers):
        is_met = np.zeros(bound, np.bool_)
        is_met[numbers] = True
        return np.flatnonzero(is_met)
    ordered = np.sort(numbers)
    return ordered[np.diff(ordered, prepend=-1) > 0]


def distinct_counts(numbers: Any, bound: int, times: Any = None) -> tuple[Any, Any]:
    """Return the distinct numbers and how often each occurs; ``times`` weights the occurrences."""
    if bound <= DENSE * len(numbers):
        sums = np.bincount(numbers, times, minlength=bound)
        met = np.flatnonzero(sums)
        return met, sums[met].astype(np.int64)
    order = np.argsort(numbers)
    ordered = numbers[order]
    first = np.flatnonzero(np.diff(ordered, prepend=-1) > 0)
    each = np.ones(len(numbers), np.int64) if times is None else np.asarray(times)[order]
    return ordered[first], np.add.reduceat(each, first) if len(first) else np.zeros(0, np.int64)
