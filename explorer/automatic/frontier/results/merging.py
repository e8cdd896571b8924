"""Merges the evidence of a search into its ``Frontier``."""

import time
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any

from attrs import evolve

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import (
    Break,
    Combination,
    Ending,
    Frontier,
    Standing,
    is_assumed_possible,
    plural,
)
from everyway.explorer.automatic.frontier.knowledge.bounding import FIRST_RISES
from everyway.explorer.automatic.frontier.knowledge.bugs import has_found_bug, is_bug, needed_by_run
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.extent import Extent
from everyway.explorer.automatic.frontier.knowledge.implications import (
    has_bounded_pass,
    is_held,
    needs_excluded_fault,
    retries_beyond,
    stated_bound,
    stated_level,
    used_by_witness,
    valid_witnesses,
)
from everyway.explorer.automatic.frontier.space.axes import is_single
from everyway.explorer.check import Check
from everyway.explorer.conclusion.obligations import Obligation
from everyway.explorer.conclusion.rules import GOAL_NEEDS_DUPLICATE, GOAL_NEEDS_EXCLUDED_FAULT
from everyway.explorer.conclusion.saw_nothing import MAX_PROBE_STATES
from everyway.explorer.conclusion.timed_rules import timed_rules
from everyway.explorer.control.check_limits import CheckLimits, limiting_cpu
from everyway.explorer.control.interrupts import interruptible, is_interrupted
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.dead_messages.applicability import reducible_networks
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.mistakes.excuses import excuse_assumptions
from everyway.explorer.mistakes.purity import Purity
from everyway.explorer.mistakes.satisfied_by_fault import SATISFIED_BY_FAULT, find_satisfied_by_fault
from everyway.explorer.mistakes.vacuity import (
    FAIR_REPAIRS,
    NOTHING_CRASHES,
    SEARCH_BOUNDED,
    bound_assumption,
    unspent_budget,
    with_untried_duplicates,
)
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.resolvers.unused_names import declared_unused
from everyway.explorer.safeguards.audit import engine_fault
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.deadlines import stopwatch_of
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Faults, System
from everyway.language.fairness import Strength
from everyway.language.faults import FAULTS
from everyway.language.finding import Basis, Finding, assumption
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.semantics.lasting_faults import describe_restarts
from everyway.language.transition_system import fault_budgets
from everyway.support.naming import enumerated

from .further_results import further_bounds, further_breaks, withheld_passes
from .given_faults import judge_given_faults
from .standings import (
    breaks_of,
    combination,
    conclude_standings,
    first_doubt,
    in_order,
    minimal_violations,
    standing_of,
    with_repairs,
    within_assumptions,
)
from .undecided import find_growth, skipped_faults, why_undecided

VACUITY_SAMPLE_WORK = 3_000
"""The size of each sample that looks for promises which a fault satisfies, in steps of the reference semantics."""
_RESTATED = (SATISFIED_BY_FAULT, SEARCH_BOUNDED)
"""The findings of single checks that depend on which passes the report relies on."""


def frontier_of(climb: Climb, max_faults: Faults | None = None) -> Frontier:
    """Return the result of a search. An interrupt ends the searches that are still needed, and keeps the rest.

    Args:
        climb: the search, after it has ended or between two checks.
        max_faults: the faults that the user asked for, besides those of the first check. Each kind that cannot
            occur produces a notice.
    """
    with interruptible():
        found = _merged(climb, max_faults)
        if is_interrupted():
            return evolve(found, is_done=False, is_interrupted=True, ended_by=Ending.INTERRUPT)
    return found


def _merged(climb: Climb, max_faults: Faults | None) -> Frontier:
    evidence, check = climb.evidence, _bounded(climb)
    required = [kind for kind, budget in max_faults or () if budget]
    named = max_faults or evidence.space.faults or Faults()
    breaks = {
        name: in_order([*breaks_of(climb, prop), *further_breaks(climb, name)])
        for name, prop in evidence.properties.items()
    }
    breaking = {kind for some in breaks.values() for one in some for kind in one.combination.faults}
    impossible = evidence.coverage.impossible(evidence.check)
    for kind in breaking:
        if FAULTS[kind].target == "link":  # the promise sees them, although they block no message
            impossible.pop(kind, None)
    extent = Extent(evidence, impossible)
    of_checks = evidence.coverage.findings(evidence.check, evidence.properties.values())
    findings = (
        *([engine_fault(evidence.difference)] if evidence.difference else []),
        *_untried(evidence),
        *_unused(impossible, named),
        *with_untried_duplicates((one for one in of_checks if one.code not in _RESTATED), named),
        *([bound_assumption(check.bound)] if _rests_on_bound(climb, of_checks) else []),
        *(() if has_found_bug(evidence) else _smaller_bound(evidence, impossible)),
        *timed_rules(check, evidence.coverage.struck),
        *(() if has_found_bug(evidence) else _excluded_retries(climb)),
        *_satisfied_by_faults(climb),
        *_goals_without_valid_run(evidence),
        *further_bounds(climb),
        *(() if required else _restrictions(evidence)),
        *(() if required else _fair_repairs(evidence)),
        *(() if required or has_found_bug(evidence) else _narrowings(evidence, extent)),
    )
    shown = [
        prop
        for name, prop in evidence.properties.items()
        if breaks[name] or not is_implicit(prop) or first_doubt(evidence, name) is not None
    ]
    standings = tuple(standing_of(evidence, extent, prop, breaks[prop.name]) for prop in shown)
    standings = tuple(judge_given_faults(climb, standing) for standing in standings)
    covered = tuple(combination(evidence, config) for config in extent.covered())
    probe = _probe_check(climb, covered, max_faults)
    withheld = []
    has_bug = has_found_bug(evidence) or any(one.is_mistake for some in breaks.values() for one in some)
    deadline = time.monotonic() + climb.limits.seconds_to_conclude
    with CheckLimits(deadline=deadline).applied(), limiting_cpu(climb.limits.safety.cpu_seconds):
        if not has_bug:
            withheld = list(withheld_passes(climb, may_search=probe is not None))
        standings, findings = conclude_standings(evidence, standings, findings, probe, withheld)
    standings = tuple(with_repairs(climb, within_assumptions(climb, standing)) for standing in standings)
    holding = [standing.property for standing in standings if standing.outcome is Outcome.HOLDS]
    findings = (*findings, *excuse_assumptions(holding, evidence.coverage.struck))
    notices = [finding.text for finding in findings if not finding.is_assumption]
    journal_problem = "" if climb.dispatcher.journal is None else climb.dispatcher.journal.problem
    if journal_problem:
        notices.append(journal_problem)
    is_undecided = any(one.outcome is Outcome.UNKNOWN and not one.is_withheld for one in standings)
    return Frontier(
        check,
        standings,
        evidence.checks,
        evidence.states,
        climb.limits.seconds,
        climb.ended_by is Ending.DONE,
        climb.ended_by is Ending.INTERRUPT,
        tuple(axis.name for axis in evidence.axes if axis.is_fault),
        _grown(evidence, extent),
        tuple(notices),
        findings,
        impossible,
        covered,
        tuple(combination(evidence, config) for config in extent.not_covered()),
        StopReason.MAX_MEMORY in climb.limits.stopped_by,
        deadline=climb.limits.deadline,
        stuck_call=climb.limits.stuck_call,
        journal_problem=journal_problem,
        ended_by=climb.ended_by,
        work=climb.budget.spent,
        is_reducible=climb.dispatcher.tasks.removes_dead_messages
        and not evidence.time_mode.is_timed
        and bool(reducible_networks(evidence.check.system)[0]),
        growth=find_growth(climb, evidence.space.default) if is_undecided else None,
        undecided_reasons=_undecided_reasons(climb, standings, impossible),
        too_wide_bound=climb.history.unfinished_bounds.get(evidence.space.default, NO_BOUND),
        smallest_bound=evidence.bounding.bound(FIRST_RISES),
        skipped_faults=skipped_faults(evidence),
        has_tried_cut=any("cuts" in one.climb.evidence.coverage.struck for one in climb.further if one.cells),
        code_work=climb.budget.price_factor * climb.budget.code_work,
        is_quick=climb.plan.state.is_quick,
        repair_work=sum(
            one.climb.budget.spent for one in climb.further if one.obligation is Obligation.FAIR_REPAIRS
        ),
        has_mixed_faults=any(
            not is_single(combination(evidence, config).faults.keys() - impossible.keys())
            for config in (*evidence.sizes, *evidence.reduced)
        ),
    ).with_open_promises()


def _searches_of(climb: Climb) -> tuple[Climb, ...]:
    """Return the searches whose bounds the report states as one. See ``further_bounds`` for the others."""
    return climb, *(one.climb for one in climb.further if not one.cells)


def _stated_bound(climb: Climb) -> Bound:
    """Return the bound on which the passes rest, including those with fair repairs."""
    limits: dict[str, float] = {}
    for search in _searches_of(climb):
        for name, limit in stated_bound(search.evidence).limits:
            limits[name] = min(limit, limits.get(name, limit))
    return Bound(tuple(limits.items()))


def _bounded(climb: Climb) -> Check:
    """Return the first check, with that bound."""
    return climb.evidence.check.with_added_bound(_stated_bound(climb))


def _rests_on_bound(climb: Climb, findings: Iterable[Finding]) -> bool:
    """Return whether a pass rests on the chosen bound, or a given one has pruned some search."""
    has_pruned = any(finding.code == SEARCH_BOUNDED for finding in findings)
    return bool(_stated_bound(climb) or (climb.evidence.check.bound and has_pruned))


def _smaller_bound(evidence: Evidence, impossible: Collection[str]) -> Iterator[Finding]:
    """Yield a notice if some cell was decided only within a lowered bound, which may leave no room for a bug."""
    level = max(evidence.bounding.rises, FIRST_RISES)
    if stated_level(evidence) >= level:
        return
    faults = [axis for axis in evidence.axes if axis.is_fault and axis.name not in impossible]
    cells = [evidence.space.default, *(evidence.space.alone(axis, axis.usual + 1) for axis in faults)]
    names = [
        f"'{name}'"
        for name, prop in evidence.properties.items()
        if not is_implicit(prop)
        if any(is_held(evidence, name, cell) and not is_held(evidence, name, cell, level) for cell in cells)
    ]
    if names:
        text = (
            f"some checks of {enumerated(names)} were too large for {evidence.bounding.bound(level)}. "
            "The smaller bound may leave no room for a bug; allow more with --max-work"
        )
        yield Finding("bound-lowered", text, rests_on=Basis.SAMPLE)


def _excluded_retries(climb: Climb) -> Iterator[Finding]:
    """Yield a notice against the passes that rest on the chosen bound, if that leaves no room for a retry."""
    bound = _stated_bound(climb)
    if not bound or climb.ended_by in (None, Ending.INTERRUPT) or climb.limits.stuck_call:
        return
    if messages := retries_beyond(climb.evidence, bound):
        text = (
            f"no retry of {enumerated(messages, 'or')} fits into {bound}; allow more work with --max-work, "
            "or choose a --bound"
        )
        bounded = [
            name
            for search in _searches_of(climb)
            for name in search.evidence.properties
            if has_bounded_pass(search.evidence, name)
        ]
        yield Finding("retries-excluded", text, rests_on=Basis.SAMPLE, promises=bounded)


def _probe_check(climb: Climb, covered: Iterable[Combination], faults: Faults | None) -> Check | None:
    """Return the check for promises that saw nothing: under the given faults, or else one of each covered kind."""
    evidence = climb.evidence
    if climb.ended_by in (None, Ending.INTERRUPT) or not any(evidence.held.values()):
        return None
    # A bound that only larger sizes have needed may be too small for the default to do anything.
    is_bounded = any(map(evidence.bounding.is_endless, climb.plan.state.asked))
    check = _bounded(climb) if is_bounded else evidence.check
    system = check.system
    if isinstance(system, System):
        if faults is None:
            tried = {kind for combination in covered for kind in combination.faults}
            budgets = {kind: evolve(getattr(system.faults, kind), count=1) for kind in tried}
            faults = evolve(system.faults, **budgets)
        system = system.replace(faults=faults)
    return evolve(check, system=system, limits=Limits(max_states=MAX_PROBE_STATES))


def _undecided_reasons(
    climb: Climb, standings: Iterable[Standing], impossible: Collection[str]
) -> dict[str, str]:
    """Return ``Frontier.undecided_reasons``. A promise that is undecided even without faults has its own reason."""
    rows = [
        standing
        for standing in standings
        if standing.outcome is not Outcome.UNKNOWN or standing.stalls
        if standing.property.kind is not PropertyKind.POSSIBLE
    ]
    reasons = {}
    for axis in climb.evidence.axes:
        if not axis.is_fault or axis.name in impossible:
            continue
        searches = [
            climb
            if row.deciding(axis.name) is row
            else climb.search_for(Obligation.FAIR_REPAIRS, row.property.name)
            for row in rows
            if _has_open_cell(row.deciding(axis.name), axis.name)
        ]
        if searches:
            search = climb if climb in searches else searches[0]
            assert search is not None
            reasons[axis.name] = why_undecided(search, search.evidence.space.alone(axis, 1))
    return reasons


def _has_open_cell(standing: Standing, kind: str) -> bool:
    is_excluded = kind == "crashes" and standing.relies_on_restarts
    return not (is_excluded or kind in standing.stalls or standing.is_decided_under(kind))


def preview_of(climb: Climb) -> Frontier:
    """Return the standings of a running search, for display.

    It does not call the model, so a progress callback may use it. Its breaks can be neither replayed nor reproduced.
    """
    evidence = climb.evidence
    extent, standings = Extent(evidence, ()), []
    for name, prop in evidence.properties.items():
        breaks = [
            Break(
                combination(evidence, needed_by_run(evidence, name, config)[0]),
                evidence.check,
                evolve(evidence.violations[name][config], why=""),
                is_bug(evidence, name, config),
            )
            for config in minimal_violations(climb, prop)
        ]
        if breaks or not is_implicit(prop):
            standings.append(standing_of(evidence, extent, prop, in_order(breaks)))
    kinds = tuple(axis.name for axis in evidence.axes if axis.is_fault)
    return Frontier(
        evidence.check,
        tuple(standings),
        evidence.checks,
        evidence.states,
        climb.limits.seconds,
        False,
        False,
        kinds,
        {},
    ).with_open_promises()


def _untried(evidence: Evidence) -> Iterator[Finding]:
    """Yield what could not be checked because of an error in the model."""
    system, space = evidence.check.system, evidence.space
    if evidence.undeclared is not None:
        problem = str(evidence.undeclared).splitlines()[0]
        yield Finding(
            "crashes-not-tried",
            f"no crash was tried: {problem} Declare it with durable(...) or volatile(...).",
            rests_on=Basis.SAMPLE,
            promises=[
                name for name in evidence.properties if is_assumed_possible(system, name, {"crashes": 1})
            ],
        )
    # No promise is about a parameter below its default.
    for config in sorted(evidence.failures, key=space.is_lowered)[:1]:
        asked = [name for name in evidence.properties if space.is_within_assumptions(name, config)]
        yield Finding(
            "check-failed",
            f"{combination(evidence, config)}: {evidence.failures[config]}",
            rests_on=Basis.SAMPLE,
            promises=() if space.is_lowered(config) else asked,
        )


def _unused(impossible: Mapping[str, str], named: Faults) -> Iterator[Finding]:
    """Yield a notice for each fault that was asked for and cannot occur."""
    if not named.crashes:
        impossible = {**impossible, "restarts": NOTHING_CRASHES}
    for kind, reason in impossible.items():
        if getattr(named, kind):
            yield unspent_budget(kind, reason, named)


def _restrictions(evidence: Evidence) -> Iterator[Finding]:
    """Yield the limits on faults that all checks share, which a phrase such as "any 2 faults" does not show."""
    system = evidence.check.system
    for kind, budget in fault_budgets(system):
        if kind == "heals":
            yield assumption("faults-restricted", f"heals ≤ {budget}")
        elif budget.only:
            text = f"{plural(kind)} affect only {enumerated(budget.only)}"
            yield assumption("faults-restricted", text)


def _narrowings(evidence: Evidence, extent: Extent) -> Iterator[Finding]:
    """Yield the ``narrows`` parameters that restrict the model, unless it was decided without all of them."""
    kept = {}
    for parameter in evidence.model.parameters():
        value = getattr(evidence.model, parameter.name)
        if parameter.more == "narrows" and value and value != parameter.bounds[0]:
            kept[parameter.name] = f"{parameter.name.replace('_', ' ')} = {value}"
    lifted = tuple(int(axis.highest) if axis.kind == "narrows" else axis.usual for axis in evidence.axes)
    is_lifted = kept.keys() <= {axis.name for axis in evidence.axes} and extent.is_decided(lifted)
    if kept and not is_lifted:
        text = f"the model is narrowed by {enumerated(list(kept.values()))}; the full model is not decided"
        yield assumption("model-narrowed", text)


def _fair_repairs(evidence: Evidence) -> Iterator[Finding]:
    """Yield the repairs on which a promise may rely, if their faults have occurred."""
    system, struck = evidence.check.system, evidence.coverage.struck
    is_relied_on = any(map(evidence.relies_on_restarts, evidence.properties))
    if "crashes" in struck and is_relied_on and system.fairness.restarts is not Strength.NONE:
        exception = describe_restarts(system)
        text = f"{exception}, and every other" if exception else "every"
        yield assumption(FAIR_REPAIRS, f"{text} crashed node eventually restarts", subject="restarts")
    has_liveness = any(prop.kind is PropertyKind.TEMPORAL for prop in evidence.properties.values())
    has_broken_links = bool(struck & {"partitions", "cuts"})
    has_fair_heals = has_liveness and has_broken_links and system.fairness.heals is not Strength.NONE
    if has_fair_heals:
        yield assumption(FAIR_REPAIRS, "every partition eventually heals", subject="heals")
    may_use_heals = any(
        prop.kind is PropertyKind.RECOVERABLE and prop.repairs for prop in evidence.properties.values()
    )
    if may_use_heals and has_broken_links and not has_fair_heals and system.faults.heals is None:
        yield assumption(
            FAIR_REPAIRS, "partitions can heal", summary="progress may wait until a partition heals"
        )


def _satisfied_by_faults(climb: Climb) -> Iterator[Finding]:
    """Yield a notice for each liveness promise of the user's that survives a fault because the fault satisfies it.

    The checks test predicates only under the first faults that they meet, so each repairable fault gets a sample here.
    """
    evidence = climb.evidence
    pending = [
        prop for prop in evidence.check.properties if prop.kind is PropertyKind.TEMPORAL or stopwatch_of(prop)
    ]
    if (
        not pending
        or climb.ended_by in (None, Ending.INTERRUPT)
        or not Purity(evidence.check.system, pending).has_user_code
    ):
        return
    for axis in evidence.axes:
        if not axis.is_fault or axis.name not in ("restarts", "partitions", "cuts"):
            continue
        config = evidence.space.alone(axis, 1)
        held = [prop for prop in pending if is_held(evidence, prop.name, config)]
        if not held:
            continue
        system = evidence.check_at(config).system
        sample = Sample(system).draw(VACUITY_SAMPLE_WORK).with_steps()
        for prop in held:
            for notice in find_satisfied_by_fault(system, [prop], sample):
                pending.remove(prop)
                yield notice


def _goals_without_valid_run(evidence: Evidence) -> Iterator[Finding]:
    """Yield a notice for each goal whose runs all need a duplicate, or a fault that the model assumes away."""
    for name, prop in evidence.properties.items():
        reached = evidence.held[name] if prop.kind is PropertyKind.POSSIBLE else ()
        if not reached or valid_witnesses(evidence, name) or name in declared_unused(evidence.check.system):
            continue
        if not all(needs_excluded_fault(evidence, name, config) for config in reached):
            text = (
                f"'{name}' was reached only with a duplicated message; if it is about duplicates, add {name!r} to "
                "may_be_unused"
            )
            yield Finding(GOAL_NEEDS_DUPLICATE, text, rests_on=Basis.SAMPLE, promises=[name])
        else:
            used = min((used_by_witness(evidence, name, config) for config in sorted(reached)), key=sum)
            faults = combination(evidence, used).describe()
            text = f"'{name}' was reached only with faults that the model assumes away, such as {faults}"
            yield Finding(GOAL_NEEDS_EXCLUDED_FAULT, text, rests_on=Basis.SAMPLE, promises=[name])


def _grown(evidence: Evidence, extent: Extent) -> dict[str, Any]:
    """Return the largest value of each parameter for which every promise holds without additional faults."""
    names = [name for name, prop in evidence.properties.items() if prop.kind is not PropertyKind.POSSIBLE]
    return {
        axis.name: axis.value(evidence.space.level(axis.name, config))
        for axis, config in extent.larger_sizes()
        if names and all(extent.holds(name, config) for name in names)
    }
