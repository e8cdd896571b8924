"""The verdict of an automatic search: the sentences that end its report, and head its page."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from everyway.automatic.frontier.frontier import Break, Combination, Ending, Frontier, Standing, plural
from everyway.explorer import Outcome
from everyway.explorer.audit import AUDIT_FAILED
from everyway.invariants.machinery.property import claim_of
from everyway.support.naming import counted, enumerated

from .frontier_wording import needs, occurring_faults, quoted

MAX_NAMED = 3
"""A sentence names this many promises, or combinations of faults."""


def describe_outcome(frontier: Frontier) -> str:
    """Return the verdict. If any run breaks a promise, it begins with that, even if the model declares the limit."""
    sentences = _bugs(frontier) if frontier.mistakes else _without_bug(frontier)
    return " ".join(f"{sentence}." for sentence in (*sentences, *_safety_limits(frontier)))


def what_breaks(breaks: Sequence[Break], subject: str) -> str:
    """Return a clause such as "1 crash or 1 partition breaks it", for breaks that need equally many faults."""
    first = breaks[0]
    if first.verdict.path is None:
        return f"{subject} is never reached"
    if not first.combination.faults:
        return f"{subject} is broken {needs(first)}"
    causes = enumerated([_describe_cause(found.combination) for found in breaks[:MAX_NAMED]], "or")
    return f"{causes} {'breaks' if first.combination.fault_count == 1 else 'break'} {subject}"


def describe_stall(found: Break, subject: str = "") -> str:
    """Return a clause on a run that has stalled, with the faults that it needs."""
    subject = subject or quoted(claim_of(found.verdict.property))
    if not found.combination.faults:
        return f"{subject} may be broken {needs(found)}, with {found.verdict.why}"
    return f"{_describe_cause(found.combination)} may break {subject}, with {found.verdict.why}"


def states_bound(frontier: Frontier) -> bool:
    """Return whether the verdict states the bound, which it does if it says that no bug was found."""
    return bool(frontier.bound) and f"while {frontier.bound}" in describe_outcome(frontier)


def _describe_cause(combination: Combination) -> str:
    if combination == Combination({"losses": combination.fault_count}):
        return counted(combination.fault_count, "lost message")
    return combination.describe()


def _bugs(frontier: Frontier) -> Iterator[str]:
    first = frontier.mistakes[0]
    name = claim_of(first.verdict.property)
    yield f"Bug found: {what_breaks([first], quoted(name))}"
    violated = [standing for standing in frontier.standings if standing.outcome is Outcome.VIOLATED]
    if others := [standing for standing in violated if claim_of(standing.property) != name]:
        alike = [standing for standing in others if standing.breaks[0].combination == first.combination]
        if alike:
            yield f"Also broken: {_names(alike)}"
        if rest := [standing for standing in others if standing not in alike]:
            yield f"Broken under other conditions: {_names(rest)}"


def _without_bug(frontier: Frontier) -> Iterator[str]:
    undecided = [standing for standing in frontier.standings if standing.outcome is Outcome.UNKNOWN]
    exemptions = list(frontier.scope.exemptions(occurring_faults(frontier)))
    assuming = f" while {frontier.bound}" if frontier.bound else ""
    assuming += f", assuming that {enumerated(exemptions, 'and that')}" if exemptions else ""
    stall = next((found for found in frontier.unconfirmed if found.verdict.stall), None)
    if stall is not None:
        yield f"Undecided: {describe_stall(stall)}"
        return
    limits = "; ".join(_known_limits(frontier))
    if limits:
        yield f"{limits}, as the model declares"
    if any(len(one.known_limits) > len(_smallest_limits(one)[:MAX_NAMED]) for one in frontier.standings):
        yield "The search also reached further declared limits"
    if frontier.is_interrupted:
        yield f"Interrupted: no {'other violation' if limits else 'bug'} found so far{assuming}"
    elif not undecided:
        yield f"No {'other violation' if limits else 'bug'} found{assuming}"
    if undecided:
        yield f"Undecided: {_describe_undecided(frontier, undecided)}"
    if not frontier.is_interrupted:
        yield from _undecided_faults(frontier)
    if frontier.fails_on_notices:
        yield "With --strict, the check fails because of its notices"
    elif frontier.fails_on_scope:
        yield "With --strict, that fails the check"


def _describe_undecided(frontier: Frontier, undecided: Sequence[Standing]) -> str:
    if frontier.ended_by is Ending.AUDIT:
        return AUDIT_FAILED
    if frontier.unconfirmed:
        found = frontier.unconfirmed[0]
        return f"{what_breaks([found], quoted(claim_of(found.verdict.property)))} in an unconfirmed run"
    if frontier.too_wide_bound:
        return f"no search finished for {_names(undecided)}, even while {frontier.too_wide_bound}"
    if frontier.growth is not None:
        return f"no search finished for {_names(undecided)}, because {frontier.growth.name} keeps growing"
    return f"{_names(undecided)} could be neither confirmed nor refuted"


def _known_limits(frontier: Frontier) -> Iterator[str]:
    """Yield the fewest faults that break each promise. Promises with the same faults share a clause."""
    groups: dict[tuple[str, ...], tuple[list[Break], list[Standing]]] = {}
    for first in frontier.known_limits:
        standing = frontier[first.verdict.property.name]
        fewest = _smallest_limits(standing)
        key = tuple(sorted(found.combination.describe() for found in fewest))
        groups.setdefault(key, (fewest, []))[1].append(standing)
    for breaks, standings in groups.values():
        yield what_breaks(breaks, _names(standings))


def _smallest_limits(standing: Standing) -> list[Break]:
    """Return the known limits of a promise that need no more than its first one."""
    limits = standing.known_limits
    return [
        found
        for found in limits
        if found.combination.size == limits[0].combination.size
        if found.combination.fault_count == limits[0].combination.fault_count
    ]


def _undecided_faults(frontier: Frontier) -> Iterator[str]:
    """Yield the promises that are known to hold only without some kinds of faults."""
    by_kinds: dict[tuple[str, ...], list[Standing]] = {}
    for standing in frontier.standings:
        if kinds := frontier.scope_of(standing).undecided:
            by_kinds.setdefault(kinds, []).append(standing)
    for kinds, standings in by_kinds.items():
        yield f"Undecided under {enumerated([plural(kind) for kind in kinds])}: {_names(standings)}"


def _safety_limits(frontier: Frontier) -> Iterator[str]:
    """Yield the limits that have made the result depend on the machine."""
    if frontier.ended_by is Ending.SLOW_MODEL:
        yield "A safety time limit ended the search early"
    if frontier.is_out_of_memory:
        yield "Some checks ran out of memory"


def _names(standings: Sequence[Standing]) -> str:
    names = [quoted(claim_of(standing.property)) for standing in standings]
    if len(names) > MAX_NAMED:
        names[MAX_NAMED - 1 :] = [counted(len(names) - MAX_NAMED + 1, "other promise")]
    return enumerated(names)
