"""Reports the calls and exceptions of the user's code and of installed packages, through ``sys.monitoring``.

Each change of ``sys.settrace`` or of the monitored events makes Python instrument each function again at its next call,
which takes longer than a step of ``everyway.code``. So within ``kept_on`` the events stay on between two uses, and each
function of the runtime drops out at its first call. Debuggers, profilers and coverage tools keep their own events.
"""

import os
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import BuiltinFunctionType, CodeType, FrameType, MethodDescriptorType, MethodType
from typing import Any, Protocol

from everyway.support.errors import UsageError

from .ownership import Owner, owner_of

RANDOM_MODULES = ("random", "secrets", "uuid")
"""The standard modules that draw random numbers for their callers. Their native calls are reported too."""
IMPORT_FUNCTION = "_find_and_load"
"""The function of ``importlib`` that starts an import. Its calls are reported too."""
_TOOL_IDS = (4, 3)
"""The others are reserved for debuggers, coverage tools, profilers and optimizers."""
_EVENTS = sys.monitoring.events
_STARTS = (_EVENTS.PY_START, _EVENTS.PY_RESUME, _EVENTS.PY_THROW)


class Listener(Protocol):
    """Gets the events of one thread. An exception that it raises is raised in the monitored code."""

    def on_call(self, frame: FrameType) -> None:
        """Handle the start or the resumption of a function."""

    def on_native_call(self, frame: FrameType, function: BuiltinFunctionType) -> None:
        """Handle a call of a built-in function, which ``frame`` is about to make."""

    def on_exception(self, frame: FrameType, error: BaseException) -> None:
        """Handle an exception that is raised in a frame, or reaches it."""


class _ThreadState(threading.local):
    listener: Listener | None = None


class _Monitor:
    """Owns a tool id from the first ``start`` until the last holder has left."""

    def __init__(self) -> None:
        self.thread = _ThreadState()
        self.holders: set[object] = set()
        self.lock = threading.RLock()
        self._tool: int | None = None
        self._is_on = False
        self._reported: dict[int, CodeType] = {}
        """The code objects whose local events are on, by id."""

    def start(self) -> None:
        """Switch the events on, unless they are. The caller must be a holder."""
        with self.lock:
            if self._is_on:
                return
            if self._tool is None:
                self._tool = _free_tool_id()
                sys.monitoring.use_tool_id(self._tool, "everyway")
            for event in _STARTS:
                sys.monitoring.register_callback(self._tool, event, self._on_start)
            sys.monitoring.register_callback(self._tool, _EVENTS.CALL, self._on_call)
            sys.monitoring.register_callback(self._tool, _EVENTS.RAISE, self._on_raise)
            sys.monitoring.set_events(self._tool, sum(_STARTS))
            sys.monitoring.restart_events()  # an earlier owner of the id may have disabled some
            self._is_on = True

    def release(self, holder: object) -> None:
        """Remove a holder, and switch the events off after the last. It may be called repeatedly."""
        with self.lock:
            self.holders.discard(holder)
            if self._tool is not None and not self.holders:
                self._is_on = False
                self._reported = {}
                sys.monitoring.free_tool_id(self._tool)
                sys.monitoring.restart_events()  # for the next owner of the id
                self._tool = None

    def _on_start(self, code: CodeType, *_: object) -> object:
        listener, is_reported = self.thread.listener, id(code) in self._reported
        if listener is None and is_reported:
            return None
        frame = sys._getframe(1)
        if not is_reported:
            if (events := _local_events_of(frame)) is None:
                return sys.monitoring.DISABLE
            if listener is not None:
                assert self._tool is not None
                sys.monitoring.set_local_events(self._tool, code, events)
                self._reported[id(code)] = code
        if listener is not None:
            listener.on_call(frame)
        return None

    def _on_call(self, _code: CodeType, _offset: int, function: Any, first_argument: object) -> None:
        if (listener := self.thread.listener) is None:
            return
        if type(function) is MethodType:
            function, first_argument = function.__func__, function.__self__
        if type(function) is MethodDescriptorType and issubclass(type(first_argument), function.__objclass__):
            function = function.__get__(first_argument)
        if issubclass(type(function), BuiltinFunctionType):
            listener.on_native_call(sys._getframe(1), function)

    def _on_raise(self, _code: CodeType, _offset: int, error: BaseException) -> None:
        if (listener := self.thread.listener) is not None:
            listener.on_exception(sys._getframe(1), error)


def _free_tool_id() -> int:
    for tool in _TOOL_IDS:
        if sys.monitoring.get_tool(tool) is None:
            return tool
    owners = " and ".join(f"'{sys.monitoring.get_tool(tool)}'" for tool in _TOOL_IDS)
    raise UsageError(
        f"everyway.code needs a tool id of sys.monitoring, but {owners} use both free ones. Switch one of them off."
    )


def _local_events_of(frame: FrameType) -> int | None:
    """Return the events of a function that are reported besides its start; None if not even that is."""
    if owner_of(frame.f_globals) is not Owner.RUNTIME:
        return _EVENTS.CALL | _EVENTS.RAISE
    if frame.f_globals.get("__name__") in RANDOM_MODULES:
        return _EVENTS.CALL
    return _EVENTS.NO_EVENTS if frame.f_code.co_name == IMPORT_FUNCTION else None


_monitor = _Monitor()

if hasattr(os, "register_at_fork"):  # another thread may hold the lock
    os.register_at_fork(after_in_child=lambda: setattr(_monitor, "lock", threading.RLock()))


@contextmanager
def kept_on() -> Iterator[None]:
    """Return a context that keeps the events on once ``reported_to`` has needed them. Until then it costs nothing."""
    holder = object()
    try:
        with _monitor.lock:
            _monitor.holders.add(holder)
        yield
    finally:
        try:
            _monitor.release(holder)
        except BaseException:  # a time limit can raise once, at any point
            _monitor.release(holder)
            raise


@contextmanager
def reported_to(listener: Listener | None) -> Iterator[None]:
    """Return a context in which a listener gets the events of this thread; with None, no listener does.

    Raises ``UsageError`` if other tools leave no id of ``sys.monitoring``.
    """
    outer = _monitor.thread.listener
    with kept_on():
        try:
            if listener is not None:
                _monitor.start()
            _monitor.thread.listener = listener
            yield
        finally:
            _monitor.thread.listener = outer
