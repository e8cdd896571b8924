"""The known layouts: where log services put a program's line, and where loggers put the caller's values."""

import base64
import gzip
import io
import zlib
from typing import Any

from attrs import frozen

from .paths import open_value, pairs_as_object, parse_path
from .record import nest_keys
from .text import MAX_VALUE_CHARS, parse_structured


@frozen
class Layout:
    """An export of a log service. Its values are paths, as for ``--field``."""

    line: str
    """The path of the field that holds the original log line."""
    marks: tuple[str, ...] = ()
    """Paths that every such object has; they tell it from a program's own record."""
    time: str = "timestamp"
    """The time of an entry, which determines the order. This and the following paths start in any parent of a line."""
    names: tuple[str, ...] = ()
    """Names of its origin."""
    identifier: str = ""
    """A unique value, by which an entry is read only once if exports overlap."""


_LOKI_NAMES = ("node", "pod", "container", "instance", "service_name", "app", "job")
_STREAM = tuple(f"stream.{name}" for name in _LOKI_NAMES)
_LABELS = tuple(f"labels.{name}" for name in _LOKI_NAMES)
_GOOGLE = ("labels.node", *(f"resource.labels.{name}_name" for name in ("pod", "container", "service")))
LAYOUTS = (
    # CloudWatch: get-log-events and filter-log-events, their entries alone, subscriptions, and Logs Insights
    Layout("events.message", ("events.timestamp",), names=("logStreamName",), identifier="eventId"),
    Layout("message", ("ingestionTime",), names=("logStreamName",), identifier="eventId"),
    Layout("logEvents.message", names=("logStream",), identifier="id"),
    Layout("results.@message", time="@timestamp", names=("@logStream",), identifier="@ptr"),
    Layout("results", ("results.@ptr",)),
    Layout("@message", time="@timestamp", names=("@logStream",), identifier="@ptr"),
    # Loki: query_range, the tail and push formats, and logcli's JSON lines
    Layout("data.result.values.1", time="0", names=_STREAM),
    Layout("streams.values.1", time="0", names=_STREAM),
    Layout("values.1", ("stream",), "0", _STREAM),
    Layout("line", ("labels",), names=_LABELS),
    # Google Cloud Logging: entries.list, and the entries, whose labels may hold the MDC
    Layout("entries", ("entries.jsonPayload",), time=""),
    Layout("entries", ("entries.textPayload",), time=""),
    Layout("labels", ("labels.event", "jsonPayload"), names=_GOOGLE, identifier="insertId"),
    Layout("labels", ("labels.event", "textPayload"), names=_GOOGLE, identifier="insertId"),
    Layout("jsonPayload", names=_GOOGLE, identifier="insertId"),
    Layout("textPayload", names=_GOOGLE, identifier="insertId"),
    # Splunk's search results and event collector, Elasticsearch, and Fluent Bit on Kubernetes
    Layout("result._raw", time="_time"),
    Layout("event", ("event.event",), "time"),
    Layout("hits.hits._source", time=""),
    Layout("log", ("kubernetes",), "time", ("kubernetes.pod_name", "kubernetes.container_name")),
)
FIRST_KEYS = frozenset(parse_path(layout.line)[0] for layout in LAYOUTS)
CONTEXTS = ("mdc", "contextmap", "kvplist")
"""Keys under which logback and log4j2 put some of the caller's values."""
CONTAINERS = ("extra", "metadata", "fields", "@fields", "payload", "jsonpayload")
"""Keys under which other loggers put all of them."""
TEXT_KEYS = ("message", "msg", "log", "line")
"""Keys of the log text, which may be the whole step."""
SHARED_CONTAINERS = ("labels", "context", "properties", "attributes")
"""Keys that hold the caller's values for some loggers, and other data for others."""
MAX_BATCH_BYTES = 50 * MAX_VALUE_CHARS


def has_event(values: dict[str, Any]) -> bool:
    """Return whether a record names an event. In the Elastic Common Schema, ``event`` may hold only other data."""
    event = values.get("event")
    return bool({"action", "name"} & event.keys()) if isinstance(event, dict) else event is not None


def decompress_subscription(values: dict[str, Any]) -> Any:
    """Return the batch within a CloudWatch subscription as Lambda receives it; other records unchanged."""
    if values.keys() != {"awslogs"}:
        return values
    try:
        with gzip.open(io.BytesIO(base64.b64decode(values["awslogs"]["data"]))) as file:
            return file.read(MAX_BATCH_BYTES).decode()
    except KeyError, TypeError, ValueError, OSError, EOFError, zlib.error:
        return None


def flatten(values: dict[str, Any]) -> dict[str, Any]:
    """Return a logger's record with the caller's values at the top level, and with normalized keys."""
    if "text" in values and not has_event(values) and isinstance(loguru := values.get("record"), dict):
        time = loguru["time"].get("repr") if isinstance(loguru.get("time"), dict) else None
        values = {"msg": loguru.get("message"), "time": time, "extra": loguru.get("extra")}
    elif "short_message" in values:  # GELF
        values = {"msg" if key == "short_message" else key.removeprefix("_"): values[key] for key in values}
    values = nest_keys(values)
    if "loggername" in values and {"formattedmessage", "arguments"} & values.keys():
        values["message"] = _format_message(values)
    lacks_event = not has_event(values)
    for key in (*CONTEXTS, *(CONTAINERS if lacks_event else ())):
        inner = pairs_as_object(parse_structured(values[key])) if key in values else None
        # A context with another event is left over from an earlier step.
        if isinstance(inner, dict) and (lacks_event or inner.get("event") in (None, values["event"])):
            del values[key]
            merge(values, inner)
    for key in (*TEXT_KEYS, *SHARED_CONTAINERS):
        if key in values and not has_event(values):
            inner = open_value(values[key])
            if isinstance(inner, dict) and has_event(nest_keys(inner)):
                del values[key]
                merge(values, inner)
    return values


def _format_message(values: dict[str, Any]) -> Any:
    """Remove logback's arguments from a record, and return its message, which is a template, with them."""
    arguments = values.pop("arguments", None)
    template = values.pop("formattedmessage", None) or values.get("message")
    if template != values.get("message") or not (isinstance(template, str) and isinstance(arguments, list)):
        return template
    first, *parts = template.split("{}", len(arguments))
    return first + "".join(f"{argument}{part}" for argument, part in zip(arguments, parts, strict=False))


def merge(values: dict[str, Any], inner: dict[str, Any]) -> None:
    """Add the caller's values to a record. A log text that they replace is kept as ``msg``: it may be the event."""
    inner = nest_keys(inner)
    if "message" in inner and "message" in values:
        values.setdefault("msg", values["message"])
    values |= inner
