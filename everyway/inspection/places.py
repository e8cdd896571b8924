"""Finds the line of the user's code that is responsible for an error or a call."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from inspect import unwrap
from pathlib import Path
from traceback import walk_tb
from types import FrameType
from typing import Any

from everyway.support.errors import ModelError

from .ownership import Owner, owner_of

_DEPENDENCIES = ("typer", "click", "rich", "numpy", "scipy")
"""Packages that everyway calls. An error in them is a model's only if the model is on the stack too."""


@contextmanager
def forbid_exit() -> Iterator[None]:
    """Convert ``sys.exit()`` in a model to ``ModelError``, because its exit code would be mistaken for a verdict."""
    try:
        yield
    except SystemExit as error:
        place = place_in_model(error)
        if not place:
            raise
        raise ModelError(
            f"{place}: the model ends the program (SystemExit: {error.code}), which would be mistaken for a verdict.\n"
            f"Raise another exception if something is wrong; a handler that has nothing to do returns None."
        ) from error


def place_in_model(error: BaseException) -> str:
    """Return the file, line and function of the model where an error arose; empty if it arose in everyway."""
    frames = _frames_with_source(error)
    for owner in (Owner.USER, Owner.LIBRARY):  # the model itself may be installed
        for frame, line in reversed(frames):
            if owner_of(frame.f_globals, _DEPENDENCIES) is owner:
                return f"{place_of(frame, line)}, in {frame.f_code.co_qualname}"
    return ""


def origin(error: BaseException) -> str:
    """Return the innermost line of the user's code that an error passed, or else the line that raised it."""
    frames = _frames_with_source(error)
    for owner in (Owner.USER, Owner.LIBRARY):
        for frame, line in reversed(frames):
            if owner_of(frame.f_globals, _DEPENDENCIES) is owner:
                return place_of(frame, line)
    return place_of(*frames[-1]) if frames else "unknown place"


def _frames_with_source(error: BaseException) -> list[tuple[FrameType, int]]:
    """Return the frames of an error, without the methods that attrs generates in the user's namespace."""
    frames = walk_tb(error.__traceback__)
    return [(frame, line) for frame, line in frames if not frame.f_code.co_filename.startswith("<attrs ")]


def place_of(frame: FrameType, line: int | None = None) -> str:
    """Return a frame's file and line as text."""
    return f"{Path(frame.f_code.co_filename).name}, line {line or frame.f_lineno}"


def definition_place(function: Any) -> str:
    """Return the file and line where a function is defined, as text; empty if it is not written in Python."""
    code = getattr(unwrap(function), "__code__", None)
    return "" if code is None else f"{Path(code.co_filename).name}, line {code.co_firstlineno}"


def calling_place(frame: FrameType | None) -> str:
    """Return the innermost line of the user's code on the stack of a running task; else that of a library."""
    frames = list(_task_frames(frame))
    for owner in (Owner.USER, Owner.LIBRARY):
        for one in frames:
            if owner_of(one.f_globals) is owner:
                return place_of(one)
    return "the code"


def calling_library(frame: FrameType | None) -> str:
    """Return the installed package that is running, if the innermost code under test is not the user's."""
    for one in _task_frames(frame):
        if (owner := owner_of(one.f_globals)) is not Owner.RUNTIME:
            return str(one.f_globals["__name__"]).partition(".")[0] if owner is Owner.LIBRARY else ""
    return ""


def _task_frames(frame: FrameType | None) -> Iterable[FrameType]:
    while frame is not None and frame.f_globals.get("__name__") != "everyway.language.semantics.behaviour":
        yield frame
        frame = frame.f_back
