"""Parsers for durations, counts and sizes, shared by the command line and the Python API.

Each parser takes the name of the option or argument for its error messages. Numbers and None keep their value, so a
function can pass an argument to the parser whether or not it is text.
"""

import math
import re
from datetime import timedelta
from fractions import Fraction
from typing import cast, overload

from .duration import parse_interval
from .errors import UsageError
from .units import exact_seconds, split_terms

Duration = float | str | timedelta
"""Seconds, a ``timedelta``, or text such as ``"30s"``."""
Count = int | float | str
"""A whole number such as ``500`` or ``1e6``, or text such as ``"10k"``."""
Size = int | str
"""Bytes, or text such as ``"4G"``."""

COUNT_PER_SUFFIX = {"": 1, "k": 10**3, "m": 10**6, "g": 10**9, "b": 10**9}
BYTES_PER_UNIT = {
    prefix + ending: 1 << 10 * power
    for power, prefix in enumerate(["", "k", "m", "g", "t"])
    for ending in ("", "b", "i", "ib")
} | dict.fromkeys(["bb", "bi", "bib", "byte", "bytes"], 1)
MIN_BARE_BYTES = 1 << 20
"""A smaller size without a unit is refused: ``2048`` is more likely to mean megabytes than bytes."""


@overload
def parse_duration(value: Duration, name: str) -> float: ...
@overload
def parse_duration(value: None, name: str) -> None: ...
def parse_duration(value: Duration | None, name: str) -> float | None:
    """Return a duration in seconds. A number without a unit means seconds.

    >>> [parse_duration(text, "within") for text in ("90", "2sec", "1m30s", "1h")]
    [90.0, 2.0, 90.0, 3600.0]

    Raises ``UsageError`` for text that is not a duration, or is negative.
    """
    if isinstance(value, timedelta):
        return value.total_seconds()
    if not isinstance(value, str):
        return value
    sign, text = _split_sign(value)
    seconds: Fraction | float | None
    if text in ("inf", "infinity"):
        seconds = math.inf
    elif ".." in text:  # an interval that holds a single duration
        bounds = parse_interval(value, name)
        seconds = bounds.low if bounds.low == bounds.high else None
    else:
        seconds = exact_seconds(text, name, default_unit="s")
    if seconds is None:
        raise UsageError(f"{name} needs a single time such as 90, 30s, 5min or 1h, not '{value}'.")
    if sign < 0 and seconds:
        raise UsageError(f"{name} must be 0 or more, not {value.strip()}.")
    try:
        return float(seconds)
    except OverflowError:
        return math.inf


@overload
def parse_count(value: Count, name: str) -> int: ...
@overload
def parse_count(value: None, name: str) -> None: ...
def parse_count(value: Count | None, name: str) -> int | None:
    """Return a whole number; the caller checks its range.

    >>> [parse_count(text, "max_states") for text in ("1e6", "10k", "1.5M", "1_000", "1,000")]
    [1000000, 10000, 1500000, 1000, 1000]

    Raises ``UsageError`` for text that is not a whole number, or is ambiguous.
    """
    if isinstance(value, float) and value.is_integer():
        return int(value)
    if not isinstance(value, str):
        return cast("int | None", value)  # the caller rejects other floats, or treats infinity as no limit
    sign, text = _split_sign(value)
    if re.fullmatch(r"[1-9]\d{0,2}\.\d{3}", text):
        raise UsageError(
            f"{name} {text} is ambiguous: a point is a decimal point here. For thousands, write "
            f"{text.replace('.', '')}."
        )
    match split_terms(text):
        case [(number, suffix)] if suffix in COUNT_PER_SUFFIX:
            count = number * COUNT_PER_SUFFIX[suffix]
            if count.denominator == 1:
                return sign * int(count)
    raise UsageError(f"{name} needs a whole number such as 500, 10k, 1M or 1e6, not '{value}'.")


@overload
def parse_size(value: Size, name: str) -> int: ...
@overload
def parse_size(value: None, name: str) -> None: ...
def parse_size(value: Size | None, name: str) -> int | None:
    """Return a size in bytes. Units are powers of 1024, with or without the ``i``.

    >>> [parse_size(text, "max_memory") for text in ("4G", "512 MiB", "1.5kb")]
    [4294967296, 536870912, 1536]

    Raises ``UsageError`` for text that is not a positive size, or is a small number without a unit.
    """
    if not isinstance(value, str):
        return value
    sign, text = _split_sign(value)
    match split_terms(text):
        case [(number, unit)] if sign * number > 0 and unit in BYTES_PER_UNIT:
            if not unit and number < MIN_BARE_BYTES:
                raise UsageError(
                    f"{name} {text} is ambiguous: it is too small to mean bytes. Add a unit, as in {text}M or "
                    f"{text}G."
                )
            return int(number * BYTES_PER_UNIT[unit])
    raise UsageError(f"{name} needs a size such as 4G or 512M, not '{value}'.")


def _split_sign(text: str) -> tuple[int, str]:
    text = text.strip().lower()
    return (-1, text[1:]) if text.startswith("-") else (1, text.removeprefix("+"))
