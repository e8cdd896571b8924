"""Watchdog threads, and the places where they may raise an exception in the thread that they watch.

An asynchronous exception can arrive between any two instructions, and some code does not survive that:

- Starting a thread, which may then run although ``Thread.start`` has failed.
- The rest of ``threading``, which may be left holding a lock.
- An import: a half-imported extension stays broken.
- The constructor of an object with a finalizer, which then fails or frees what it does not own.

So a watchdog inspects the stack first, and tries again later if the thread is in such code.
"""

from __future__ import annotations

import contextlib
import ctypes
import sys
import threading
import time
from collections.abc import Callable
from types import FrameType
from typing import TYPE_CHECKING

from everyway.support.address_space import start_thread

from .interrupts import wake_worker
from .unraisable import UnraisableFilter

if TYPE_CHECKING:
    from sys import UnraisableHookArgs

MAX_DEFERRAL_SECONDS = 10.0
"""Maximum time that an interruption waits for an import, a constructor or a lock, which may hang too."""
_BLOCKING = ("Condition.wait", "Thread.join", "Thread._wait_for_tstate_lock")
"""Functions of ``threading`` in which a thread may spend all its time. They expect Ctrl-C."""

lost_interruptions: set[int] = set()
"""The threads in which an ``Interruption`` hit a finalizer. Python discards it there, so it must be raised again."""


class Interruption(BaseException):
    """Base class of exceptions that one thread raises in another. Not an ``Exception``, which a model might catch."""


class Watchdog:
    """A thread that polls at intervals, and may interrupt the thread that created it.

    Args:
        name: the name of the thread.
        seconds: the interval.
        poll: called in the new thread; it returns whether to continue.
    """

    def __init__(self, name: str, seconds: float, poll: Callable[[], bool]) -> None:
        self._seconds, self._poll = seconds, poll
        self._callers = {one for one in _stack(sys._getframe(1)) if one.f_globals is not vars(contextlib)}
        """The frames that were already running when the watched work began. They are ignored, as the work may be part
        of an import.

        Frames of ``contextlib`` are excluded: they would keep alive an abandoned context manager, whose finalizer must
        call ``stop``.
        """
        self._deferred_since: float | None = None
        self._running = threading.Lock()
        """Held until ``stop``. Unlike an ``Event``, it has no Python code that Ctrl-C could interrupt."""
        self._thread = threading.Thread(target=self._run, name=name, daemon=True)
        self._hook = UnraisableFilter(_record_lost_interruption)

    def start(self) -> None:
        """Start polling. Raises ``MemoryError`` if there is no room for the thread."""
        self._running.acquire()
        self._hook.install()
        start_thread(self._thread)

    def stop(self) -> None:
        """Stop polling and wait for the thread. It may be called repeatedly, and without ``start``."""
        if self._running.locked():
            self._running.release()
        if self._thread.is_alive():
            self._thread.join()
        self._hook.remove()
        self._callers.clear()

    @property
    def is_running(self) -> bool:
        """Whether it has been started and not stopped."""
        return self._thread.is_alive()

    def _run(self) -> None:
        while not self._running.acquire(timeout=self._seconds):
            with contextlib.suppress(MemoryError):  # the watched work must not lose its deadline
                if not self._poll():
                    return

    def frames(self, thread: int) -> list[FrameType]:
        """Return the frames of the watched work in a thread, innermost first."""
        return [frame for frame in _stack(sys._current_frames().get(thread)) if frame not in self._callers]

    def interrupt(self, thread: int, exception: type[BaseException]) -> bool:
        """Raise an exception in a thread as soon as it runs Python code; return False if that is unsafe now."""
        innermost = sys._current_frames().get(thread)
        if innermost is None:
            return False
        position = innermost.f_lasti
        frames = self.frames(thread)
        if any(frame.f_code in _NEVER_INTERRUPTED for frame in frames) or self._defers(frames):
            return False
        set_exception = ctypes.pythonapi.PyThreadState_SetAsyncExc
        target, raised = ctypes.c_ulong(thread), ctypes.py_object(exception)
        # The thread may have moved since its stack was read. CPython does not switch threads between this comparison
        # and the call, so nothing may be put between them.
        if innermost.f_lasti != position:
            return False
        set_exception(target, raised)
        wake_worker(thread)
        self._deferred_since = None
        return True

    def _defers(self, frames: list[FrameType]) -> bool:
        """Return whether to wait for code that should finish before it is interrupted."""
        if not (any(map(_is_initializing, frames)) or any(map(_is_locking, frames[:1]))):
            return False
        if self._deferred_since is None:
            self._deferred_since = time.monotonic()
        return time.monotonic() - self._deferred_since < MAX_DEFERRAL_SECONDS


_NEVER_INTERRUPTED = (threading.Thread.start.__code__, Watchdog.start.__code__, Watchdog.stop.__code__)


def _record_lost_interruption(unraisable: UnraisableHookArgs) -> bool:
    is_interruption = issubclass(unraisable.exc_type, Interruption)
    if is_interruption:
        lost_interruptions.add(threading.get_ident())
    return is_interruption


def _stack(frame: FrameType | None) -> list[FrameType]:
    frames = []
    # While the other thread runs, CPython has been seen to return an object that is no frame as ``f_back``.
    while isinstance(frame, FrameType):
        frames.append(frame)
        frame = frame.f_back
    return frames


def _is_initializing(frame: FrameType) -> bool:
    """Return whether a frame imports a module, or constructs an object that has a finalizer."""
    code = frame.f_code
    if code.co_name == "__init__":
        return hasattr(frame.f_globals.get(code.co_qualname.partition(".")[0]), "__del__")
    return code.co_filename.startswith("<frozen importlib")


def _is_locking(frame: FrameType) -> bool:
    return frame.f_globals is vars(threading) and frame.f_code.co_qualname not in _BLOCKING
