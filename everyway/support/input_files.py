"""Reads everyway's own text files: schedules, lemmas, accepted races, and the metadata of checkpoints.

Users commit these files and edit them on any system, so the reader accepts what editors add. It refuses a file whose
size or nesting would make a parser hang or overflow its stack.
"""

from __future__ import annotations

import codecs
import json
import re
from pathlib import Path
from typing import Any

MEBIBYTE = 2**20
MAX_BYTES = 16 * MEBIBYTE
MAX_TOML_BYTES = 4 * MEBIBYTE
"""tomllib is written in Python, and takes seconds for this much."""
MAX_STORED_BYTES = 256 * MEBIBYTE
"""The limit for the files of a checkpoint, which grow with the search."""
MAX_DEPTH = 200

# A string without its closing quote also matches, so that no text is scanned twice. The parser then reports it.
_STRING = r'"(?:[^"\\\n]|\\.)*+"?'
_JSON_TOKEN = re.compile(rf"{_STRING}|[][{{}}]")
_TOML_TOKEN = re.compile(
    rf'"""(?:[^"\\]|\\.|"(?!""))*+"{{0,5}}|{_STRING}'
    r"|'''(?:[^']|'(?!''))*+'{0,5}|'[^'\n]*+'?|#[^\n]*+|[][{}.\n]",
    re.DOTALL,
)


class MalformedFileError(ValueError):
    """A file cannot be parsed. The message is a clause such as "it is larger than 16 MiB"."""


def read_text(path: Path, max_bytes: int = MAX_BYTES) -> str:
    """Return the text of a file, without a byte order mark, and with ``\\n`` as its line ending.

    Raises ``OSError`` or ``MalformedFileError``.
    """
    too_large = MalformedFileError(f"it is larger than {max_bytes // MEBIBYTE} MiB")
    if path.stat().st_size > max_bytes:
        raise too_large
    content = bytearray()
    with path.open("rb") as file:
        while chunk := file.read(MEBIBYTE):  # a pipe or a device has no size
            content += chunk
            if len(content) > max_bytes:
                raise too_large
    is_utf16 = content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # as PowerShell writes it
    try:
        text = content.decode("utf-16" if is_utf16 else "utf-8-sig")
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise MalformedFileError(f"line {line} is not UTF-8") from None
    return text.replace("\r\n", "\n").replace("\r", "\n")


def read_lines(path: Path, max_bytes: int = MAX_BYTES) -> list[str]:
    """Return the lines of a file without trailing spaces. Raises ``OSError`` or ``MalformedFileError``."""
    return [line.rstrip() for line in read_text(path, max_bytes).removesuffix("\n").split("\n")]


def read_json(path: Path, max_bytes: int = MAX_BYTES) -> Any:
    """Return the value in a JSON file. Raises ``OSError`` or ``MalformedFileError``."""
    return parse_json(read_text(path, max_bytes))


def parse_json(text: str) -> Any:
    """Return the value of a JSON text. Raises ``MalformedFileError``."""
    _require_shallow(text, _JSON_TOKEN)
    try:
        return json.loads(text)
    except ValueError as error:
        raise MalformedFileError(f"it is not JSON ({error})") from None


def read_toml(path: Path) -> dict[str, Any]:
    """Return the table in a TOML file. Raises ``OSError`` or ``MalformedFileError``."""
    return parse_toml(read_text(path, MAX_TOML_BYTES))


def parse_toml(text: str) -> dict[str, Any]:
    """Return the table of a TOML text. Raises ``MalformedFileError``."""
    import tomllib

    _require_shallow(text, _TOML_TOKEN)
    try:
        return tomllib.loads(text)
    except ValueError as error:
        raise MalformedFileError(f"it is not TOML ({error})") from None


def _require_shallow(text: str, tokens: re.Pattern[str]) -> None:
    """Raise ``MalformedFileError`` for deeply nested brackets, or a dotted key of TOML with very many parts."""
    open_brackets = dots_in_line = 0
    for match in tokens.finditer(text):
        token = match[0]
        if token in ("[", "{"):
            open_brackets += 1
        elif token in ("]", "}"):
            open_brackets -= 1
        elif token == ".":
            dots_in_line += 1
        elif token == "\n":
            dots_in_line = 0
        if open_brackets + dots_in_line > MAX_DEPTH:
            raise MalformedFileError(f"its values are nested more than {MAX_DEPTH} levels deep")
