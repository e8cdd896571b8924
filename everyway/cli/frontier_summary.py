"""The frontier of a climb, as a person reads it in a terminal."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.frontier import trace_of
from everyway.explorer import Outcome
from everyway.explorer.deadline import try_until
from everyway.explorer.frontier.frontier import (
    Break,
    Frontier,
)
from everyway.language import System
from everyway.reports.frontier_brief_json import frontier_in_brief
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_wording import (
    commands,
    describe_standing,
    extent_sections,
    impossible_faults,
    strength_lines,
    timing_break,
    timing_lines,
    visited_lines,
)
from everyway.reports.wording import subject

from .options import ReportOptions
from .summary import ASCII_MARKS, MARKS, STYLES, print_section
from .terminal import console, print_json, say, supports_unicode

if TYPE_CHECKING:
    from rich.console import Console

    from everyway.explorer.mutation.strength import Strength


def print_frontier(
    frontier: Frontier,
    options: ReportOptions,
    words: Sequence[str],
    strength: Strength | None = None,
    times: tuple[str, tuple[str, ...]] | None = None,
    base: Mapping[str, Any] | None = None,
) -> None:
    """Print a frontier: each promise with what it survives and what breaks it, and the shortest counterexample.

    Args:
        frontier: the frontier.
        options: how to print it.
        words: the model as it was named on the command line, for the commands that show more.
        worth: which mistakes in its code the promises noticed, if that was tried.
        times: what ``long_enough`` returned.
        base: the fields of the JSON that come from the base check.
    """
    if options.brief:
        print_json(frontier_in_brief(frontier, words, strength), ascii_only=options.ascii)
        return
    if options.json:
        noticed = (
            None
            if strength is None
            else {"noticed": len(strength.noticed), "unnoticed": len(strength.unnoticed)}
        )
        timing = None if times is None else {"property": times[0], "holds": times[1]}
        values = {**as_json(frontier), "strength": noticed, "timing": timing, **(base or {})}
        print_json(values, ascii_only=options.ascii)
        return
    out = console()
    ascii_only = options.ascii or not supports_unicode(out)
    system = frontier.check.system
    say(out, subject(system), "bold", ascii_only=ascii_only)
    if isinstance(system, System):
        setting = f"{system.timeouts.value} timeouts, {system.network_description}"
        say(out, f"checked with ever more faults; {setting}", "dim", ascii_only=ascii_only)
    out.print()
    _print_standings(frontier, out, ascii_only)
    if frontier.assumptions or frontier.impossible or frontier.fails_on_notices:
        out.print()
    print_section(out, "assumes", frontier.assumptions, "yellow", ascii_only=ascii_only)
    print_section(out, "faults", impossible_faults(frontier), ascii_only=ascii_only)
    if frontier.fails_on_notices:
        print_section(
            out, "strict", ["the check fails because of its notices"], "bold red", ascii_only=ascii_only
        )
    if frontier.mistakes and not options.quiet:
        print_trace(frontier.mistakes[0], out, ascii_only)
    out.print()
    sections = {
        "visited": visited_lines(frontier),
        **extent_sections(frontier),
        "strength": strength_lines(strength),
        "timing": timing_lines(times),
        "more": commands(frontier, words),
        "notice": iter(frontier.notices),
    }
    for lead, lines in sections.items():
        print_section(out, lead, lines, "yellow" if lead == "notice" else "", ascii_only=ascii_only)


def _print_standings(frontier: Frontier, out: Console, ascii_only: bool) -> None:
    """Print what is known of each promise; those of which the same is known together."""
    marks = ASCII_MARKS if ascii_only else MARKS
    if not frontier.standings:
        say(out, "It promises nothing, so there was nothing to decide.", "yellow")
    alike: dict[tuple[Outcome, tuple[tuple[str, bool], ...]], list[str]] = {}
    for standing in frontier.standings:
        alike.setdefault((standing.outcome, tuple(describe_standing(frontier, standing))), []).append(
            standing.property.name
        )
    for (outcome, lines), names in alike.items():
        style = STYLES[outcome]
        mark = f" {marks[outcome]}"
        say(out, ", ".join(names), "bold", lead=mark, lead_style=style, column=3, ascii_only=ascii_only)
        for line, is_bad in lines:
            is_loud = is_bad or outcome is Outcome.UNKNOWN
            say(out, line, style if is_loud else "", column=5, ascii_only=ascii_only)


def print_trace(found: Break, out: Console, ascii_only: bool) -> None:
    """Print the counterexample of a break below a line."""
    from everyway.counterexamples.terminal import to_terminal

    trace = trace_of(found)
    if trace is None:
        return
    out.print()
    out.rule(style="dim", characters="-" if ascii_only else "─")
    out.print(to_terminal(trace, ascii_only=ascii_only))


def timing_condition(frontier: Frontier, seconds: float) -> tuple[str, tuple[str, ...]] | None:
    """Return a promise that only premature timeouts break, and for which delays and timeouts it holds, in words.

    None if there is no such promise, or it takes longer than so many seconds.
    """
    timed = timing_break(frontier)
    if timed is None or frontier.is_interrupted:
        return None

    def solve() -> tuple[str, ...]:
        from everyway.proofs.timing.condition import condition

        return condition(timed.check.system, timed.verdict.property, seconds)

    words = try_until(time.monotonic() + seconds, solve)
    return (timed.verdict.property.name, words) if words else None
