"""Interrupts: Ctrl-C, SIGTERM, and the cancellation of a worker's task.

Python raises ``KeyboardInterrupt`` anywhere, even halfway through storing a state, and z3, a finalizer or a model may
swallow it. So a signal is also recorded here, and every search asks ``is_interrupted`` where its data are consistent.

- Code that reports partial results runs in ``interruptible()``. The first signal raises nothing, and searches stop.
- Code that needs complete results runs in ``propagating_interrupts()``, as does every command. After a signal that
  block raises ``KeyboardInterrupt``, whatever the code in it has done about the signal.
- Assertions are decorated with ``stops_test_run``, which also replaces a failure with ``KeyboardInterrupt``.
"""

import math
import os
import signal
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import wraps
from itertools import takewhile
from types import FrameType
from typing import Any

from everyway.inspection.ownership import Owner, owner_of

SIGNAL_DEBOUNCE_SECONDS = 0.2
"""Signals closer together than this count as one. `timeout` sends SIGTERM to both the process and its group."""
FORCED_EXIT_SECONDS = 10
"""Seconds after a deferred signal at which ``KeyboardInterrupt`` is raised anyway, in case no search notices it."""
UNINTERRUPTIBLE_MODULES = ("everyway.explorer.engines.tables.", "everyway.explorer.engines.large.")
"""Modules that the forced exit waits for: indexing and saving a billion states takes minutes."""


class _Signals:
    """The signals that have arrived since the outermost block of this module began."""

    def __init__(self) -> None:
        self.count = 0
        self.is_pending = False
        """Whether there is a signal that no partial result has reported yet."""
        self.are_deferred = False
        """Whether an ``interruptible`` block is running."""
        self._last_time = -math.inf
        self._alarm_handler: Any = None
        """The previous handler of SIGALRM, while a forced exit is scheduled."""

    def handle(self, number: int, frame: FrameType | None) -> None:
        """Record a signal. Raise ``KeyboardInterrupt`` unless it is a duplicate, or can be deferred."""
        before, self._last_time = self._last_time, time.monotonic()
        if self._last_time - before < SIGNAL_DEBOUNCE_SECONDS:
            return
        self.count += 1
        was_pending, self.is_pending = self.is_pending, True
        if was_pending or not self.are_deferred:
            raise KeyboardInterrupt
        if hasattr(signal, "alarm"):  # not on Windows
            self._alarm_handler = signal.signal(signal.SIGALRM, _force_exit) or signal.SIG_DFL
            signal.alarm(FORCED_EXIT_SECONDS)

    def end_deferral(self) -> None:
        """Treat a pending signal as dealt with, and cancel its forced exit."""
        self.are_deferred = self.is_pending = False
        if self._alarm_handler is not None:
            signal.alarm(0)
            signal.signal(signal.SIGALRM, self._alarm_handler)
            self._alarm_handler = None


_NOT_RECORDING = _Signals()
_signals = _NOT_RECORDING
_is_cancelled: Callable[[], bool] | None = None


@contextmanager
def interruptible() -> Iterator[None]:
    """Let the first signal stop the searches of this block, with partial results. A second one interrupts at once.

    Searches after the outermost such block run as usual, so that its results can be explained.
    """
    with _recording() as signals:
        if signals.are_deferred:
            yield
            return
        try:
            signals.are_deferred = True
            yield
        finally:
            signals.end_deferral()


@contextmanager
def propagating_interrupts() -> Iterator[None]:
    """Raise ``KeyboardInterrupt`` at the end of this block if a signal has arrived in it."""
    with _recording() as signals:
        count_before = signals.count
        yield
        if signals.count > count_before:
            raise KeyboardInterrupt


def stops_test_run[**P, T](assertion: Callable[P, T]) -> Callable[P, T]:
    """Make an assertion raise ``KeyboardInterrupt`` after a signal. A test runner goes on after any other result."""

    @wraps(assertion)
    def run(*arguments: P.args, **keywords: P.kwargs) -> T:
        __tracebackhide__ = True
        with _recording() as signals:
            count_before = signals.count
            try:
                result = assertion(*arguments, **keywords)
            except Exception as error:
                if signals.count > count_before:
                    raise KeyboardInterrupt from error
                raise
        if signals.count > count_before:
            raise KeyboardInterrupt
        return result

    return run


def is_interrupted() -> bool:
    """Return whether the current work must stop, because of a signal or because its task is cancelled."""
    return _signals.is_pending or is_cancelled()


def raise_if_interrupted(*_: object) -> None:
    """Raise ``KeyboardInterrupt`` if the current work must stop. It can serve as a progress callback."""
    if is_interrupted():
        raise KeyboardInterrupt


def raise_unless_deferred() -> None:
    """Raise ``KeyboardInterrupt`` after a signal, unless a caller has asked for partial results."""
    if _signals.is_pending and not _signals.are_deferred:
        raise KeyboardInterrupt


def acknowledge_interrupt() -> None:
    """Let searches run again. Call it after turning a ``KeyboardInterrupt`` into a partial result."""
    if not _signals.are_deferred:  # otherwise the rest of the ``interruptible`` block must still stop
        _signals.is_pending = False


def needs_polling() -> bool:
    """Return whether an interrupt would raise nothing now, and so take effect only through ``is_interrupted``."""
    return _signals.are_deferred or _is_cancelled is not None


def exit_on_signal(code: int) -> None:
    """Make the recorded signals end the process at once, without any cleanup, until the outermost block ends."""
    for number in (signal.SIGINT, signal.SIGTERM):
        if signal.getsignal(number) == _signals.handle:
            signal.signal(number, lambda *_: os._exit(code))


def become_worker(is_task_cancelled: Callable[[], bool]) -> None:
    """Make this forked process ignore Ctrl-C, which its parent handles by cancelling the running task."""
    global _signals, _is_cancelled
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGURG, lambda *_: None)  # see ``wake_worker``
    _signals, _is_cancelled = _NOT_RECORDING, is_task_cancelled


def wake_worker(thread: int) -> None:
    """In a worker, make a thread that is blocked in a system call run Python code, and so receive an exception."""
    if _is_cancelled is not None and thread == threading.main_thread().ident:
        signal.pthread_kill(thread, signal.SIGURG)


def is_cancelled() -> bool:
    """Return whether this process is a worker whose running task is cancelled."""
    return _is_cancelled is not None and _is_cancelled()


@contextmanager
def _recording() -> Iterator[_Signals]:
    """Record the signals that would raise ``KeyboardInterrupt``, and not those that are ignored or handled."""
    global _signals
    if threading.current_thread() is not threading.main_thread():
        yield _Signals()  # only the main thread receives signals
        return
    if _signals is not _NOT_RECORDING:
        yield _signals
        return
    numbers = [
        number
        for number in (signal.SIGINT, signal.SIGTERM)
        if signal.getsignal(number) is signal.default_int_handler
    ]
    try:
        _signals = _Signals()
        for number in numbers:
            signal.signal(number, _signals.handle)
        yield _signals
    finally:
        _signals = _NOT_RECORDING
        for number in numbers:
            signal.signal(number, signal.default_int_handler)


def _force_exit(number: int, frame: FrameType | None) -> None:
    """Raise ``KeyboardInterrupt``, unless the engine is busy ending its search."""
    modules = (caller.f_globals for caller, _ in traceback.walk_stack(frame))
    busy = takewhile(_is_part_of_engine, modules)
    if not any(str(module.get("__name__")).startswith(UNINTERRUPTIBLE_MODULES) for module in busy):
        raise KeyboardInterrupt
    signal.alarm(FORCED_EXIT_SECONDS)


def _is_part_of_engine(module: dict[str, Any]) -> bool:
    name = str(module.get("__name__"))
    if name.startswith("everyway."):
        return name.startswith(("everyway.explorer.", "everyway.inspection.", "everyway.support."))
    return owner_of(module, ["numpy", "psutil"]) is Owner.RUNTIME
