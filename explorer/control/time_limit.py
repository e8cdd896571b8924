"""Stops a search at its time limit, beyond its memory limit or after an interrupt, even inside the model's code.

A search checks the clock itself wherever its data are consistent. But a call into the model may take arbitrarily long.
So models are called inside ``with time_limit:``. Only within such a block may a watchdog thread interrupt the search,
by raising ``SearchAborted`` in the model's code.

Once the safety limit of the running check is reached (``check_limits.py``), the search ends as if its time were up.
"""

import math
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from everyway.support.address_space import raising_memory_errors

from .check_limits import current_limits
from .deadline import last_chance, raise_deferred, receive_pending
from .interrupts import is_interrupted, needs_polling, raise_unless_deferred
from .memory import MemoryOverrun
from .statistics import Statistics
from .stop_reason import StopReason
from .stuck_calls import CallSampler
from .watchdog import Interruption, Watchdog, lost_interruptions

ProgressCallback = Callable[[Statistics, int], None]
"""Called with the statistics and the number of states still to expand, possibly from another thread."""

GRACE_SECONDS = 0.3
"""Seconds that a search may take to stop by itself after its time is up, before it is interrupted."""
OVERTIME_SHARE = 0.05
"""Work after a search is aborted once the limit is exceeded by this share, plus twice ``GRACE_SECONDS``."""
TICK_SECONDS = 0.1
"""Interval of clock checks and progress callbacks, in seconds."""

UNDECIDED = "there was no time left to decide it"
"""Reason for an unknown verdict although every state was visited."""
NOT_REPLAYED = "the search found a run that decides it, but there was no time left to replay that run"
"""Reason for an unknown verdict although a violation or a witness was found."""

_reserved_seconds = ContextVar("reserved_seconds", default=0.0)


@contextmanager
def reserving(seconds: float) -> Iterator[None]:
    """Make searches that have found a counterexample stop this long before their limit, to leave time to draw it."""
    token = _reserved_seconds.set(seconds)
    try:
        yield
    finally:
        _reserved_seconds.reset(token)


class SearchAborted(Interruption):
    """Raised to interrupt a search."""


class TimeLimit:
    """The time limit of one search.

    Args:
        seconds: the limit; by default there is none.
        on_progress: the progress callback; it may stop the search by raising ``KeyboardInterrupt``.
        statistics: passed to ``on_progress``.
    """

    def __init__(
        self,
        seconds: float | None = None,
        on_progress: ProgressCallback | None = None,
        statistics: Statistics | None = None,
    ) -> None:
        self._seconds = math.inf if seconds is None else seconds
        self._on_progress, self._statistics = on_progress, statistics or Statistics()
        self._frontier = 0
        self._started = self._reported = 0.0
        self._deadline = self._cutoff = math.inf
        """The deadline of the current stage, and the final deadline of all work after the search."""
        self.reason = ""
        """Why the search must stop: "max_seconds", "max_memory" or "interrupt"; empty while it may continue."""
        self.seconds_before = 0.0
        """Seconds spent before the checkpoint that the search was resumed from."""
        self.spent = 0.0
        """Seconds of the limit already used by an abandoned search that this one replaces."""
        self.stuck_call = ""
        """Names the model's function that did not return before the limit; empty if there is none."""
        self.is_shortened = False
        """Whether the search stopped early to leave the time that ``reserving`` asked for."""
        self.reserved = _reserved_seconds.get()
        """Seconds at the end of the limit that are reserved for drawing a counterexample."""
        self.check_memory: Callable[[], None] = lambda: None
        """Called before each call of the model; it may raise ``MemoryError``."""
        self.has_lacked_memory = False
        """Whether the latest ``try_call`` was ended by a lack of memory."""
        self._check_limits = current_limits()
        self._overrun: MemoryOverrun | None = None
        """Watches the memory during ``running`` and ``try_call``."""
        self._may_interrupt: Callable[[], bool] = lambda: True
        self._is_over = False
        """Whether the search has been interrupted; no new call into the model may start."""
        self._busy: dict[int, int] = {}
        """The threads that may be interrupted, with the nesting depth of their ``with`` blocks."""
        self._interrupted: set[int] = set()
        """The threads in which ``SearchAborted`` was raised, or is about to be."""
        self._abort_lock = threading.Lock()

    @contextmanager
    def running(self) -> Iterator[None]:
        """Start the clock, and enforce the limit until the context ends."""
        self._started = time.monotonic()
        self._deadline = self._started + self._seconds - self.spent
        self._cutoff = self._deadline + OVERTIME_SHARE * self._seconds + GRACE_SECONDS
        with self._watching_memory(), self._supervised():
            yield
        raise_unless_deferred()  # a search catches KeyboardInterrupt

    @contextmanager
    def extended(self) -> Iterator[None]:
        """Enforce the limit on work after the search.

        The work gets the remaining time, or only ``GRACE_SECONDS`` if the search was stopped. All stages of such work
        share one overtime.
        """
        if self.reason:
            self._deadline = min(time.monotonic(), self._cutoff)
        with self._supervised():
            yield

    @contextmanager
    def replaying(self) -> Iterator[None]:
        """Like ``extended``, for building counterexamples: a busy machine must not lose what the search found."""
        outer, self._may_interrupt = self._may_interrupt, last_chance()
        try:
            with self.extended():
                yield
        finally:
            self._may_interrupt = outer

    def try_call[T](self, work: Callable[[], T]) -> T | None:
        """Call ``work`` after the search, and return its result, or None if the work was cut short.

        That happens if time or memory runs out, or after an interrupt if the caller has asked for partial results.
        ``reason`` or ``has_lacked_memory`` then says why. None must never count as a confirmation.
        """
        self.has_lacked_memory = False
        if self.stuck_call:
            return None  # the work may make the same call
        result = None
        with self._check_limits.applied(), self._watching_memory():
            try:
                with self.extended(), raising_memory_errors(), self:
                    returned = work()
                result = returned  # only now, because leaving the block may still abort the work
            except SearchAborted:
                raise_unless_deferred()
            except KeyboardInterrupt:
                if not needs_polling():
                    raise
                self.reason = StopReason.INTERRUPT
            except MemoryError:
                self.has_lacked_memory = True
            if self.reason == StopReason.MAX_MEMORY:
                self.has_lacked_memory = True
                return None
        return result

    @contextmanager
    def _watching_memory(self) -> Iterator[None]:
        """Let the watchdog abort a block for its memory. Unlike time, that is available again afterwards."""
        if self._overrun is not None:  # the enclosing block must still see the reason
            yield
            return
        self._overrun = MemoryOverrun(self._check_limits.max_memory)
        try:
            yield
        finally:
            self._overrun = None
            if self.reason == StopReason.MAX_MEMORY:
                self.reason = ""

    @contextmanager
    def _supervised(self) -> Iterator[None]:
        self._reported = time.monotonic()
        limits = self._check_limits
        has_limit = min(self._deadline, limits.cpu_deadline) < math.inf or limits.max_memory is not None
        if not has_limit and self._on_progress is None and not needs_polling():
            yield
            return
        raise_deferred()
        thread, sampler = threading.get_ident(), CallSampler(TICK_SECONDS)
        watchdog: Watchdog = Watchdog(
            "time_limit", TICK_SECONDS, lambda: self._supervise(watchdog, sampler, thread)
        )
        try:
            watchdog.start()
            yield
        finally:
            watchdog.stop()
            self._is_over = False
            self._busy.clear()
            self._interrupted.clear()

    def reason_to_stop(self, frontier: int) -> str:
        """Return why the search must stop now; empty if it may continue. Also calls the progress callback.

        Args:
            frontier: the number of states still to expand.
        """
        now = time.monotonic()
        if now > self._deadline:
            self.reason = self.reason or StopReason.MAX_SECONDS
        self._frontier = frontier
        if not self.reason and (now - self._reported > TICK_SECONDS or is_interrupted()):
            self._report(now)
        return self.reason

    def stop_for_reserve(self, has_counterexample: Callable[[], bool]) -> None:
        """Make the search stop if it has a counterexample and only the time reserved for drawing is left."""
        if self.reserved and not self.reason and 0 < self.left < self.reserved and has_counterexample():
            self.reason, self.is_shortened = StopReason.MAX_SECONDS, True

    @property
    def left(self) -> float:
        """Seconds left."""
        return self._deadline - time.monotonic()

    def each[T](self, make: Callable[[], Iterable[T]]) -> Iterator[T]:
        """Yield the items of a model's iterator, each under the time limit."""
        with self:
            items = iter(make())
        while True:
            with self:
                try:
                    item = next(items)
                except StopIteration:
                    return
            yield item

    @contextmanager
    def shielded(self) -> Iterator[None]:
        """Protect a block from interruption, even inside an interruptible one."""
        thread = threading.get_ident()
        with self._abort_lock:
            depth = self._busy.pop(thread, 0)
        try:
            yield
        finally:
            if depth:
                self._busy[thread] = depth

    def check(self) -> None:
        """Raise ``SearchAborted`` if time is up."""
        if self._is_over:
            raise SearchAborted

    def _report(self, now: float) -> None:
        """Call the progress callback; record if it or an interrupt stops the search."""
        self._reported = now
        if is_interrupted():
            self.reason = self.reason or StopReason.INTERRUPT
        elif self._on_progress is not None:
            self._statistics.seconds = self.seconds_before + now - self._started
            try:
                with self._check_limits.applied():  # it may start a probe, even in the watchdog's thread
                    self._on_progress(self._statistics, self._frontier)
            except KeyboardInterrupt:
                self.reason = self.reason or StopReason.INTERRUPT

    def _supervise(self, watchdog: Watchdog, sampler: CallSampler, thread: int) -> bool:
        """Interrupt the search at a limit, or if the callback stops it; return whether to keep supervising."""
        if not self._may_interrupt():
            return True
        now = time.monotonic()
        stuck_call = sampler.sample(watchdog.frames(thread) if thread in self._busy else (), now)
        if self._is_over_safety_limit(sampler):
            self._deadline = min(self._deadline, now)
            self._cutoff = min(self._cutoff, now + GRACE_SECONDS)
        if now > self._deadline + GRACE_SECONDS:
            if not self.reason:
                self.reason, self.stuck_call = StopReason.MAX_SECONDS, stuck_call
            self._abort(watchdog)
        elif self._is_over:
            self._abort(watchdog)  # the interruption may have been deferred
        elif self._busy and self._overrun is not None and self._overrun.has_occurred():
            self.reason = self.reason or StopReason.MAX_MEMORY
            self._abort(watchdog)
        elif now > self._reported + GRACE_SECONDS:
            try:
                self._report(now)
            except Exception:
                return False  # raised again when the search itself calls the callback
            if self.reason:
                self._abort(watchdog)
        return True

    def _is_over_safety_limit(self, sampler: CallSampler) -> bool:
        limit = self._check_limits.cpu_deadline
        return limit < math.inf and (time.process_time() > limit or sampler.is_endless())

    def _abort(self, watchdog: Watchdog) -> None:
        with self._abort_lock:
            self._is_over = True
            lost = self._interrupted & lost_interruptions
            for thread in set(self._busy) - (self._interrupted - lost):
                lost_interruptions.discard(thread)
                if watchdog.interrupt(thread, SearchAborted):
                    self._interrupted.add(thread)
                elif thread in lost:
                    lost_interruptions.add(thread)

    def __enter__(self) -> None:
        """Enter a block that may be interrupted at any point by ``SearchAborted``, or at once if time is up."""
        self.check_memory()
        thread = threading.get_ident()
        self._busy[thread] = self._busy.get(thread, 0) + 1
        if self._is_over:
            self.__exit__(SearchAborted)
            raise SearchAborted

    def __exit__(self, raised: type[BaseException] | None, *_: object) -> None:
        thread = threading.get_ident()
        self._busy[thread] -= 1
        if self._busy[thread]:
            return
        del self._busy[thread]
        if self._is_over:
            try:
                with self._abort_lock:
                    was_interrupted = thread in self._interrupted
                receive_pending()
            finally:
                self._interrupted.discard(thread)
            if was_interrupted and (raised is None or issubclass(raised, Exception)):
                raise SearchAborted  # the model may have caught the abort, so discard its result or error
