"""Finds the line of the user's own code that is responsible for what a child is doing."""

from __future__ import annotations

import itertools
import os
import sys
import threading
import traceback
from collections.abc import Iterable
from contextvars import ContextVar
from functools import cache
from types import FrameType
from typing import Any

from everyway.inspection.ownership import (
    Owner,
    owner_of_file,
)

_latest_line: ContextVar[str] = ContextVar("latest_line", default="")
"""A task or greenlet that a library starts has no frame of the user's, but it inherits this variable."""


@cache
def is_user_code(path: str) -> bool:
    """Return whether a file belongs neither to Python nor to an installed package."""
    return not path.startswith("<") and owner_of_file(path) is Owner.USER


def innermost_user_line(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Return the first frame of the user's code as ``file.py:line``, or ""."""
    for frame, line in frames:
        if is_user_code(frame.f_code.co_filename):
            return f"{os.path.basename(frame.f_code.co_filename)}:{line}"
    return ""


def current_line() -> str:
    """Return the user's line that is running in this thread or task."""
    frames = itertools.takewhile(_is_inside_actor, traceback.walk_stack(sys._getframe()))
    return innermost_user_line(frames) or _latest_line.get()


def _is_inside_actor(entry: tuple[FrameType, int]) -> bool:
    """Return false from where the stack is the test's, as it was at the fork."""
    return entry[0].f_globals.get("__name__") != f"{__package__}.zygote"


def start_tracing() -> None:
    """Note each line of the user's code that runs from now on."""

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if not is_user_code(frame.f_code.co_filename):
            return None
        if event == "line":
            _latest_line.set(innermost_user_line([(frame, frame.f_lineno)]))
        return trace

    threading.settrace(trace)
    sys.settrace(trace)
