"""The commands that the report of an automatic search suggests."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from attrs import evolve

from everyway.answer.arguments import command_of, with_faults
from everyway.answer.shown_breaks import bugs_to_show
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.frontier import Break, Ending, Frontier, Standing
from everyway.explorer.automatic.frontier.space.budgets import is_within, only
from everyway.explorer.check import Check
from everyway.explorer.conclusion.obligations import Obligation
from everyway.explorer.engines.timed.zone_search import DECIDED, obstacle_to_progress
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.faults import FAULTS, Faults
from everyway.language.network import Network
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.semantics.outage_effects import unlimited_effects
from everyway.language.semantics.polls import MAX_COPIES
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.system import System
from everyway.language.transition_system import fault_assumptions, fault_budgets, with_bound
from everyway.support.errors import UsageError

MAX_OTHER_RUNS = 3


def break_command(found: Break, model: Sequence[str], options: Sequence[str] = ()) -> str:
    """Return the single check that reproduces a break. ``model`` has the arguments that name the model."""
    return command_of(found.check, model, [found.verdict.property.name], options=options)


def deciding_commands(frontier: Frontier, model: Sequence[str]) -> Iterator[str]:
    """Yield the command that is most likely to decide the promises without faults, or else the first open cell.

    A single check gives all its time to one configuration. A search that started outside the assumptions is repeated
    within them instead.
    """
    check, undecided = frontier.check, _undecided_without_faults(frontier)
    exceeded = exceeded_assumptions(frontier)
    may_be_endless = frontier.stuck_call or frontier.growth
    if may_be_endless or frontier.unconfirmed or (frontier.mistakes and not exceeded):
        return
    if not (exceeded or undecided):
        bounded = _within_smallest_bound(frontier)
        for kind, promises in list(frontier.open_cells.items())[:1]:
            with suppress(UsageError):  # such as too many nodes for a partition, which the report states
                yield open_cell_command(_with_one_more_kind(bounded, kind), model, promises)
        return
    if exceeded:
        yield command_of(
            with_faults(check, _lowered(check.system.faults, exceeded)), model, is_automatic=True
        )
        return
    names = [prop.name for prop in undecided] if len(undecided) < len(frontier.standings) else None
    if isinstance(check.system, System) and any(standing.why for standing in frontier.standings):
        lacks_two = all(
            standing.why in ("", Obligation.TWO_COPIES.reason()) for standing in frontier.standings
        )
        copies = 2 if lacks_two else 2 * max(MAX_COPIES, check.system.copy_bound)
        more_copies = evolve(check, system=check.system.replace(copies=copies))
        yield command_of(more_copies, model, names, is_automatic=True)
    elif all(prop.kind is PropertyKind.POSSIBLE for prop in undecided):
        # A goal may need a fault, or lie beyond the bound. Without one, the search raises its own.
        unbounded = evolve(check, system=with_bound(check.system, NO_BOUND)) if check.bound else check
        yield command_of(
            unbounded, model, names, is_automatic=True, options=["--max-work", larger_budget(frontier)]
        )
    else:
        on_request: Any = {kind.name: 0 for kind in FAULTS.values() if kind.is_on_request}
        usual = with_faults(check, evolve(fault_budgets(check.system), **on_request))
        options = ["--engine", "reference"] if frontier.ended_by is Ending.AUDIT else []
        yield command_of(usual, model, names, options=options or ["--reduce"] * frontier.is_reducible)


def blocking_check(frontier: Frontier) -> Check | None:
    """Return the check that keeps a search without any violating run from passing; None if there is none.

    Among the open cells, that of partitions comes first, as it usually has the most states.
    """
    if frontier.mistakes or frontier.unconfirmed or frontier.stuck_call or frontier.growth:
        return None
    bounded = _within_smallest_bound(frontier)
    if any(not frontier[prop.name].holds_without_faults for prop in _undecided_without_faults(frontier)):
        return bounded
    kinds = sorted(frontier.open_cells, key=lambda kind: kind != "partitions")
    return _with_one_more_kind(bounded, kinds[0]) if kinds else None


def _within_smallest_bound(frontier: Frontier) -> Check:
    """Return the check of a search with the lower of the known limits on each part."""
    limits = sorted((*frontier.smallest_bound.limits, *frontier.check.bound.limits), key=lambda one: -one[1])
    return frontier.check.with_added_bound(Bound(tuple(dict(limits).items())))


def gating_commands(frontier: Frontier, model: Sequence[str]) -> Iterator[str]:
    """Yield commands that repeat only what an undecided search has decided, and so can pass in CI.

    These are an automatic search for the decided promises, and a single check of the others under each decided fault.
    """
    has_doubt = frontier.unconfirmed or frontier.is_interrupted or frontier.stuck_call
    if frontier.outcome is not Outcome.UNKNOWN or has_doubt:
        return
    decided = [one.property for one in frontier.standings if one.outcome is Outcome.HOLDS]
    if any(prop.kind is not PropertyKind.POSSIBLE for prop in decided):
        names, options = [prop.name for prop in decided], ["--quick"] if frontier.is_quick else []
        yield command_of(frontier.check, model, names, is_automatic=True, options=options)
    others = [one for one in frontier.standings if one.is_open]
    gates = [
        gate
        for kind in frontier.occurring
        if (surviving := [one for one in others if one.most_survived(kind)])
        if (gate := _gate(_with_one_more_kind(frontier.check, kind), model, surviving))
    ]
    if gates:
        yield from dict.fromkeys(gates)  # the given faults may include several kinds
    elif gate := _gate(frontier.check, model, others) or _gate(
        with_faults(frontier.check, Faults()), model, others
    ):
        yield gate


def _gate(check: Check, model: Sequence[str], standings: Sequence[Standing]) -> str:
    """Return the single check of those promises that are known to hold under its faults; empty if none is."""
    counts = {kind: budget.count for kind, budget in fault_budgets(check.system) if kind != "heals"}
    names = [
        one.property.name
        for one in standings
        if one.budgets.holds(counts)
        if not (one.is_partial and any(is_within(doubted.faults, counts) for doubted, _ in one.doubts))
    ]
    return command_of(check, model, names) if names else ""


def open_cell_command(check: Check, model: Sequence[str], promises: Sequence[str]) -> str:
    """Return the single check of the first promise within its assumptions, with the others that share these."""
    system = check.system
    if isinstance(system, System) and system.has_outages:
        effects = [
            system.outage_effects & unlimited_effects(system.protocol.assumes, one) for one in promises
        ]
        promises = [one for one, own in zip(promises, effects, strict=True) if own == effects[0]]
        check = evolve(check, system=system.replace(outage_effects=effects[0]))
    return command_of(check, model, promises)


def _with_one_more_kind(check: Check, kind: str) -> Check:
    """Return a check with at least one fault of a kind."""
    given = fault_budgets(check.system)
    raised = {
        name: evolve(budget, count=budget.count or 1) for name, budget in given if name in only(kind, 1)
    }
    return with_faults(check, evolve(given, **raised))


def _undecided_without_faults(frontier: Frontier) -> list[Property]:
    """Return the promises that a longer search without faults may decide."""
    standings = [
        standing
        for standing in frontier.standings
        if standing.outcome is Outcome.UNKNOWN
        if not (standing.boundary_note or standing.is_open or standing.is_withheld)
    ]
    if obstacle_to_progress(frontier.check.system):
        # No command decides the other kinds: a verdict without the time bounds is about another model.
        standings = [standing for standing in standings if standing.property.kind in DECIDED]
    if frontier.check.time_mode is TimeMode.DURATIONS:
        standings = [standing for standing in standings if not standing.why]  # the reason has the remedy
    return [standing.property for standing in standings]


def _lowered(faults: Faults, limits: Mapping[str, int]) -> Faults:
    """Return budgets within some limits, and with no more restarts than crashes."""
    counts = {kind: limits.get(kind, budget.count) for kind, budget in faults}
    counts["restarts"] = min(counts["restarts"], limits.get("crashes", counts["restarts"]))
    return evolve(faults, **{kind: evolve(budget, count=counts[kind]) for kind, budget in faults})


def further_commands(frontier: Frontier, model: Sequence[str], output: Sequence[str] = ()) -> Iterator[str]:
    """Yield commands that show other counterexamples, the timing condition and the undetected mutants.

    ``output`` has options for the output of ``check`` and ``strength``; ``timing`` does not take them.
    """
    shown = bugs_to_show(frontier)[:1]
    others = [standing.despite_repairs for standing in frontier.standings if standing.despite_repairs]
    others += [one for standing in frontier.standings for one in standing.breaks]
    for found in [one for one in others if one not in shown][:MAX_OTHER_RUNS]:
        yield break_command(found, model, output)
    plain = with_faults(frontier.check, Faults())
    if (timed := timing_break(frontier)) is not None:
        yield command_of(plain, model, [timed.verdict.property.name], name="timing")
    if not frontier.mistakes and frontier.standings:  # promises that hold may be too weak
        yield command_of(plain, model, name="strength", options=output)


def exceeded_assumptions(frontier: Frontier) -> dict[str, int]:
    """Return the assumed limits that are below the fault budgets at which the search started.

    After a bug they matter only if another promise is undecided, or if a bug exceeds them too.
    """
    system, names = frontier.check.system, {prop.name for prop in frontier.check.properties}
    is_undecided = any(one.outcome is Outcome.UNKNOWN and not one.is_open for one in frontier.standings)
    are_bugs_assumed = all(
        assumption.allows(bug.verdict.property.name, fault_budgets(bug.check.system))
        for bug in frontier.mistakes
        if bug.verdict.path is not None
        for assumption in fault_assumptions(system)
    )
    if frontier.mistakes and are_bugs_assumed and not is_undecided:
        return {}
    given = {kind: budget.count for kind, budget in fault_budgets(system) if not FAULTS[kind].is_on_request}
    relevant = [one for one in fault_assumptions(system) if any(map(one.applies_to, names))]
    limits = sorted((limit for one in relevant for limit in one.at_most), key=lambda limit: -limit[1])
    return {kind: most for kind, most in limits if most < given.get(kind, 0)}


def larger_budget(frontier: Frontier) -> str:
    """Return about four times the work of a search, as a multiple of the default budget."""
    work = max(frontier.work, DEFAULT_WORK) if frontier.is_done else frontier.work
    return f"{DEFAULT_WORK * max(1, round(4 * work / DEFAULT_WORK)):.0f}"


def timing_break(frontier: Frontier) -> Break | None:
    """Return the most important break that needs only early timeouts, if there is one."""
    breaks = [one for standing in frontier.standings for one in standing.breaks]
    return next((one for one in (*frontier.mistakes[:1], *breaks) if _is_timing_dependent(one)), None)


def _is_timing_dependent(found: Break) -> bool:
    """Return whether a break needs only early timeouts, so that longer timeouts may prevent it."""
    if set(found.combination.faults) != {"premature"}:
        return False
    return found.verdict.property.kind in DECIDED and Network.SET not in found.check.system.networks
