"""The command ``everyway history``: checks a recorded history for linearizability or sequential consistency."""

from pathlib import Path
from typing import Annotated, Any

import typer
from attrs import evolve
from rich.console import Console

from everyway.api.views.captions import MARKS
from everyway.cli.command import command
from everyway.cli.options import FormatOptions, ThemeOption, option
from everyway.cli.pictures import NOTHING_TO_DRAW
from everyway.cli.summary import STYLES
from everyway.cli.terminal import console, print_json, say
from everyway.counterexamples.drawing.converters import svg_to_png
from everyway.counterexamples.drawing.timeline import timeline_lines, timeline_svg
from everyway.explorer import Outcome
from everyway.language import UsageError
from everyway.recorded.histories.check import HistoryReport, check_history
from everyway.recorded.histories.edn import read_value
from everyway.recorded.histories.operations import read_history
from everyway.recorded.histories.specifications import OBJECTS
from everyway.recorded.logs.memory import refusing_large_input
from everyway.recorded.logs.sources import read_sources
from everyway.recorded.reports.history import (
    exit_code,
    headline,
    history_as_json,
    intervals,
    omissions,
    reason,
    summary,
)
from everyway.support.errors import did_you_mean
from everyway.support.glyphs import for_encoding
from everyway.support.output_files import write_file

DEFAULT_MAX_SECONDS = 60.0


@command(
    "history",
    examples=[
        "everyway history history.edn --object cas-register",
        "everyway history jepsen.log --object queue --diagram timeline.svg",
        "everyway history history.json --object key-value --sequential",
    ],
    notes=["Exit codes: 0 consistent, 1 violated, 2 bad input, 3 undecided (time limit), 130 interrupted."],
)
def history(
    *,
    file: Annotated[
        str, typer.Argument(metavar="FILE", help="EDN, JSON or a text log; - is standard input.")
    ],
    object_name: Annotated[
        str, typer.Option("--object", metavar="NAME", help=f"Required. One of {', '.join(OBJECTS)}.")
    ] = "",
    sequential: Annotated[
        bool, typer.Option("--sequential", help="Check sequential consistency instead of linearizability.")
    ] = False,
    initial: Annotated[str, typer.Option(metavar="EDN", help="The initial value of a register.")] = "nil",
    keys: Annotated[
        bool | None,
        typer.Option(
            "--keys/--no-keys", help="Whether values are pairs of key and value. Detected by default."
        ),
    ] = None,
    nil_matches_any: Annotated[
        bool, typer.Option("--nil-matches-any", help="Let a read of nil match any value, as Knossos does.")
    ] = False,
    max_seconds: Annotated[
        float, typer.Option(help="Time limit of the search, e.g. 90 or 5min.")
    ] = DEFAULT_MAX_SECONDS,
    diagram: Annotated[list[Path], option("Save the timeline of a violation as .svg or .png.", "FILE")] = [],  # noqa: B006
    theme: ThemeOption = "light",
    output: FormatOptions,
) -> int:
    """Check a Jepsen or Maelstrom history for linearizability.

    A violation is shown as a timeline of the operations around the first one that no order explains.
    """
    object_name = object_name.lower()
    if object_name not in OBJECTS:
        raise UsageError(f"--object must be one of {', '.join(OBJECTS)}.{did_you_mean(object_name, OBJECTS)}")
    for path in diagram:
        if path.suffix.lower() not in (".svg", ".png"):
            raise UsageError(f"cannot draw {path.name}: a timeline is saved as .svg or .png.")
    initial_value = _parse_initial(initial)
    with refusing_large_input("the history", "Check each key separately, or only the start of the history."):
        report = check_history(
            read_history(*_read_file(file), object_name, keys),
            sequential=sequential,
            initial=initial_value,
            nil_matches_any=nil_matches_any,
            max_seconds=max_seconds,
        )
    if not output.json:
        _print(report, console(ascii_only=output.ascii))
    for path in diagram:
        message = _save_timeline(report, path, theme)
        if not output.json:
            say(console(), message)
    if output.json:
        print_json(history_as_json(report), ascii_only=output.ascii)
    return exit_code(report)


def _read_file(file: str) -> tuple[str, str]:
    if Path(file).is_dir():
        raise UsageError(f"{file} is a folder. Name one history, such as {Path(file) / 'history.edn'}.")
    try:
        return next(read_sources([file]))
    except OSError as error:
        raise UsageError(f"cannot read {file}: {error.strerror or error}.") from None


def _parse_initial(text: str) -> Any:
    try:
        value, end = read_value(text)
    except ValueError:
        value, end = None, 0
    if not end or text[end:].strip():
        raise UsageError(f"--initial needs one EDN value, such as 0, nil or '\"text\"', not '{text}'.")
    return value


def _print(report: HistoryReport, out: Console) -> None:
    mark = MARKS[report.outcome]
    say(out, f"{report.history.file} as a {report.history.object_name}", "bold")
    say(out, summary(report), "dim")
    for notice in report.history.notices:
        say(out, f"notice: {notice}", "yellow")
    out.print()
    say(out, f"{mark} {headline(report)}", STYLES[report.outcome])
    if report.outcome is Outcome.VIOLATED:
        _print_violation(report, out)
    for notice in report.notices:
        out.print()
        say(out, f"notice: {notice}", "yellow")


def _print_violation(report: HistoryReport, out: Console) -> None:
    say(out, reason(report) or "")
    out.print()
    rows = [
        evolve(
            row, label=for_encoding(row.label, out.encoding), process=for_encoding(row.process, out.encoding)
        )
        for row in intervals(report)
    ]
    styles = ["dim", *("bold red" if row.is_unexplained else "" for row in rows)]
    for line, style in zip(timeline_lines(rows, out.width), styles, strict=True):
        out.print(line, style=style, markup=False, no_wrap=True, overflow="crop")
    if note := omissions(report):
        say(out, note, "dim")


def _save_timeline(report: HistoryReport, path: Path, theme: Any) -> str:
    """Save the timeline of a violation, and return a message for the user."""
    if report.outcome is not Outcome.VIOLATED:
        return NOTHING_TO_DRAW
    is_png = path.suffix.lower() == ".png"
    subject = f"{Path(report.history.file).name} as a {report.history.object_name}"
    sentence = f"{reason(report)} {omissions(report)}".strip()
    svg = timeline_svg(intervals(report), headline(report), subject, sentence, theme)
    write_file(path, svg_to_png(svg) if is_png else svg)
    return f"saved {path}"
