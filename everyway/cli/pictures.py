"""Saves the files of ``--diagram``, ``--graph``, ``--report`` and ``--as-test``.

The drawing code is imported lazily, because most checks draw nothing.
"""

from __future__ import annotations

import math
import shlex
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import typer
from attrs import evolve

from everyway.api.report import Report
from everyway.explorer import Check, Outcome, Verdict
from everyway.language import UsageError
from everyway.support.output_files import write_file, write_python
from everyway.support.printable import printable

from .options import PictureOptions
from .terminal import results

if TYPE_CHECKING:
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
    paths = [path for path in (options.diagram, options.graph) if path is not None]
    if paths:
        from everyway.counterexamples.drawing.converters import require_pdf
        from everyway.counterexamples.render import checked_suffix

        if ".pdf" in [checked_suffix(path) for path in paths]:
            require_pdf()


def validate_page_path(page: Path | None) -> None:
    """Raise ``UsageError`` unless the path of ``--report`` has an HTML suffix."""
    if page is not None and page.suffix.lower() not in (".html", ".htm"):
        raise UsageError(
            f"--report saves an HTML page: call it {page.with_suffix('.html').name}, not {page.name}."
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
    write_file(page, made(shlex.join(["everyway", command, *asked])))
    if not silent:
        typer.echo(printable(f"saved {page}: open it in a browser"), file=results())


def save_test(report: Report, path: Path | None, *, silent: bool) -> None:
    """Write the shortest counterexample as a test."""
    if path is None:
        return
    from everyway.reports.regression import as_test

    verdict = report.shown()
    if verdict is None or verdict.outcome is not Outcome.VIOLATED:
        typer.echo("no test to write: no counterexample was found.", err=True)
        return
    write_python(path, as_test(report, verdict, report.trace(verdict), folder=path.parent))
    if not silent:
        typer.echo(printable(f"saved {path}: it fails until '{verdict.property.name}' holds"), file=results())


def save_pictures(report: Report, options: PictureOptions, *, silent: bool) -> None:
    """Save the pictures of the shortest counterexample, or of a witness if nothing is violated."""
    if options.diagram is None and options.graph is None:
        return
    verdict = report.shown()
    if verdict is None:
        typer.echo(NOTHING_TO_DRAW, err=True)
        return
    trace = report.trace(verdict)
    if trace.is_violation and options.diagram is not None and report.check.timing is None:
        trace = evolve(trace, way_out=report.explanation(verdict, trace).last_way_out)
    for line in save_trace_pictures(report.check, verdict, trace, options):
        if not silent:
            typer.echo(printable(line), file=results())


def save_trace_pictures(check: Check, verdict: Verdict, trace: Trace, options: PictureOptions) -> list[str]:
    """Save the requested pictures of one run; return the lines that announce them."""
    from everyway.counterexamples.drawing.stategraph import around, parts_with_network, save_graph
    from everyway.counterexamples.render import save
    from everyway.counterexamples.story import told
    from everyway.explorer.timed.run_neighbours import RunNeighbours

    system = check.system
    if options.diagram is not None:
        save(trace, options.diagram, _theme(options))
    if options.graph is not None:
        path = list(zip([None, *(step.action for step in trace.steps)], trace.states, strict=True))
        title = f"{trace.headline}: {trace.subject}" + (f" · {verdict.why}" if verdict.why else "")
        allowed: Any = system if check.timing is None else RunNeighbours(system, check.timing, path)
        picture = around(
            allowed,
            path,
            parts_with_network,
            lambda action: told(action, system),
            title=title,
            trapped=verdict.trapped,
            is_violation=trace.is_violation and trace.loop is None,
            loop=trace.loop,
        )
        save_graph(picture, options.graph, _theme(options))
    return [
        f"saved {path}: {trace.headline}" for path in (options.diagram, options.graph) if path is not None
    ]


def _theme(options: PictureOptions) -> Any:
    return options.theme  # validate_options has checked that it names a theme
