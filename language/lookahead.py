"""Bounds the look-ahead of late timeouts, for callers that have a limit on states."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext

from .system import System

MIN_EXPANSIONS = 3_000
"""Number of worlds that a look-ahead may always expand: enough for its first path and for a retry cycle."""
EXPANSIONS_PER_STATE = 2
"""A state may be expanded once for livelocks, and once for retry cycles."""


def bounded_lookahead(system: object, max_states: float) -> AbstractContextManager[None]:
    """Return a context in which a look-ahead beyond about ``max_states`` states raises ``LookaheadLimitError``."""
    if not isinstance(system, System) or not system.has_late_timeouts:
        return nullcontext()
    return system.bottom_components.limited_to(MIN_EXPANSIONS + EXPANSIONS_PER_STATE * max_states)
