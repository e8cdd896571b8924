"""Parses a line of text: JSON, logfmt, or a logger's pattern with either of them inside."""

import ast
import json
import re
import warnings
from contextlib import suppress
from typing import Any

from everyway.recorded.matching.printed import parse_printed, separators

MAX_VALUE_CHARS = 1_000_000
MAX_NESTING = 100
MAX_HEADER_CHARS = 300
decode_json = json.JSONDecoder(strict=False).raw_decode
_WORD = re.compile(r"(?!(?:true|false|null|True|False|None)$)[A-Za-z_][\w.-]*")
_ITEM = re.compile(r"""(?:(?<![^\s\[{(,])|(?<=\s-))([\w@][\w.@-]*+)=|\{\s*+(?=["']|[A-Z]\w*+:)""")
_SIMPLE_VALUE = re.compile(r"""(?:"(?:[^"\\]|\\.)*+"|'[^']*+'|[\w.:+-]*+)(?=[,-]?\s(?!\{ )|-?$)""")
_SPACE = re.compile(r"\s|$")
_NEXT_PAIR = re.compile(r",(?:\s|$|[\w.@-]+=)")
_TIME = re.compile(r"\[?(\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?)\]?")
_LEVEL = r"(?:TRACE|DEBUG|DBG|INFO?|WARN|WARNING|WRN|ERROR|ERR|FATAL|CRITICAL)\b|\[(?i:debug|info|warning|error) *\]"
_PYTHON_HEADER = re.compile(r"^(?:DEBUG|INFO|WARNING|ERROR|CRITICAL):[\w.]+:")
_HEADER = re.compile(
    rf"(?:[\d:.,|/\s-]|[AP]M\b|\[[^\]]*\])*?(?:{_LEVEL})(?:[\d|:\s-]|\[[^\]]*\])*+"
    r"(?:[\w$]+[.:][\w$.:<>]*+(?:\s|\[[^\]]*\]|\{\s*\})*[-:]\s|\S+:\d+\s)?"
)
"""What the usual patterns put before the text: time, thread, level and the dotted name of the logger."""


def parse_line(line: str) -> dict[str, Any] | None:
    """Return the pairs and objects within a line, with the remaining text as ``msg``; None if it has neither.

    >>> parse_line("12:00:00.000 [main] INFO shop.Node - receive from=C, state={Phase:waiting Term:3}")
    {'msg': 'receive', 'from': 'C', 'state': '{Phase:waiting Term:3}'}
    """
    values: dict[str, Any] = {}
    line = _PYTHON_HEADER.sub("", line)
    time = _TIME.match(line)
    position, rest, is_balanced = time.end() if time else 0, [], True
    while item := _ITEM.search(line, position):
        rest.append(line[position : item.start()])
        start = item.end() if item[1] else item.start()
        with suppress(ValueError, RecursionError):
            if not item[1] and line[item.end()] == '"':
                inner, position = decode_json(line, start)
                values |= inner
                continue
        # After a bracket that is never closed, values end at spaces. Searching again would take quadratic time.
        end = _value_end(line, start) if is_balanced else None
        is_balanced = end is not None
        position = end or _SPACE.search(line, start).start()  # type: ignore[union-attr]
        if item[1]:
            values[item[1]] = parse_literal(line[start:position])
            position += line.startswith(",", position)
        elif (inner := parse_fields(line[start:position])) is not None:
            values |= inner
        elif line[item.end()] in "\"'":
            return None
        else:
            rest.append(line[start:position])
    if not values:
        return None
    text = "".join([*rest, line[position:]])
    header = _HEADER.match(text[:MAX_HEADER_CHARS])
    text = re.sub(r"\[\s*\]|\{\s*\}", "", text[header.end() :] if header else text).strip(" \t-:|")
    return ({"msg": text} if text else {}) | ({"asctime": time[1]} if time else {}) | values


def _value_end(line: str, start: int) -> int | None:
    """Return where a value ends; None if a bracket is not closed. Spaces within quotes or brackets belong to it."""
    if simple := _SIMPLE_VALUE.match(line, start):
        return simple.end()
    try:
        for cut in separators(line, start):
            if _NEXT_PAIR.match(line, cut.start()) if cut[0] == "," else not line.startswith("{ ", cut.end()):
                return cut.start()
    except ValueError:
        return None
    return len(line)


def parse_literal(text: str) -> Any:
    """Return the value of a JSON or Python literal, or the text itself if it is neither."""
    if _WORD.fullmatch(text):
        return text
    for parse in (json.loads, _parse_python) if len(text) <= MAX_VALUE_CHARS else ():
        try:
            value = json.loads(json.dumps(parse(text), default=_list_set))
        except ValueError, SyntaxError, TypeError, RecursionError, MemoryError:
            continue
        return value
    return text


def _parse_python(text: str) -> Any:
    with warnings.catch_warnings(action="ignore"):  # such as for invalid escape sequences
        return ast.literal_eval(text)


def _list_set(value: Any) -> list[Any]:
    if not isinstance(value, set):
        raise TypeError
    return sorted(value, key=repr)


def parse_structured(value: Any) -> Any:
    """Parse JSON or a Python literal that was logged as a string; return other values unchanged."""
    if isinstance(value, str) and value.startswith(("{", "[")):
        parsed = parse_literal(value.rstrip())
        return value if exceeds_limits(parsed) else parsed
    return value


def parse_fields(value: Any) -> dict[str, Any] | None:
    """Return an object that was logged as JSON, as JSON in a string, or as printed text; None for other values."""
    value = parse_structured(value)
    if isinstance(value, str) and len(value) <= MAX_VALUE_CHARS and (printed := parse_printed(value)):
        parts = printed.parts
        return {key: parse_literal(part) for key, part in parts.items()} if isinstance(parts, dict) else None
    return value if isinstance(value, dict) else None


def exceeds_limits(values: Any) -> bool:
    """Return whether JSON data has a string that is too long, or is nested too deeply."""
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
