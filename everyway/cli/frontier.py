"""The frontier of a climb, as a person reads it in a terminal."""

from __future__ import annotations

import re
import shlex
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.frontier import trace_of
from everyway.explorer import Outcome
from everyway.explorer.deadline import try_until
from everyway.explorer.frontier.extent import is_single
from everyway.explorer.frontier.frontier import (
    Break,
    Combination,
    Frontier,
    Standing,
    cannot_occur,
    counted_faults,
    plural,
)
from everyway.invariants.property import PropertyKind
from everyway.language import FAULT_KINDS, Network, System
from everyway.language.naming import counted, enumerated
from everyway.reports.frontier_brief_json import frontier_in_brief
from everyway.reports.frontier_json import as_json
from everyway.reports.wording import subject

from .options import ReportOptions
from .summary import ASCII_MARKS, MARKS, STYLES, print_section
from .terminal import can_show_all, console, print_json, say

if TYPE_CHECKING:
    from rich.console import Console

    from everyway.explorer.mutation.strength import Strength

MOST_LISTED = 4
"""So many combinations that break a promise are listed."""
MOST_BEYOND = 2
"""So many are listed that it survives, beside all those of a certain number of faults."""
MAX_MIXED = 2
"""How many combinations of several faults or sizes are listed as covered, and as not covered."""


def print_frontier(
    frontier: Frontier,
    options: ReportOptions,
    words: Sequence[str],
    worth: Strength | None = None,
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
        print_json(frontier_in_brief(frontier, words, worth), ascii_only=options.ascii)
        return
    if options.json:
        noticed = (
            None if worth is None else {"noticed": len(worth.noticed), "unnoticed": len(worth.unnoticed)}
        )
        timing = None if times is None else {"property": times[0], "holds": times[1]}
        values = {**as_json(frontier), "strength": noticed, "timing": timing, **(base or {})}
        print_json(values, ascii_only=options.ascii)
        return
    out = console()
    ascii_only = options.ascii or not can_show_all(out)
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
        "visited": _visited(frontier),
        **extent_sections(frontier),
        "strength": _worth(worth),
        "timing": _times(times),
        "more": commands(frontier, words),
        "notice": iter(frontier.notices),
    }
    for lead, lines in sections.items():
        print_section(out, lead, lines, "yellow" if lead == "notice" else "", ascii_only=ascii_only)


def impossible_faults(frontier: Frontier) -> list[str]:
    """Return which faults never struck and why, except those that a notice reports already."""
    by_reason: dict[str, list[str]] = {}
    for kind, reason in frontier.impossible.items():
        if cannot_occur([kind], reason) not in frontier.notices:
            by_reason.setdefault(reason, []).append(kind)
    return [cannot_occur(kinds, reason) for reason, kinds in by_reason.items()]


def extent_sections(frontier: Frontier) -> dict[str, list[str]]:
    """Return, by label, what a search that found no mistake has covered, and the next that it has not."""
    if frontier.mistakes:
        return {}
    covered, left = _listed(frontier.covered), _listed(frontier.not_covered)
    return {
        "covered": [f"up to {covered}" if any(one.size for one in frontier.covered) else covered]
        * bool(covered),
        "next": [f"not covered: {left}"] * bool(left),
    }


def _listed(combinations: Sequence[Combination]) -> str:
    """Return all combinations of one fault or parameter, and the first of the others."""
    single = [one for one in combinations if is_single([*one.faults, *one.parameters])]
    mixed = [one for one in combinations if one not in single]
    words = [one.describe() for one in (*single, *mixed[:MAX_MIXED])]
    words = [re.sub(r"^nothing failing \((.*)\)$", r"\1", one) for one in words]
    more = len(mixed) - MAX_MIXED
    return "; ".join(words) + (f"; and {counted(more, 'other combination')}" if more > 0 else "")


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


def describe_standing(frontier: Frontier, standing: Standing) -> Iterator[tuple[str, bool]]:
    """Yield what is told of a promise, and whether it is about a mistake."""
    mistakes = [one for one in standing.breaks if one.is_mistake]
    for one in mistakes[:MOST_LISTED]:
        yield f"broken {cause(one)}", True
    if len(mistakes) > MOST_LISTED:
        yield f"and by {len(mistakes) - MOST_LISTED} other combinations", True
    if standing.property.kind is PropertyKind.POSSIBLE:
        if not mistakes:
            yield ("possible" if standing.outcome is Outcome.HOLDS else "not seen yet"), False
        return
    if standing.survived:
        yield survived(standing, frontier.kinds), False
    elif frontier.stuck_call and not standing.breaks:
        yield f"not decided: {frontier.stuck_call}", False
    elif not frontier.checks:
        yield "not decided: no check finished within the limits", False
    elif not standing.breaks:
        yield "not decided: there are too many states even with nothing failing", False
    expected = [one for one in standing.breaks if not one.is_mistake]
    if expected:
        listed = [
            f"{one.combination.describe()} ({counted(one.length, 'step')})" for one in expected[:MOST_LISTED]
        ]
        more = f", and {len(expected) - MOST_LISTED} more" if len(expected) > MOST_LISTED else ""
        yield f"not meant to survive {'; '.join(listed)}{more}", False


def cause(found: Break) -> str:
    """Return what breaks a promise, in how many steps, and how."""
    if found.verdict.path is None:
        return f"with {found.combination.describe()}: it never happens"
    trace = trace_of(found)
    is_alone = not found.combination.faults
    how = f"{'with' if is_alone else 'by'} {found.combination.describe()}"
    steps = f", {counted(found.length, 'step')}" if found.length else " from the start"
    return f"{how}{steps}: {trace.sentence if trace is not None else 'there was no time to replay the run'}"


def survived(standing: Standing, kinds: Collection[str]) -> str:
    """Return in words which faults a promise survives, of the kinds that concern the model."""
    number, alone = standing.any_of
    parts = []
    if number and set(alone) == set(kinds) - {"restarts"} and len(alone) > 1:
        parts.append("any single fault" if number == 1 else f"any {number} faults")
    elif number:
        names = [counted_faults(1, kind) if number == 1 else plural(kind) for kind in alone]
        if "crashes" in alone and "restarts" in kinds:
            names[alone.index("crashes")] += " (with or without restart)"
        parts.append(f"{f'any {number} ' if number > 1 else ''}{enumerated(names, 'or')}")
    most = {kind: standing.budgets.most_occurred(kind) for kind in alone}
    fewer = [counted_faults(count, kind) for kind, count in most.items() if count < number]
    down = standing.budgets.max_down
    if down is not None and down < min(number, most.get("crashes", 0)):
        fewer.append(f"{counted_faults(down, 'crashes')} without restart")
    if fewer:
        parts[0] += f", though no run has more than {enumerated(fewer, 'or')}"
    beyond = [one for one in standing.survived if _is_beyond(one, number, alone)]
    parts += [_describe_survived(standing, one, kinds) for one in beyond[:MOST_BEYOND]]
    return f"survives {'; '.join(parts)}" if parts else "holds with nothing failing"


def _describe_survived(standing: Standing, one: Combination, kinds: Collection[str]) -> str:
    """Return a combination that a promise survives, in words that say whether crashed nodes restart."""
    crashes = one.faults.get("crashes", 0)
    if crashes and "restarts" in kinds and standing.budgets.holds_with_any_restarts(one.faults):
        faults = {kind: count for kind, count in one.faults.items() if kind != "restarts"}
        return Combination(faults).describe(" with or without restart")
    return one.describe(" without restart")


def _is_beyond(one: Combination, number: int, kinds: Collection[str]) -> bool:
    """Return whether a combination is not among all those of a number of faults of some kinds."""
    faults = {kind: count for kind, count in one.faults.items() if kind != "restarts"}
    return bool(faults) and (sum(faults.values()) > number or not faults.keys() <= set(kinds))


def print_trace(found: Break, out: Console, ascii_only: bool) -> None:
    """Print the counterexample of a break below a line."""
    from everyway.counterexamples.terminal import to_terminal

    trace = trace_of(found)
    if trace is None:
        return
    out.print()
    out.rule(style="dim", characters="-" if ascii_only else "─")
    out.print(to_terminal(trace, ascii_only=ascii_only))


def _visited(frontier: Frontier) -> Iterator[str]:
    checks, states = counted(frontier.checks, "check"), counted(frontier.states, "state")
    yield f"{checks}, {states} in all, in {frontier.seconds:.1f} s"
    if frontier.grown and frontier.mistakes:  # otherwise the sizes are listed as covered
        sizes = [f"{name.replace('_', ' ')} = {value}" for name, value in frontier.grown.items()]
        yield f"with nothing failing also all states of {enumerated(sizes, 'and')}"
    if frontier.stuck_call:
        yield f"{frontier.stuck_call} in time: look for an endless loop"
    if frontier.is_out_of_memory:
        yield "the memory limit ended some checks: --memory sets another limit"
    if frontier.is_interrupted:
        yield "interrupted: there is more to look at"
    elif not frontier.is_done and not frontier.is_out_of_memory:
        yield "there is more to look at: --within takes another time, such as 10s or 300s"


def _worth(found: Strength | None) -> Iterator[str]:
    if found is not None and (found.noticed or found.unnoticed):
        mistakes = counted(len(found.noticed) + len(found.unnoticed), "mistake")
        yield f"the promises noticed {len(found.noticed)} of {mistakes} put into the code"


def commands(frontier: Frontier, words: Sequence[str]) -> Iterator[str]:
    """Yield commands that show other counterexamples, and what the promises are worth."""
    network, timeouts = _environment(frontier.check.system)
    words = [*words, *network]
    shown = frontier.mistakes[:1]
    others = [one for standing in frontier.standings for one in standing.breaks if one not in shown]
    for one in others[: MOST_LISTED - 1]:
        yield shlex.join(["everyway", "check", *words, *timeouts, *_options(one)])
    timed = _timed(frontier)
    if timed is not None:
        promise = timed.verdict.property.name.replace(" ", "-")
        yield shlex.join(["everyway", "timing", *words, "-p", promise])
    if not frontier.mistakes and frontier.standings:  # then they may be weak
        yield shlex.join(["everyway", "strength", *words, *timeouts])


def _environment(system: Any) -> tuple[list[str], list[str]]:
    """Return the options for the network and for the timeouts, where they differ from the protocol's own."""
    if not isinstance(system, System):
        return [], []
    own = System(system.protocol)
    return (
        [] if system.network is own.network else ["--network", system.network.value],
        [] if system.timeouts is own.timeouts else ["--timeouts", system.timeouts.value],
    )


def long_enough(frontier: Frontier, seconds: float) -> tuple[str, tuple[str, ...]] | None:
    """Return a promise that only premature timeouts break, and for which delays and timeouts it holds, in words.

    None if there is no such promise, or it takes longer than so many seconds.
    """
    timed = _timed(frontier)
    if timed is None or frontier.is_interrupted:
        return None

    def solve() -> tuple[str, ...]:
        from everyway.proofs.timing.condition import condition

        return condition(timed.check.system, timed.verdict.property, seconds)

    words = try_until(time.monotonic() + seconds, solve)
    return (timed.verdict.property.name, words) if words else None


def _times(found: tuple[str, tuple[str, ...]] | None) -> Iterator[str]:
    if found is not None:
        yield f"with delays from dmin to dmax, {found[0]} holds iff {' or '.join(found[1])}"


def _timed(frontier: Frontier) -> Break | None:
    """Return what only a premature timeout breaks, if anything: first of all what is shown."""
    breaks = [one for standing in frontier.standings for one in standing.breaks]
    return next((one for one in (*frontier.mistakes[:1], *breaks) if _takes_time(one)), None)


def _takes_time(found: Break) -> bool:
    """Return whether only a premature timeout breaks a promise, so that long enough timeouts may keep it."""
    from everyway.explorer.timed.search import DECIDED

    if set(found.combination.faults) != {"premature"}:
        return False
    return found.verdict.property.kind in DECIDED and Network.SET not in found.check.system.networks


def _options(found: Break) -> Iterator[str]:
    for name, value in found.combination.parameters.items():
        if name in FAULT_KINDS:
            yield from ("--param", f"{name}={value}")
        elif isinstance(value, bool):
            yield f"--{'' if value else 'no-'}{name.replace('_', '-')}"
        else:
            yield from (f"--{name.replace('_', '-')}", str(value))
    for name, count in (found.combination.faults or {"crashes": 0}).items():
        yield from (f"--{name}", str(count))
    yield from ["-p", found.verdict.property.name.replace(" ", "-")]
