"""Signal handling: Ctrl-C and SIGTERM stop a search at a consistent point, so that its results can be reported."""

from __future__ import annotations

import signal
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import takewhile
from types import FrameType
from typing import TYPE_CHECKING, Any

from everyway.inspection.ownership import (
    Owner,
    owner_of,
)

if TYPE_CHECKING:
    from everyway.explorer import ProgressCallback, Statistics

SIGNAL_DEBOUNCE_SECONDS = 0.2
"""Signals closer together than this count as one. `timeout` sends SIGTERM to both the process and its group."""
FORCED_EXIT_SECONDS = 10
"""Seconds after a signal at which the program is interrupted anyway, in case the search never sees the flag."""
UNINTERRUPTIBLE_MODULES = ("everyway.explorer.tables.", "everyway.explorer.large.")
"""Modules that the forced exit waits for: indexing and saving a billion states takes minutes."""
_last_signal_time = -SIGNAL_DEBOUNCE_SECONDS
"""The ``time.monotonic()`` value of the last signal."""


def interrupt(number: int, frame: FrameType | None) -> None:
    """Handle a signal as Python handles Ctrl-C: raise ``KeyboardInterrupt``."""
    if not _is_duplicate_signal():
        raise KeyboardInterrupt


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


def _is_duplicate_signal() -> bool:
    global _last_signal_time
    before, _last_signal_time = _last_signal_time, time.monotonic()
    return _last_signal_time - before < SIGNAL_DEBOUNCE_SECONDS


def last_signal_time() -> float:
    """Return when a signal was last handled. A short search or a finalizer may have swallowed its exception."""
    return _last_signal_time


@contextmanager
def interruptible() -> Iterator[Callable[[ProgressCallback | None], ProgressCallback | None]]:
    """Yield a function that wraps a progress callback so that it stops the search after Ctrl-C or SIGTERM.

    By default Python raises ``KeyboardInterrupt`` anywhere, even halfway through storing a state or printing a result.
    Here the first signal only sets a flag, which the callback checks on its next call. A second signal interrupts at
    once.
    """
    previous = {one: signal.getsignal(one) for one in (signal.SIGINT, signal.SIGTERM)}
    # Leave alone the signals that the parent process or the caller ignores or handles.
    previous = {
        one: handler
        for one, handler in previous.items()
        if handler in (interrupt, signal.default_int_handler)
    }
    if not previous or threading.current_thread() is not threading.main_thread():
        yield lambda on_progress: on_progress
        return
    was_signalled = False

    def note(number: int, frame: FrameType | None) -> None:
        nonlocal was_signalled
        is_duplicate = _is_duplicate_signal()
        if was_signalled and not is_duplicate:
            raise KeyboardInterrupt
        was_signalled = True
        if hasattr(signal, "alarm"):  # not on Windows
            previous.setdefault(signal.SIGALRM, signal.signal(signal.SIGALRM, _force_exit))
            signal.alarm(FORCED_EXIT_SECONDS)

    def stop_on_signal(on_progress: ProgressCallback | None) -> ProgressCallback:
        def watch(statistics: Statistics, frontier: int) -> None:
            if was_signalled:
                raise KeyboardInterrupt
            if on_progress is not None:
                on_progress(statistics, frontier)

        return watch

    for one in previous:
        signal.signal(one, note)
    try:
        yield stop_on_signal
    finally:
        if was_signalled and hasattr(signal, "alarm"):
            signal.alarm(0)
        for one, handler in previous.items():
            signal.signal(one, handler)
