"""Limits of a search: how deep, how many states, how long."""

from __future__ import annotations

from typing import Any

import attrs
from attrs import field, frozen

from everyway.language.errors import UsageError
from everyway.language.quantity import Count, Duration, Size, parse_count, parse_duration, parse_size

DEFAULT_MAX_STATES = 20_000_000
"""Default state limit: stops an unbounded model before it exhausts memory."""

DEFAULT_WITHIN_SECONDS = 60.0
"""Seconds in which a check that chooses its bounds itself ends."""


def _sensible(_: Any, attribute: attrs.Attribute[Any], value: float | None) -> None:
    is_number = isinstance(value, (int, float)) and not isinstance(value, bool)
    if value is not None and not (is_number and value >= 0):
        raise UsageError(f"{attribute.name} must be 0 or more, not {value}.")


def _depth(value: Count | None) -> int | None:
    return parse_count(value, "max_depth")


def _states(value: Count | None) -> int | None:
    return parse_count(value, "max_states")


def _seconds(value: Duration | None) -> float | None:
    return parse_duration(value, "max_seconds")


def _memory(value: Size | None) -> int | None:
    return parse_size(value, "max_memory")


@frozen
class Limits:
    """When a search stops although it is not done; None is no limit.

    Each limit is a number, or text as on the command line.

    >>> str(Limits(max_states="1M", max_seconds="5min", max_memory="4G"))
    'states ≤ 1,000,000, time ≤ 300 s'

    Raises ``UsageError`` for a negative number, or text that is not such a quantity.
    """

    max_depth: int | None = field(default=None, converter=_depth, validator=_sensible)
    """Longest schedule to look at, in steps."""
    max_states: int | None = field(default=DEFAULT_MAX_STATES, converter=_states, validator=_sensible)
    """Most distinct states to visit."""
    max_seconds: float | None = field(default=None, converter=_seconds, validator=_sensible)
    """Longest time to search."""
    max_memory: int | None = field(default=None, converter=_memory, validator=_sensible)
    """Most memory that the process may take, in bytes; by default most of what the machine has free. It is no bound
    of the space, so it is not told as one."""

    def __str__(self) -> str:
        parts = []
        if self.max_depth is not None:
            parts.append(f"depth ≤ {self.max_depth:,}")
        if self.max_states is not None:
            parts.append(f"states ≤ {self.max_states:,}")
        if self.max_seconds is not None:
            parts.append(f"time ≤ {self.max_seconds:g} s")
        return ", ".join(parts) or "no limits"
