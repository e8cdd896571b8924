"""Terminal output: wrapped text and JSON, with control characters escaped."""

import errno
import io
import json
import os
import re
import sys
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from typing import Any, TextIO, TypeGuard

import typer
lazy from rich.cells import cell_len
lazy from rich.console import Console
lazy from rich.text import Text

from everyway.reports.exit_codes import USAGE_ERROR
from everyway.support.duration import SPACE_BEFORE_UNIT
from everyway.support.glyphs import for_encoding, has_symbols
from everyway.support.printable import is_printable, printable, printable_lines

BROKEN_PIPE = 141
"""The exit code that a shell reports for a program killed by SIGPIPE."""
MAX_WIDTH = 120
"""Maximum width of the output, in columns."""
_MIN_TEXT_WIDTH = 24
_UNBREAKABLE = re.compile(r"(?:^|(?<=:) )(?:everyway (?:check|resume)|pipx?|uv) .*| *(?:`[^`]*`|[^ ])+")
"""A command that ends its line, or a word with the spaces before it. Text in backticks counts as one word."""
_GLUE = "\N{NARROW NO-BREAK SPACE}"

_results: TextIO | None = None
_warnings: list[str] = []
"""The warnings of the current command."""
_held_json: list[tuple[Any, bool]] | None = None
"""Within ``printing_one_json_value``: the values given to ``print_json``, each with its ``ascii_only``."""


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
        _warnings.clear()


class _DeferredErrors(io.TextIOWrapper):
    """Passes text on to a stream at once. After an error it discards the text, and keeps the error."""

    def __init__(self, out: TextIO) -> None:
        super().__init__(io.BytesIO(), out.encoding or "utf-8", out.errors)
        self._out = out
        self.error: OSError | None = None

    def write(self, text: str) -> int:
        if self.error is None:
            try:
                self._out.write(text)
                self._out.flush()
            except OSError as error:
                self.error = error
        return len(text)


@contextmanager
def deferring_output_errors() -> Iterator[None]:
    """Raise an error of the output only at the end of a block, so that a reader such as ``head`` cannot abort it."""
    global _results
    out, previous = results(), _results
    if out.isatty():
        yield
        return
    _results = deferred = _DeferredErrors(out)
    try:
        yield
    finally:
        _results = previous
        if deferred.error is not None:
            raise deferred.error


def results() -> TextIO:
    """Return the stream for the command's results: the real stdout."""
    return _results or sys.stdout


def is_output_error(error: BaseException) -> TypeGuard[OSError]:
    """Return whether an error means that output cannot be written. An error of a saved file has its name."""
    if not isinstance(error, OSError) or error.filename:
        return False
    return isinstance(error, BrokenPipeError) or not _can_flush_stdout()


def _can_flush_stdout() -> bool:
    try:
        sys.stdout.flush()
    except OSError:
        return False
    return True


def discard_output(error: OSError) -> int:
    """Discard all further output after a failed write, and return the exit code. A closed pipe needs no message."""
    _redirect_to_null(sys.stdout)
    if isinstance(error, BrokenPipeError) or error.errno == errno.EINVAL:  # a closed pipe on Windows
        return BROKEN_PIPE
    try:
        print(f"error: cannot write the output: {error.strerror or error}", file=sys.stderr, flush=True)
    except OSError:  # both streams go to the same full disk
        _redirect_to_null(sys.stderr)
    return USAGE_ERROR


def _redirect_to_null(stream: TextIO) -> None:
    os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def console(out: TextIO | None = None, *, ascii_only: bool = False) -> Console:
    """Return a console for results, at most ``MAX_WIDTH`` columns wide.

    It replaces the symbols that its encoding lacks. With ``ascii_only``, that encoding is ASCII.
    """
    from rich.segment import Segment

    class Terminal(Console):
        """Escapes control characters, and raises on a broken pipe, where rich would exit with code 1."""

        @property
        def encoding(self) -> str:
            return "ascii" if ascii_only else super().encoding

        def render(self, *arguments: Any, **options: Any) -> Iterator[Segment]:
            for text, style, control in super().render(*arguments, **options):
                if not control:
                    text = for_encoding(printable_lines(text), self.encoding)
                yield Segment(text, style, control)

        def on_broken_pipe(self) -> None:
            raise BrokenPipeError

    terminal = Terminal(file=out or results(), highlight=False, safe_box=True, emoji=False)
    terminal.width = min(terminal.width, MAX_WIDTH)
    return terminal


def wrap_for_stderr(text: str) -> str:
    """Break lines between words if stderr is a terminal, which would break them anywhere.

    Paths and commands stay whole, so that they can be pasted. In a pipe all lines do, so that they can be searched.
    """
    if not sys.stderr.isatty():
        return text
    width = max(console(sys.stderr).width, _MIN_TEXT_WIDTH)
    return "\n".join(part for line in text.split("\n") for part in _wrap_line(line, width))


def _wrap_line(line: str, width: int) -> Iterator[str]:
    indent = " " * (len(line) - len(line.lstrip(" ")))
    current = ""
    for piece in _UNBREAKABLE.findall(line):
        if current and cell_len(current + piece) > width:
            yield current
            current = indent + piece.lstrip(" ")
        else:
            current += piece
    yield current


def warn(text: str) -> None:
    """Print a warning about the command line on stderr. JSON output repeats it, for programs that read only that."""
    _warnings.append(text)
    typer.echo(wrap_for_stderr(printable(f"warning: {text}")), err=True)


@contextmanager
def printing_one_json_value() -> Iterator[None]:
    """Print only the last value that a block passes to ``print_json``, so that an error can replace a result."""
    global _held_json
    if _held_json is not None:  # one command runs another
        yield
        return
    held: list[tuple[Any, bool]] = []
    _held_json = held
    try:
        yield
    finally:
        _held_json = None
        if held:
            values, ascii_only = held[-1]
            _write_json(values, ascii_only=ascii_only)


def held_json() -> Any:
    """Return the value that ``printing_one_json_value`` would print now; None if there is none."""
    return _held_json[-1][0] if _held_json else None


def print_json(values: Any, *, ascii_only: bool = False) -> None:
    """Print values as JSON, escaping control characters and those that the output's encoding lacks."""
    if _warnings and isinstance(values, dict):
        values = {**values, "warnings": list(_warnings)}
    if _held_json is None:
        _write_json(values, ascii_only=ascii_only)
    else:
        _held_json.append((values, ascii_only))


def _write_json(values: Any, *, ascii_only: bool) -> None:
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
    return has_symbols(console.encoding)


def say(
    console: Console,
    words: str,
    style: str = "",
    *,
    lead: str = "",
    lead_style: str = "",
    column: int = 0,
) -> None:
    """Print wrapped text, indented to ``column``, with the label ``lead`` before its first line.

    A label that reaches ``column`` gets a line of its own.
    """
    lead = for_encoding(printable(lead), console.encoding)
    words = for_encoding(printable_lines(words), console.encoding)
    if lead and (not words or len(lead) >= column):
        console.print(Text(lead, style=lead_style, no_wrap=True, overflow="ellipsis"))
        if not words:
            return
        lead = ""
    room = max(console.width - column, _MIN_TEXT_WIDTH)
    words = SPACE_BEFORE_UNIT.sub(_GLUE, words)
    for number, line in enumerate(textwrap.wrap(words, room, break_on_hyphens=False) or [""]):
        text = Text(no_wrap=True, overflow="ellipsis", end="\n")
        text.append(
            lead.ljust(column) if number == 0 else " " * column, style=lead_style if number == 0 else ""
        )
        text.append(line.replace(_GLUE, " "), style=style)
        console.print(text)
