"""Keeps Ctrl-C and time limits from being lost in the callbacks of database drivers.

C code that calls back into Python, such as SQLite's authorizer or libpq's notice receiver, cannot propagate an
exception. It reports the exception to a hook and continues, and the statement then fails spuriously or goes unrecorded.
"""

import sqlite3
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class _Recorder:
    """Records interruptions."""

    def __init__(self) -> None:
        self.caught: list[BaseException] = []

    def __call__(self, unraisable: Any) -> None:
        self.record(unraisable.exc_value)

    def record(self, error: BaseException | None) -> bool:
        """Record an error if it is an interruption, and return whether it is."""
        if error is None or isinstance(error, Exception):
            return False
        self.caught.append(error)
        return True


@contextmanager
def reraising_interruptions() -> Iterator[_Recorder]:
    """Re-raise an interruption that a callback swallowed, in place of the block's result or error."""
    recorder, hooks = _Recorder(), (sys.unraisablehook, sys.excepthook)
    try:
        sys.unraisablehook, sys.excepthook = recorder, lambda _kind, error, _trace: recorder.record(error)
        sqlite3.enable_callback_tracebacks(True)
        yield recorder
    finally:
        sys.unraisablehook, sys.excepthook = hooks
        sqlite3.enable_callback_tracebacks(False)
        if recorder.caught:
            raise recorder.caught[0] from None
