"""The exit codes of all commands."""

from enum import Enum

SUCCESS = 0
VIOLATED = 1
USAGE_ERROR = 2
UNKNOWN = 3
INTERRUPTED = 130
ALL_CODES = (SUCCESS, VIOLATED, USAGE_ERROR, UNKNOWN, INTERRUPTED)

_BY_OUTCOME = {
    "holds": SUCCESS,
    "proved": SUCCESS,
    "violated": VIOLATED,
    "refuted": VIOLATED,
    "unknown": UNKNOWN,
}


def exit_code_of(outcome: Enum, *, is_interrupted: bool = False) -> int:
    """Return the exit code for the outcome of a check or a proof. A violation counts even after an interrupt."""
    code = _BY_OUTCOME[outcome.value]
    return INTERRUPTED if is_interrupted and code != VIOLATED else code
