"""Finds the line of the user's code that is responsible for an error or a call."""

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import wraps
from inspect import getfile, getsourcelines, unwrap
from pathlib import Path
from traceback import walk_tb
from types import FrameType
from typing import Any

from everyway.support.errors import (
    EverywayError,
    ModelError,
    Place,
    UsageError,
    describe_failure,
    is_debugger_quit,
)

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
        if is_debugger_quit(error):
            raise ModelError(f"{place}: {describe_failure(error)}.", place=origin(error)) from error
        raise ModelError(
            f"{place}: the model ends the program (SystemExit: {error.code}), which would be mistaken for a verdict.\n"
            f"Raise another exception if something is wrong; a handler that has nothing to do returns None.",
            place=origin(error),
        ) from error


def about_member[**P, T](name: str) -> Callable[[Callable[P, T]], Callable[P, T]]:
    """Decorate a function that validates a member of its first argument, so that its model errors point there."""

    def decorate(function: Callable[P, T]) -> Callable[P, T]:
        @wraps(function)
        def validate(*arguments: P.args, **named: P.kwargs) -> T:
            try:
                return function(*arguments, **named)
            except ModelError as error:
                locate(error, member_place(arguments[0], name))
                raise

        return validate

    return decorate


def locate(error: EverywayError, default: Place | None) -> None:
    """Store the place of an error in its fields, which reach another process, unlike its traceback and its cause."""
    if place := error_place(error) or default:
        error.file, error.line = place


def error_place(error: BaseException) -> Place | None:
    """Return the place in an error's fields, or else in its traceback, or else that of the error which it rewords."""
    if isinstance(error, EverywayError) and error.file and error.line:
        return Place(error.file, error.line)
    if found := _frame_in_model(error):
        return place_of(*found)
    return error_place(error.__context__) if isinstance(error.__context__, EverywayError) else None


def place_in_model(error: BaseException) -> str:
    """Return the file, line and function of the model where an error arose; empty if it arose in everyway."""
    found = _frame_in_model(error)
    return f"{place_of(*found)}, in {found[0].f_code.co_qualname}" if found else ""


def origin(error: BaseException) -> Place:
    """Return the innermost line of the user's code that a caught error passed, or else the line that raised it."""
    return place_of(*(_frame_in_model(error) or _frames_with_source(error)[-1]))


def _frame_in_model(error: BaseException) -> tuple[FrameType, int] | None:
    for owner in (Owner.USER, Owner.LIBRARY):  # the model itself may be installed
        for frame, line in reversed(_frames_with_source(error)):
            if owner_of(frame.f_globals, _DEPENDENCIES) is owner:
                return frame, line
    return None


def _frames_with_source(error: BaseException) -> list[tuple[FrameType, int]]:
    """Return the frames of an error, without the methods that attrs generates in the user's namespace."""
    frames = walk_tb(error.__traceback__)
    return [(frame, line) for frame, line in frames if not frame.f_code.co_filename.startswith("<attrs ")]


def place_of(frame: FrameType, line: int | None = None) -> Place:
    """Return a frame's file and line."""
    return Place(Path(frame.f_code.co_filename).name, line or frame.f_lineno)


def definition_place(function: Any) -> Place | None:
    """Return the file and line where a function is defined; None if it is not written in Python."""
    code = getattr(unwrap(function), "__code__", None)
    return None if code is None else Place(Path(code.co_filename).name, code.co_firstlineno)


def member_place(owner: object, name: str = "") -> Place | None:
    """Return where a method of a class or its instance is defined; for any other member, where the class is."""
    kind = owner if isinstance(owner, type) else type(owner)
    member = getattr(kind, name, None)
    is_default = str(getattr(member, "__module__", "")).startswith("everyway.language.")
    if not is_default and (place := definition_place(member)):
        return place
    try:
        return Place(Path(getfile(kind)).name, getsourcelines(kind)[1])
    except OSError, TypeError:  # typed into an interactive session
        return None


def calling_place(frame: FrameType | None) -> Place | None:
    """Return the innermost line of the user's code on the stack of a running task; else that of a library."""
    frames = list(_task_frames(frame))
    for owner in (Owner.USER, Owner.LIBRARY):
        for one in frames:
            if owner_of(one.f_globals) is owner:
                return place_of(one)
    return None


def argument_error(text: str) -> UsageError:
    """Return the error for an invalid argument, which starts with the line of the user's code that gave it."""
    place = calling_place(sys._getframe())
    return UsageError(f"{place}: {text}" if place else text, place=place)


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
