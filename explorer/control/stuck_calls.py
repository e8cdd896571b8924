"""Finds the function of a model that does not return, from samples of the stack."""

import time
from collections.abc import Sequence
from pathlib import Path
from types import FrameType

from everyway.inspection.ownership import (
    Owner,
    owner_of,
)

STUCK_SECONDS = 1.0
"""A call is stuck if it has run this long, or for half of the time since the first sample."""
MAX_CALL_SECONDS = 60.0
"""A safety limit ends one call of the model after this long; see ``CallSampler.call_seconds``."""
IDLE_CPU_SHARE = 0.1
"""A process counts as blocked between two samples if it has used less than this share of their interval."""


class CallSampler:
    """Measures how long the current call into the model has been running.

    Args:
        interval: the planned time between two samples, in seconds.
    """

    def __init__(self, interval: float) -> None:
        self._interval = interval
        self._cpu_time = 0.0
        self.call_seconds = 0.0
        """The CPU time of the current call, plus the planned intervals in which it was blocked. It reads no wall clock,
        so it does not grow while the process is suspended."""
        self._call: FrameType | None = None
        self._first: float | None = None
        self._since = 0.0

    def is_endless(self, grace_seconds: float = 0.0) -> bool:
        """Return whether the current call has exceeded ``MAX_CALL_SECONDS`` by some time."""
        return self.call_seconds > MAX_CALL_SECONDS + grace_seconds

    def sample(self, frames: Sequence[FrameType], now: float) -> str:
        """Record a stack sample, innermost frame first. Return a description of the call if it is stuck, else ""."""
        call = next(filter(_is_of_model, reversed(frames)), None)
        if self._first is None:
            self._first = now
        before, self._cpu_time = self._cpu_time, time.process_time()
        if call is None or call is not self._call:
            self._call, self._since, self.call_seconds = call, now, 0.0
            return ""
        used = self._cpu_time - before
        self.call_seconds += self._interval if used < IDLE_CPU_SHARE * self._interval else used
        if now - self._since < min(STUCK_SECONDS, (now - self._first) / 2):
            return ""
        code = call.f_code
        name = code.co_qualname.rpartition("<locals>.")[2]
        return f"{name} ({Path(code.co_filename).name}:{code.co_firstlineno}) did not return"


def _is_of_model(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return module.startswith("everyway.models.") or owner_of(frame.f_globals, ["numpy"]) is not Owner.RUNTIME
