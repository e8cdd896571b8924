"""The memory limit and the deadline of the running check, which its auxiliary searches inherit.

Probes, audits, shrinking and explanations are started from many places, most of which know no ``Limits``. So the caller
of a check declares them with ``CheckLimits.applied``. ``MemoryBudget``, ``TimeLimit`` and ``try_until`` read them.
"""

import math
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

from .limits import Limits


class CheckLimits(NamedTuple):
    """The limits of all work for one check."""

    max_memory: int | None = None
    """The memory of this process in bytes; None if the user has given no limit."""
    deadline: float = math.inf
    """A value of ``time.monotonic()``."""

    @classmethod
    def of(cls, limits: Limits, began: float) -> CheckLimits:
        """Return the limits of a check that began at a value of ``time.monotonic()``."""
        return cls(limits.max_memory, math.inf if limits.max_seconds is None else began + limits.max_seconds)

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Apply these limits to a block in this thread. Those of an enclosing block stay if they are stricter."""
        outer = current_limits()
        sizes = [size for size in (self.max_memory, outer.max_memory) if size is not None]
        token = _current.set(CheckLimits(min(sizes, default=None), min(self.deadline, outer.deadline)))
        try:
            yield
        finally:
            _current.reset(token)


_NO_LIMITS = CheckLimits()
_current = ContextVar("check_limits", default=_NO_LIMITS)


def current_limits() -> CheckLimits:
    """Return the limits that apply here."""
    return _current.get()
