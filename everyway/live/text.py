"""Formats the bytes of requests and answers for traces."""

from __future__ import annotations

from everyway.support.naming import truncate

MAX_VALUE_CHARACTERS = 120


def common_length(first: str, second: str) -> int:
    """Return the number of characters up to the first difference."""
    differences = (index for index, (a, b) in enumerate(zip(first, second, strict=False)) if a != b)
    return next(differences, min(len(first), len(second)))


def format_bytes(data: bytes, *, quote: bool = False) -> str:
    """Return a value as text on one line, or its size if it is not text."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return f"<{len(data)} bytes>"
    line = " ".join(text.split())
    if not line.isprintable():
        return f"<{len(data)} bytes>"
    line = truncate(line, MAX_VALUE_CHARACTERS)
    return "'" + line.replace("'", "''") + "'" if quote or not line else line
