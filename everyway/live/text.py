"""Formats the bytes of requests and answers for traces."""

from __future__ import annotations

import zlib

from everyway.support.naming import truncate

MAX_VALUE_CHARACTERS = 120
MAX_COMPARED_CHARACTERS = 4000
"""The length of values that the analysis of a counterexample compares, and shortens itself."""


def common_length(first: str, second: str) -> int:
    """Return the number of characters up to the first difference."""
    differences = (index for index, (a, b) in enumerate(zip(first, second, strict=False)) if a != b)
    return next(differences, min(len(first), len(second)))


def format_bytes(data: bytes, *, quote: bool = False, length: int = MAX_VALUE_CHARACTERS) -> str:
    """Return a value as text on one line, or its size if it is not text."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return f"<{len(data)} bytes>"
    line = " ".join(text.split())
    if not line.isprintable():
        return f"<{len(data)} bytes>"
    line = truncate(line, length)
    return "'" + line.replace("'", "''") + "'" if quote or not line else line


def format_comparable(data: bytes) -> str:
    """Return a value as ``format_bytes`` does, but with a checksum in place of what that would leave out."""
    text = format_bytes(data, length=MAX_COMPARED_CHARACTERS)
    return f"<{len(data)} bytes, CRC {zlib.crc32(data):08x}>" if text.endswith((" bytes>", "…")) else text
