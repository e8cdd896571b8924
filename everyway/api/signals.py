"""Interruption: Ctrl-C and SIGTERM end a search where what it knows is consistent, and then all of it is told."""

from __future__ import annotations

import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import takewhile
from types import FrameType
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from everyway.explorer import ProgressCallback, Statistics

SIGNAL_DEBOUNCE_SECONDS = 0.2
"""Two signals within so many seconds are one: `timeout` sends SIGTERM to the program and to all of its group."""
FORCED_EXIT_SECONDS = 10
"""Seconds after a signal at which the program is ended; a model that never begins hears of none."""
UNINTERRUPTIBLE_MODULES = ("everyway.explorer.tables.", "everyway.explorer.large.")
"""Modules that are not interrupted then: to look up and save a billion states takes minutes."""
HELPERS = ("numpy.", "psutil.", "everyway.explorer.", *(f"{name}." for name in sys.stdlib_module_names))
"""Nor are these, while one of those has called them."""
_last = -SIGNAL_DEBOUNCE_SECONDS
"""When the last signal came."""


def interrupt(number: int, frame: FrameType | None) -> None:
    """Handle a signal as Python handles Ctrl-C: raise ``KeyboardInterrupt``."""
    if not _is_echo():
        raise KeyboardInterrupt


def _last_resort(number: int, frame: FrameType | None) -> None:
    """Raise ``KeyboardInterrupt``, unless the engine is busy ending its search."""
    modules = (f"{caller.f_globals.get('__name__')}." for caller, _ in traceback.walk_stack(frame))
    busy = takewhile(lambda name: name.startswith(HELPERS), modules)
    if not any(name.startswith(UNINTERRUPTIBLE_MODULES) for name in busy):
        raise KeyboardInterrupt
    signal.alarm(FORCED_EXIT_SECONDS)


def _is_echo() -> bool:
    global _last
    before, _last = _last, time.monotonic()
    return _last - before < SIGNAL_DEBOUNCE_SECONDS


@contextmanager
def interruptible() -> Iterator[Callable[[ProgressCallback | None], ProgressCallback | None]]:
    """Yield what makes a progress callback also end its search, once Ctrl-C was pressed or SIGTERM came.

    Left to itself Python raises ``KeyboardInterrupt`` anywhere, also half-way through noting a state or reporting what
    was found. Here the first signal only sets a flag, which the callback reads when the search next calls it; a second
    one ends the program at once.
    """
    usual = {one: signal.getsignal(one) for one in (signal.SIGINT, signal.SIGTERM)}
    # Not those that whoever started us ignores, or handles.
    usual = {
        one: handler for one, handler in usual.items() if handler in (interrupt, signal.default_int_handler)
    }
    if not usual or threading.current_thread() is not threading.main_thread():
        yield lambda on_progress: on_progress
        return
    is_asked = False

    def note(number: int, frame: FrameType | None) -> None:
        nonlocal is_asked
        is_echo = _is_echo()
        if is_asked and not is_echo:
            raise KeyboardInterrupt
        is_asked = True
        if hasattr(signal, "alarm"):  # not on Windows
            usual.setdefault(signal.SIGALRM, signal.signal(signal.SIGALRM, _last_resort))
            signal.alarm(FORCED_EXIT_SECONDS)

    def stop_on_signal(on_progress: ProgressCallback | None) -> ProgressCallback:
        def watch(statistics: Statistics, frontier: int) -> None:
            if is_asked:
                raise KeyboardInterrupt
            if on_progress is not None:
                on_progress(statistics, frontier)

        return watch

    for one in usual:
        signal.signal(one, note)
    try:
        yield stop_on_signal
    finally:
        if is_asked and hasattr(signal, "alarm"):
            signal.alarm(0)
        for one, handler in usual.items():
            signal.signal(one, handler)
