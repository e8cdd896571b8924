"""Hard deadlines: abort arbitrary Python code that is still running at a given time.

``time_limit.py`` stops a search and keeps its results. This module is the last resort around work that has no safe
stopping points, such as replaying, explaining and drawing. Whatever the aborted work was building must be discarded.
"""

import math
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from everyway.support.address_space import address_limit, raising_memory_errors
from everyway.support.early_end import ending_early_if

from .check_limits import CheckLimits, current_limits, limiting_cpu
from .interrupts import is_cancelled, is_interrupted
from .memory import MEASURE_SECONDS, MemoryOverrun, in_use, is_address_space_used_up
from .stuck_calls import CallSampler
from .watchdog import Interruption, Watchdog

POLL_SECONDS = 0.05
REPEAT_SECONDS = 0.3
"""Interval between aborts, in case the code catches one. It also leaves time for ``finally`` blocks."""
SAFETY_GRACE_SECONDS = 1.0
"""Work is aborted this long after a safety limit, in the time that it counts. A search first ends by itself."""
ABORT_AT_MEMORY = 1.1
"""A task is aborted when its process uses this multiple of the memory limit."""
OUTPUT_CPU_SECONDS = 0.5
"""CPU time guaranteed for replaying and drawing results, so that they are not lost on a busy machine."""
MAX_OUTPUT_SECONDS = 3.0
"""The longest wait for that CPU time, which code that sleeps never uses up."""

_deferred: dict[int, tuple[type[Interruption], Watchdog]] = {}
"""For each thread, the abort that was due at an unsafe point, and its watchdog."""


class AbortedError(Exception):
    """The work was aborted, or not started, because its deadline had passed."""


def run_until[T](
    deadline: float,
    work: Callable[[], T],
    must_abort: Callable[[], bool] | None = None,
    *,
    ends_endless_calls: bool = False,
) -> T:
    """Call ``work`` in this thread and return its result.

    The safety limit of the running check applies too. Except in a worker, a blocking call into C is aborted only when
    it returns.

    Args:
        deadline: a value of ``time.monotonic()``, or infinity.
        work: the function to call.
        must_abort: polled from another thread; the work is also aborted if it returns true.
        ends_endless_calls: whether to abort a call of the model that does not return, even without a safety limit.

    Raises ``AbortedError`` if the work did not finish in time, and ``MemoryError`` if it has exceeded the memory limit
    of the running check, or nearly reached a limit such as ``ulimit -v``.
    """
    is_capped = address_limit() is not None
    max_memory, _, cpu_deadline = current_limits()
    samples_calls = ends_endless_calls or cpu_deadline < math.inf
    if (
        deadline == math.inf
        and must_abort is None
        and max_memory is None
        and not (is_capped or samples_calls)
    ):
        return work()
    raise_deferred()
    if time.monotonic() >= deadline or (must_abort is not None and must_abort()):
        raise AbortedError

    class Abort(Interruption):
        """One class for each call, so that a nested deadline does not catch the abort of an outer one."""

    thread, aborted_at = threading.get_ident(), -math.inf
    reason: type[Exception] = AbortedError
    overrun = MemoryOverrun(max_memory)
    interval = MEASURE_SECONDS if is_capped else POLL_SECONDS
    sampler = CallSampler(interval)

    def is_too_slow(now: float) -> bool:
        sampler.sample(watchdog.frames(thread), now)
        is_late = time.process_time() > cpu_deadline + SAFETY_GRACE_SECONDS
        return is_late or sampler.is_endless(SAFETY_GRACE_SECONDS)

    def poll() -> bool:
        nonlocal aborted_at, reason
        now = time.monotonic()
        if (is_capped and is_address_space_used_up()) or overrun.has_occurred():
            reason = MemoryError
        is_due = reason is MemoryError or now >= deadline or (must_abort is not None and must_abort())
        if (is_due or (samples_calls and is_too_slow(now))) and now >= aborted_at + REPEAT_SECONDS:
            if watchdog.interrupt(thread, Abort):
                aborted_at = time.monotonic()
                _deferred.pop(thread, None)
            else:
                _deferred[thread] = Abort, watchdog
        return True

    watchdog = Watchdog("deadline", interval, poll)
    try:
        try:
            watchdog.start()
            with raising_memory_errors():
                return work()
        finally:
            watchdog.stop()  # an abort that is still pending is raised here at the latest
    except Abort:
        raise reason from None
    except Exception:
        if aborted_at == -math.inf:
            raise
        raise reason from None  # caused by the abort: ctypes, for one, turns it into an ArgumentError
    finally:
        watchdog.stop()


def overtime(deadline: float) -> Callable[[], bool]:
    """Return a function that is true once the deadline has passed and ``OUTPUT_CPU_SECONDS`` more CPU time is spent."""
    used_up = time.process_time() + OUTPUT_CPU_SECONDS
    return lambda: time.monotonic() >= deadline and time.process_time() >= used_up


def last_chance() -> Callable[[], bool]:
    """Return a function that is true once ``OUTPUT_CPU_SECONDS`` are spent, or ``MAX_OUTPUT_SECONDS`` have passed."""
    is_spent = overtime(-math.inf)
    latest = time.monotonic() + MAX_OUTPUT_SECONDS
    return lambda: is_spent() or time.monotonic() > latest


def end_of_check() -> Callable[[], bool]:
    """Return the condition under which auxiliary work that begins now is aborted.

    That is after an interrupt or a deadline of the running check. Short work still finishes, so that partial results
    are shrunk and explained.
    """
    limits = current_limits()
    has_had_its_time = last_chance()
    return lambda: (is_interrupted() or limits.is_time_up()) and has_had_its_time()


@contextmanager
def ending_early_at(limits: CheckLimits) -> Iterator[None]:
    """Make ``must_end_early`` true in this block once a limit is reached, or after an interrupt."""
    with limits.applied():
        is_over = end_of_check()
        overrun = MemoryOverrun(current_limits().max_memory)
        with ending_early_if(lambda: is_over() or overrun.has_occurred()):
            yield


def seconds_left(seconds: float | None, deadline: float) -> float:
    """Return the time for a task that starts now; it may have waited in a queue."""
    return min(math.inf if seconds is None else seconds, deadline - time.monotonic())


def abort_condition(max_memory: int | None) -> Callable[[], bool]:
    """Return the condition, besides its deadline, under which a task is aborted."""
    if max_memory is None:
        return is_cancelled
    return lambda: is_cancelled() or in_use() > ABORT_AT_MEMORY * max_memory


def try_until[T](
    deadline: float,
    work: Callable[[], T],
    must_abort: Callable[[], bool] | None = None,
    *,
    cpu_seconds: float = math.inf,
) -> T | None:
    """Like ``run_until``, but return None if time or memory ran out, or if a call of the model did not return.

    ``must_abort`` defaults to ``end_of_check``. ``cpu_seconds`` is a safety limit for this work.
    """
    try:
        with limiting_cpu(cpu_seconds):
            return run_until(deadline, work, must_abort or end_of_check(), ends_endless_calls=True)
    except AbortedError, MemoryError:
        return None


def raise_deferred() -> None:
    """Raise the abort that had to wait for a safe point in this thread, if any.

    Call this before starting a watchdog. In a loop of short searches, other threads run only at unsafe points.
    """
    deferred = _deferred.pop(threading.get_ident(), None)
    if deferred is not None and deferred[1].is_running:
        raise deferred[0]


def receive_pending() -> None:
    """Receive any exception that a watchdog queued for this thread. CPython delivers it on entry to a function."""
