"""The errors that everyway reports to users."""

import difflib
from collections.abc import Iterable
from typing import NamedTuple, Self

from .printable import printable_lines

_MIN_PREFIX_LETTERS = 3
_MIN_SIMILARITY = 0.75
"""The share of their letters that a word and the name suggested for it have in common."""


class Place(NamedTuple):
    """A line of a file."""

    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.file}, line {self.line}"


class EverywayError(Exception):
    """Base of all errors shown to users; the message says what is wrong, where, and what to do."""

    code = "error"
    """A stable identifier of the kind of error, for scripts."""
    file: str | None = None
    """The name of the file that the error is about, if that is known."""
    line: int | None = None
    """The line in that file."""
    run: tuple[str, ...] = ()
    """The steps that lead to the error."""

    def __init__(self, message: str = "", *, code: str = "", place: Place | None = None) -> None:
        super().__init__(message)
        if code:
            self.code = code
        if place:
            self.file, self.line = place

    def __str__(self) -> str:
        lines = [super().__str__()]
        if self.run:
            lines.append("It occurs in the step after this schedule:")
            lines += [f"{number:>3}. {step}" for number, step in enumerate(self.run, 1)]
        return printable_lines("\n".join(lines))


class ModelError(EverywayError):
    """A model breaks a rule of the language: an impure handler, a wrong return value, an unknown node."""

    code = "model"

    @classmethod
    def with_remark(cls, error: ModelError, remark: str) -> Self:
        """Return an error with the fields of another, and one more line in its message."""
        extended = cls(f"{error.args[0]}\n{remark}", code=error.code)
        extended.file, extended.line, extended.run = error.file, error.line, error.run
        return extended


class PlacedError(ModelError):
    """A model error whose message already includes its location, because the handler belongs to everyway."""


class UndeclaredFieldError(ModelError):
    """A node crashed after changing a field that is declared neither ``durable`` nor ``volatile``."""

    code = "undeclared-field"


class UsageError(EverywayError):
    """An option, name or argument given by the user is unknown or invalid."""

    code = "usage"


class InstallationError(ImportError):
    """A compiled part of everyway is missing or outdated.

    It is no ``EverywayError``, because a search takes those for a reason to skip a size or a fault of the model.
    """


class InputLineError(UsageError):
    """A line of an input file is malformed or not understood."""

    def __init__(self, file: str, line: int, problem: str) -> None:
        super().__init__(f"{file}, line {line}: {problem}", place=Place(file, line))


class NoTerminalError(UsageError):
    """The user's code reads the standard input in a worker process, as a debugger does."""


def is_debugger_quit(error: BaseException) -> bool:
    """Return whether an exception is a debugger's command to quit. For that, pdb may call ``sys.exit``."""
    from bdb import BdbQuit
    from traceback import walk_tb

    if isinstance(error, SystemExit):
        return any(frame.f_globals.get("__name__") == "pdb" for frame, _ in walk_tb(error.__traceback__))
    return isinstance(error, BdbQuit)


def is_from_debugger(error: BaseException) -> bool:
    """Return whether an error has arisen because a debugger was quit, or had no terminal."""
    if is_debugger_quit(error) or isinstance(error, NoTerminalError):
        return True
    return error.__cause__ is not None and is_from_debugger(error.__cause__)


def describe_exception(error: BaseException) -> str:
    """Return the class and the message of an exception of the user's code."""
    return f"{type(error).__name__}: {validator_message(error) or error}"


def describe_internal_error(exception: str) -> str:
    """Return the message for an unexpected exception, given its class and message."""
    return (
        f"internal error, which is a bug in everyway: {exception}\n"
        f"Run again with --debug for the traceback, and please report it."
    )


def describe_failure(error: BaseException) -> str:
    """Return how a call of the user's code has ended, as the words that follow the function's name."""
    if is_debugger_quit(error):
        return "stopped because the debugger was quit"
    return f"raised {describe_exception(error)}"


def validator_message(error: BaseException) -> str:
    """Return the message of an attrs validator, which passes the field as a further argument; else an empty string."""
    from attrs import Attribute

    return str(error.args[0]) if len(error.args) > 1 and isinstance(error.args[1], Attribute) else ""


def did_you_mean(wrong: str, known: Iterable[str]) -> str:
    """Return ``" Did you mean 'x'?"`` if a known name was probably misspelt or cut short, or an empty string.

    >>> did_you_mean("paxso", ["paxos", "raft"])
    " Did you mean 'paxos'?"
    """
    names = sorted(known)  # a set's order depends on the hash seed
    candidates = [name.lower() for name in names if _is_slip_for(wrong.lower(), name.lower())]
    near = difflib.get_close_matches(wrong.lower(), candidates, n=1, cutoff=0)
    if not near:
        return ""
    original = next(name for name in names if name.lower() == near[0])
    return f" Did you mean '{original}'?"


def _is_slip_for(typed: str, name: str) -> bool:
    """Return whether a word is so close to a name that it is unlikely to mean anything else."""
    typed, name = typed.lstrip("-"), name.lstrip("-")
    if len(typed) >= _MIN_PREFIX_LETTERS and name.startswith(typed):
        return True
    if sorted(typed) == sorted(name):  # swapped letters
        return True
    if (
        len(typed) == len(name) > 1 and sum(map(str.__ne__, typed, name, strict=True)) == 1
    ):  # one wrong letter
        return True
    return difflib.SequenceMatcher(None, typed, name).ratio() >= _MIN_SIMILARITY
