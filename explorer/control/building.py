"""Applies the limits of a check to building its model and its system, before any search exists."""

import math
import time
from collections.abc import Callable

from everyway.support.address_space import address_limit, address_space_left
from everyway.support.errors import UsageError

from .deadline import AbortedError, run_until
from .limits import Limits
from .memory import MemoryBudget, format_size, in_use

FREE_CPU_SECONDS = 1.0
FREE_BYTES = 64 << 20
"""Building may always use this much. Under a tiny limit, an ordinary model then gets a report, and not an error."""
MAX_OVERTIME_SECONDS = 10.0
"""Code that mostly sleeps never uses up its CPU time, and is aborted this long after the limit."""
UNMEASURED_CPU_SECONDS = 0.1
"""Without an explicit limit, memory is measured only after this time. The first measurement takes about as long as
loading and building most models."""


class BuildLimitError(UsageError):
    """Building has exceeded the limit on time or memory."""

    code = "build-limit"


def build_within[T](limits: Limits, build: Callable[[], T]) -> T:
    """Return the result of ``build``. Raises ``BuildLimitError`` if it exceeds the limit on time or memory."""
    meter, had_room = _Meter(limits), address_space_left() >= FREE_BYTES
    try:
        return run_until(math.inf, build, meter.is_over_limit)
    except (AbortedError, MemoryError) as error:
        if isinstance(error, MemoryError) and not had_room:
            raise  # the model is not to blame
        limit = address_limit()
        available = "the available memory" if limit is None else f"the memory that {limit.name} allows"
        raise BuildLimitError(
            f"building the model exceeded {meter.exceeded or available}, so nothing was searched. Use "
            "smaller parameters or a higher limit, and check that nodes() and the model's other declarations return."
        ) from None


class _Meter:
    """Compares the time and memory that building has used with the limits."""

    def __init__(self, limits: Limits) -> None:
        self._max_seconds = math.inf if limits.max_seconds is None else limits.max_seconds
        self._memory = MemoryBudget(limits.max_memory)
        self._unmeasured_seconds = UNMEASURED_CPU_SECONDS if limits.max_memory is None else 0.0
        self._started, self._cpu_started = time.monotonic(), time.process_time()
        self._max_bytes: int | None = None
        self.exceeded = ""
        """The limit that was exceeded, as text."""

    def is_over_limit(self) -> bool:
        """Return whether building must be aborted."""
        cpu_seconds = time.process_time() - self._cpu_started
        overtime = time.monotonic() - self._started - self._max_seconds
        if overtime > (0 if cpu_seconds > FREE_CPU_SECONDS else MAX_OVERTIME_SECONDS):
            self.exceeded = "the time limit"
        elif cpu_seconds > self._unmeasured_seconds:
            if self._max_bytes is None:
                self._max_bytes = max(self._memory.limit, in_use() + FREE_BYTES)
            if in_use() > self._max_bytes:
                self.exceeded = f"the memory limit of {format_size(self._memory.limit)}"
        return bool(self.exceeded)
