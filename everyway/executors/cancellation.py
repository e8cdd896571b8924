"""Deadlines, memory limits and cancellation of the tasks that run in a worker."""

from __future__ import annotations

import math
import time
from collections.abc import Callable

from everyway.explorer.control.memory import in_use

ABORT_AT_MEMORY = 1.1
"""A task is aborted when its process uses this multiple of the memory limit."""

_is_cancelled: Callable[[], bool] = bool


def seconds_left(seconds: float | None, deadline: float) -> float:
    """Return the time for a task that starts now; it may have waited in a queue."""
    return min(math.inf if seconds is None else seconds, deadline - time.monotonic())


def abort_condition(max_memory: int | None) -> Callable[[], bool] | None:
    """Return the condition, besides its deadline, under which a task is aborted; None if there is none."""
    if max_memory is None:
        return None if _is_cancelled is bool else _is_cancelled
    return lambda: _is_cancelled() or in_use() > ABORT_AT_MEMORY * max_memory


def set_cancel_condition(condition: Callable[[], bool]) -> None:
    """Set the function that says whether the running task of this process is cancelled."""
    global _is_cancelled
    _is_cancelled = condition


def is_cancelled() -> bool:
    """Return whether the running task of this process is cancelled."""
    return _is_cancelled()


def raise_if_cancelled(*_: object) -> None:
    """Progress callback that raises ``KeyboardInterrupt`` if the running task is cancelled."""
    if _is_cancelled():
        raise KeyboardInterrupt
