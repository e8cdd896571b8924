"""Errors as JSON, for programs that write models: a stable code, the location, the problem and the remedy."""

import re
from typing import Any

from everyway.inspection.places import error_place
from everyway.language import EverywayError
from everyway.support.printable import printable_lines

SCHEMA = "everyway-error/1"
_END_OF_SENTENCE = re.compile(r"(?<=[.?])\s(?=[A-Z`'@])|;\s")


def error_as_json(error: Exception, message: str, result: Any = None) -> dict[str, Any]:
    """Return an error as JSON-serialisable values.

    Args:
        error: the exception.
        message: its message, as the command line would print it.
        result: the JSON that the command had ready before the error, such as a report whose picture was not saved.
    """
    run = error.run if isinstance(error, EverywayError) else ()
    if run:
        message = printable_lines(error.args[0])  # without the schedule
    file, line = error_place(error) or (None, None)
    what, *rest = message.split("\n", 1) if "\n" in message else _END_OF_SENTENCE.split(message, maxsplit=1)
    return {
        "schema": SCHEMA,
        "exit_code": 2,
        "code": _code_of(error),
        "file": file,
        "line": line,
        "message": what,
        "cure": rest[0].replace("\n", " ") if rest else None,
        "run": [printable_lines(f"{number}. {step}") for number, step in enumerate(run, 1)],
        "result": result,
    }


def _code_of(error: Exception) -> str:
    if isinstance(error, EverywayError):
        return error.code
    return "file" if isinstance(error, OSError) and error.filename else "internal"
