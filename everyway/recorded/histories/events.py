"""Reads the events of a history from EDN, JSON, JSON lines or Jepsen's text log."""

import json
import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from attrs import frozen

from everyway.support.errors import InputLineError

from .edn import CLOSERS, Atom, from_json, read_value, skip_space, to_edn

TYPES = ("invoke", "ok", "fail", "info")
_FIRST_MAP = re.compile(r'[\[(]?(?:[\s,]++|;[^\n]*+)*+(?:\#[\w.]++\s*+)?\{\s*+(?P<json>")?')
_STRUCTURED_LINE = re.compile(r"\s*+[\[(]?\s*+(?:(?:\#[\w.]++\s*+)?\{|$)")
"""A line that opens a map, or has only the bracket that opens the list of events."""
_TEXT_START = r"(?:^|\bjepsen\.(?:util|print)\b[\s:-]*+)\s*+"
_TEXT_EVENT = re.compile(_TEXT_START + r"(\d++|:?nemesis)\s++(:\S++)\s++(\S++)\s*+(.*)", re.I)
_RESEMBLES_EVENT = re.compile(
    r"\bjepsen\.(?:util|print)\b[\s:-]*+\d|^\s*+\d++(?:\s++:|\s*+$)"
    r'|(?<!:type )(?<!\S):(?:invoke|ok|fail|info)(?!\S)|:process\s++\d|"process"\s*+:',
    re.I,
)
_COLOUR = re.compile(r"\x1b\[[\d;]*m")
_EVENT_LOGGER = re.compile(r"\bjepsen\.(?:util|print)[\s:]", re.I)
_REPORT = re.compile(
    r"\bjepsen\.(?:core|generator\.interpreter)\b[\s:-]*+"
    r"(?:Analyzing|Analysis|Run complete|Running test|(?:Test|Process \S++) crashed|\{)"
)


@frozen
class HistoryEvent:
    """The invocation or completion of a client's operation."""

    line: int
    process: str
    type: str
    function: str
    fields: Mapping[str, Any]
    """All keys of the event, such as ``value``, ``key`` and ``time``."""


class EventReader:
    """Reads one file, and counts what it ignores."""

    def __init__(self, file: str) -> None:
        self.file = file
        self.nemesis_events = 0
        self.other_lines = 0
        """The lines of a text log that are not events."""
        self.notices: list[str] = []

    def read(self, text: str) -> Iterator[HistoryEvent]:
        """Yield the clients' events in the order of the file. Raises ``InputLineError`` for a malformed one."""
        start = skip_space(text, 0)
        first = _FIRST_MAP.match(text, start)
        if first is None:
            records = self._text_records(text)
        else:
            records = self._structured_records(text, _read_json if first["json"] else read_value)
        for line, record in records:
            if not isinstance(record, dict):
                raise InputLineError(self.file, line, "expected a map with process, type, f and value.")
            fields = {_name(key): value for key, value in record.items()}
            if _name(fields.get("process")).lower() == "nemesis":
                self.nemesis_events += 1
            else:
                yield self._event(line, fields)

    def _event(self, line: int, fields: dict[str, Any]) -> HistoryEvent:
        for key in ("process", "type", "f"):
            if fields.get(key) is None:
                problem = f"the event has no '{key}'. Every event needs process, type and f."
                raise InputLineError(self.file, line, problem)
        kind = _name(fields["type"]).lower()
        if kind not in TYPES:
            raise InputLineError(
                self.file, line, f"unknown type '{kind:.40}'. Use one of {', '.join(TYPES)}."
            )
        if "\ufffd" in to_edn((fields.get("key"), fields.get("value"))):
            raise InputLineError(self.file, line, "a value has undecodable bytes. Save the file as UTF-8.")
        return HistoryEvent(line, _name(fields["process"]), kind, _name(fields["f"]).lower(), fields)

    def _structured_records(
        self, text: str, read: Callable[[str, int], tuple[Any, int]]
    ) -> Iterator[tuple[int, Any]]:
        """Yield each value of a sequence, which may be enclosed in brackets, with its first line."""
        position, line, counted_to, closer = 0, 1, 0, ""
        while (position := skip_space(text, position)) < len(text):
            line += text.count("\n", counted_to, position)
            counted_to = position
            if text[position] == closer:
                closer, position = "", position + 1
            elif not closer and text[position] in "[(":
                closer, position = CLOSERS[text[position]], position + 1
            else:
                record, position = self._parse(read, text, position, line)
                yield line, record
        if closer:
            raise InputLineError(self.file, line, f"the closing '{closer}' is missing. Is the file cut off?")

    def _text_records(self, text: str) -> Iterator[tuple[int, Any]]:
        has_event = False
        in_report = False  # the options, exceptions and results in jepsen.log quote events
        lines = _COLOUR.sub("", text).split("\n")
        for line, content in enumerate(lines, 1):
            if match := _TEXT_EVENT.search(content):
                process, kind, function, rest = match.groups()
                record = {"process": process, "type": kind, "f": function}
                if process.isdigit() and kind.lower() not in (":fail", ":info"):
                    record["value"], end = self._parse(read_value, rest, 0, line)
                    if rest[end:].partition("\t")[0].strip():  # a tab starts the error column
                        raise InputLineError(
                            self.file, line, "text follows the value. Put strings in quotes."
                        )
                    if line == len(lines) and kind.lower() == ":ok" and _may_continue(rest):
                        self.notices.append(
                            f"line {line} has no line end; if its value is cut off, the verdict may be wrong"
                        )
                has_event, in_report = True, False
                yield line, record
            elif (not in_report or _EVENT_LOGGER.search(content)) and _RESEMBLES_EVENT.search(content):
                if not has_event:
                    self._refuse_banner(lines[:line])
                problem = (
                    "cannot read this event. Expected process, type, f and value, as in '3 :ok :read 1'."
                )
                raise InputLineError(self.file, line, problem)
            elif content.strip():
                in_report = in_report or bool(_REPORT.search(content))
                self.other_lines += 1

    def _refuse_banner(self, lines: list[str]) -> None:
        """Raise ``InputLineError`` if JSON or EDN begins in these lines, so that the text before it is the mistake."""
        filled = [number for number, content in enumerate(lines, 1) if content.strip()]
        start = next((number for number in filled if _STRUCTURED_LINE.match(lines[number - 1])), None)
        if start is not None and start != filled[0]:
            problem = f"this is not an event. Remove the text before line {start}, where the events begin."
            raise InputLineError(self.file, filled[0], problem)

    def _parse(
        self, read: Callable[[str, int], tuple[Any, int]], text: str, position: int, line: int
    ) -> tuple[Any, int]:
        try:
            return read(text, position)
        except json.JSONDecodeError as error:
            problem = error.msg
        except ValueError as error:
            problem = str(error)
        except RecursionError:
            problem = "a value is nested too deeply"
        raise InputLineError(self.file, line, f"cannot read this event ({problem}). Correct or remove it.")


def _may_continue(text: str) -> bool:
    """Return whether the text of a value may be the start of a longer value, as ``1`` is of ``12``."""
    return text[-1].isalnum() and text not in ("nil", "true", "false")


def _name(value: Any) -> str:
    """Return a keyword, string or number as text without the leading colon."""
    return (str(value) if isinstance(value, (Atom, str, int)) else to_edn(value)).removeprefix(":")


def _unique_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    mapping = dict(pairs)
    if len(mapping) < len(pairs):
        raise ValueError("an object has a key twice")
    return mapping


_JSON = json.JSONDecoder(object_pairs_hook=_unique_keys, parse_constant=Atom)


def _read_json(text: str, position: int) -> tuple[Any, int]:
    value, end = _JSON.raw_decode(text, position)
    return from_json(value), end
