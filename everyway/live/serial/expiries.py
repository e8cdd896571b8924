"""Compares when the keys of Redis expire after two schedules."""

import itertools
import math
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import NamedTuple

from .observer import Observation

ROUNDING_SECONDS = 2
"""``TTL`` rounds to whole seconds, so each of four actors that writes its answer back may move an expiry by half."""


class ExpiryPair(NamedTuple):
    """When a key expires after two schedules, in seconds from the start; infinite if it does not."""

    key: str
    found: float
    expected: float

    @property
    def distance(self) -> float:
        """How many seconds lie between the two."""
        return abs(self.found - self.expected)

    def __str__(self) -> str:
        found, expected = (
            "never" if math.isinf(seconds) else f"after {seconds:.3f}".rstrip("0").removesuffix(".") + " s"
            for seconds in (self.found, self.expected)
        )
        return f"in Redis, {self.key} expires {found} instead of {expected}"


def tolerance(first: Observation, second: Observation) -> float:
    """Return by how many seconds two expiries may differ only because they were set at different times."""
    elapsed = max(first.seconds, second.seconds)
    return elapsed + ROUNDING_SECONDS if elapsed else 0


def pair_expiries(
    found: Observation, expected: Observation, mask_key: Callable[[str], str]
) -> Iterator[ExpiryPair]:
    """Yield the expiries that differ. Those of keys that are equal when masked are paired in their order."""
    elapsed = max(found.seconds, expected.seconds)
    deadlines: defaultdict[str, tuple[list[float], list[float]]] = defaultdict(lambda: ([], []))
    for side, outcome in enumerate((found, expected)):
        for key, seconds in outcome.expiries:
            deadlines[mask_key(key)][side].append(seconds)
    for key, (first, second) in sorted(deadlines.items()):
        # The latest come first, because the earliest may be gone already in the longer schedule.
        for pair in itertools.zip_longest(sorted(first)[::-1], sorted(second)[::-1], fillvalue=math.inf):
            may_be_gone = math.isinf(max(pair)) and min(pair) <= elapsed
            if pair[0] != pair[1] and not may_be_gone:
                yield ExpiryPair(key, *pair)
