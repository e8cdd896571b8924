"""The errors that everyway reports to users, and helpers that locate them in a model's source."""

from __future__ import annotations

import difflib
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType

from .printable import printable_lines


class EverywayError(Exception):
    """Base of all errors shown to users; the message says what is wrong, where, and what to do."""

    code = "error"
    """A stable identifier of the kind of error, for scripts."""

    def __init__(self, message: str = "", *, code: str = "") -> None:
        super().__init__(message)
        if code:
            self.code = code

    def __str__(self) -> str:
        return printable_lines(super().__str__())


class ModelError(EverywayError):
    """A model breaks a rule of the language: an impure handler, a wrong return value, an unknown node."""

    code = "model"


class PlacedError(ModelError):
    """A model error whose message already includes its location, because the handler belongs to everyway."""


class UndeclaredFieldError(ModelError):
    """A node crashed after changing a field that is declared neither ``durable`` nor ``volatile``."""

    code = "undeclared-field"


class UsageError(EverywayError):
    """An option, name or argument given by the user is unknown or invalid."""

    code = "usage"


def did_you_mean(wrong: str, known: Iterable[str]) -> str:
    """Return ``" Did you mean 'x'?"`` for the closest known name, or an empty string.

    >>> did_you_mean("paxso", ["paxos", "raft"])
    " Did you mean 'paxos'?"
    """
    names = sorted(known)  # a set's order depends on the hash seed
    near = difflib.get_close_matches(wrong.lower(), [name.lower() for name in names], n=1, cutoff=0.5)
    if not near:
        return ""
    original = next(name for name in names if name.lower() == near[0])
    return f" Did you mean '{original}'?"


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
    ours = {"everyway", "typer", "click", "rich", "attr", "attrs", *sys.stdlib_module_names}
    trace = error.__traceback__
    place = ""
    while trace is not None:
        code = trace.tb_frame.f_code
        if str(trace.tb_frame.f_globals.get("__name__", "")).partition(".")[0] not in ours:
            place = f"{Path(code.co_filename).name}, line {trace.tb_lineno}, in {code.co_qualname}"
        trace = trace.tb_next
    return place


def origin(error: BaseException) -> str:
    """Return the file and line where an error was raised; for a missing attribute, where it was accessed."""
    trace = error.__traceback__
    while trace and trace.tb_next and not _looks_up_attribute(trace.tb_next.tb_frame):
        trace = trace.tb_next
    return (
        f"{Path(trace.tb_frame.f_code.co_filename).name}, line {trace.tb_lineno}"
        if trace
        else "unknown place"
    )


def _looks_up_attribute(frame: FrameType) -> bool:
    """Return whether a frame is that of one of our own ``__getattr__`` methods."""
    module = str(frame.f_globals.get("__name__"))
    return frame.f_code.co_name == "__getattr__" and module.startswith("everyway.")
