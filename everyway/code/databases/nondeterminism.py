"""Refuses what makes a call of an adapter more than one step with one result: choices, time and background work."""

import asyncio
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any

from everyway.code.choices import Choices, current_choices, use_choices
from everyway.inspection.ownership import Owner, owner_of
from everyway.language import EverywayError, ModelError
from everyway.language.purity.determinism import is_repeating

_LOOP_METHODS = {
    "time": "asks the event loop for the time",
    "call_at": "starts a timer",
    "call_later": "starts a timer",
}


@contextmanager
def refusing_nondeterminism(method: str) -> Iterator[None]:
    """Raise ``ModelError`` after a block that has used ``pick`` or the loop's clock, or has left a task behind."""
    loop, tasks = asyncio.get_running_loop(), asyncio.all_tasks()
    outer_choices, choices = current_choices(), Choices()
    outer_trace = sys.gettrace()
    problems: list[str] = []
    errors: list[EverywayError] = []

    def watch(function: Callable[..., Any], problem: str) -> Callable[..., Any]:
        def watched(*arguments: Any, **named: Any) -> Any:
            if owner_of(sys._getframe(1).f_globals) is Owner.USER:
                problems.append(problem)
            return function(*arguments, **named)

        return watched

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        if event == "exception" and isinstance(argument[1], EverywayError):
            errors.append(argument[1])
        return trace if owner_of(frame.f_globals) is Owner.USER else None

    try:
        use_choices(choices)
        sys.settrace(
            trace if is_repeating() else outer_trace
        )  # instrumented code raises on reading the clock
        vars(loop).update({name: watch(getattr(loop, name), text) for name, text in _LOOP_METHODS.items()})
        yield
    finally:
        sys.settrace(outer_trace)
        use_choices(outer_choices)
        for name in _LOOP_METHODS:
            vars(loop).pop(name, None)
        for task in filter(_runs_users_code, asyncio.all_tasks() - tasks):
            task.cancel()
            problems.append("leaves a task behind")
        if choices.made:
            problems.append("calls pick()")
        if errors:  # even if the adapter has caught it
            raise errors[0]
        if problems:
            raise ModelError(
                f"{method} {problems[0]}, but a call of a database is one step with one result.\n"
                f"Do that in the `process` that calls it."
            )


def _runs_users_code(task: asyncio.Task[Any]) -> bool:
    frame = getattr(task.get_coro(), "cr_frame", None)
    return frame is not None and owner_of(frame.f_globals) is Owner.USER
