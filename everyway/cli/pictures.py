"""Saves the files of ``--diagram``, ``--graph``, ``--report`` and ``--as-test``.

The drawing code is imported lazily, because most checks draw nothing.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, cast

import typer

from everyway.answer.answer import answer_of
from everyway.answer.record import CheckRecord
from everyway.explorer import Check, Outcome
from everyway.explorer.control.deadline import AbortedError, run_until
from everyway.invariants.machinery.property import claim_of
from everyway.language import UsageError
from everyway.support.address_space import describe_lack_of_memory
from everyway.support.output_files import write_file, write_python
from everyway.support.printable import printable
from everyway.support.shell import command_line
lazy from everyway.api.views.regression import as_test
lazy from everyway.counterexamples.drawing.converters import require_pdf
lazy from everyway.counterexamples.drawing.render import FORMATS, RUN_FORMATS, checked_suffix

from .options import PictureOptions, without_option
from .terminal import results

if TYPE_CHECKING:
    from everyway.counterexamples.drawing.theme import ThemeName
    from everyway.counterexamples.trace import Trace


NOTHING_TO_DRAW = "nothing to draw: no counterexample was found."
MIN_DRAWING_SECONDS, DRAWING_SHARE, MAX_DRAWING_SHARE = 4.0, 0.05, 2 / 3
"""Drawing gets these seconds plus a share of the time limit, but no more than the maximum share."""


def drawing_seconds(max_seconds: float | None) -> float:
    """Return how much of a time limit is reserved for drawing a counterexample."""
    if max_seconds is None or max_seconds == math.inf:
        return 0
    return min(MIN_DRAWING_SECONDS + DRAWING_SHARE * max_seconds, MAX_DRAWING_SHARE * max_seconds)


def draw_in_time[T](draw: Callable[[], T], must_abort: Callable[[], bool], what: str, limit: str) -> T | None:
    """Draw something, or say that there was no time or memory for it. ``limit`` is the option that sets the time."""
    try:
        return run_until(math.inf, draw, must_abort)
    except AbortedError:
        typer.echo(f"there was no time left to draw the {what}: raise {limit}.", err=True)
    except MemoryError as error:
        typer.echo(f"the {what} could not be drawn: {describe_lack_of_memory(error)}.", err=True)
    return None


def validate_picture_paths(options: PictureOptions) -> None:
    """Check before the search that the requested pictures can be saved.

    Raises ``UsageError`` for an unknown format, or if the converter for the format is missing.
    """
    if not (options.diagram or options.graph):
        return
    for paths, formats in ((options.diagram, RUN_FORMATS), (options.graph, FORMATS)):
        for path in paths:
            if checked_suffix(path, formats) == ".pdf":
                require_pdf()


def validate_page_paths(pages: Sequence[Path]) -> None:
    """Raise ``UsageError`` unless each path of ``--report`` has an HTML suffix."""
    for page in pages:
        if page.suffix.lower() not in (".html", ".htm"):
            raise UsageError(
                f"--report saves an HTML page: call it {page.with_suffix('.html').name}, not {page.name}. "
                "For a picture, use --diagram."
            )


def save_page(report: CheckRecord, pages: Sequence[Path], words: Sequence[str], *, silent: bool) -> None:
    """Save the run page. ``words`` are the command's arguments."""
    from everyway.api.views.run_page import run_page

    save_as_page(lambda command: run_page(report, command=command), pages, words, silent=silent)


def save_as_page(
    made: Callable[[str], str],
    pages: Sequence[Path],
    words: Sequence[str],
    *,
    silent: bool,
    command: str = "check",
) -> None:
    """Save the page that ``made`` returns when called with the command line, minus ``--report``."""
    text = made(command_line(["everyway", command, *without_option(words, "--report")]))
    for page in pages:
        write_file(page, text)
        if not silent:
            typer.echo(printable(f"saved {page}: open it in a browser"), file=results())


def save_test(report: CheckRecord, paths: Sequence[Path], *, silent: bool) -> None:
    """Write the shortest counterexample, or else a stall, as a test."""
    if not paths:
        return
    cases = answer_of(report).cases
    violations = [one for one in cases[:1] if one.verdict.path and one.verdict.outcome is Outcome.VIOLATED]
    case = next(iter([*violations, *(one for one in cases if one.verdict.has_stalled)]), None)
    if case is None:
        reason = "no counterexample was found."
        if any(one.unconfirmed for one in report.verdicts):
            reason = "the run is no proof of a bug. Use assert_holds, which fails until the promise holds."
        typer.echo(f"no test to write: {reason}", err=True)
        return
    for path in paths:
        write_python(path, as_test(report, case.verdict, case.trace, folder=path.parent))
        if not silent:
            line = f"saved {path}: it fails until '{claim_of(case.verdict.property)}' holds"
            typer.echo(printable(line), file=results())


def save_pictures(report: CheckRecord, options: PictureOptions, *, silent: bool) -> None:
    """Save the pictures of the run that stands for a check."""
    if not (options.diagram or options.graph):
        return
    trace = answer_of(report).pictured_run(with_way_out=bool(options.graph))
    for line in save_trace_pictures(report.check, trace, options):
        if not silent:
            typer.echo(printable(line), file=results())


def save_trace_pictures(check: Check, trace: Trace | None, options: PictureOptions) -> list[str]:
    """Save the requested pictures of a check and its run, if it has one; return the lines that announce them."""
    from everyway.counterexamples.drawing.render import save

    theme = cast("ThemeName", options.theme)  # validate_options has checked it
    lines = []
    for path in options.diagram:
        if trace is not None:
            save(trace, path, theme)
            is_known = trace.is_violation and not trace.is_unconfirmed  # the report has its headline
            lines.append(f"saved {path}" if is_known else f"saved {path}: {_describe_run(trace)}")
    if options.diagram and not lines:
        typer.echo(NOTHING_TO_DRAW, err=True)
    for path in options.graph:
        lines += _save_graph(check, trace, path, theme)
    return lines


def _describe_run(trace: Trace) -> str:
    if not trace.is_unconfirmed:
        return trace.headline
    kind = "a run without progress" if trace.stall else "an unconfirmed run"
    kind = "the run of a starved timer" if trace.starves_timer else kind
    return f"{kind} for '{trace.property}'"


def _save_graph(check: Check, trace: Trace | None, path: Path, theme: ThemeName) -> list[str]:
    from everyway.api.views.state_graph import save_state_graph
    from everyway.counterexamples.drawing.stategraph import NotDrawable

    try:
        return [f"saved {path}: {save_state_graph(check, trace, path, theme)}"]
    except NotDrawable as reason:
        typer.echo(printable(f"nothing to draw: there is no counterexample, and {reason}."), err=True)
        return []
