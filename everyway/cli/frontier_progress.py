"""Live output of the automatic search on a terminal: the results so far, and a status line. A pipe gets nothing."""

from __future__ import annotations

import math
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from attrs import evolve
lazy from rich.console import Console, Group
lazy from rich.live import Live
lazy from rich.spinner import Spinner
lazy from rich.text import Text

from everyway.support.glyphs import with_ascii_symbols
from everyway.support.naming import counted
from everyway.support.printable import printable

from .progress import stopping_for_input
from .terminal import console, supports_unicode

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Frontier
    from everyway.explorer.automatic.frontier.results.progress import Progress

TABLE_SECONDS = 0.25
"""The minimum interval between updates of the table, after its first results."""
STATUS_SECONDS = 0.08
"""The minimum interval between updates of the status line."""
FIRST_RESULTS = 3
"""This many results are shown without delay."""


class SearchProgress:
    """Shows the table of promises while it fills in. Without a ``live`` display it does nothing."""

    def __init__(self, live: Live | None = None, *, ascii_only: bool = False) -> None:
        self._live, self._ascii_only = live, ascii_only
        self._table: list[Text] = []
        self._shows_scope = self._shows_table = True
        self._checks, self._updated, self._shown = -1, -math.inf, -math.inf
        if live is not None:
            self._spinner = Spinner("line" if ascii_only else "dots", style="green")

    @property
    def is_visible(self) -> bool:
        """Whether there is a display."""
        return self._live is not None

    def hide_table(self) -> None:
        """Show only the status line from now on, because the table has been printed."""
        self._shows_table, self._table = False, []

    def show_search(self, search: Progress, *, command_has_quick: bool = True) -> None:
        """The progress callback of a search, or of several in turn."""
        if self._live is None:
            return
        if search.seconds < self._shown:  # the next search has begun
            self._checks = -1
            self._updated = self._shown = -math.inf
        is_due = search.checks <= FIRST_RESULTS or search.seconds >= self._updated + TABLE_SECONDS
        if is_due and self._shows_table and search.checks != self._checks:
            self._checks, self._updated = search.checks, search.seconds
            self._set_table(search.preview())
        elif search.seconds < self._shown + STATUS_SECONDS:
            return
        self._shown = search.seconds
        self._show(describe_progress(search, command_has_quick=command_has_quick))

    def show_status(self, status: str) -> None:
        """Replace the status line."""
        if self._live is not None:
            self._show(status)

    def show_stage(self, stage: str, frontier: Frontier) -> None:
        """Show what is being done after the search."""
        if self._live is not None:
            self._set_table(evolve(frontier, ended_by=None))  # like a preview, so that nothing is replayed
            self._show(stage)

    @contextmanager
    def printing_opening(self) -> Iterator[None]:
        """Erase the display while the block prints the beginning of the report, and continue below that."""
        if self._live is None:
            yield
            return
        self._shows_scope, self._checks, self._updated = False, -1, -math.inf
        self._live.update("", refresh=True)  # after a restart it erases as many lines as it had last
        self._live.stop()
        yield
        self._live.start()

    def _set_table(self, frontier: Frontier) -> None:
        from .frontier_summary import summarize_standings
        from .summary import print_body

        if not self._shows_table:
            return
        out = console(sys.stderr, ascii_only=self._ascii_only)
        with out.capture() as captured:
            summary = summarize_standings(frontier, out)
            print_body(summary if self._shows_scope else evolve(summary, scope=()), out)
        self._table = list(Text.from_ansi(captured.get().rstrip("\n")).split())

    def _show(self, status: str) -> None:
        assert self._live is not None
        status = printable(with_ascii_symbols(status) if self._ascii_only else status)
        text = Text(status, style="dim")
        # Leave room for the spinner and for the echo of Ctrl-C, which must not wrap the line.
        text.truncate(self._live.console.width - 6, overflow="crop")
        self._spinner.update(text=text)
        # A display that is taller than the terminal could not be erased.
        table = self._table[: max(0, self._live.console.height - 3)]
        self._live.update(Group(*table, Text(), self._spinner), refresh=True)


def describe_progress(search: Progress, *, command_has_quick: bool = True) -> str:
    """Return the time and the stage of a search."""
    has_deadline = search.within < math.inf
    clock = (
        f"{max(0, search.within - search.seconds):.0f} s left" if has_deadline else f"{search.seconds:.0f} s"
    )
    if search.looks_for:
        may_add_quick = command_has_quick and not search.is_quick
        ways = "Ctrl-C or --quick" if may_add_quick else "Ctrl-C"
        return f"{clock} · looking for {search.looks_for} · {ways} skips this"
    return " · ".join([clock, search.stage, counted(search.checks, "check"), "Ctrl-C reports now"])


def describe_next_step(search: Progress) -> str:
    """Return what a search looks for after its table, for output that has no status line."""
    if search.is_quick:
        return f"Now looking for {search.looks_for} ..."
    raisable = [axis for axis in search.axes if axis.is_parameter and axis.usual < axis.highest]
    has_sizes = any(type(axis.value(axis.usual)) is int for axis in raisable)
    places = "in mixed faults and larger sizes" if has_sizes else "under mixed faults"
    return f"Now looking for bugs {places} (--quick skips this) ..."


@contextmanager
def search_progress(*, is_wanted: bool, ascii_only: bool) -> Iterator[SearchProgress]:
    """Yield the display of a search, which is erased at the end."""
    if not is_wanted or not sys.stderr.isatty():
        yield SearchProgress()
        return
    out = Console(file=sys.stderr)
    # Without a refresh thread, the workers are forked from a process with one thread.
    with Live(console=out, transient=True, auto_refresh=False) as live, stopping_for_input(live.stop):
        yield SearchProgress(live, ascii_only=ascii_only or not supports_unicode(out))
