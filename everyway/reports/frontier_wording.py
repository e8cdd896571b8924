"""The frontier of a climb, as a person reads it in a terminal."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from everyway.api.frontier import trace_of
from everyway.explorer import Outcome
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

if TYPE_CHECKING:
    from everyway.explorer.mutation.strength import Strength

MAX_LISTED = 4
"""So many combinations that break a promise are listed."""
MOST_BEYOND = 2
"""So many are listed that it survives, beside all those of a certain number of faults."""
MAX_MIXED = 2
"""How many combinations of several faults or sizes are listed as covered, and as not covered."""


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


def describe_standing(frontier: Frontier, standing: Standing) -> Iterator[tuple[str, bool]]:
    """Yield what is told of a promise, and whether it is about a mistake."""
    mistakes = [one for one in standing.breaks if one.is_mistake]
    for one in mistakes[:MAX_LISTED]:
        yield f"broken {cause(one)}", True
    if len(mistakes) > MAX_LISTED:
        yield f"and by {len(mistakes) - MAX_LISTED} other combinations", True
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
            f"{one.combination.describe()} ({counted(one.length, 'step')})" for one in expected[:MAX_LISTED]
        ]
        more = f", and {len(expected) - MAX_LISTED} more" if len(expected) > MAX_LISTED else ""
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


def visited_lines(frontier: Frontier) -> Iterator[str]:
    """Yield the size of the search and why it ended."""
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


def strength_lines(found: Strength | None) -> Iterator[str]:
    """Yield how many mutants the promises detected."""
    if found is not None and (found.noticed or found.unnoticed):
        mistakes = counted(len(found.noticed) + len(found.unnoticed), "mistake")
        yield f"the promises noticed {len(found.noticed)} of {mistakes} put into the code"


def commands(frontier: Frontier, words: Sequence[str]) -> Iterator[str]:
    """Yield commands that show other counterexamples, and what the promises are worth."""
    network, timeouts = _environment(frontier.check.system)
    words = [*words, *network]
    shown = frontier.mistakes[:1]
    others = [one for standing in frontier.standings for one in standing.breaks if one not in shown]
    for one in others[: MAX_LISTED - 1]:
        yield shlex.join(["everyway", "check", *words, *timeouts, *_options(one)])
    timed = timing_break(frontier)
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


def timing_lines(found: tuple[str, tuple[str, ...]] | None) -> Iterator[str]:
    """Yield the condition on delays and timeouts under which a promise holds."""
    if found is not None:
        yield f"with delays from dmin to dmax, {found[0]} holds iff {' or '.join(found[1])}"


def timing_break(frontier: Frontier) -> Break | None:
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
