"""A log record, and the normalization of its keys and times."""

import math
import re
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from attrs import define

KEYS = ("node", "event", "name", "message", "from", "about", "sends", "state")
TIME_KEYS = ("time", "timestamp", "@timestamp", "ts", "at", "instant", "timemillis", "asctime")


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
    has_unread_time: bool = False
    """Whether it has a time in an unknown format."""
    entry: tuple[int, ...] = ()
    """Its position, if several records start on its line or lie within one export."""
    route: tuple[str, ...] = ()
    """The keys that lead to it within an export."""
    parents: tuple[Any, ...] = ()
    """The objects around it, innermost first, which ``--field`` can still read."""
    may_be_copy: bool = False
    """Whether an earlier batch of its exporter has an equal record, which may have been sent again."""

    @property
    def place(self) -> str:
        """The file and line, for messages."""
        entry = f", entry {'.'.join(map(str, self.entry))}" if self.entry else ""
        return f"{self.file}, line {self.number}{entry}"

    @property
    def position(self) -> tuple[int, ...]:
        """A sort key for the order within its file."""
        return self.number, *self.entry

    def assign(self, values: dict[str, Any]) -> None:
        """Set the values, and take the time and the service's name from them. A log service's time has precedence."""
        self.values, self.sources = values, (*_service_names(values.get("service")), *self.sources)
        if not self.is_unordered:
            times = [parse_time(values[key]) for key in TIME_KEYS if key in values]
            self.has_unread_time |= None in times
            self.time = next((time for time in times if time is not None), self.time)


def _service_names(service: Any) -> tuple[str, ...]:
    """Return the names in a ``service`` value, such as ECS's ``service.node.name`` and ``service.name``."""
    if isinstance(service, dict):
        service = nest_keys(service)
        return *_service_names(service.get("node")), *_service_names(service.get("name"))
    return (service,) if isinstance(service, str) and service else ()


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
    if isinstance(value, dict):  # log4j2's instant, or a timestamp of protobuf
        seconds = value.get("epochSecond", value.get("seconds"))
        nanos = value.get("nanoOfSecond", value.get("nanos", 0))
        whole = parse_time(seconds) if type(seconds) in (int, str) else None
        return whole + nanos if whole is not None and type(nanos) is int and 0 <= nanos < 10**9 else None
    if isinstance(value, str):
        if re.fullmatch(r"\d{1,30}(\.\d+)?", value):
            return parse_time(float(value) if "." in value else int(value))
        fraction = re.search(r"(?<=:\d\d)[.,](\d+)", value)
        try:
            moment = datetime.fromisoformat(value.replace(fraction[0], "") if fraction else value)
            seconds = int(moment.replace(tzinfo=moment.tzinfo or UTC).timestamp())
        except ValueError, OverflowError:
            return None
        return seconds * 10**9 + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)
    if type(value) in (int, float) and abs(value) < 1e30 and math.isfinite(value):
        return int(value * 10**9)
    return None


def parse_epoch(value: Any) -> int | None:
    """Like ``parse_time``, for a log service: a number counts seconds, or a smaller unit, since 1970."""
    time = parse_time(value)
    while time is not None and time > 10**20 and not (isinstance(value, str) and ":" in value):
        time //= 1000
    return time
