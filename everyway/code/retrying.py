"""Repeats a call that times out or loses its connection, for designs that are written as ``async def`` functions."""

import asyncio
import inspect
import math
import sys
from collections.abc import Awaitable, Callable
from typing import Literal, NoReturn

from attrs import frozen

from everyway.inspection.places import argument_error, calling_place
from everyway.language import ModelError


@frozen
class RetryPolicy:
    """The limits of ``retry`` for all calls of a node. Raises ``UsageError`` if they are invalid."""

    attempts: int | Literal["any"]
    within: float

    def __attrs_post_init__(self) -> None:
        if problem := _problem_with_limits(self.attempts, self.within):
            raise argument_error(f"retrying cannot take {problem}")


async def retry[T](
    call: Callable[..., Awaitable[T]],
    *arguments: object,
    attempts: int | Literal["any"] = "any",
    within: float = 5,
) -> T:
    """Return ``await call(*arguments)``, and repeat the call after a ``TimeoutError`` or a ``ConnectionError``.
    A node's ``.retrying(attempts, within)`` does so for all its calls; for a ``process``, both default to 2.

    An attempt that has failed may still take effect, even after a later one.

    Args:
        call: a method of another node, or an ``async def`` function. Use ``functools.partial`` for keyword arguments.
        arguments: its positional arguments.
        attempts: the largest number of calls, or ``"any"``.
        within: the time limit of each attempt, in seconds.

    Raises that error if the last attempt fails too. Any other exception ends the attempts at once.
    """
    _check_arguments(call, attempts, within)
    while True:
        try:
            async with asyncio.timeout(within):
                return await call(*arguments)
        except TimeoutError, ConnectionError:
            if attempts == 1:
                raise
            if attempts != "any":  # an unlimited count would make the state space infinite
                attempts -= 1


def _check_arguments(call: object, attempts: object, within: object) -> None:
    if inspect.iscoroutine(call):
        call.close()
        name = call.__qualname__
        _refuse(f"a call of {name}, which can be awaited only once.\nWrite retry({name}, ARGUMENT, ...).")
    if not callable(call):
        _refuse(f"{call!r}, which is no function.\nWrite retry(node.method, ARGUMENT, ...).")
    if problem := _problem_with_limits(attempts, within):
        _refuse(problem)


def _problem_with_limits(attempts: object, within: object) -> str:
    """Return the invalid argument with advice, or "" if both are valid."""
    if attempts != "any" and not (type(attempts) is int and attempts > 0):
        return f'attempts={attempts!r}.\nGive a positive integer or "any".'
    if isinstance(within, bool) or not (isinstance(within, int | float) and 0 < within < math.inf):
        return f"within={within!r}.\nGive a positive number of seconds, such as within=5."
    return ""


def _refuse(argument: str) -> NoReturn:
    place = calling_place(sys._getframe())
    raise ModelError(f"{place or 'the code'}, gives retry {argument}", place=place)
