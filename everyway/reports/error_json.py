"""Errors as JSON, for programs that write models: a stable code, the location, the problem and the remedy."""

from __future__ import annotations

import re
from typing import Any

from everyway.inspection.places import error_place
from everyway.language import EverywayError
from everyway.support.printable import printable_lines

SCHEMA = "everyway-error/1"
_END_OF_SENTENCE = re.compile(r"(?<=[.?])\s(?=[A-Z`'@])|;\s")


def error_as_json(error: Exception, message: str) -> dict[str, Any]:
    """Return an error as JSON-serialisable values.

    Args:
        error: the exception.
        message: its message, as the command line would print it.
    """
    run = error.run if isinstance(error, EverywayError) else ()
    if run:
        message = printable_lines(error.args[0])  # without the schedule
    file, line = error_place(error) or (None, None)
    what, *rest = message.split("\n", 1) if "\n" in message else _END_OF_SENTENCE.split(message, maxsplit=1)
    return {
        "schema": SCHEMA,
        "exit_code": 2,
        "code": error.code if isinstance(error, EverywayError) else "internal",
        "file": file,
        "line": line,
        "message": what,
        "cure": rest[0].replace("\n", " ") if rest else None,
        "run": [printable_lines(f"{number}. {step}") for number, step in enumerate(run, 1)],
    }
