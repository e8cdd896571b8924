"""Prints the report of a check in the terminal."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING

from everyway.api.report import Report
from everyway.explorer import Outcome
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.vacuity import Unused
from everyway.language import System
from everyway.language.time.timing import Bounds
from everyway.reports.check_json import as_json
from everyway.reports.wording import (
    describe_action,
    describe_conditions,
    describe_coverage,
    describe_statistics,
    describe_verdict,
    subject,
    violations,
)
from everyway.support.naming import counted, truncate
from everyway.support.printable import printable

from .options import ReportOptions
from .terminal import TO_ASCII, console, print_json, say, supports_unicode

if TYPE_CHECKING:
    from rich.console import Console

    from everyway.counterexamples.explanation import Explanation
    from everyway.counterexamples.trace import Trace

MARKS = {Outcome.HOLDS: "✓", Outcome.VIOLATED: "✗", Outcome.UNKNOWN: "?"}
ASCII_MARKS = {Outcome.HOLDS: "+", Outcome.VIOLATED: "x", Outcome.UNKNOWN: "?"}
STYLES = {Outcome.HOLDS: "green", Outcome.VIOLATED: "bold red", Outcome.UNKNOWN: "yellow"}
COLUMN = 10
"""The column at which text starts after labels such as "visited" and "notice"."""
LINES_AFTER_REPORT = 3
"""Screen lines reserved for the prompt and for messages about saved files."""
Sections = dict[str, Iterable[str]]
"""The lines of each section, by label."""


def print_report(
    report: Report,
    options: ReportOptions,
    model: Sequence[str] = (),
    sections: Sections | None = None,
    *,
    is_hint_wanted: bool = False,
) -> None:
    """Print a report: the verdicts, the counterexamples, how much was visited and covered, and what never happened.

    Args:
        report: the report.
        options: the output options.
        model: the arguments to repeat in suggested commands.
        sections: the sections below the verdicts, in place of the usual "visited" and "covered".
        is_hint_wanted: whether to say how to save a picture of a counterexample.
    """
    if options.brief:
        from everyway.reports.brief_json import report_in_brief

        print_json(report_in_brief(report, model), ascii_only=options.ascii)
        return
    if options.json:
        print_json(as_json(report), ascii_only=options.ascii)
        return
    out = console(ascii_only=options.ascii)
    out.record = out.is_terminal
    say(out, subject(report.system), "bold")
    if isinstance(report.system, System):
        system = report.system
        for line in (f"{system.fault_bounds}; {system.network_conditions}", system.timeouts.description):
            say(out, line, "dim")
        if report.check.timing:
            say(out, Bounds(report.system, report.check.timing).describe(), "dim")
    if report.check.fairness:
        say(out, report.check.fairness, "dim")
    out.print()
    _take_line_count(out)
    _print_verdicts(report, out)
    _print_caveats(report, out)
    if not options.quiet:
        _print_traces(report, out)
        if is_hint_wanted and violations(report):
            print_picture_hint(out)
    out.print()
    sections = sections or {"visited": describe_statistics(report), "covered": describe_coverage(report)}
    never_happened = [one for one in report.findings if not one.is_assumption]
    if report.is_complete:
        sections = sections | {"unused": [one.text for one in never_happened if isinstance(one, Unused)]}
        never_happened = list(report.notices)
    for lead, lines in sections.items():
        print_section(out, lead, lines)
    lead = "notice" if report.is_complete or report.stopped_by == StopReason.AUDIT else "so far"
    print_section(out, lead, [one.text for one in never_happened], "yellow")
    if options.verbose:
        _print_action_counts(report, out)
    if _take_line_count(out) > out.height - LINES_AFTER_REPORT:  # the verdicts have scrolled off the screen
        out.print()
        _print_verdicts(report, out)
        _print_caveats(report, out, "above")


def mark_of(console: Console, outcome: Outcome) -> str:
    """Return the symbol for an outcome that a console can show."""
    return (MARKS if supports_unicode(console) else ASCII_MARKS)[outcome]


def print_run(console: Console, trace: Trace, explanation: Explanation | None = None) -> None:
    """Print the diagram of a run."""
    from everyway.counterexamples.terminal import to_terminal

    console.print(
        to_terminal(
            trace,
            ascii_only=not supports_unicode(console),
            explanation=explanation,
            encoding=console.encoding,
        )
    )


def print_picture_hint(console: Console, ascii_only: bool = False) -> None:
    """Print the options that save the counterexample above."""
    console.print()
    words = "save it with --diagram run.png, or explore it with --report run.html"
    print_section(console, "picture", [words], "dim", ascii_only=ascii_only)


def _for_console(console: Console, text: str) -> str:
    return printable(text if supports_unicode(console) else text.translate(TO_ASCII))


def _take_line_count(out: Console) -> int:
    """Return how many lines a terminal has received since the last call; 0 if the output is no terminal."""
    return out.export_text().count("\n") if out.record else 0


def print_section(
    console: Console, lead: str, lines: Iterable[str], style: str = "", *, ascii_only: bool = False
) -> None:
    """Print lines in a column, with a label before the first."""
    for number, line in enumerate(lines):
        head = "" if number else lead
        say(console, line, style, lead=head, lead_style="dim", column=COLUMN, ascii_only=ascii_only)


def _print_caveats(report: Report, console: Console, notices_at: str = "below") -> None:
    """Print the assumptions of the verdicts, and whether a strict check failed."""
    if report.assumptions or report.fails_on_notices:
        console.print()
    texts = [finding.text for finding in report.assumptions]
    print_section(console, "assumes", texts, "yellow")
    if report.fails_on_notices:
        text = f"the check fails because of {counted(len(report.notices), 'notice')} {notices_at}"
        print_section(console, "strict", [text], "bold red")


def _print_verdicts(report: Report, console: Console) -> None:
    from rich.text import Text

    if not report.verdicts:
        say(console, "The model promises nothing, so there was nothing to decide.", "yellow")
    width = max((len(printable(verdict.property.name)) for verdict in report.verdicts), default=0)
    width = min(width, console.width // 2)
    room = max(console.width - width - 5, 20)
    bounds = _for_console(console, describe_conditions(report, room))
    for verdict in report.verdicts:
        words = _for_console(console, describe_verdict(report, verdict))
        style = STYLES[verdict.outcome]
        name = _for_console(console, truncate(printable(verdict.property.name), width))
        lines = textwrap.wrap(words, room, break_on_hyphens=False)
        for number, line in enumerate(lines):
            text = Text(no_wrap=True, overflow="ellipsis")
            if number == 0:
                text.append(f" {mark_of(console, verdict.outcome)} ", style=style)
                text.append(f"{name:<{width}}  ", style="" if verdict.outcome is Outcome.HOLDS else "bold")
            else:
                text.append(" " * (width + 5))
            text.append(line, style=style)
            if bounds and verdict.outcome is Outcome.HOLDS and verdict.path is None:
                text.append(bounds, style="dim")
            console.print(text)


def _print_traces(report: Report, console: Console) -> None:
    for verdict, names in violations(report):
        console.print()
        console.rule(style="dim", characters="─" if supports_unicode(console) else "-")
        trace = report.trace(verdict)
        print_run(console, trace, report.explanation(verdict, trace))
        if len(names) > 1:
            words = f"The same schedule breaks: {', '.join(names)}."
            say(console, words, "dim", column=2)


def _print_action_counts(report: Report, console: Console) -> None:
    from rich.table import Table
    from rich.text import Text

    table = Table(box=None, padding=(0, 2, 0, 0), header_style="dim", pad_edge=False)
    for heading, side in (("times", "right"), ("node", "left"), ("step", "left")):
        table.add_column(heading, justify=side)  # type: ignore[arg-type]
    for action, times in sorted(
        report.statistics.action_counts.items(), key=lambda item: (-item[1], str(item[0]))
    ):
        words = _for_console(console, describe_action(action))
        table.add_row(f"{times:,}", Text(printable(action.node or "")), Text(words))
    console.print()
    say(console, "how often each kind of step was taken, over all transitions", "dim")
    console.print(table)
    if isinstance(report.system, System):
        calls = counted(report.system.handler_calls, "distinct input")
        say(console, f"handlers ran on {calls}; all other results came from the cache", "dim")
    _print_values(report, console)


def _print_values(report: Report, console: Console) -> None:
    """Print the number of distinct values of each part of the state. Their product bounds the state space."""
    from rich.table import Table
    from rich.text import Text

    values = {name: count for name, count in report.statistics.values.items() if count > 1}
    if not values:
        return
    table = Table(box=None, padding=(0, 2, 0, 0), header_style="dim", pad_edge=False)
    table.add_column("values", justify="right")
    table.add_column("part of the state")
    for name, count in sorted(values.items(), key=lambda item: -item[1]):
        table.add_row(f"{count:,}", Text(_for_console(console, name)))
    console.print()
    say(console, "how many distinct values each part of the state took", "dim")
    console.print(table)
