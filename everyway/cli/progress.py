"""Shows the progress of a search on stderr, if that is a terminal."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from everyway.explorer import ProgressCallback, Statistics
from everyway.support.naming import counted
from everyway.support.printable import printable

ADVICE_SECONDS = 2.0
"""A search that has run this long also shows its bottleneck."""


@contextmanager
def progress(is_wanted: bool = True) -> Iterator[ProgressCallback | None]:
    """Yield a progress callback, or None if progress is not wanted or stderr is not a terminal."""
    if not is_wanted or not sys.stderr.isatty():
        yield None
        return
    from rich.console import Console, Group
    from rich.status import Status
    from rich.text import Text

    from everyway.explorer.control.memory import format_size

    console = Console(stderr=True)
    with Status("searching", console=console) as status:

        def show(statistics: Statistics, frontier: int) -> None:
            rate = statistics.states / statistics.seconds if statistics.seconds else 0.0
            counts = (
                f"{counted(statistics.states, 'state')} · {counted(statistics.transitions, 'transition')}"
            )
            # Only the queue's length is known, not how many more states it leads to.
            where = f"depth {statistics.depth:,} · {frontier:,} queued · {rate:,.0f}/s"
            if statistics.engine == "diagrams":
                counts, where = f"at least {counted(statistics.states, 'state')}", "decision diagrams"
            if statistics.memory:
                where += f" · {format_size(statistics.memory)}"
            lines = [Text(f"{counts} · {where}", no_wrap=True, overflow="ellipsis")]
            if statistics.bottleneck and statistics.seconds >= ADVICE_SECONDS:
                lines.append(Text(printable(str(statistics.bottleneck)), style="dim"))
            status.update(Group(*lines))

        yield show
