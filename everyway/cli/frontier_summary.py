"""Terminal output for the result of an automatic search.

The most important parts come last, so that they stay on a small screen: first the statistics, then the
counterexamples, the table of promises, and the verdict.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.frontier import trace_of
from everyway.automatic.frontier.frontier import Break, Frontier, Standing
from everyway.explorer import Outcome
from everyway.reports.frontier_brief_json import frontier_in_brief
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_table import cell, columns, footnote, heading, legend, rows
from everyway.reports.frontier_wording import (
    PARTIAL_MARK,
    LineKind,
    commands,
    deciding_commands,
    describe_outcome,
    describe_setting,
    describe_standing,
    exempt_nodes,
    extent_sections,
    impossible_faults,
    strength_lines,
    timing_lines,
    title_of,
    untried_faults,
    visited_lines,
)
from everyway.support.printable import printable

from .options import ReportOptions
from .summary import ASCII_MARKS, MARKS, STYLES, print_picture_hint, print_section
from .terminal import console, plain_encoding, print_json, say, supports_unicode, to_plain

if TYPE_CHECKING:
    from rich.console import Console

    from everyway.automatic.mutation.strength import Strength
    from everyway.counterexamples.explanation import Explanation

KNOWN_LIMIT_MARK, KNOWN_LIMIT_STYLE = "!", "magenta"
_LINE_STYLES = {
    LineKind.PLAIN: "",
    LineKind.BUG: STYLES[Outcome.VIOLATED],
    LineKind.KNOWN_LIMIT: KNOWN_LIMIT_STYLE,
    LineKind.UNDECIDED: STYLES[Outcome.UNKNOWN],
}


def print_frontier(
    frontier: Frontier,
    options: ReportOptions,
    words: Sequence[str],
    strength: Strength | None = None,
    timing: tuple[str, tuple[str, ...]] | None = None,
    base: Mapping[str, Any] | None = None,
    proof: Sequence[str] = (),
    explanation: Explanation | None = None,
) -> None:
    """Print the result of an automatic search, as text or as JSON.

    Args:
        frontier: the result.
        options: how to print it.
        words: the arguments that name the model, for the suggested commands.
        strength: the result of mutation testing, if it ran.
        timing: a promise that only premature timeouts break, and the alternative conditions under which it holds.
        base: the JSON fields from the base check.
        proof: a line that suggests a proof, if one may succeed.
        explanation: the explanation of the first bug.
    """
    if options.brief:
        print_json(frontier_in_brief(frontier, words, strength), ascii_only=options.ascii)
        return
    if options.json:
        values = as_json(frontier) | {
            "strength": strength and {"noticed": len(strength.noticed), "unnoticed": len(strength.unnoticed)},
            "timing": timing and {"property": timing[0], "holds": timing[1]},
        }
        print_json({**values, **(base or {})}, ascii_only=options.ascii)
        return
    out = console(ascii_only=options.ascii)
    ascii_only = options.ascii or not supports_unicode(out)
    print_heading(frontier, out, ascii_only)
    sections = {
        "visited": visited_lines(frontier),
        **extent_sections(frontier, is_beside_table=bool(rows(frontier)) and not options.verbose),
        "strength": strength_lines(strength),
        "more": commands(frontier, words),
    }
    for lead, lines in sections.items():
        print_section(out, lead, lines, ascii_only=ascii_only)
    if not options.quiet:
        _print_counterexamples(frontier, out, ascii_only, explanation)
    out.print()
    print_standings(frontier, out, ascii_only, is_verbose=options.verbose)
    out.print()
    print_section(out, "timing", timing_lines(timing), ascii_only=ascii_only)
    print_section(
        out,
        "faults",
        [*exempt_nodes(frontier), *impossible_faults(frontier), *untried_faults(frontier)],
        ascii_only=ascii_only,
    )
    print_section(out, "assumes", frontier.assumptions, "yellow", ascii_only=ascii_only)
    print_section(out, "notice", frontier.notices, "yellow", ascii_only=ascii_only)
    print_section(out, "try", deciding_commands(frontier, words), ascii_only=ascii_only)
    print_section(out, "prove", proof, ascii_only=ascii_only)
    style = "bold" if frontier.outcome is Outcome.HOLDS else STYLES[frontier.outcome]
    print_section(out, "verdict", [describe_outcome(frontier)], style, ascii_only=ascii_only)


def print_heading(frontier: Frontier, out: Console, ascii_only: bool) -> None:
    """Print the model and its environment, then an empty line."""
    say(out, title_of(frontier), "bold", ascii_only=ascii_only)
    if setting := describe_setting(frontier):
        say(out, setting, "dim", ascii_only=ascii_only)
    out.print()


def print_standings(frontier: Frontier, out: Console, ascii_only: bool, *, is_verbose: bool = False) -> None:
    """Print the table, then what else is known of each promise. Those with identical results share an entry."""
    if not frontier.standings:
        say(out, "The model has no promises, so nothing was checked.", "yellow")
    has_table = bool(rows(frontier) and columns(frontier))
    if has_table:
        _print_table(frontier, out, ascii_only)
    groups: dict[tuple[tuple[str, str], tuple[tuple[str, LineKind], ...]], list[str]] = {}
    for standing in frontier.standings:
        if lines := tuple(
            describe_standing(frontier, standing, is_beside_table=has_table and not is_verbose)
        ):
            groups.setdefault((_mark(frontier, standing, ascii_only), lines), []).append(
                standing.property.name
            )
    for ((mark, style), lines), names in groups.items():
        say(out, ", ".join(names), "bold", lead=f" {mark}", lead_style=style, column=3, ascii_only=ascii_only)
        for line, kind in lines:
            words = re.sub(r"^(hold|survive)s ", r"\1 ", line) if len(names) > 1 else line
            say(out, words, _LINE_STYLES[kind], column=5, ascii_only=ascii_only)


def _print_table(frontier: Frontier, out: Console, ascii_only: bool) -> None:
    """Print the promises against the kinds of faults. A name that does not fit gets a line of its own."""
    from rich.text import Text

    kinds, standings = columns(frontier), rows(frontier)
    widths = {kind: 2 + max(3, *map(len, heading(kind))) for kind in kinds}
    longest = max(len(printable(one.property.name)) for one in standings)
    indent = max(3, min(3 + longest, out.width - sum(widths.values())))
    for line in zip(*map(heading, kinds), strict=True):
        if any(line):
            out.print(Text(" " * indent + "".join(map(str.rjust, line, widths.values())), style="dim"))
    for standing in standings:
        (mark, style), name = _mark(frontier, standing, ascii_only), printable(standing.property.name)
        if ascii_only:
            name = to_plain(name, out)
        text = Text.assemble((f" {mark}".ljust(3), style), (name, "bold"))
        if len(text) > indent:
            out.print(text)
            text = Text()
        text.pad_right(indent - len(text))
        for kind, width in widths.items():
            one = cell(standing, kind)
            text.append(_in_ascii(one.text, ascii_only).rjust(width), _LINE_STYLES[one.kind])
        out.print(text)
        if (note := footnote(standing, kinds)) is not None:
            say(out, _in_ascii(note[0], ascii_only), _LINE_STYLES[note[1]], column=5, ascii_only=ascii_only)
    cells = [cell(standing, kind) for standing in standings for kind in kinds]
    has_parameters = bool(frontier.grown) or any(one.combination.parameters for one in frontier.all_breaks)
    words = legend(cells, has_parameters=has_parameters)
    say(out, _in_ascii(words, ascii_only), "dim", column=3, ascii_only=ascii_only)
    out.print()


def _in_ascii(text: str, ascii_only: bool) -> str:
    return text.replace(MARKS[Outcome.VIOLATED], ASCII_MARKS[Outcome.VIOLATED]) if ascii_only else text


def _mark(frontier: Frontier, standing: Standing, ascii_only: bool) -> tuple[str, str]:
    """Return the mark of a promise, and its style."""
    if standing.outcome is Outcome.HOLDS and standing.known_limits:
        return KNOWN_LIMIT_MARK, f"bold {KNOWN_LIMIT_STYLE}"
    if frontier.scope_of(standing).undecided:
        return PARTIAL_MARK, STYLES[Outcome.UNKNOWN]
    return (ASCII_MARKS if ascii_only else MARKS)[standing.outcome], STYLES[standing.outcome]


def _print_counterexamples(
    frontier: Frontier, out: Console, ascii_only: bool, explanation: Explanation | None
) -> None:
    """Draw the smallest bug; without one, each known limit, fewest faults first. Equal runs are drawn once."""
    distinct: dict[Any, Break] = {}
    for one in frontier.mistakes or frontier.known_limits:
        if trace_of(one) is not None:
            distinct.setdefault(one.verdict.path, one)
    shown = list(distinct.values())[: 1 if frontier.mistakes else None]
    for one in shown:
        title = "" if one.is_mistake else "known limit, outside the protocol's assumptions"
        print_trace(one, out, ascii_only, title, explanation if one is frontier.main_break else None)
    if shown:
        print_picture_hint(out, ascii_only)
        out.rule(style="dim", characters="-" if ascii_only else "─")


def print_trace(
    found: Break, out: Console, ascii_only: bool, title: str = "", explanation: Explanation | None = None
) -> None:
    """Print the counterexample of a break below a rule with a title."""
    from rich.text import Text

    from everyway.counterexamples.terminal import to_terminal

    trace = trace_of(found)
    if trace is None:
        return
    out.print()
    label = Text(printable(title), style=KNOWN_LIMIT_STYLE)
    out.rule(label, style="dim", characters="-" if ascii_only else "─", align="left")
    out.print(
        to_terminal(trace, ascii_only=ascii_only, explanation=explanation, encoding=plain_encoding(out))
    )
