"""Runs an actor or the check, and describes how it ended."""

import asyncio
import inspect
import reprlib
import sys
import traceback
import warnings
from collections.abc import Callable
from typing import Any

from everyway.language import UsageError
from everyway.support.naming import truncate

from ..run import pack
from . import source_lines
from .messages import Ending, Exit


def describe_result(result: Any, exit: Exit = Exit.RETURNED) -> Ending:
    """Return the ending of a function that has returned."""
    return Ending(exit, truncate(reprlib.repr(result), 80), pack(result))


def run_to_end(
    function: Callable[[], Any],
    declared: tuple[type[BaseException], ...] = (),
    describe: Callable[[Any], Ending] = describe_result,
) -> Ending:
    """Run a function or async function; it may raise the ``declared`` exceptions."""
    try:
        result = function()
        return describe(asyncio.run(_await(result)) if inspect.isawaitable(result) else result)
    except BaseException as error:
        if isinstance(error, SystemExit) and not error.code:
            return describe_result(None)
        return describe_error(error, declared)


async def _await(awaitable: Any) -> Any:
    return await awaitable


def watch_coroutines(fail: Callable[[Ending], None]) -> None:
    """Call ``fail`` whenever a coroutine is destroyed that was never awaited. Python would only warn."""
    previous = sys.unraisablehook

    def note(unraisable: Any) -> None:
        if unraisable.exc_type is RuntimeWarning and "was never awaited" in str(unraisable.exc_value):
            fail(Ending(Exit.FAILED, str(unraisable.exc_value).partition("\n")[0]))
        else:
            previous(unraisable)

    warnings.filterwarnings("error", "coroutine .* was never awaited", RuntimeWarning)
    sys.unraisablehook = note


def describe_error(error: BaseException, declared: tuple[type[BaseException], ...] = ()) -> Ending:
    """Return the ending of a function that has raised an exception."""
    if isinstance(error, UsageError):
        return Ending(Exit.MISUSED, str(error))
    source = source_lines.innermost_user_line(reversed(list(traceback.walk_tb(error.__traceback__))))
    is_assertion = type(error) is AssertionError and str(error)
    text = str(error) if is_assertion else f"{type(error).__name__}: {error}".removesuffix(": ")
    if isinstance(error, declared):
        return Ending(Exit.RAISED, text, pack(error), source)
    return Ending(Exit.FAILED, text, type(error).__name__.encode(), source, format_traceback(error))


def format_traceback(error: BaseException) -> str:
    """Return the frames of the user's code, and the one that raised."""
    entries = list(traceback.walk_tb(error.__traceback__))
    shown = [one for one in entries[:-1] if source_lines.is_user_code(one[0].f_code.co_filename)] + entries[
        -1:
    ]
    lines = [
        f'  File "{source_lines.short_path(one.filename)}", line {one.lineno}, in {one.name}\n    {one.line}\n'
        for one in traceback.StackSummary.extract(iter(shown))
    ]
    return "".join([*lines, *traceback.format_exception_only(error)]).rstrip()
