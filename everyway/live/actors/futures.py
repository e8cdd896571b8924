"""Finds the exceptions of work in a pool whose outcome nobody asks for. Python would not even print them."""

import functools
import sys
import traceback
import weakref
from collections.abc import Callable
from concurrent.futures import Future
from typing import Any

_ERROR, _IS_READ = "_everyway_error", "_everyway_is_read"
"""Attributes of a future. A weak dictionary would have lost its entry by the time that the future is destroyed."""


class DiscardedErrors:
    """Calls ``fail`` with the exception of a future that is destroyed unread. Create it in the actor's process."""

    def __init__(self, fail: Callable[[BaseException], None]) -> None:
        self._fail = fail
        self._failed: weakref.WeakSet[object] = weakref.WeakSet()
        # Executor.map cancels the remaining futures when it raises the error of one.
        self._watch(Future, "set_exception", _error_of_future, ("result", "exception", "cancel"))
        if pools := sys.modules.get("multiprocessing.pool"):
            for result_class in (pools.ApplyResult, pools.MapResult):
                self._watch(result_class, "_set", _error_of_result, ("get", "successful"))

    def finish(self) -> None:
        """Report the failed futures that are still referenced, and unread, at the actor's end."""
        for future in list(self._failed):
            self._report(future)

    def _report(self, future: object) -> None:
        if hasattr(future, _ERROR) and not hasattr(future, _IS_READ):
            self._fail(getattr(future, _ERROR))

    def _watch(
        self, future_class: Any, setter: str, find_error: Callable[..., object], readers: tuple[str, ...]
    ) -> None:
        set_outcome = getattr(future_class, setter)

        def note_outcome(future: object, *arguments: Any, **options: Any) -> None:
            if (error := find_error(future, *arguments, **options)) is not None:
                setattr(future, _ERROR, error)
                self._failed.add(future)
            set_outcome(future, *arguments, **options)

        setattr(future_class, setter, note_outcome)
        future_class.__del__ = lambda future: self._report(future)
        for name in readers:
            setattr(future_class, name, _marking_as_read(getattr(future_class, name)))


def is_from_thread_pool(error: BaseException | None) -> bool:
    """Return whether a ``ThreadPoolExecutor`` has caught an error. ``run_in_executor`` passes it to another future."""
    frames = traceback.walk_tb(error.__traceback__ if error else None)
    return any(frame.f_globals.get("__name__") == "concurrent.futures.thread" for frame, _ in frames)


def _marking_as_read(method: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(method)
    def read(future: object, *arguments: Any, **options: Any) -> Any:
        setattr(future, _IS_READ, True)
        return method(future, *arguments, **options)

    return read


def _error_of_future(_future: object, exception: BaseException | None) -> object:
    return exception


def _error_of_result(result: Any, _index: int, outcome: tuple[bool, object]) -> object:
    has_succeeded, value = outcome
    return None if has_succeeded or result._error_callback else value
