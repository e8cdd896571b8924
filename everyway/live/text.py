"""Formats the bytes of requests and answers for traces."""

from __future__ import annotations

MAX_VALUE_CHARACTERS = 120


def shorten(text: str, limit: int) -> str:
    """Return at most ``limit`` characters of a text."""
    return text if len(text) <= limit else f"{text[: limit - 3]}..."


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
    line = shorten(line, MAX_VALUE_CHARACTERS)
    return f"'{line}'" if quote or not line else line
