"""The verdict of an automatic search: the sentences that end its report, and head its page."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from everyway.api.shown_breaks import breaks_to_show, bugs_to_show, is_confirmed, lasting_in
from everyway.automatic.frontier.frontier import Break, Combination, Ending, Frontier, Standing, plural
from everyway.explorer import Outcome, Waits
from everyway.explorer.safeguards.audit import AUDIT_FAILED
from everyway.invariants.machinery.property import claim_of
from everyway.support.naming import counted, enumerated

from .dead_nodes import describe_effect_of_repair, fails_despite_repair
from .frontier_table import cell
from .frontier_wording import needs, occurring_faults, quoted

MAX_NAMED = 3
"""A sentence names this many promises, or combinations of faults."""


def describe_outcome(frontier: Frontier) -> str:
    """Return the verdict in one or two sentences. It begins with a bug, or else with what is undecided."""
    first, *clauses = _bugs(frontier) if frontier.mistakes else _without_bug(frontier)
    first = first[0].upper() + first[1:]
    clauses += _safety_limits(frontier)
    if not clauses:
        return f"{first}."
    second = "; ".join(clauses)
    return f"{first}. {second[0].upper()}{second[1:]}."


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
    if found.verdict.waits is Waits.STARVED:
        return f"{subject} is undecided {needs(found).replace('by', 'after', 1)}: {found.verdict.why}"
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
    """Yield the first sentence, and the clauses of the second."""
    leading, first = breaks_to_show(frontier)[0], bugs_to_show(frontier)[0]
    if not is_confirmed(leading):
        yield describe_stall(leading)
    name = claim_of(first.verdict.property)
    broken = frontier[first.verdict.property.name]
    smallest = broken.breaks[0]
    if first is broken.despite_repairs and fails_despite_repair(broken, smallest):
        first = smallest  # one sentence describes both runs
    yield f"Bug found: {what_breaks([first], quoted(name))}{describe_effect_of_repair(broken, first)}"
    if first is not smallest and lasting_in(smallest):
        yield f"also, {what_breaks([smallest], 'it')}{describe_effect_of_repair(broken, smallest)}"
    violated = [standing for standing in frontier.standings if standing.outcome is Outcome.VIOLATED]
    if others := [standing for standing in violated if claim_of(standing.property) != name]:
        is_alike = all(standing.breaks[0].combination == first.combination for standing in others)
        yield f"also broken: {_names(others)}" if is_alike else f"other runs break {_names(others)}"


def _despite_repairs(standing: Standing) -> Iterator[str]:
    """Yield what else fails, for a promise whose first run lacks a restart or a heal."""
    if standing.despite_repairs is not None and standing.despite_repairs.is_mistake:
        yield f"in spite of repairs, {what_breaks([standing.despite_repairs], 'it')}"


def _without_bug(frontier: Frontier) -> Iterator[str]:
    """Yield the first sentence, and the clauses of the second."""
    stall = next((found for found in breaks_to_show(frontier) if found.verdict.waits is Waits.GROWING), None)
    if stall is not None:
        standing = frontier[stall.verdict.property.name]
        if lasting_in(stall):
            effect = describe_effect_of_repair(standing, stall)
            yield f"Undecided: {_describe_cause(stall.combination)} may break {_names([standing])}{effect}"
            yield from _despite_repairs(standing)
        else:
            yield f"Undecided: {describe_stall(stall)}"
        return
    undecided = [standing for standing in frontier.standings if standing.outcome is Outcome.UNKNOWN]
    exemptions = list(frontier.scope.exemptions(occurring_faults(frontier)))
    scope = f" while {frontier.bound}" if frontier.bound else ""
    scope += f", assuming that {enumerated(exemptions, 'and that')}" if exemptions else ""
    limits = _known_limits(frontier)
    unrepaired = [standing for standing in frontier.standings if standing.despite_repairs is not None]
    open_clauses = [f"undecided: {_describe_undecided(frontier, undecided)}"] if undecided else []
    if not frontier.is_interrupted:
        yield from open_clauses
        yield from _undecided_faults(frontier)
        partial = [one for one in frontier.standings if one.is_partial and one.waits is Waits.UNFOLLOWED]
        if partial:
            yield f"undecided beyond the bound: {_names(partial)}"
    if limits:
        yield f"{limits}, as the model declares"
    if unrepaired:
        yield _describe_unrepaired(unrepaired)
    if frontier.is_interrupted:
        yield f"{'interrupted: no other violation' if limits else 'Interrupted: no bug'} found so far{scope}"
        yield from open_clauses
    elif not undecided and not (unrepaired and not scope):
        yield f"{'no other violation' if limits else 'no bug'} found{scope}"
    if frontier.fails_on_notices:
        yield "with --strict, the notices fail the check"
    elif frontier.fails_on_scope:
        yield "with --strict, undecided faults fail the check"


def _describe_unrepaired(standings: Sequence[Standing]) -> str:
    """Return a clause on the promises that fail in spite of repairs, which says whether the model declares that."""
    breaks = [standing.despite_repairs for standing in standings if standing.despite_repairs]
    has_crash = any("crashes" in found.combination.faults for found in breaks)
    repair = "the nodes restart" if has_crash else "the network heals"
    if any(found.is_mistake for found in breaks):
        return f"{_names(standings)} also {'fails' if len(standings) == 1 else 'fail'} if {repair}"
    return f"a declared limit of {_names(standings)} remains if {repair}"


def _describe_undecided(frontier: Frontier, undecided: Sequence[Standing]) -> str:
    if frontier.ended_by is Ending.AUDIT:
        return AUDIT_FAILED
    if runs := [standing.unconfirmed for standing in undecided if standing.unconfirmed]:
        found = runs[0]
        if found.verdict.stall is not None and (timer := found.verdict.stall.timer) is not None:
            starved = [standing for standing in undecided if standing.waits is Waits.STARVED]
            return f"{_names(starved)} may depend on timeout {timer.handler} of {timer.node}, which does not fire"
        return f"{what_breaks([found], quoted(claim_of(found.verdict.property)))} in an unconfirmed run"
    if frontier.too_wide_bound:
        return f"no search finished for {_names(undecided)}, even while {frontier.too_wide_bound}"
    if frontier.growth is not None:
        return f"no search finished for {_names(undecided)}, because {frontier.growth.name} keeps growing"
    return f"{_names(undecided)} could be neither confirmed nor refuted"


def _known_limits(frontier: Frontier) -> str:
    """Return the fewest faults that break a promise, and the promises that they break. The table has the rest."""
    if not frontier.known_limits:
        return ""
    standings = [frontier[first.verdict.property.name] for first in frontier.known_limits]
    fewest = _smallest_limits(standings[0])

    def is_alike(standing: Standing) -> bool:
        own = [found.combination for found in _smallest_limits(standing)]
        return all(found.combination in own for found in fewest)

    alike = list(filter(is_alike, standings))
    text = what_breaks(fewest, _names(alike))
    rest = [standing for standing in standings if standing not in alike]
    return f"{text}, and faults also break {_names(rest)}" if rest else text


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
        undecided = frontier.scope_of(standing).undecided
        if kinds := tuple(kind for kind in undecided if not cell(standing, kind).is_excluded):
            by_kinds.setdefault(kinds, []).append(standing)
    if len(by_kinds) == 1:
        [(kinds, standings)] = by_kinds.items()
        yield f"undecided under {enumerated([plural(kind) for kind in kinds])}: {_names(standings)}"
    elif by_kinds:
        yield f"undecided under some faults: {_names([one for group in by_kinds.values() for one in group])}"


def _safety_limits(frontier: Frontier) -> Iterator[str]:
    """Yield the limits that have made the result depend on the machine."""
    if frontier.ended_by is Ending.SLOW_MODEL:
        yield "some checks were too slow, and ran out of time"
    if frontier.is_out_of_memory:
        yield "some checks ran out of memory"


def _names(standings: Sequence[Standing]) -> str:
    names = [quoted(claim_of(standing.property)) for standing in standings]
    if len(names) > MAX_NAMED:
        names[MAX_NAMED - 1 :] = [counted(len(names) - MAX_NAMED + 1, "other promise")]
    return enumerated(names)
