"""Errors as JSON, for programs that write models: a stable code, the location, the problem and the remedy."""

from __future__ import annotations

import inspect
import re
from pathlib import Path
from typing import Any

from everyway.inspection.classes import is_superseded, with_subclasses
from everyway.inspection.places import place_in_model
from everyway.language import EverywayError, Model, Node
from everyway.support.errors import InputLineError

SCHEMA = "everyway-error/1"
_LINE = re.compile(r"([\w.-]+\.py)(?:, line | has a syntax error in line )(\d+)")
_METHOD = re.compile(r"\b([A-Za-z_]\w*)\.(\w+)\b")
_END_OF_SENTENCE = re.compile(r"(?<=[.?])\s(?=[A-Z`'@])|;\s")


def error_as_json(error: Exception, message: str) -> dict[str, Any]:
    """Return an error as JSON-serialisable values.

    Args:
        error: the exception.
        message: its message, as the command line would print it.
    """
    message, _, schedule = message.partition("\nIt occurs in the step after this schedule:\n")
    file, line = _location(error, message)
    what, *rest = message.split("\n", 1) if "\n" in message else _END_OF_SENTENCE.split(message, maxsplit=1)
    return {
        "schema": SCHEMA,
        "exit_code": 2,
        "code": error.code if isinstance(error, EverywayError) else "internal",
        "file": file,
        "line": line,
        "message": what,
        "cure": rest[0].replace("\n", " ") if rest else None,
        "run": [step.strip() for step in schedule.splitlines()],
    }


def _location(error: Exception, message: str) -> tuple[str | None, int | None]:
    """Return the file and the line that a message is about.

    A message names either a line, or a method of one of the model's classes, such as ``Player.hit``.
    """
    if isinstance(error, InputLineError):
        return error.file, error.line
    if found := _LINE.search(message) or _LINE.search(place_in_model(error)):
        return found[1], int(found[2])
    # The user's classes are defined last, so they replace those of the library with the same name.
    kinds = {kind.__name__: kind for kind in with_subclasses(Node, Model) if not is_superseded(kind)}
    for name, member in _METHOD.findall(message):
        if name in kinds:
            try:
                value = inspect.unwrap(getattr(kinds[name], member, kinds[name]))
                _, line = inspect.getsourcelines(value if callable(value) else kinds[name])
                return Path(inspect.getsourcefile(kinds[name]) or "").name, line
            except (OSError, TypeError):  # typed into an interactive session
                return None, None
    return None, None
