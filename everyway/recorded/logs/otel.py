"""OpenTelemetry: OTLP/JSON traces and logs, and the output of the Python SDK's console exporters."""

import json
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from .layouts import has_event
from .record import Record, nest_keys, parse_time

Json = Mapping[str, Any]
NANOSECONDS_PER_MILLISECOND = 10**6
_CONSOLE_SPAN_KEYS = frozenset({"resource", "attributes", "name", "context", "start_time"})
_CONSOLE_LOG_KEYS = frozenset({"resource", "attributes", "body", "severity_number"})


class _Entry(NamedTuple):
    """A span, an event of a span, or a log record."""

    resource: Json
    name: Any
    body: Any
    attributes: Json
    time: int | None
    may_be_copy: bool = False


def is_telemetry(values: dict[str, Any]) -> bool:
    """Return whether a JSON object was written by an OpenTelemetry exporter."""
    keys = values.keys()
    is_export = "resourceSpans" in keys or "resourceLogs" in keys
    return not has_event(values) and (is_export or keys >= _CONSOLE_SPAN_KEYS or keys >= _CONSOLE_LOG_KEYS)


def read_telemetry(values: Json, file: str, number: int, seen: set[Any]) -> Iterator[Record]:
    """Yield the entries of an export. ``seen`` identifies earlier ones, so that those of a resent batch are dropped."""
    entries = (
        _console_entries(values, seen)
        if "resource" in values
        else _otlp_entries(_without_nulls(values), seen)
    )
    for resource, name, body, attributes, time, may_be_copy in entries:
        fields = nest_keys({**body, **attributes} if isinstance(body, dict) else {"msg": body, **attributes})
        if name and not isinstance(fields.get("event"), str):
            fields["event"] = name
        elif name:
            fields["msg"] = name
        sources = tuple(str(resource[k]) for k in ("service.instance.id", "service.name") if k in resource)
        yield Record(fields, file, number, sources, time, is_unordered=True, may_be_copy=may_be_copy)


def _without_nulls(value: Any) -> Any:
    """In the JSON form of protobuf, null means that a field is not set."""
    if isinstance(value, dict):
        return {key: _without_nulls(item) for key, item in value.items() if item is not None}
    return list(map(_without_nulls, value)) if isinstance(value, list) else value


def _is_new_span(trace_id: Any, span_id: Any, time: int | None, seen: set[Any]) -> bool:
    is_new = not span_id or (trace_id, span_id, time) not in seen
    seen.add((trace_id, span_id, time))
    return is_new


def _span_events(span: Json) -> list[Json]:
    """Return the events of a span, except exceptions, which are ignored like tracebacks in a file."""
    return [event for event in span.get("events", ()) if event.get("name") != "exception"]


def _console_entries(values: Json, seen: set[Any]) -> Iterator[_Entry]:
    resource, context = values["resource"].get("attributes") or {}, values.get("context") or {}
    time = parse_time(values.get("start_time") or values.get("timestamp") or values.get("observed_timestamp"))
    if _is_new_span(context.get("trace_id"), context.get("span_id"), time, seen):
        name = values.get("name") or values.get("event_name")
        yield _Entry(resource, name, values.get("body"), values["attributes"] or {}, time)
        for event in _span_events(values):
            time = parse_time(event.get("timestamp"))
            yield _Entry(resource, event.get("name"), None, event.get("attributes") or {}, time)


def _otlp_entries(values: Json, seen: set[Any]) -> Iterator[_Entry]:
    for group in (*values.get("resourceSpans", ()), *values.get("resourceLogs", ())):
        resource = _attributes(group.get("resource", {}))
        for scope in (*group.get("scopeSpans", ()), *group.get("scopeLogs", ())):
            for span in scope.get("spans", ()):
                time = int(span.get("startTimeUnixNano", 0))
                if _is_new_span(span.get("traceId"), span.get("spanId"), time, seen):
                    yield _Entry(resource, span.get("name"), None, _attributes(span), time)
                    for event in _span_events(span):
                        time = int(event.get("timeUnixNano", 0))
                        yield _Entry(resource, event.get("name"), None, _attributes(event), time)
            yield from _log_entries(resource, scope.get("logRecords", ()), seen)


def _log_entries(resource: Json, batch: list[Json], seen: set[Any]) -> Iterator[_Entry]:
    """Yield the log records of a batch. They have no ids, so only a precise time shows that one was sent again."""
    keys = [json.dumps([resource, log], sort_keys=True) for log in batch]
    for log, key in zip(batch, keys, strict=True):
        time = int(log.get("timeUnixNano", 0)) or int(log.get("observedTimeUnixNano", 0))
        if key not in seen or time % NANOSECONDS_PER_MILLISECOND == 0:
            body = _value(log.get("body", {}))
            yield _Entry(
                resource, log.get("eventName"), body, _attributes(log), time, may_be_copy=key in seen
            )
    seen.update(keys)


def _attributes(owner: Json, key: str = "attributes") -> dict[str, Any]:
    return {pair["key"]: _value(pair.get("value", {})) for pair in owner.get(key, ())}


def _value(value: Json) -> Any:
    """Convert an ``AnyValue``, such as ``{"intValue": "3"}``."""
    for kind, content in value.items():
        match kind:
            case "intValue":
                return int(content)
            case "arrayValue":
                return [_value(item) for item in content.get("values", ())]
            case "kvlistValue":
                return _attributes(content, "values")
        return content
    return None
