"""OpenTelemetry: OTLP/JSON traces and logs, and the output of the Python SDK's console exporters."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from .record import Record, nest_keys, parse_time

Json = Mapping[str, Any]


def is_telemetry(values: Json) -> bool:
    """Return whether a JSON object was written by an OpenTelemetry exporter."""
    return (
        "resourceSpans" in values or "resourceLogs" in values or {"resource", "attributes"} <= values.keys()
    )


def read_telemetry(values: Json, file: str, number: int, seen: set[Any]) -> Iterator[Record]:
    """Yield the spans and log records of an export. ``seen`` holds span ids, so that duplicates are dropped."""
    for resource, name, body, attributes, time, key in _entries(values):
        if key[1] and (key, time) in seen:
            continue
        seen.add((key, time))
        fields = nest_keys({**body, **attributes} if isinstance(body, dict) else {"msg": body, **attributes})
        if name and not isinstance(fields.get("event"), str):
            fields["event"] = name
        elif name:
            fields["msg"] = name
        sources = tuple(str(resource[k]) for k in ("service.instance.id", "service.name") if k in resource)
        yield Record(fields, file, number, sources, time, is_unordered=True)


def _entries(values: Json) -> Iterator[tuple[Json, Any, Any, Json, int | None, tuple[Any, Any]]]:
    """Yield the resource, name, body, attributes, time and span id of each entry."""
    if "resource" in values:
        context = values.get("context") or {}
        time = parse_time(
            values.get("start_time") or values.get("timestamp") or values.get("observed_timestamp")
        )
        name = values.get("name") or values.get("event_name")
        key = context.get("trace_id"), context.get("span_id")
        yield (
            values["resource"].get("attributes", {}),
            name,
            values.get("body"),
            values["attributes"] or {},
            time,
            key,
        )
    for group in (*values.get("resourceSpans", ()), *values.get("resourceLogs", ())):
        resource = _attributes(group.get("resource", {}).get("attributes", ()))
        for scope in (*group.get("scopeSpans", ()), *group.get("scopeLogs", ())):
            for span in scope.get("spans", ()):
                time, key = int(span.get("startTimeUnixNano", 0)), (span.get("traceId"), span.get("spanId"))
                yield resource, span.get("name"), None, _attributes(span.get("attributes", ())), time, key
            for log in scope.get("logRecords", ()):
                time = int(log.get("timeUnixNano", 0)) or int(log.get("observedTimeUnixNano", 0))
                body, attributes = _value(log.get("body", {})), _attributes(log.get("attributes", ()))
                yield resource, log.get("eventName"), body, attributes, time, (None, None)


def _attributes(pairs: Any) -> dict[str, Any]:
    return {pair["key"]: _value(pair.get("value", {})) for pair in pairs}


def _value(value: Json) -> Any:
    """Convert an ``AnyValue``, such as ``{"intValue": "3"}``."""
    for kind, content in value.items():
        match kind:
            case "intValue":
                return int(content)
            case "arrayValue":
                return [_value(item) for item in content.get("values", ())]
            case "kvlistValue":
                return _attributes(content.get("values", ()))
        return content
    return None
