"""Chooses the symbols of all text output: Unicode if the encoding has them all, and otherwise ASCII.

Reports are written with Unicode symbols, and the console calls ``for_encoding`` on whatever it prints. A replacement
can be longer than its symbol, so code that wraps or aligns text calls that function before it measures.
"""

import sys
from functools import cache

from .printable import encodable

_REPLACEMENTS = {
    "✓": "+",
    "✗": "x",
    "≤": "<=",
    "≥": ">=",
    "≠": "!=",
    "×": "x",
    "−": "-",
    "→": "->",
    "▶": ">",
    "·": "-",
    "…": "~",
    "–": "-",
    "—": "-",
    "’": "'",
    "“": '"',
    "”": '"',
    "\N{NO-BREAK SPACE}": " ",
    "─": "-",
    "│": "|",
    "├": "|",
    "┤": "|",
    "━": "=",
    "┣": "#",
    "┫": "#",
    "╌": ".",
    "∀": "forall",
    "∃": "exists",
    "∧": "and",
    "∨": "or",
    "¬": "not ",
    "⇒": "=>",
    "⇔": "<=>",
}
_TO_ASCII = str.maketrans(_REPLACEMENTS)


@cache
def has_symbols(encoding: str) -> bool:
    """Return whether an encoding has all the symbols that reports use."""
    try:
        "".join(_REPLACEMENTS).encode(encoding)
    except UnicodeError:
        return False
    return True


def with_ascii_symbols(text: str) -> str:
    """Replace the symbols of reports by ASCII characters. Letters of any script stay."""
    return text.translate(_TO_ASCII)


def for_encoding(text: str, encoding: str) -> str:
    """Return text that a stream with this encoding can show."""
    if has_symbols(encoding):
        return text
    return encodable(with_ascii_symbols(text), encoding)


def runner_encoding() -> str:
    """Return the encoding in which a test runner, or Python itself, will print a failure."""
    encoding = getattr(sys.stderr, "encoding", None) or "utf-8"
    if has_symbols(encoding) and "_pytest.capture" in sys.modules:
        # pytest captures the standard streams as UTF-8, but prints its report to the original stdout.
        return getattr(sys.__stdout__, "encoding", None) or encoding
    return encoding


def for_runner(text: str) -> str:
    """Return text for the report of a test run. The runner itself escapes letters that it cannot print."""
    return text if has_symbols(runner_encoding()) else with_ascii_symbols(text)
