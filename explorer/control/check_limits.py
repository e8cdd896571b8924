"""The limits on memory and time of the running check, which its auxiliary searches inherit.

Probes, audits, shrinking and explanations are started from many places, most of which know no ``Limits``. So the caller
of a check declares them with ``CheckLimits.applied``. ``MemoryBudget``, ``TimeLimit`` and ``try_until`` read them.

Only a time limit of the user's sets a wall-clock ``deadline``. A safety limit against a model that is far slower than
its work suggests counts CPU time, so that the load of the machine changes no result.
"""

import math
import time
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from typing import NamedTuple

from attrs import evolve

from .limits import Limits


class CheckLimits(NamedTuple):
    """The limits of all work for one check."""

    max_memory: int | None = None
    """The memory of this process in bytes; None if the user has given no limit."""
    deadline: float = math.inf
    """A value of ``time.monotonic()``."""
    cpu_deadline: float = math.inf
    """The safety limit, as a value of ``time.process_time()``."""

    @classmethod
    def of(cls, limits: Limits, began: float) -> CheckLimits:
        """Return the limits of a check that began at a value of ``time.monotonic()``."""
        return cls(limits.max_memory, math.inf if limits.max_seconds is None else began + limits.max_seconds)

    def is_time_up(self) -> bool:
        """Return whether one of the two deadlines has passed."""
        return time.monotonic() >= self.deadline or time.process_time() >= self.cpu_deadline

    def restrict(self, limits: Limits) -> Limits:
        """Return the limits of a search that starts now, and must end by the wall-clock deadline."""
        left = max(0.0, self.deadline - time.monotonic())
        is_earlier = left < (math.inf if limits.max_seconds is None else limits.max_seconds)
        return evolve(limits, max_seconds=left) if is_earlier else limits

    @contextmanager
    def applied(self) -> Iterator[None]:
        """Apply these limits to a block in this thread. Those of an enclosing block stay if they are stricter."""
        outer = current_limits()
        sizes = [size for size in (self.max_memory, outer.max_memory) if size is not None]
        deadlines = min(self.deadline, outer.deadline), min(self.cpu_deadline, outer.cpu_deadline)
        token = _current.set(CheckLimits(min(sizes, default=None), *deadlines))
        try:
            yield
        finally:
            _current.reset(token)


_NO_LIMITS = CheckLimits()
_current = ContextVar("check_limits", default=_NO_LIMITS)


def current_limits() -> CheckLimits:
    """Return the limits that apply here."""
    return _current.get()


def limiting_cpu(seconds: float) -> AbstractContextManager[None]:
    """Apply a safety limit to a block. Its searches then end as at a time limit, and so does a call that blocks."""
    return CheckLimits(cpu_deadline=time.process_time() + seconds).applied()
