"""Makes the numeric options of every command accept quantities such as ``10k`` and ``5min``.

An option declared as ``int`` is a count. One declared as ``float`` is a duration if ``DURATIONS`` has its name. Typer
passes their text through, so that errors are reported like all others, also as JSON.
"""

import copy
import inspect
from collections.abc import Callable
from functools import partial
from typing import Annotated, Any, get_args, get_origin

from typer.models import OptionInfo

from everyway.language import UsageError
from everyway.support.quantity import parse_count, parse_duration

DURATIONS = ("max_seconds", "timeout")


def as_quantity(parameter: inspect.Parameter) -> tuple[inspect.Parameter, Callable[[Any], Any]]:
    """Return a parameter as Typer should see it, and the function that converts its value."""
    if get_origin(parameter.annotation) is not Annotated:
        return parameter, _unchanged
    kind, option, *metadata = get_args(parameter.annotation)
    if not isinstance(option, OptionInfo) or option.count or option.max is not None:  # such as a port
        return parameter, _unchanged
    flag = f"--{parameter.name.replace('_', '-')}"
    parse: Callable[[Any], Any]
    if kind in (int, int | None):
        parse, metavar = partial(_parse_count, flag, option.min), "N"
    elif kind in (float, float | None) and parameter.name in DURATIONS:
        parse, metavar = partial(parse_duration, name=flag), "TIME"
    else:
        return parameter, _unchanged
    option = copy.copy(option)  # commands share their options
    option.parser, option.metavar = _unchanged, option.metavar or metavar
    option.min = None  # Typer would compare it with the text
    return parameter.replace(annotation=Annotated[kind, option, *metadata]), parse


def _parse_count(flag: str, least: float | None, value: str | int | None) -> int | None:
    count = parse_count(value, flag)
    if count is not None and least is not None and count < least:
        raise UsageError(f"{flag} must be {least} or more, not {count}.")
    return count


def _unchanged(value: Any) -> Any:
    return value
