"""Merges the evidence of a search into its ``Frontier``."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import Any

from attrs import evolve

from everyway.automatic.frontier.checks.cached_checker import normalize_path
from everyway.automatic.frontier.climb import Climb
from everyway.automatic.frontier.frontier import Break, Combination, Ending, Frontier, Size, Standing, plural
from everyway.automatic.frontier.knowledge.evidence import Evidence
from everyway.automatic.frontier.knowledge.extent import Extent
from everyway.automatic.frontier.space.axes import ANY, is_single
from everyway.automatic.frontier.space.budgets import Counts, only
from everyway.automatic.frontier.space.configurations import Configuration, is_below
from everyway.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer.audit import engine_fault
from everyway.explorer.check import Check
from everyway.explorer.conclusion.rules import MAX_PROBE_STATES, conclude
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.dead_messages.applicability import reducible_networks
from everyway.explorer.implicit import is_implicit
from everyway.explorer.mistakes.purity import Purity
from everyway.explorer.mistakes.satisfied_by_fault import SATISFIED_BY_FAULT, find_satisfied_by_fault
from everyway.explorer.mistakes.vacuity import (
    FAIR_REPAIRS,
    SEARCH_BOUNDED,
    UNUSED_BUDGET,
    bound_assumption,
    cannot_occur,
)
from everyway.explorer.sample import Sample
from everyway.explorer.shrinking.violations import explain_violation
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Faults, System
from everyway.language.boundary import parts_of
from everyway.language.fairness import Strength
from everyway.language.faults import FAULTS
from everyway.language.finding import Basis, Finding
from everyway.language.semantics.bound import NO_BOUND
from everyway.language.semantics.runs import follow
from everyway.language.transition_system import fault_budgets
from everyway.support.naming import enumerated

from .undecided import boundary_note, find_growth, growth_by_duplicates, skipped_faults, why_undecided

MAX_PROBE_SECONDS = 3.0
"""The time limit of the search for promises that saw nothing."""
VACUITY_SAMPLE_WORK = 3_000
"""The size of each sample that looks for promises which a fault satisfies, in steps of the reference semantics."""


def frontier_of(climb: Climb, max_faults: Faults | None = None) -> Frontier:
    """Return the result of a search.

    Args:
        climb: the search, after it has ended or between two checks.
        max_faults: the faults that the user asked for, besides those of the first check. Each kind that cannot
            occur produces a notice.
    """
    evidence, check = climb.evidence, _bounded(climb.evidence)
    required = [kind for kind, budget in max_faults or () if budget]
    breaks = {name: _breaks(climb, prop) for name, prop in evidence.properties.items()}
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
        *_unused(evidence, impossible, required),
        *(finding for finding in of_checks if finding.code not in (SATISFIED_BY_FAULT, SEARCH_BOUNDED)),
        *([bound_assumption(check.bound)] if _rests_on_bound(evidence, of_checks) else []),
        *_satisfied_by_faults(climb),
        *(() if required else _restrictions(evidence)),
        *(() if required else _fair_repairs(evidence)),
        *(() if required or evidence.has_found_bug else _narrowings(evidence, extent)),
    )
    shown = [
        prop
        for name, prop in evidence.properties.items()
        if breaks[name] or not is_implicit(prop) or _first_doubt(evidence, name) is not None
    ]
    standings = tuple(_standing(evidence, extent, prop, breaks[prop.name]) for prop in shown)
    covered = tuple(combination(evidence, config) for config in extent.covered())
    standings, findings = _conclude(evidence, standings, findings, _probe_check(climb, covered, max_faults))
    notices = [finding.text for finding in findings if not finding.is_assumption]
    if climb.journal is not None and climb.journal.problem:
        notices.append(climb.journal.problem)
    is_undecided = any(standing.outcome is Outcome.UNKNOWN for standing in standings)
    return Frontier(
        check,
        standings,
        evidence.checks,
        evidence.states,
        climb.seconds,
        climb.ended_by is Ending.DONE,
        climb.ended_by is Ending.INTERRUPT,
        tuple(axis.name for axis in evidence.axes if axis.is_fault),
        _grown(evidence, extent),
        tuple(notices),
        findings,
        impossible,
        covered,
        tuple(combination(evidence, config) for config in extent.not_covered()),
        StopReason.MAX_MEMORY in climb.stopped_by,
        stuck_call=climb.stuck_call,
        ended_by=climb.ended_by,
        work=climb.budget.used,
        is_reducible=climb.removes_dead_messages
        and not evidence.is_timed
        and bool(reducible_networks(evidence.check.system)[0]),
        growth=find_growth(climb, evidence.space.default) if is_undecided else None,
        undecided_reasons=_undecided_reasons(climb, standings, impossible),
        growth_by_duplicates=growth_by_duplicates(climb),
        too_wide_bound=climb.history.unfinished_bounds.get(evidence.space.default, NO_BOUND),
        skipped_faults=skipped_faults(evidence),
        is_quick=climb.plan.is_quick,
        has_mixed_faults=any(
            not is_single(combination(evidence, config).faults.keys() - impossible.keys())
            for config in (*evidence.sizes, *evidence.reduced)
        ),
    )


def _bounded(evidence: Evidence) -> Check:
    """Return the first check, with the bound on which the passes rest."""
    check, bound = evidence.check, evidence.stated_bound
    return check.with_bound(check.bound | bound) if bound else check


def _rests_on_bound(evidence: Evidence, findings: Iterable[Finding]) -> bool:
    """Return whether a pass rests on the chosen bound, or a given one has pruned some search."""
    has_pruned = any(finding.code == SEARCH_BOUNDED for finding in findings)
    return bool(evidence.stated_bound or (evidence.check.bound and has_pruned))


def _conclude(
    evidence: Evidence, standings: Sequence[Standing], findings: Iterable[Finding], probe: Check | None
) -> tuple[tuple[Standing, ...], tuple[Finding, ...]]:
    """Apply ``conclude`` to the merged results of all checks."""
    verdicts, doubts = [], {}
    for standing in standings:
        prop = standing.property
        is_broken_as_given = any(not found.combination.size for found in standing.breaks)
        has_note = bool(standing.boundary_note) and not is_broken_as_given
        verdicts.append(Verdict(prop, standing.outcome, why=standing.why, rests_on_boundary=has_note))
        if (config := _first_doubt(evidence, prop.name)) is not None:
            doubts[prop.name] = evidence.open_doubts(prop.name)[config]
    goal_needs_more = any(standing.needs is not None for standing in standings)
    conclusion = conclude(
        evidence.check, verdicts, findings, doubts=doubts, probe=probe, goal_needs_more=goal_needs_more
    )
    concluded = (
        evolve(
            standing, outcome=verdict.outcome, why=verdict.why, unconfirmed=_unconfirmed(evidence, verdict)
        )
        for standing, verdict in zip(standings, conclusion.verdicts, strict=True)
    )
    return tuple(concluded), conclusion.findings


def _first_doubt(evidence: Evidence, name: str) -> Configuration | None:
    """Return the smallest configuration with an unconfirmed violation that would be a bug."""
    space = evidence.space
    configs = [
        config
        for config in evidence.open_doubts(name)
        if space.is_within_assumptions(name, config)
        if not (space.is_lowered(config) and evidence.is_held(name, space.restored(config)))
    ]
    return min(configs, key=lambda config: (_distance(evidence, config), config[::-1]), default=None)


def _unconfirmed(evidence: Evidence, undecided: Verdict) -> Break | None:
    config, found = _first_doubt(evidence, undecided.property.name), undecided.unconfirmed
    if config is None or found is None or found.verdict.path is None:  # a journal stores no runs
        return None
    check, verdict = _as_single_check(evidence, config, found.verdict)
    verdict = evolve(verdict, outcome=Outcome.UNKNOWN, why=undecided.why)
    return Break(combination(evidence, config), check, verdict, is_mistake=True)


def _probe_check(climb: Climb, covered: Iterable[Combination], faults: Faults | None) -> Check | None:
    """Return the check for promises that saw nothing: under the given faults, or else one of each covered kind."""
    evidence = climb.evidence
    if climb.ended_by in (None, Ending.INTERRUPT) or climb.stuck_call or not any(evidence.held.values()):
        return None
    check = _bounded(evidence)
    system = check.system
    if isinstance(system, System):
        if faults is None:
            tried = {kind for combination in covered for kind in combination.faults}
            budgets = {kind: evolve(getattr(system.faults, kind), count=1) for kind in tried}
            faults = evolve(system.faults, **budgets)
        system = system.replace(faults=faults)
    limits = Limits(max_states=MAX_PROBE_STATES, max_seconds=MAX_PROBE_SECONDS)
    return evolve(check, system=system, limits=limits)


def _undecided_reasons(
    climb: Climb, standings: Iterable[Standing], impossible: Collection[str]
) -> dict[str, str]:
    """Return ``Frontier.undecided_reasons``. A promise that is undecided even without faults has its own reason."""
    rows = [
        standing
        for standing in standings
        if standing.outcome is not Outcome.UNKNOWN and standing.property.kind is not PropertyKind.POSSIBLE
    ]
    return {
        axis.name: why_undecided(climb, climb.evidence.space.alone(axis, 1))
        for axis in climb.evidence.axes
        if axis.is_fault and axis.name not in impossible
        if not all(standing.is_decided_under(axis.name) for standing in rows)
    }


def preview_of(climb: Climb) -> Frontier:
    """Return the standings of a running search, for display.

    It does not call the model, so a progress callback may use it. Its breaks can be neither replayed nor reproduced.
    """
    evidence = climb.evidence
    extent, standings = Extent(evidence, ()), []
    for name, prop in evidence.properties.items():
        breaks = [
            Break(
                combination(evidence, evidence.needed(name, config)[0]),
                evidence.check,
                evolve(evidence.violations[name][config], why=""),
                evidence.is_bug(name, config),
            )
            for config in _minimal_violations(climb, prop)
        ]
        if breaks or not is_implicit(prop):
            standings.append(_standing(evidence, extent, prop, _in_order(breaks)))
    kinds = tuple(axis.name for axis in evidence.axes if axis.is_fault)
    return Frontier(
        evidence.check,
        tuple(standings),
        evidence.checks,
        evidence.states,
        climb.seconds,
        False,
        False,
        kinds,
        {},
    )


def _untried(evidence: Evidence) -> Iterator[Finding]:
    """Yield what could not be checked because of an error in the model."""
    if evidence.undeclared is not None:
        yield Finding(
            "crashes-not-tried",
            f"no crash was tried: {str(evidence.undeclared).splitlines()[0]}",
            rests_on=Basis.SAMPLE,
        )
    for config, error in [*evidence.failures.items()][:1]:
        yield Finding("check-failed", f"{combination(evidence, config)}: {error}", rests_on=Basis.SAMPLE)


def _unused(
    evidence: Evidence, impossible: Mapping[str, str], required: Collection[str]
) -> Iterator[Finding]:
    """Yield a notice for each fault that was asked for and cannot occur."""
    asked = {*required, *(kind for kind, budget in evidence.space.faults or () if budget)}
    if "restarts" in required and "crashes" not in required:
        impossible = {**impossible, "restarts": "nothing crashes"}
    for kind, reason in impossible.items():
        if kind in asked:
            yield Finding(UNUSED_BUDGET, cannot_occur([kind], reason))


def _restrictions(evidence: Evidence) -> Iterator[Finding]:
    """Yield the limits on faults that all checks share, which a phrase such as "any 2 faults" does not show."""
    system = evidence.check.system
    for kind, budget in fault_budgets(system):
        if kind == "heals":
            yield Finding("faults-restricted", f"heals ≤ {budget}", is_assumption=True)
        elif budget.only:
            text = f"{plural(kind)} affect only {enumerated(budget.only)}"
            yield Finding("faults-restricted", text, is_assumption=True)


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
        yield Finding("model-narrowed", text, is_assumption=True)


def _fair_repairs(evidence: Evidence) -> Iterator[Finding]:
    """Yield the repairs on which a promise may rely, if their faults have occurred."""
    system, struck = evidence.check.system, evidence.coverage.struck
    repairs = []
    if "crashes" in struck and any(map(evidence.relies_on_restarts, evidence.properties)):
        repairs.append("crashed nodes restart")
    has_liveness = any(prop.kind is PropertyKind.TEMPORAL for prop in evidence.properties.values())
    has_broken_links = bool(struck & {"partitions", "cuts"})
    has_fair_heals = has_liveness and has_broken_links and system.fairness.heals is not Strength.NONE
    if has_fair_heals:
        repairs.append("partitions heal")
    if repairs:
        yield Finding(FAIR_REPAIRS, f"{enumerated(repairs)}, as the fairness declares", is_assumption=True)
    may_use_heals = any(
        prop.kind is PropertyKind.RECOVERABLE and prop.repairs for prop in evidence.properties.values()
    )
    if may_use_heals and has_broken_links and not has_fair_heals and system.faults.heals is None:
        yield Finding(FAIR_REPAIRS, "partitions can heal", is_assumption=True)


def _satisfied_by_faults(climb: Climb) -> Iterator[Finding]:
    """Yield a notice for each liveness promise of the user's that survives a fault because the fault satisfies it.

    The checks test predicates only under the first faults that they meet, so each repairable fault gets a sample here.
    """
    evidence = climb.evidence
    pending = [prop for prop in evidence.check.properties if prop.kind is PropertyKind.TEMPORAL]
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
        held = [prop for prop in pending if evidence.is_held(prop.name, config)]
        if not held:
            continue
        system = evidence.check_at(config).system
        sample = Sample(system).draw(VACUITY_SAMPLE_WORK).with_steps()
        for prop in held:
            for notice in find_satisfied_by_fault(system, [prop], sample):
                pending.remove(prop)
                yield notice


def _breaks(climb: Climb, prop: Property) -> tuple[Break, ...]:
    return _in_order(_break(climb.evidence, prop, config) for config in _minimal_violations(climb, prop))


def _in_order(breaks: Iterable[Break]) -> tuple[Break, ...]:
    return tuple(sorted(breaks, key=lambda one: (not one.is_mistake, one.order)))


def _standing(evidence: Evidence, extent: Extent, prop: Property, breaks: tuple[Break, ...]) -> Standing:
    budgets = extent.survival(prop.name, evidence.space.default)
    held, needs = evidence.held[prop.name], None
    outcome = Outcome.HOLDS if evidence.space.default in held or budgets.checked else Outcome.UNKNOWN
    if prop.kind is PropertyKind.POSSIBLE and held and evidence.space.default not in held:
        used = sorted(evidence.used_by_witness(prop.name, config) for config in held)
        fewest = min((combination(evidence, config) for config in used), key=lambda faults: faults.size)
        needs = fewest if fewest.size else None
        outcome, budgets = Outcome.HOLDS, evolve(budgets, checked=())
    note = boundary_note(evidence, prop.name) if evidence.rests_on_boundary(prop.name) else ""
    is_goal_unreached = evidence.space.default in evidence.boundary_notes.get(prop.name, {}).keys() - held
    if is_goal_unreached:  # even if a fault leads to the goal
        outcome, budgets = Outcome.UNKNOWN, evolve(budgets, checked=())
    if any(one.is_mistake for one in breaks):
        outcome = Outcome.VIOLATED
    kinds = [axis.name for axis in evidence.axes if axis.is_fault]

    def order(counts: Counts) -> tuple[int, list[int]]:
        return counts.get("restarts", 0) - sum(counts.values()), [counts.get(kind, 0) for kind in kinds]

    survived = tuple(Combination(counts) for counts in sorted(budgets.largest(), key=order))
    any_of = budgets.any_of(extent.independent_kinds)
    despite = _despite_restarts(evidence, prop.name)
    unreached = {} if held else extent.unreached(prop.name)
    return Standing(
        prop,
        outcome,
        breaks,
        survived,
        any_of,
        budgets,
        needs,
        despite,
        unreached,
        _sizes(evidence, extent, prop),
        evidence.relies_on_restarts(prop.name),
        evidence.doubts.reasons(evidence.space.default).get(prop.name, "")
        if outcome is Outcome.UNKNOWN
        else "",
        boundary_note=note,
    )


def _sizes(evidence: Evidence, extent: Extent, prop: Property) -> tuple[Size, ...]:
    if prop.kind is PropertyKind.POSSIBLE:
        return ()
    kinds, found = extent.independent_kinds, []
    for axis, config in extent.larger_sizes():
        if extent.holds(prop.name, config):
            budgets = extent.survival(prop.name, config)
            single = tuple(kind for kind in kinds if budgets.holds(only(kind, 1)))
            is_unlimited = bool(kinds) and single == kinds and budgets.holds(dict.fromkeys(kinds, ANY))
            value = axis.value(evidence.space.level(axis.name, config))
            found.append(Size(axis.name, value, single, is_unlimited))
    return tuple(
        size for size, larger in zip_longest(found, found[1:]) if larger is None or not larger.includes(size)
    )


def _despite_restarts(evidence: Evidence, name: str) -> tuple[int, bool] | None:
    for config in sorted(evidence.needed(name, one)[0] for one in evidence.violations[name]):
        count = evidence.space.level("restarts", config)
        if combination(evidence, config) == Combination(only("restarts", count)):
            return count, evidence.space.is_within_assumptions(name, config)
    return None


# Violations.


def _minimal_violations(climb: Climb, prop: Property) -> Iterator[Configuration]:
    """Yield the minimal configurations that break a promise.

    A violation that needs a parameter below its default, such as fewer retries, is not reported.
    """
    evidence = climb.evidence
    is_pending = prop.kind is PropertyKind.POSSIBLE and evidence.may_need_fault(prop.name)
    if is_pending and climb.ended_by is not Ending.INTERRUPT:
        return
    best: dict[Configuration, Configuration] = {}
    for config in evidence.violations[prop.name]:
        if evidence.is_held(prop.name, evidence.space.restored(config)):
            continue
        more = tuple(
            level if axis.is_fault else max(level, axis.usual)
            for level, axis in zip(evidence.needed(prop.name, config)[0], evidence.axes, strict=True)
        )
        if more not in best or _distance(evidence, config) < _distance(evidence, best[more]):
            best[more] = config
    for more, config in best.items():
        if not any(other != more and is_below(other, more) for other in best):
            yield config


def _distance(evidence: Evidence, config: Configuration) -> int:
    return sum(abs(level - axis.usual) for level, axis in zip(config, evidence.axes, strict=True))


def _break(evidence: Evidence, prop: Property, config: Configuration) -> Break:
    needed, violation = evidence.needed(prop.name, config)
    check, verdict = _as_single_check(evidence, needed, violation)
    verdict = evolve(verdict, why=evidence.remarks.get((prop.name, config), ""))
    found = Break(combination(evidence, needed), check, verdict, evidence.is_bug(prop.name, config))
    return _with_fewest_copies(evidence, found)


def _as_single_check(evidence: Evidence, config: Configuration, violation: Verdict) -> tuple[Check, Verdict]:
    check = evidence.check_at(config)
    prop = next(prop for prop in check.properties if prop.name == violation.property.name)
    path = None if violation.path is None else normalize_path(check.system, violation.path)
    if path is not None and prop.kind in REPAIRABLE and evidence.bounding.is_endless(config):
        # Only a search that ends is sure to find a loop or a trap again.
        check = check.with_bound(check.bound | evidence.bounding.around(path, parts_of(check.system)))
        prop = next(prop for prop in check.properties if prop.name == violation.property.name)
    broken = None if path is None or prop.kind is PropertyKind.TEMPORAL else explain_violation(prop, path)
    return evolve(check, properties=[prop]), evolve(violation, property=prop, path=path, broken=broken)


def _with_fewest_copies(evidence: Evidence, found: Break) -> Break:
    """Lower a raised bound on copies to the least one that has the same run. The search only doubles the bound."""
    path, raised = found.verdict.path, found.combination.copies
    system, default = found.check.system, evidence.check.system
    if path is None or raised is None:
        return found
    assert isinstance(system, System)
    assert isinstance(default, System)
    run = [(visit.action, visit.state) for visit in path]
    for copies in range(default.copy_bound + 1, raised):
        smaller = system.replace(copies=copies)
        if follow(smaller, path[0].state, [visit.action for visit in path[1:]]) == run:
            check = evolve(found.check, system=smaller)
            return evolve(found, combination=evolve(found.combination, copies=copies), check=check)
    return found


def combination(evidence: Evidence, config: Configuration) -> Combination:
    """Return a configuration as fault budgets and parameter values."""
    at = list(zip(evidence.axes, config, strict=True))
    return Combination(
        {axis.name: level for axis, level in at if axis.is_fault and level},
        {axis.name: axis.value(level) for axis, level in at if axis.is_parameter and level != axis.usual},
        evidence.space.copies(config),
    )


def _grown(evidence: Evidence, extent: Extent) -> dict[str, Any]:
    """Return the largest value of each parameter for which every promise holds without additional faults."""
    names = [name for name, prop in evidence.properties.items() if prop.kind is not PropertyKind.POSSIBLE]
    return {
        axis.name: axis.value(evidence.space.level(axis.name, config))
        for axis, config in extent.larger_sizes()
        if names and all(extent.holds(name, config) for name in names)
    }
