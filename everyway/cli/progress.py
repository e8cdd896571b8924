"""A spinner, and the progress of a single search. Both appear on stderr, if that is a terminal.

The spinner has a thread, so a command that forks workers uses ``frontier_progress.py`` instead.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Protocol, TextIO, cast

lazy from rich.status import Status

from everyway.explorer import ProgressCallback, Statistics
from everyway.explorer.control.memory import format_size
from everyway.support.glyphs import has_symbols
from everyway.support.naming import counted, enumerated
from everyway.support.printable import printable

from .summary import print_section
from .terminal import console

ADVICE_SECONDS = 2.0
"""A search that has run this long also shows its bottleneck."""


class ShowStatus(Protocol):
    """Replaces the text beside a spinner."""

    def __call__(self, line: str, /, advice: str = "") -> None:
        """Show a line, cut to the terminal's width, with optional advice below it."""


class _WatchedInput:
    """An input stream that calls a function before it is read. Line editors begin by asking for ``fileno``."""

    def __init__(self, stream: TextIO, before_reading: Callable[[], None]) -> None:
        self._stream = stream
        self._before_reading = before_reading
        self._outputs: set[TextIO] = set()

    def __getattr__(self, name: str) -> object:
        if name in ("fileno", "read", "readline"):
            # ``input()`` only borrows these streams, and CPython crashes if the function replaces and so frees them.
            self._outputs.update((sys.stdout, sys.stderr))
            self._before_reading()
        return getattr(self._stream, name)


@contextmanager
def stopping_for_input(stop_display: Callable[[], None]) -> Iterator[None]:
    """Stop a display when a debugger reads the terminal. It would overwrite the prompt and what the user types."""
    original = sys.stdin
    if original is not None:
        sys.stdin = cast(TextIO, _WatchedInput(original, stop_display))
    try:
        yield
    finally:
        sys.stdin = original


@contextmanager
def spinner(first_line: str, *, is_wanted: bool = True) -> Iterator[ShowStatus | None]:
    """Show a spinner until the context ends. Yield None if it is not wanted or stderr is not a terminal."""
    if not is_wanted or not sys.stderr.isatty():
        yield None
        return
    from rich.console import Console, Group
    from rich.text import Text

    out = Console(stderr=True)
    status = Status(first_line, console=out, spinner="dots" if has_symbols(out.encoding) else "line")
    with status, stopping_for_input(status.stop):

        def show(line: str, advice: str = "") -> None:
            lines = [Text(printable(line), no_wrap=True, overflow="ellipsis")]
            if advice:
                lines.append(Text(printable(advice), style="dim"))
            status.update(Group(*lines))

        yield show


@contextmanager
def progress(is_wanted: bool = True) -> Iterator[ProgressCallback | None]:
    """Yield a progress callback, or None if progress is not wanted or stderr is not a terminal."""
    with spinner("searching", is_wanted=is_wanted) as show:
        yield None if show is None else partial(_show_search, show)


def print_note(text: str) -> None:
    """Say on stderr what a running search has found."""
    out = console(sys.stderr)
    with out.capture() as captured:
        print_section(out, "so far", [text], "yellow")
    # A live display replaces sys.stderr by a proxy that prints above it. A console would bypass that proxy.
    print(captured.get(), end="", file=sys.stderr, flush=True)


def print_violated(names: Sequence[str]) -> None:
    """Say which promises a search that goes on has found violated."""
    print_note(f"violated: {enumerated(list(names))}. The search goes on; Ctrl-C shows the run now")


def _show_search(show: ShowStatus, statistics: Statistics, frontier: int) -> None:
    rate = statistics.states / statistics.seconds if statistics.seconds else 0.0
    counts = f"{counted(statistics.states, 'state')} · {counted(statistics.transitions, 'transition')}"
    # Only the queue's length is known, not how many more states it leads to.
    where = f"depth {statistics.depth:,} · {frontier:,} queued · {rate:,.0f}/s"
    if statistics.engine == "diagrams":
        counts, where = f"at least {counted(statistics.states, 'state')}", "decision diagrams"
    if statistics.memory:
        where += f" · {format_size(statistics.memory)}"
    show(f"{counts} · {where}", advice=_advice(statistics))


def _advice(statistics: Statistics) -> str:
    if statistics.seconds < ADVICE_SECONDS:
        return ""
    return str(statistics.bottleneck or "")
