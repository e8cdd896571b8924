"""The report of a check, as a person reads it in a terminal."""

from __future__ import annotations

import textwrap
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.check import Report
from everyway.explorer import CountedAction, Outcome, Path, Verdict
from everyway.explorer.memory import format_size
from everyway.explorer.searching import RAN_OUT
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.vacuity import Unused
from everyway.invariants.property import PropertyKind
from everyway.language import Kind, System
from everyway.language.naming import hyphenated, spaced
from everyway.language.printable import printable
from everyway.language.timing import Bounds
from everyway.reports.check_json import as_json

from .options import ReportOptions
from .terminal import PLAIN, can_show_all, console, print_json, say

if TYPE_CHECKING:
    from rich.console import Console

MARKS = {Outcome.HOLDS: "✓", Outcome.VIOLATED: "✗", Outcome.UNKNOWN: "?"}
ASCII_MARKS = {Outcome.HOLDS: "+", Outcome.VIOLATED: "x", Outcome.UNKNOWN: "?"}
STYLES = {Outcome.HOLDS: "green", Outcome.VIOLATED: "bold red", Outcome.UNKNOWN: "yellow"}
MANY_STATES = 10_000
"""Of so many states it is told how much memory they took."""
COLUMN = 10
"""Where the words stand beside "visited", "covered" and "notice"."""
Sections = dict[str, Iterable[str]]
"""Lines, each section below a word such as "visited"."""


def print_report(
    report: Report, options: ReportOptions, model: Sequence[str] = (), sections: Sections | None = None
) -> None:
    """Print a report: the verdicts, the counterexamples, how much was visited and covered, and what never happened.

    Args:
        report: the report.
        options: how to print it.
        model: the words that name the model on the command line.
        sections: what stands below the verdicts, if that is not what it is for a check.
    """
    if options.brief:
        from everyway.reports.brief_json import report_in_brief

        print_json(report_in_brief(report, model), ascii_only=options.ascii)
        return
    if options.json:
        print_json(as_json(report), ascii_only=options.ascii)
        return
    out = console()
    ascii_only = options.ascii or not can_show_all(out)
    say(out, subject(report.system), "bold", ascii_only=ascii_only)
    if isinstance(report.system, System):
        say(out, report.system.bounds, "dim", ascii_only=ascii_only)
        if report.check.timing:
            say(out, Bounds(report.system, report.check.timing).describe(), "dim", ascii_only=ascii_only)
    if report.check.fairness:
        say(out, report.check.fairness, "dim", ascii_only=ascii_only)
    out.print()
    _print_verdicts(report, out, ascii_only)
    _print_caveats(report, out, ascii_only)
    if not options.quiet:
        _print_traces(report, out, ascii_only)
    out.print()
    sections = sections or {"visited": _visited(report), "covered": _coverage(report)}
    never_happened = [one for one in report.findings if not one.is_assumption]
    if report.is_complete:
        sections = sections | {"unused": [one.text for one in never_happened if isinstance(one, Unused)]}
        never_happened = list(report.notices)
    for lead, lines in sections.items():
        print_section(out, lead, lines, ascii_only=ascii_only)
    lead = "notice" if report.is_complete else "so far"
    print_section(out, lead, [one.text for one in never_happened], "yellow", ascii_only=ascii_only)
    if options.verbose:
        _print_action_counts(report, out, ascii_only)


def print_section(
    console: Console, lead: str, lines: Iterable[str], style: str = "", *, ascii_only: bool
) -> None:
    """Print lines in a column, with a label before the first."""
    for number, line in enumerate(lines):
        head = "" if number else lead
        say(console, line, style, lead=head, lead_style="dim", column=COLUMN, ascii_only=ascii_only)


def _print_caveats(report: Report, console: Console, ascii_only: bool) -> None:
    """Print what belongs next to the verdicts: their assumptions, and that a strict check has failed."""
    if report.assumptions or report.fails_on_notices:
        console.print()
    texts = [finding.text for finding in report.assumptions]
    print_section(console, "assumes", texts, "yellow", ascii_only=ascii_only)
    if report.fails_on_notices:
        text = f"the check fails because of {counted(len(report.notices), 'notice')} below"
        print_section(console, "strict", [text], "bold red", ascii_only=ascii_only)


def subject(system: Any) -> str:
    """Return what was checked: the protocol with its parameters, or a plain system's own words, else its class."""
    kind = type(system)
    has_words = any("__str__" in vars(base) or "__repr__" in vars(base) for base in kind.__mro__[:-1])
    return str(system) if has_words else kind.__name__


def describe_verdict(report: Report, verdict: Verdict) -> str:
    """Return a verdict in words, e.g. "holds in all 360 states"."""
    states = counted(report.statistics.states, "zone" if report.check.timing else "state")
    if verdict.outcome is Outcome.UNKNOWN:
        return f"unknown: {verdict.why}"
    steps = "" if verdict.length is None else counted(verdict.length, "step")
    if verdict.property.kind is PropertyKind.POSSIBLE:
        if verdict.outcome is Outcome.HOLDS:
            return f"possible: reached in {steps}" if verdict.length else "possible: true from the start"
        return f"never reached in all {states}"
    if verdict.property.kind is PropertyKind.TEMPORAL:
        return _describe_over_time(verdict, states)
    if verdict.outcome is Outcome.HOLDS:
        return f"holds in all {states}"
    reason = f": {verdict.broken.reason}" if verdict.broken is not None and verdict.broken.reason else ""
    return f"violated in {steps}{reason}" if verdict.length else f"violated from the start{reason}"


def _describe_over_time(verdict: Verdict, states: str) -> str:
    """Return a verdict on a promise over time in words."""
    if verdict.outcome is Outcome.HOLDS:
        return f"holds on all fair runs through {states}"
    length, loop = verdict.length or 0, verdict.loop or 0
    after = f"after {counted(loop, 'step')} " if loop else ""
    if loop == length:
        return f"violated: {after or 'at once '}the run ends"
    return (
        f"violated: {after}{counted(length - loop, 'step')} repeat{'' if length - loop > 1 else 's'} for ever"
    )


def violations(report: Report) -> list[tuple[Verdict, list[str]]]:
    """Return the violations to draw, shortest first; those with the same schedule together with all their names."""
    by_path: dict[Path, tuple[Verdict, list[str]]] = {}
    for verdict in report.verdicts:
        if verdict.outcome is Outcome.VIOLATED and verdict.path is not None:
            by_path.setdefault(verdict.path, (verdict, []))[1].append(verdict.property.name)
    return sorted(by_path.values(), key=lambda drawn: drawn[0].length or 0)


def _print_verdicts(report: Report, console: Console, ascii_only: bool) -> None:
    from rich.text import Text

    if not report.verdicts:
        say(console, "It promises nothing, so there was nothing to decide.", "yellow")
    width = max((len(printable(verdict.property.name)) for verdict in report.verdicts), default=0)
    width = min(width, console.width // 2)
    room = max(console.width - width - 5, 20)
    marks = ASCII_MARKS if ascii_only else MARKS
    bounds = _conditions(report, room)
    for verdict in report.verdicts:
        words, name = printable(describe_verdict(report, verdict)), printable(verdict.property.name)
        style = STYLES[verdict.outcome]
        if len(name) > width:
            name = f"{name[: width - 1]}…"
        if ascii_only:
            words, name = words.translate(PLAIN), name.translate(PLAIN)
        lines = textwrap.wrap(words, room, break_on_hyphens=False)
        for number, line in enumerate(lines):
            text = Text(no_wrap=True, overflow="ellipsis")
            if number == 0:
                text.append(f" {marks[verdict.outcome]} ", style=style)
                text.append(f"{name:<{width}}  ", style="" if verdict.outcome is Outcome.HOLDS else "bold")
            else:
                text.append(" " * (width + 5))
            text.append(line, style=style)
            if bounds and verdict.outcome is Outcome.HOLDS and verdict.path is None:
                text.append(bounds.translate(PLAIN) if ascii_only else bounds, style="dim")
            console.print(text)


def _conditions(report: Report, room: int) -> str:
    """Return the faults and timeouts under which a promise holds, to stand behind "holds in all ... states".

    Nothing where they do not fit; they stand above the verdicts in any case.
    """
    if not isinstance(report.system, System):
        return ""
    conditions, _, _ = report.system.bounds.rpartition(", ")  # the network is no bound
    if report.check.timing:
        conditions = f"{conditions}, {report.check.timing}"
    held = [
        describe_verdict(report, v) for v in report.verdicts if v.outcome is Outcome.HOLDS and v.path is None
    ]
    longest = max(map(len, held), default=0) + len(f" ({conditions})")
    return f" ({conditions})" if longest <= room else ""


def _print_traces(report: Report, console: Console, ascii_only: bool) -> None:
    for verdict, names in violations(report):
        from everyway.counterexamples.terminal import to_terminal

        console.print()
        console.rule(style="dim", characters="-" if ascii_only else "─")
        trace = report.trace(verdict)
        explanation = report.explanation(verdict, trace)
        console.print(to_terminal(trace, ascii_only=ascii_only, explanation=explanation))
        if len(names) > 1:
            words = f"The same schedule breaks: {', '.join(names)}."
            say(console, words, "dim", column=2, ascii_only=ascii_only)


def _visited(report: Report) -> Iterator[str]:
    """Yield the size of what was searched, and what it took."""
    statistics = report.statistics
    depth = (
        f"longest path {statistics.depth:,}"
        if report.check.search == "dfs"
        else f"depth {statistics.depth:,}"
    )
    states = counted(statistics.states, "state")
    if report.check.timing:
        states = f"{counted(statistics.states, 'zone')} of {counted(statistics.worlds, 'world')}"
    yield f"{states}, {counted(statistics.transitions, 'transition')}, {depth}"
    ends = f"{counted(statistics.starts, 'start')}, {counted(statistics.ends, 'end')}"
    what = "zones" if report.check.timing else "states"
    rate = f", {statistics.states / statistics.seconds:,.0f} {what}/s" if statistics.seconds > 0.5 else ""
    seconds = max(statistics.seconds, time.monotonic() - report.began)  # with verdicts and explanations
    yield f"{ends}, in {seconds:.2f} s{rate}"
    if statistics.memory and statistics.states > MANY_STATES:
        held = format_size(statistics.memory)
        each = f"{statistics.memory / statistics.states:,.1f} bytes each"
        kept = "the states on disk" if report.check.spill else f"{held} for the states, {each}"
        where = f"the first of {statistics.processes} processes" if statistics.processes > 1 else "all"
        yield f"{kept}; {format_size(statistics.peak)} at most in {where}"
    if statistics.alike:
        yield f"states that differ only in the names of {statistics.alike} count as one"
    elif statistics.asymmetry:
        yield f"nodes were not interchanged: {statistics.asymmetry}"
    if statistics.checkpoint_error:
        yield statistics.checkpoint_error


def counted(number: int, noun: str) -> str:
    """Return a number with its noun, e.g. "1,234 states"."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def _coverage(report: Report) -> Iterator[str]:
    """Yield what the verdicts cover: the whole space or how much of it, and which bounds were touched how often."""
    states = counted(report.statistics.states, "zone" if report.check.timing else "state")
    if report.is_complete:
        boundary = ", within the model's boundary" if report.statistics.pruned else ""
        yield f"the whole space under these bounds{boundary}" + (
            ", at all real times: zones decide it exactly" if report.check.timing else ""
        )
    else:
        yield f"not the whole space: {report.stopped}"
        if report.growth:
            yield str(report.growth)
        if report.stopped_by in RAN_OUT and _has_constraint_that_does_not_prune(report.system):
            yield "state_constraint does not prune the search; define within_boundary for that"
        raised: dict[str, str] = {
            StopReason.MAX_STATES: "--max-states",
            StopReason.MAX_SECONDS: "--max-seconds",
            StopReason.MAX_MEMORY: "--memory",
        }
        if report.stopped_by == StopReason.MAX_DISK:
            yield "make room there, or name another disk by --spill, to see more"
        elif (
            report.stopped_by == StopReason.MAX_MEMORY
            and report.check.search == "bfs"
            and not report.check.spill
        ):
            yield "raise --memory to see more, or keep the states on disk: --spill DIR"
        elif report.stopped_by in raised:
            yield f"raise {raised[report.stopped_by]} to see more"
        elif report.statistics.cut:
            yield "raise --max-depth to see more"
    if report.check.search == "dfs" and any(v.path is not None and v.length for v in report.verdicts):
        yield "searched depth-first: a shorter schedule may exist; --search bfs finds the shortest"
    if isinstance(report.system, System):
        for kind, budget in report.system.faults:
            if budget:
                spent = report.statistics.spent[kind]
                yield f"{kind} ≤ {budget}: used up in {spent:,} of {states}"


def _has_constraint_that_does_not_prune(system: Any) -> bool:
    if not isinstance(system, System) or not system.protocol.declares_state_constraint():
        return False
    return not hasattr(system.protocol, "within_boundary")


def _print_action_counts(report: Report, console: Console, ascii_only: bool) -> None:
    from rich.table import Table
    from rich.text import Text

    table = Table(box=None, padding=(0, 2, 0, 0), header_style="dim", pad_edge=False)
    for heading, side in (("times", "right"), ("node", "left"), ("step", "left")):
        table.add_column(heading, justify=side)  # type: ignore[arg-type]
    for action, times in sorted(
        report.statistics.action_counts.items(), key=lambda item: (-item[1], str(item[0]))
    ):
        words = printable(describe_action(action))
        if ascii_only:
            words = words.translate(PLAIN)
        table.add_row(f"{times:,}", Text(printable(action.node or "")), Text(words))
    console.print()
    say(console, "how often each kind of step was taken, over all transitions", "dim")
    console.print(table)
    if isinstance(report.system, System):
        calls = counted(report.system.handler_calls, "distinct question")
        say(console, f"handlers were asked {calls}; the other answers were remembered", "dim")
    _print_values(report, console, ascii_only)


def _print_values(report: Report, console: Console, ascii_only: bool) -> None:
    """Print how many values each part of the state took: the product of these is what explodes."""
    from rich.table import Table
    from rich.text import Text

    values = {name: count for name, count in report.statistics.values.items() if count > 1}
    if not values:
        return
    table = Table(box=None, padding=(0, 2, 0, 0), header_style="dim", pad_edge=False)
    table.add_column("values", justify="right")
    table.add_column("part of the state")
    for name, count in sorted(values.items(), key=lambda item: -item[1]):
        table.add_row(f"{count:,}", Text(printable(name.translate(PLAIN) if ascii_only else name)))
    console.print()
    say(console, "how many distinct values each part of the state took", "dim")
    console.print(table)


def describe_action(action: CountedAction) -> str:
    """Return a kind of step in words, e.g. "on yes: count vote"."""
    message = hyphenated(action.message.__name__) if action.message else ""
    handler = spaced(action.handler)
    match action.kind:
        case Kind.DELIVERY:
            words = f"on {message}: {handler or 'ignored'}"
        case Kind.OTHER:
            words = action.label
        case _:
            words = ": ".join(part for part in (action.kind.value, handler or message) if part)
    if action.is_false:
        words += " (wrongly)"
    return f"{words} (crashes on the way)" if action.crashed else words
