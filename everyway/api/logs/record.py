"""A log record, and the normalization of its keys and times."""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from attrs import define

TIME_KEYS = ("time", "timestamp", "@timestamp", "ts", "at", "asctime")


@define
class Record:
    """One log entry or span."""

    values: dict[str, Any]
    file: str
    number: int
    """The line on which it starts."""
    sources: tuple[str, ...] = ()
    """Names that a wrapper gives to its origin, such as the service; used if there is no ``node`` key."""
    time: int | None = None
    """Nanoseconds."""
    is_unordered: bool = False
    """Whether only its time, and not its position in the file, determines its order."""
    problem: str = ""
    """Why the line could not be parsed; ``values["msg"]`` is then its text."""

    @property
    def place(self) -> str:
        """The file and line, for messages."""
        return f"{self.file}, line {self.number}"


def nest_keys(values: Mapping[str, Any]) -> dict[str, Any]:
    """Lowercase the top-level keys, and turn dotted keys into nested objects."""
    nested = {key.lower(): value for key, value in values.items() if "." not in key}
    for key in (key for key in values if "." in key):
        first, *rest = key.split(".", 100)
        *path, last = first.lower(), *rest
        inner: Any = nested
        for part in path:
            inner = inner.setdefault(part, {}) if isinstance(inner, dict) else None
        if isinstance(inner, dict):
            inner[last] = values[key]
        else:
            nested[key] = values[key]
    return nested


def parse_time(value: Any) -> int | None:
    """Return a number of seconds or an ISO 8601 time in nanoseconds; None for other values."""
    if isinstance(value, str):
        if re.fullmatch(r"\d{1,30}(\.\d+)?", value):
            return parse_time(float(value) if "." in value else int(value))
        fraction = re.search(r"(?<=:\d\d)[.,](\d+)", value)
        try:
            moment = datetime.fromisoformat(value.replace(fraction[0], "") if fraction else value)
            seconds = int(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp())
        except (ValueError, OverflowError):
            return None
        return seconds * 10**9 + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)
    if type(value) in (int, float) and abs(value) < 1e30 and math.isfinite(value):
        return int(value * 10**9)
    return None
