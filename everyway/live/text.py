"""Formats the bytes of requests and answers for traces."""

import zlib
from collections.abc import Iterable

from everyway.support.naming import truncate

MAX_VALUE_CHARACTERS = 120
MAX_COMPARED_CHARACTERS = 4000
"""The length of values that the analysis of a counterexample compares, and shortens itself."""
CONTEXT_CHARACTERS = 12
"""How much an excerpt shows on each side of a difference."""
MAX_SHOWN_DIFFERENCES = 3


def common_length(first: str, second: str) -> int:
    """Return the number of characters up to the first difference."""
    differences = (index for index, (a, b) in enumerate(zip(first, second, strict=False)) if a != b)
    return next(differences, min(len(first), len(second)))


def excerpt(text: str, others: Iterable[str], length: int) -> str:
    """Shorten a text to about ``length``, but keep the places where it first differs from others that begin alike."""
    if len(text) <= length:
        return text
    beginning = text[: length - CONTEXT_CHARACTERS]
    alike = [other for other in others if other.startswith(beginning)]
    # ``format_bytes`` collapses white space, so a value that is read may differ in that from the one that was written.
    places = {common_length(text, other) for other in alike if other.split() != text.split()}
    if not places:
        return truncate(text, length)
    end = length - 2 * CONTEXT_CHARACTERS
    shown = text[:end]
    for place in sorted(places)[-MAX_SHOWN_DIFFERENCES:]:
        start = max(end, place - CONTEXT_CHARACTERS)
        if start > end:
            shown += "…"
        end = place + CONTEXT_CHARACTERS
        shown += text[start:end]
    return shown if end >= len(text) else f"{shown}…"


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
