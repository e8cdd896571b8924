"""Saves the files of ``--diagram``, ``--graph``, ``--report`` and ``--as-test``.

The drawing code is imported lazily, because most checks draw nothing.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import typer
from attrs import evolve

from everyway.api.report import Report
from everyway.explorer import Check, Outcome, Statistics
from everyway.invariants.machinery.property import claim_of
from everyway.language import UsageError
from everyway.support.output_files import write_file, write_python
from everyway.support.printable import printable
from everyway.support.shell import command_line

from .options import PictureOptions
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


def validate_picture_paths(options: PictureOptions) -> None:
    """Check before the search that the requested pictures can be saved.

    Raises ``UsageError`` for an unknown format, or if the converter for the format is missing.
    """
    if options.diagram is None and options.graph is None:
        return
    from everyway.counterexamples.drawing.converters import require_pdf
    from everyway.counterexamples.render import FORMATS, RUN_FORMATS, checked_suffix

    for path, formats in ((options.diagram, RUN_FORMATS), (options.graph, FORMATS)):
        if path is not None and checked_suffix(path, formats) == ".pdf":
            require_pdf()


def validate_page_path(page: Path | None) -> None:
    """Raise ``UsageError`` unless the path of ``--report`` has an HTML suffix."""
    if page is not None and page.suffix.lower() not in (".html", ".htm"):
        raise UsageError(
            f"--report saves an HTML page: call it {page.with_suffix('.html').name}, not {page.name}. "
            "For a picture, use --diagram."
        )


def save_page(report: Report, page: Path | None, words: Sequence[str], *, silent: bool) -> None:
    """Save the run page. ``words`` are the command's arguments."""
    if page is None:
        return
    from everyway.reports.run_page import run_page

    save_as_page(lambda command: run_page(report, command=command), page, words, silent=silent)


def save_as_page(
    made: Callable[[str], str], page: Path, words: Sequence[str], *, silent: bool, command: str = "check"
) -> None:
    """Save the page that ``made`` returns when called with the command line, minus ``--report``."""
    asked = [word for word in words if word not in ("--report", str(page), f"--report={page}")]
    write_file(page, made(command_line(["everyway", command, *asked])))
    if not silent:
        typer.echo(printable(f"saved {page}: open it in a browser"), file=results())


def save_test(report: Report, path: Path | None, *, silent: bool) -> None:
    """Write the shortest counterexample as a test."""
    if path is None:
        return
    from everyway.reports.regression import as_test

    verdict = report.shown()
    if verdict is None or verdict.path is None or verdict.outcome is not Outcome.VIOLATED:
        typer.echo("no test to write: no counterexample was found.", err=True)
        return
    write_python(path, as_test(report, verdict, report.trace(verdict), folder=path.parent))
    if not silent:
        typer.echo(
            printable(f"saved {path}: it fails until '{claim_of(verdict.property)}' holds"), file=results()
        )


def save_pictures(report: Report, options: PictureOptions, *, silent: bool) -> None:
    """Save the pictures of the shortest counterexample, or of a witness if nothing is violated."""
    from everyway.api.report import unconfirmed_run_to_draw

    if options.diagram is None and options.graph is None:
        return
    verdict = report.shown()
    trace = None if verdict is None else report.trace(verdict)
    if verdict is not None and trace is not None and trace.is_violation and options.graph is not None:
        trace = evolve(trace, way_out=report.explanation(verdict, trace).last_way_out)
    unconfirmed = unconfirmed_run_to_draw(report)
    for line in save_trace_pictures(report.check, trace, options, report.statistics, unconfirmed=unconfirmed):
        if not silent:
            typer.echo(printable(line), file=results())


def save_trace_pictures(
    check: Check,
    trace: Trace | None,
    options: PictureOptions,
    statistics: Statistics | None = None,
    *,
    unconfirmed: Trace | None = None,
) -> list[str]:
    """Save the requested pictures of a check and its run, if it has one; return the lines that announce them.

    An ``unconfirmed`` run takes the place of the other in the diagram.
    """
    from everyway.counterexamples.render import save

    lines = []
    if options.diagram is not None:
        if unconfirmed is not None:
            save(unconfirmed, options.diagram, _theme(options))
            lines.append(f"saved {options.diagram}: an unconfirmed run for '{unconfirmed.property}'")
        elif trace is None:
            typer.echo(NOTHING_TO_DRAW, err=True)
        else:
            save(trace, options.diagram, _theme(options))
            lines.append(f"saved {options.diagram}: {trace.headline}")
    if options.graph is not None:
        lines += _save_graph(check, trace, options.graph, _theme(options), statistics)
    return lines


def _save_graph(
    check: Check, trace: Trace | None, path: Path, theme: ThemeName, statistics: Statistics | None
) -> list[str]:
    from everyway.counterexamples.drawing.stategraph import NotDrawable
    from everyway.reports.state_graph import save_state_graph

    try:
        return [f"saved {path}: {save_state_graph(check, trace, path, theme, statistics)}"]
    except NotDrawable as reason:
        typer.echo(printable(f"nothing to draw: there is no counterexample, and {reason}."), err=True)
        return []


def _theme(options: PictureOptions) -> Any:
    return options.theme  # validate_options has checked that it names a theme
