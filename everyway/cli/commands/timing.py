"""``everyway timing``: for which delays and timeouts a promise holds."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from everyway.cli.command import command
from everyway.cli.options import (
    FaultOptions,
    FormatOptions,
    MaxSecondsOption,
    ModelOptions,
    TimeOptions,
    limit,
    properties,
)
from everyway.cli.preparation import ModelCommand, faults_of, subject_of
from everyway.cli.terminal import console, print_json, say, supports_unicode
from everyway.cli.time_bounds import timing_of
from everyway.explorer import DEFAULT_MAX_STATES, Limits
from everyway.explorer.check import as_system, find_property, promised
from everyway.explorer.timed.search import DECIDED
from everyway.language import UsageError
from everyway.language.naming import counted
from everyway.language.timing import Bounds, Timing
from everyway.proofs.timing.boundary import Sides, borders
from everyway.proofs.timing.condition import format_cell
from everyway.proofs.timing.inequality import Cell
from everyway.proofs.timing.parameters import parameters_of
from everyway.proofs.timing.region import Region, region

UNKNOWN = 3
_SIMPLE = 4
"""Pieces of more inequalities than this are counted rather than printed, while the region is not known wholly."""
SCHEMA = "everyway-timing/1"


@command(
    "timing",
    cls=ModelCommand,
    more_words=True,
    examples=[
        "everyway timing 3pc --variant as-noted --property agreement",
        "everyway timing 3pc --variant as-noted --property agreement --delay 1..10ms --timeout-of coordinator=any",
    ],
    notes=[
        "What is not given is unknown: the delay of messages, from dmin to dmax, and how long each role waits. "
        "`any` lets something take any time.",
        "Exit codes: 0 the region is known, 2 bad input, 3 part of it is unknown as a limit was reached.",
    ],
)
def timing(
    *,
    context: typer.Context,
    model: ModelOptions,
    property: Annotated[
        str,
        typer.Option("--property", "-p", help="The promise.", autocompletion=properties, show_default=False),
    ],
    faults: FaultOptions,
    network: Annotated[str, typer.Option(help="bag or fifo.", metavar="bag|fifo", show_default=False)] = "",
    time: TimeOptions,
    max_states: Annotated[int | None, limit("Most zones to visit in one decision.")] = None,
    max_decisions: Annotated[
        int, typer.Option(help="Most decisions to take.", rich_help_panel="Search", min=1)
    ] = 400,
    max_seconds: MaxSecondsOption = None,
    output: FormatOptions,
) -> int:
    """For which delays and timeouts does a promise hold? The answer is a region, checked on both sides of its border.

    Zones decide at one point after the other, and their reasons for how many others that is true (docs/time.md).
    """
    subject = subject_of(context, model)
    system = as_system(subject, faults=faults_of(faults), timeouts="early", network=network or None)
    prop = find_property(property, promised(system))
    if prop.kind not in DECIDED:
        raise UsageError(
            f"'{prop.name}' is a promise of the kind '{prop.kind.value}'; time bounds decide those about states "
            f"and steps only."
        )
    given = timing_of(time, is_drift_alone_fine=True) or Timing()
    Bounds(system, given)  # raises where they make no sense
    unknown = parameters_of(system, given, is_delay_unknown=not any("=" not in words for words in time.delay))
    limits = Limits(max_states=DEFAULT_MAX_STATES if max_states is None else max_states)
    found = region(system, prop, unknown, limits=limits, max_decisions=max_decisions, max_seconds=max_seconds)
    sides = list(borders(system, prop, found, limits=limits)) if found.is_complete else []
    if output.json:
        print_json(_as_json(found, sides, prop.name, str(system), system.bounds), ascii_only=output.ascii)
    else:
        _print(found, sides, prop.name, system, ascii_only=output.ascii)
    return 0 if found.is_complete and all(one.is_confirmed for one in sides) else UNKNOWN


def _format_cells(found: Region, cells: tuple[Cell, ...]) -> list[str]:
    """Return the pieces in words; of a region that is not known wholly, where they are not joined, only simple ones."""
    shown = cells if found.is_complete else sorted((c for c in cells if len(c) <= _SIMPLE), key=len)
    words = [format_cell(found, cell) for cell in shown]
    if len(shown) < len(cells):
        words.append(f"{counted(len(cells) - len(shown), 'piece')} of more than {_SIMPLE} inequalities")
    return [f"{'or ' if number else ''}{one}" for number, one in enumerate(words)]


def _print(found: Region, sides: list[Sides], name: str, system: Any, *, ascii_only: bool) -> None:
    terminal = console()
    ascii_only = ascii_only or not supports_unicode(terminal)

    def write(words: str, style: str = "", lead: str = "", column: int = 0) -> None:
        say(terminal, words, style, lead=lead, lead_style="dim", column=column, ascii_only=ascii_only)

    parameters = found.parameters
    write(str(system), "bold")
    write(system.bounds, "dim")
    unknown = (["delays from dmin to dmax"] if parameters.has_delay else []) + [
        f"timeout of {wait}" for wait in parameters.waits
    ]
    write(f"unknown: {', '.join(unknown)}", "dim")
    if parameters.given.rules or parameters.given.drift:
        write(f"given: {parameters.given}", "dim")
    terminal.print()
    if found.is_complete and not found.broken:
        write(f"{name} holds whatever they are", "green")
    elif found.is_complete and not found.kept:
        write(f"{name} is violated whatever they are", "bold red")
    else:
        is_known = found.is_complete
        write(f"{name} holds {'iff' if is_known else 'where, among others'}", "green")
        for words in _format_cells(found, found.kept) or ["nothing is known yet"]:
            write(words, column=4)
        write(f"and is violated {'iff' if is_known else 'where, among others'}", "bold red")
        for words in _format_cells(found, found.broken) or ["nothing is known yet"]:
            write(words, column=4)
    if found.unknown is not None:
        terminal.print()
        write(
            f"unknown: part of the region ({found.stopped}), e.g. {parameters.describe(found.unknown)}",
            "yellow",
        )
    if sides:
        terminal.print()
        write("both sides of the border, decided once more")
        for one in sides:
            for at, outcome in ((one.broken_at, one.found[0]), (one.kept_at, one.found[1])):
                style = "green" if outcome.value == "holds" else "bold red"
                say(
                    terminal,
                    str(at).replace("timeout of ", ""),
                    lead=f"    {outcome.value}",
                    lead_style=style,
                    column=14,
                    ascii_only=ascii_only,
                )
            if not one.is_confirmed:
                write("which is not what the region says: a bug in everyway, please report it", "yellow")
    terminal.print()
    covers = "together the regions are everything (z3)" if found.is_complete else "not everything is covered"
    write(
        f"{counted(found.decisions, 'decision')}, {counted(found.zones, 'zone')}, in {found.seconds:.1f} s; {covers}",
        lead="decided",
        column=10,
    )


def _as_json(found: Region, sides: list[Sides], name: str, subject: str, bounds: str) -> dict[str, Any]:
    return {
        "schema": SCHEMA,
        "subject": subject,
        "bounds": bounds,
        "property": name,
        "unknown_times": [
            *(["dmin", "dmax"] if found.parameters.has_delay else []),
            *found.parameters.waits,
        ],
        "given": str(found.parameters.given),
        "is_complete": found.is_complete,
        "stopped": found.stopped or None,
        "holds": [format_cell(found, cell) for cell in found.kept],
        "violated": [format_cell(found, cell) for cell in found.broken],
        "border": [
            {
                "violated_at": str(one.broken_at),
                "holds_at": str(one.kept_at),
                "is_confirmed": one.is_confirmed,
            }
            for one in sides
        ],
        "decisions": found.decisions,
        "zones": found.zones,
        "seconds": round(found.seconds, 3),
    }
