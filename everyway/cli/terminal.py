"""Terminal output: wrapped text and JSON, with control characters escaped."""

from __future__ import annotations

import json
import os
import sys
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from typing import TYPE_CHECKING, Any, TextIO

import typer

from everyway.support.printable import encodable, is_printable, printable, printable_lines

if TYPE_CHECKING:
    from rich.console import Console

BROKEN_PIPE = 141
"""The exit code that a shell reports for a program killed by SIGPIPE."""
MAX_WIDTH = 120
"""Maximum width of the output, in columns."""
_MIN_TEXT_WIDTH = 24

TO_ASCII: dict[int, str] = {
    ord(fine): plain for fine, plain in zip("≤≥·→…×–—’“”", ("<=", ">=", *'->~x--\'""'), strict=True)
}
"""A ``str.translate`` table from typographic characters to ASCII."""

_results: TextIO | None = None


@contextmanager
def model_output_to_stderr() -> Iterator[None]:
    """Redirect a model's ``print`` to stderr, so that stdout carries only the command's results."""
    global _results
    if _results is not None:  # one command runs another, as `everyway resume` does
        yield
        return
    _results = sys.stdout
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        _results = None


def results() -> TextIO:
    """Return the stream for the command's results: the real stdout."""
    return _results or sys.stdout


def discard_output() -> int:
    """Discard all further output after a broken pipe, and return the exit code for that."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
    return BROKEN_PIPE


def console(out: TextIO | None = None, *, ascii_only: bool = False) -> Console:
    """Return a console for results, at most ``MAX_WIDTH`` columns wide.

    With ``ascii_only`` it reports ASCII as its encoding, so that ``say`` and the like avoid other symbols.
    """
    from rich.console import Console
    from rich.segment import Segment

    class Terminal(Console):
        """Escapes control characters, and raises on a broken pipe, where rich would exit with code 1."""

        @property
        def encoding(self) -> str:
            return "ascii" if ascii_only else super().encoding

        def render(self, *arguments: Any, **options: Any) -> Iterator[Segment]:
            for text, style, control in super().render(*arguments, **options):
                yield Segment(text if control else printable_lines(text), style, control)

        def on_broken_pipe(self) -> None:
            raise BrokenPipeError

    terminal = Terminal(file=out or results(), highlight=False, safe_box=True, emoji=False)
    terminal.width = min(terminal.width, MAX_WIDTH)
    return terminal


def print_json(values: Any, *, ascii_only: bool = False) -> None:
    """Print values as JSON, escaping control characters and those that the output's encoding lacks."""
    out = results()
    is_unicode = (getattr(out, "encoding", None) or "").lower().replace("-", "") == "utf8"
    text = json.dumps(values, indent=2, ensure_ascii=ascii_only or not is_unicode)
    typer.echo("\n".join(map(_escaped, text.split("\n"))), file=out)


def _escaped(line: str) -> str:
    if line.isprintable():
        return line
    return "".join(one if is_printable(one) else json.dumps(one)[1:-1] for one in line)


def supports_unicode(console: Console) -> bool:
    """Return whether a console's encoding has all the symbols that reports use."""
    try:
        "✓✗≤·─│▶→…×’".encode(console.encoding)
    except (UnicodeError, LookupError):
        return False
    return True


def plain_encoding(console: Console) -> str:
    """Return the encoding for text with ASCII symbols. A console that has all symbols gets it only by ``--ascii``."""
    return "ascii" if supports_unicode(console) else console.encoding


def to_plain(text: str, console: Console) -> str:
    """Replace the symbols of reports by ASCII characters, and other characters only if the console lacks them."""
    return encodable(text.translate(TO_ASCII), plain_encoding(console))


def say(
    console: Console,
    words: str,
    style: str = "",
    *,
    lead: str = "",
    lead_style: str = "",
    column: int = 0,
    ascii_only: bool = False,
) -> None:
    """Print wrapped text, indented to ``column``, with the label ``lead`` before its first line.

    A label that reaches ``column`` gets a line of its own.
    """
    from rich.text import Text

    lead, words = printable(lead), printable_lines(words)
    if ascii_only or not supports_unicode(console):
        lead, words = to_plain(lead, console), to_plain(words, console)
    if lead and (not words or len(lead) >= column):
        console.print(Text(lead, style=lead_style, no_wrap=True, overflow="ellipsis"))
        if not words:
            return
        lead = ""
    room = max(console.width - column, _MIN_TEXT_WIDTH)
    for number, line in enumerate(textwrap.wrap(words, room, break_on_hyphens=False) or [""]):
        text = Text(no_wrap=True, overflow="ellipsis", end="\n")
        text.append(
            lead.ljust(column) if number == 0 else " " * column, style=lead_style if number == 0 else ""
        )
        text.append(line, style=style)
        console.print(text)
