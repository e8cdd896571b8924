"""Lets the limits of a check end the searches that annotate a run.

A run must be replayed even if no time is left, so this work cannot be aborted from outside. Each of these searches has
a limit on its work, and treats ``must_end_early`` like that limit.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_condition: ContextVar[Callable[[], bool] | None] = ContextVar("early_end", default=None)


@contextmanager
def ending_early_if(condition: Callable[[], bool]) -> Iterator[None]:
    """Make ``must_end_early`` test a condition in this block."""
    token = _condition.set(condition)
    try:
        yield
    finally:
        _condition.reset(token)


def must_end_early() -> bool:
    """Return whether a search must end now, with what it has found."""
    condition = _condition.get()
    return condition is not None and condition()
