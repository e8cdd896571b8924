"""Programming errors: exceptions that indicate a bug in the code rather than a failed operation."""

import ast
import re
import traceback
from functools import lru_cache
from pathlib import Path
from types import FrameType

from everyway.inspection.ownership import Owner, owner_of
from everyway.inspection.places import error_place, place_of
from everyway.inspection.source import current_source
from everyway.language import ModelError

PROGRAMMING_ERRORS = (
    TypeError,
    AttributeError,
    NameError,
    AssertionError,
    IndexError,
    ZeroDivisionError,
    RecursionError,
    NotImplementedError,
    ImportError,
    SyntaxError,
)
MAX_FRAMES = 8
"""Number of innermost frames that a traceback shows."""


def _frames(error: BaseException) -> list[tuple[FrameType, int]]:
    frames = traceback.walk_tb(error.__traceback__)
    return [(frame, line) for frame, line in frames if owner_of(frame.f_globals) is not Owner.RUNTIME]


def origin_of(error: BaseException) -> str:
    """Return the innermost file and line of the code under test in an exception's traceback."""
    return next((str(place_of(frame, line)) for frame, line in reversed(_frames(error))), "")


def describe_error(error: BaseException) -> str:
    """Return an exception with its traceback, on one line."""
    frames = _frames(error)
    origin = f" in {origin_of(error)}" if frames else ""
    text = f"{type(error).__name__}{origin}: {error}".removesuffix(": ")
    if len(frames) < 2:
        return text
    calls = [
        f"{frame.f_code.co_name} ({Path(frame.f_code.co_filename).name}:{line})"
        for frame, line in frames[-MAX_FRAMES:]
    ]
    return f"{text}. Traceback: {' > '.join(calls)}"


def refuse_misuse(error: BaseException) -> None:
    """Raise ``ModelError`` if an exception shows that the code uses nodes or the event loop in an unsupported way."""
    if isinstance(error, TypeError) and _CONTEXT_ERROR.search(str(error)):
        raise ModelError(
            f"opens something at another node that lasts over several calls, such as a transaction "
            f"({origin_of(error)}).\n"
            f"Each call is atomic and has one answer: put the transaction into one method of an adapter.",
            place=error_place(error),
        )
    if isinstance(error, RuntimeError) and "cannot be called from a running event loop" in str(error):
        raise ModelError(
            f"{origin_of(error)}, starts an event loop of its own.\nGive the process the async def function itself.",
            place=error_place(error),
        )


_CONTEXT_ERROR = re.compile("coroutine.*context manager|__aiter__.*coroutine")
"""Matches Python's errors for ``with``, ``async with`` and ``async for`` applied to a coroutine."""


def is_caught_blindly(error: BaseException, frame: FrameType) -> bool:
    """Return whether a frame swallows an exception without naming it, as ``except Exception`` does."""
    names = {kind.__name__ for kind in type(error).__mro__} - _CATCH_ALL
    for caught, raises_again in _handlers(
        frame.f_code.co_filename, frame.f_code.co_firstlineno, frame.f_lineno
    ):
        if caught & names:
            return False
        if caught & _CATCH_ALL and not raises_again:
            return True
    return False


_CATCH_ALL = frozenset({"Exception", "BaseException"})


@lru_cache(maxsize=1 << 10)
def _handlers(file: str, first_line: int, line: int) -> list[tuple[frozenset[str], bool]]:
    """Return the handlers around a line, innermost first: the names that each catches, and whether it re-raises."""
    found: list[tuple[frozenset[str], bool]] = []
    for node in ast.walk(current_source(file).tree):  # outer statements come first
        if not isinstance(node, (ast.Try, ast.TryStar, ast.With)) or node.lineno < first_line:
            continue
        if not node.body[0].lineno <= line <= (node.body[-1].end_lineno or 0):
            continue
        if isinstance(node, ast.With):
            calls = [item.context_expr for item in node.items if isinstance(item.context_expr, ast.Call)]
            found[:0] = [(_names(*call.args), False) for call in calls if "suppress" in _names(call.func)]
        else:
            found[:0] = [
                (_names(one.type) if one.type else _CATCH_ALL, _is_bare_raise(one.body[-1]))
                for one in node.handlers
            ]
    return found


def _names(*expressions: ast.expr) -> frozenset[str]:
    nodes = [node for expression in expressions for node in ast.walk(expression)]
    return frozenset(getattr(node, "id", None) or getattr(node, "attr", "") for node in nodes)


def _is_bare_raise(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Raise) and statement.exc is None
