"""Splits text into records: JSON in any layout, logfmt, and the wrappers of log collectors."""

from __future__ import annotations

import ast
import json
import re
import warnings
from collections.abc import Iterator
from typing import Any

from attrs import define, field

from everyway.language import UsageError

from .otel import is_telemetry, read_telemetry
from .record import TIME_KEYS, Record, nest_keys, parse_time

MAX_VALUE_CHARS = 1_000_000
MAX_NESTING = 100
DOCKER_CHUNK_BYTES = 16_384
"""Docker splits longer lines."""
CUT_OFF = "cut-off last line"
_DECODE = json.JSONDecoder(strict=False).raw_decode
_START = re.compile(r"[^\s,\]]")
_JSON_START = re.compile(r'\{\s*"|\[\s*(?=\{)')
_COLOUR = re.compile(r"\x1b\[[\d;]*m")
_PREFIX = re.compile(r"(?:([\w.-]+) +\| ?)?(?:(\d{4}-\d\d-\d\dT\S+) (?:(std(?:out|err)) ([FP]) )?)?")
_WORD = re.compile(r"(?!(?:true|false|null|True|False|None)$)[A-Za-z_][\w.-]*")
_PAIR = re.compile(r"""(?<!\S)([\w.@-]+)=("(?:[^"\\]|\\.)*"|'[^']*'|\{[^=]*\}|\S*)""")
CONTAINERS = ("extra", "metadata", "fields", "@fields", "payload", "jsonpayload")
"""Keys under which loggers nest the caller's values."""


@define
class _Context:
    """What the parser remembers between lines."""

    seen_spans: set[Any]
    partial: dict[str, tuple[int, str]] = field(factory=dict)
    """For each stream, the line number and text so far of a line that the container runtime has split."""

    def join(self, stream: str, text: str, record: Record) -> str:
        """Return the text with the earlier parts of its line, and point the record at the first part."""
        record.number, before = self.partial.pop(stream, (record.number, ""))
        if len(before) > 10 * MAX_VALUE_CHARS:
            raise UsageError(f"{record.place}: a split line is longer than 10 MB. Remove it.")
        return before + text


def read_records(text: str, file: str, seen_spans: set[Any]) -> Iterator[Record]:
    """Yield the records of a file; unparsable lines become records with a ``problem``.

    Raises ``UsageError`` for a malformed OpenTelemetry export.
    """
    text = _COLOUR.sub("", text)
    position, number, counted = 0, 1, 0
    context = _Context(seen_spans)
    while start := _START.search(text, position):
        position = start.start()
        number, counted = number + text.count("\n", counted, position), position
        opening = _JSON_START.match(text, position)
        if opening and opening[0][0] == "[":  # the elements of an array are read one by one
            position = opening.end()
            continue
        if opening:
            try:
                values, end = _DECODE(text, position)
            except (ValueError, RecursionError):
                pass
            else:
                yield from _unwrap(values, end - position, Record({}, file, number), context)
                position = end
                continue
        end = text.find("\n", position)
        line = text[position:] if end < 0 else text[position:end]
        position += len(line)
        if end < 0 and _JSON_START.search(line) and line.count("{") > line.count("}"):
            yield Record({}, file, number, problem=CUT_OFF)
        else:
            yield from _read_line(line, Record({}, file, number), context)
    for number, line in context.partial.values():
        yield from _read_line(line, Record({}, file, number), _Context(seen_spans))


def _read_line(line: str, record: Record, context: _Context) -> Iterator[Record]:
    """Parse one line that may have a prefix, as Docker Compose, CRI, kubectl and journalctl write it."""
    prefix = _PREFIX.match(line)
    assert prefix is not None
    if prefix[1]:
        record.sources = (prefix[1], re.sub(r"[-_]\d+$", "", prefix[1]))
    record.time = parse_time(prefix[2]) or record.time
    line = line[prefix.end() :]
    if stream := prefix[3]:
        line = context.join(stream, line, record)
        if prefix[4] == "P":
            context.partial[stream] = record.number, line
            return
    line = line.strip()
    before, brace, rest = line.partition("{")
    values = parse_literal(brace + rest) if brace and "=" not in before else None
    if isinstance(values, dict):
        values = {"msg": before, **values} if before else values
    elif pairs := _PAIR.findall(line):
        values = {"msg": re.sub(r"^\[\w+ *\]", "", _PAIR.sub("", line)).strip() or None}
        values |= {key: parse_literal(value) for key, value in pairs}
    else:
        record.values, record.problem = {"msg": line}, "not JSON or logfmt"
        yield record
        return
    yield from _unwrap(values, len(line), record, context)


def parse_literal(text: str) -> Any:
    """Return the value of a JSON or Python literal, or the text itself if it is neither."""
    if _WORD.fullmatch(text):
        return text
    for parse in (json.loads, _parse_python) if len(text) <= MAX_VALUE_CHARS else ():
        try:
            value = json.loads(json.dumps(parse(text), default=list))
        except (ValueError, SyntaxError, TypeError, RecursionError, MemoryError):
            continue
        return value
    return text


def parse_structured(value: Any) -> Any:
    """Parse an object or list that was logged as a string; return other values unchanged."""
    if isinstance(value, str) and value.startswith(("{", "[")):
        parsed = parse_literal(value)
        return value if _exceeds_limits(parsed) else parsed
    return value


def _parse_python(text: str) -> Any:
    with warnings.catch_warnings(action="ignore"):  # such as for invalid escape sequences
        return ast.literal_eval(text)


def _unwrap(values: dict[str, Any], size: int, record: Record, context: _Context) -> Iterator[Record]:
    if size > 2 * MAX_NESTING and _exceeds_limits(values):
        raise UsageError(
            f"{record.place}: a value is larger than 1 MB or nested deeper than {MAX_NESTING} levels. Remove it."
        )
    if is_telemetry(values):
        try:
            yield from read_telemetry(values, record.file, record.number, context.seen_spans)
        except (AttributeError, KeyError, TypeError, ValueError):
            raise UsageError(f"{record.place}: this is not a valid OpenTelemetry export.") from None
        return
    is_journal = "__REALTIME_TIMESTAMP" in values
    inner = values.get("MESSAGE") if is_journal else values.get("log") if "stream" in values else None
    if is_journal and isinstance(inner, list):  # journald writes unprintable text as bytes
        inner = bytes(byte % 256 for byte in inner if isinstance(byte, int)).decode(errors="replace")
    if isinstance(inner, str) and not is_journal:
        is_chunk = len(inner.encode(errors="replace")) >= DOCKER_CHUNK_BYTES
        inner = context.join(stream := str(values["stream"]), inner, record)
        if not inner.endswith("\n") and (is_chunk or inner.count("{") > inner.count("}")):
            context.partial[stream] = record.number, inner
            return
    if isinstance(inner, str):
        record.time = parse_time(values.get("__REALTIME_TIMESTAMP") or values.get("time"))
        record.sources = tuple(str(values[k]) for k in ("CONTAINER_NAME", "SYSLOG_IDENTIFIER") if k in values)
        yield from _read_line(_COLOUR.sub("", inner), record, context)
        return
    if "text" in values and isinstance(loguru := values.get("record"), dict):
        time = loguru["time"].get("repr") if isinstance(loguru.get("time"), dict) else None
        values = {"msg": loguru.get("message"), "time": time, "extra": loguru.get("extra")}
    values = nest_keys(values)
    for key in CONTAINERS:
        if isinstance(values.get(key), dict) and "event" not in values:
            values |= nest_keys(values.pop(key))
    for key in ("message", "msg") if "event" not in values else ():
        inner = parse_structured(values.get(key))
        if isinstance(inner, dict) and "event" in map(
            str.lower, inner
        ):  # the whole step was logged as the text
            del values[key]
            values |= nest_keys(inner)
    record.sources = (*_service_names(values.get("service")), *record.sources)
    times = (parse_time(values[key]) for key in TIME_KEYS if key in values)
    record.values, record.time = values, next((time for time in times if time is not None), record.time)
    yield record


def _service_names(service: Any) -> tuple[str, ...]:
    """Return the names in a ``service`` value, such as ECS's ``service.node.name`` and ``service.name``."""
    if isinstance(service, dict):
        service = nest_keys(service)
        return *_service_names(service.get("node")), *_service_names(service.get("name"))
    return (service,) if isinstance(service, str) and service else ()


def _exceeds_limits(values: Any) -> bool:
    level = [values]
    for _ in range(MAX_NESTING + 1):
        if any(isinstance(value, str) and len(value) > MAX_VALUE_CHARS for value in level):
            return True
        groups = (
            value.values() if isinstance(value, dict) else value
            for value in level
            if isinstance(value, (dict, list))
        )
        if not (level := [value for group in groups for value in group]):
            return False
    return True
