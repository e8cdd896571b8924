"""Derives the result for each promise from the evidence of a search."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.cached_checker import normalize_path
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import (
    Break,
    Combination,
    Ending,
    Size,
    Standing,
    WiderBound,
)
from everyway.explorer.automatic.frontier.knowledge.bugs import (
    excused_outages,
    is_bug,
    may_need_fault,
    needed_by_run,
    needs_excused_effects,
)
from everyway.explorer.automatic.frontier.knowledge.doubted import open_doubts
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.extent import Extent
from everyway.explorer.automatic.frontier.knowledge.implications import (
    is_broken,
    is_held,
    stated_level,
    used_by_witness,
    valid_witnesses,
)
from everyway.explorer.automatic.frontier.knowledge.shrunk_violations import needed_by_stall
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.budgets import Counts, only
from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below
from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE, REPAIRED_FAULTS
from everyway.explorer.check import Check
from everyway.explorer.conclusion.obligations import Obligation
from everyway.explorer.conclusion.rules import conclude
from everyway.explorer.mistakes.timer_order import order_in_run
from everyway.explorer.safeguards.copies import needs_copies
from everyway.explorer.shrinking.violations import SAFETY, explain_violation
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict, Waits, WorstCase
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import System
from everyway.language.boundary import parts_of
from everyway.language.finding import Finding, reason_for_missing_runs
from everyway.language.semantics.lasting_faults import LastingFaults, staying_down
from everyway.language.semantics.runs import follow, system_for_run
from everyway.language.transition_system import fault_assumptions

from .undecided import weakest_at_boundary

_WITHHOLDING = (UndecidedBy.FINDING, UndecidedBy.RUN_BEYOND_BOUND)


def standing_of(evidence: Evidence, extent: Extent, prop: Property, breaks: tuple[Break, ...]) -> Standing:
    """Return the result for a promise, before ``conclude_standings``."""
    budgets = extent.survival(prop.name, evidence.space.default)
    held, needs = evidence.held[prop.name], None
    outcome = Outcome.HOLDS if evidence.space.default in held or budgets.checked else Outcome.UNKNOWN
    if prop.kind is PropertyKind.POSSIBLE and held and evidence.space.default not in held:
        witnesses = valid_witnesses(evidence, prop.name) or held
        used = sorted(used_by_witness(evidence, prop.name, config) for config in witnesses)
        fewest = min((combination(evidence, config) for config in used), key=lambda faults: faults.size)
        needs = fewest if fewest.size else None
        outcome, budgets = Outcome.HOLDS, evolve(budgets, checked=())
    weakest = weakest_at_boundary(evidence, prop.name)
    is_goal_unreached = evidence.space.default in evidence.boundary_notes.get(prop.name, {}).keys() - held
    # A timer may have kept that check from deciding safety. A pass under more faults includes all of its runs.
    is_covered = prop.kind in SAFETY and is_held(evidence, prop.name, evidence.space.default)
    if is_goal_unreached and not is_covered:  # even if a fault leads to the goal
        outcome, budgets = Outcome.UNKNOWN, evolve(budgets, checked=())
    if any(one.is_mistake for one in breaks):
        outcome = Outcome.VIOLATED
    kinds = [axis.name for axis in evidence.axes if axis.is_fault]

    def order(counts: Counts) -> tuple[int, list[int]]:
        return counts.get("restarts", 0) - sum(counts.values()), [counts.get(kind, 0) for kind in kinds]

    survived = tuple(Combination(counts) for counts in sorted(budgets.largest(), key=order))
    any_of = budgets.any_of(extent.independent_kinds)
    despite, system = _despite_restarts(evidence, prop.name), evidence.check.system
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
        _why_open(evidence, prop.name) if outcome is Outcome.UNKNOWN else "",
        boundary_note="" if weakest is None else weakest.why,
        waits=Waits.ENDED if weakest is None else weakest.waits,
        early_heal=None if weakest is None else weakest.early_heal,
        worst_case=_worst_case(evidence, prop.name),
        stalls=_stalls(evidence, prop.name),
        doubts=_doubts(evidence, prop),
        wider=_wider_bound(evidence, extent, prop.name),
        may_stay_down=system.optional_restarts if isinstance(system, System) else frozenset(),
        further_stall=_further_stall(evidence, prop.name) if outcome is Outcome.VIOLATED else None,
    )


def _worst_case(evidence: Evidence, name: str) -> WorstCase | None:
    configs = filter(evidence.space.has_default_parameters, evidence.held[name])
    return max(filter(None, (evidence.worst_cases.get((name, config)) for config in configs)), default=None)


def _why_open(evidence: Evidence, name: str) -> str:
    """Return why the check without faults has left a promise undecided; empty if it has only met a limit."""
    default = evidence.space.default
    return evidence.doubts.reasons(default).get(name) or evidence.timed_obstacles.get((name, default), "")


def _doubts(evidence: Evidence, prop: Property) -> tuple[tuple[Combination, str], ...]:
    """Return ``Standing.doubts``. An open cell has its own reason, and a search that only met a limit is no doubt."""
    if prop.kind is PropertyKind.POSSIBLE:
        return ()
    notes = evidence.boundary_notes.get(prop.name, {})
    fewest: dict[str, Combination] = {}
    for config in sorted(notes, key=lambda config: (_distance(evidence, config), config[::-1])):
        note = notes[config]
        if note.waits not in (Waits.UNFOLLOWED, Waits.STARVED) or is_broken(evidence, prop.name, config):
            continue
        is_beyond_cell = not (
            evidence.space.has_at_most_one_fault(config) or is_held(evidence, prop.name, config)
        )
        has_met_limit = note.undecided_by in (UndecidedBy.TOO_MANY_WAITS, UndecidedBy.LIMIT_BEYOND_BOUND)
        if note.is_partial or (is_beyond_cell and not has_met_limit):
            fewest.setdefault(note.why, combination(evidence, config))
    return tuple((faults, why) for why, faults in fewest.items())


def _wider_bound(evidence: Evidence, extent: Extent, name: str) -> WiderBound | None:
    level = evidence.bounding.rises
    if stated_level(evidence) >= level or evidence.properties[name].kind is PropertyKind.POSSIBLE:
        return None
    budgets = extent.at_level(level).survival(name, evidence.space.default)
    kinds = [axis.name for axis in evidence.axes if axis.is_fault]
    most = {kind: ANY if budgets.holds(only(kind, ANY)) else budgets.most(kind) for kind in kinds}
    if evidence.relies_on_restarts(name):
        most.pop("crashes", None)  # "restarts" stands for both
    survives = {kind: count for kind, count in most.items() if count}
    return WiderBound(evidence.bounding.bound(level), survives) if budgets.checked else None


def _further_stall(evidence: Evidence, name: str) -> Break | None:
    if (config := first_doubt(evidence, name)) is None:
        return None
    doubt = open_doubts(evidence, name)[config]
    if doubt.waits is not Waits.GROWING or LastingFaults.of(evidence.check.system, doubt.loop_states):
        return None
    return _undecided_run(evidence, config, doubt)


def _stalls(evidence: Evidence, name: str) -> dict[str, int]:
    fewest: dict[str, int] = {}
    needed = (
        needed_by_stall(evidence, config, doubt) for config, doubt in open_doubts(evidence, name).items()
    )
    for config, doubt in sorted(needed, key=lambda stall: stall[0]):
        found = combination(evidence, config)
        for kind, count in found.faults.items():
            if found == Combination(only(kind, count)) and count < ANY and not needs_copies(doubt):
                fewest.setdefault(kind, count)
    return fewest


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
    for config in sorted(needed_by_run(evidence, name, one)[0] for one in evidence.violations[name]):
        count = evidence.space.level("restarts", config)
        if combination(evidence, config) == Combination(only("restarts", count)):
            return count, evidence.space.is_within_assumptions(name, config)
    return None


def conclude_standings(
    evidence: Evidence,
    standings: Sequence[Standing],
    findings: Iterable[Finding],
    probe: Check | None,
    withheld: Iterable[Verdict],
) -> tuple[tuple[Standing, ...], tuple[Finding, ...]]:
    """Apply ``conclude`` to the merged results of all checks. The ``withheld`` verdicts replace their passes."""
    verdicts, doubts = [], {verdict.property.name: verdict for verdict in withheld}
    for standing in standings:
        prop = standing.property
        for bug in (found for found in reversed(standing.breaks) if found.is_mistake):
            findings = [*order_in_run(bug.check.system, bug.verdict), *findings]
        is_broken_as_given = any(not found.combination.size for found in standing.breaks)
        waits = Waits.ENDED if is_broken_as_given else standing.waits
        verdicts.append(
            Verdict(prop, standing.outcome, why=standing.why, waits=waits, early_heal=standing.early_heal)
        )
        if (config := first_doubt(evidence, prop.name)) is not None:
            doubts[prop.name] = open_doubts(evidence, prop.name)[config]
    goal_needs_more = any(standing.needs is not None for standing in standings)
    conclusion = conclude(
        evidence.check,
        verdicts,
        findings,
        doubts=doubts,
        probe=probe,
        goal_needs_more=goal_needs_more,
        struck=evidence.coverage.struck,
    )
    concluded = []
    for standing, verdict in zip(standings, conclusion.verdicts, strict=True):
        run = _unconfirmed(evidence, verdict) if verdict.unconfirmed else _starved_timer(evidence, standing)
        waits = max(standing.waits, verdict.waits, Waits.ENDED if run is None else run.verdict.waits)
        updated = evolve(standing, outcome=verdict.outcome, why=verdict.why, unconfirmed=run, waits=waits)
        is_withheld = verdict.undecided_by in _WITHHOLDING
        if is_withheld and reason_for_missing_runs(conclusion.findings):  # then no cell of its row is a pass
            runs = tuple(found for found in standing.breaks if found.verdict.path is not None)
            updated = Standing(standing.property, verdict.outcome, runs, (), (0, ()), why=verdict.why)
        concluded.append(evolve(updated, is_withheld=is_withheld))
    return tuple(concluded), conclusion.findings


def first_doubt(evidence: Evidence, name: str) -> Configuration | None:
    """Return the smallest configuration with an unconfirmed violation that would be a bug."""
    space = evidence.space

    def is_assumed(config: Configuration, doubt: Verdict) -> bool:
        if needs_excused_effects(evidence, name, doubt):
            return False
        if space.is_within_assumptions(name, config):
            return True
        needed, _ = needed_by_stall(evidence, config, doubt)
        return space.is_within_assumptions(name, needed)

    configs = [
        config
        for config, doubt in open_doubts(evidence, name).items()
        if is_assumed(config, doubt)
        if not (space.is_lowered(config) and is_held(evidence, name, space.restored(config)))
    ]
    return min(configs, key=lambda config: (_distance(evidence, config), config[::-1]), default=None)


def _unconfirmed(evidence: Evidence, undecided: Verdict) -> Break | None:
    return _undecided_run(evidence, first_doubt(evidence, undecided.property.name), undecided)


def _starved_timer(evidence: Evidence, standing: Standing) -> Break | None:
    """Return the run of a timer that leaves a promise undecided without faults, or under a single one."""
    name, space = standing.property.name, evidence.space
    notes = evidence.boundary_notes.get(name, {})
    for config in sorted(filter(space.has_at_most_one_fault, notes), key=lambda one: (sum(one), one[::-1])):
        is_decided = is_held(evidence, name, config) or is_broken(evidence, name, config)
        if (
            notes[config].waits is Waits.STARVED
            and space.is_within_assumptions(name, config)
            and not is_decided
        ):
            return _undecided_run(evidence, config, notes[config])
    return None


def _undecided_run(evidence: Evidence, config: Configuration | None, undecided: Verdict) -> Break | None:
    if config is None:
        return None
    config, undecided = needed_by_stall(evidence, config, undecided)
    found = undecided.unconfirmed
    if found is None or found.verdict.path is None:  # a journal stores no runs
        return None
    check, verdict = _as_single_check(evidence, config, found.verdict)
    verdict = evolve(verdict, outcome=Outcome.UNKNOWN, why=undecided.why)
    return Break(_faults_of_run(evidence, config, verdict), check, verdict, is_mistake=True)


def _standing_in(second: Climb, prop: Property, impossible: Mapping[str, str]) -> Standing:
    """Return the result for a promise in a second search."""
    found = standing_of(second.evidence, Extent(second.evidence, impossible), prop, breaks_of(second, prop))
    [concluded], _ = conclude_standings(second.evidence, [found], (), None, ())
    return concluded


def within_assumptions(climb: Climb, standing: Standing) -> Standing:
    """Keep a pass with a known limit from the effects of an outage only if the promise holds without these effects."""
    prop = standing.property
    kinds = excused_outages(climb.evidence, prop.name)
    if standing.outcome is Outcome.UNKNOWN or not kinds:
        return standing
    if (second := climb.search_for(Obligation.ASSUMED_OUTAGES, prop.name)) is not None:
        impossible = second.evidence.coverage.impossible(second.evidence.check)
        other = _standing_in(second, prop, impossible)
        if bugs := [found for found in other.breaks if found.is_mistake]:
            limits = [found for found in standing.breaks if not any(map(found.is_same_case, bugs))]
            return evolve(standing, outcome=Outcome.VIOLATED, breaks=in_order([*bugs, *limits]))
        if standing.outcome is Outcome.HOLDS and other.unconfirmed is not None:
            return evolve(standing, outcome=Outcome.UNKNOWN, why=other.why, unconfirmed=other.unconfirmed)
        if all(kind in impossible or other.is_decided_under(kind) for kind in kinds):
            return standing
    if standing.outcome is Outcome.VIOLATED:
        return standing
    return evolve(standing, outcome=Outcome.UNKNOWN, why=Obligation.ASSUMED_OUTAGES.reason(kinds))


def with_repairs(climb: Climb, standing: Standing) -> Standing:
    """Add what happens if the nodes restart and the partitions heal that last in the promise's counterexamples."""
    prop, evidence = standing.property, climb.evidence
    if (second := climb.search_for(Obligation.FAIR_REPAIRS, prop.name)) is not None:
        repaired = _standing_in(second, prop, evidence.coverage.impossible(evidence.check))
        needing_repairs = (
            one
            for one in repaired.breaks
            if not REPAIRED_FAULTS.isdisjoint(one.combination.faults)
            if _allows_other_faults(evidence, prop.name, one.combination)
        )
        return evolve(standing, with_repairs=repaired, despite_repairs=next(needing_repairs, None))
    # A trap is a trap under any fairness, so the first search has the answer. ``breaks`` has only the smaller run.
    if prop.kind in (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK) and prop.repairs:
        has_dead_node = any(
            one.combination.faults.get("crashes", 0) > one.combination.faults.get("restarts", 0)
            for one in standing.breaks
        )
        restarted = [
            config
            for config in evidence.violations[prop.name]
            if evidence.space.has_default_parameters(config)
            if 0 < evidence.space.level("crashes", config) <= evidence.space.level("restarts", config)
            if _allows_other_faults(
                evidence, prop.name, combination(evidence, needed_by_run(evidence, prop.name, config)[0])
            )
        ]
        if has_dead_node and restarted:
            smallest = min(restarted, key=lambda config: (_distance(evidence, config), config))
            return evolve(standing, despite_repairs=break_at(evidence, prop, smallest))
    return standing


def _allows_other_faults(evidence: Evidence, name: str, needed: Combination) -> bool:
    """Return whether the assumptions allow the faults of a run that no repair is about, such as its losses."""
    return all(
        needed.faults.get(kind, 0) <= most
        for assumption in fault_assumptions(evidence.check.system)
        if assumption.applies_to(name)
        for kind, most in assumption.at_most
        if kind not in (*REPAIRED_FAULTS, "restarts")
    )


# Violations.


def breaks_of(climb: Climb, prop: Property) -> tuple[Break, ...]:
    """Return the minimal violations of a promise, each with the single check that reproduces it."""
    return in_order(break_at(climb.evidence, prop, config) for config in minimal_violations(climb, prop))


def in_order(breaks: Iterable[Break]) -> tuple[Break, ...]:
    """Sort breaks: bugs first, and then by size."""
    return tuple(sorted(breaks, key=lambda one: (not one.is_mistake, one.order)))


def minimal_violations(climb: Climb, prop: Property) -> Iterator[Configuration]:
    """Yield the minimal configurations that break a promise.

    A violation that needs a parameter below its default, such as fewer retries, is not reported.
    """
    evidence = climb.evidence
    is_pending = prop.kind is PropertyKind.POSSIBLE and may_need_fault(evidence, prop.name)
    if is_pending and climb.ended_by is not Ending.INTERRUPT:
        return
    best: dict[Configuration, Configuration] = {}
    for config in evidence.violations[prop.name]:
        if is_held(evidence, prop.name, evidence.space.restored(config)):
            continue
        more = tuple(
            level if axis.is_fault else max(level, axis.usual)
            for level, axis in zip(needed_by_run(evidence, prop.name, config)[0], evidence.axes, strict=True)
        )
        if more not in best or _distance(evidence, config) < _distance(evidence, best[more]):
            best[more] = config
    for more, config in best.items():
        if not any(other != more and is_below(other, more) for other in best):
            yield config


def _distance(evidence: Evidence, config: Configuration) -> int:
    return sum(abs(level - axis.usual) for level, axis in zip(config, evidence.axes, strict=True))


def break_at(evidence: Evidence, prop: Property, config: Configuration) -> Break:
    """Return the violation of a promise in a configuration, with the single check that reproduces it."""
    needed, violation = needed_by_run(evidence, prop.name, config)
    check, verdict = _as_single_check(evidence, needed, violation)
    verdict = evolve(verdict, why=evidence.remarks.get((prop.name, config), ""))
    found = Break(
        _faults_of_run(evidence, needed, verdict), check, verdict, is_bug(evidence, prop.name, config)
    )
    return _with_fewest_copies(evidence, found)


def _faults_of_run(evidence: Evidence, config: Configuration, verdict: Verdict) -> Combination:
    last = [visit.state for visit in (verdict.path or ())[-1:]]
    unused = len(staying_down(evidence.check.system, last))
    return evolve(combination(evidence, config), unused_restarts=unused)


def _as_single_check(evidence: Evidence, config: Configuration, violation: Verdict) -> tuple[Check, Verdict]:
    check = evidence.check_at(config)
    prop = next(prop for prop in check.properties if prop.name == violation.property.name)
    path = None if violation.path is None else normalize_path(check.system, violation.path)
    if path is not None and prop.kind in REPAIRABLE and evidence.bounding.is_endless(config):
        # Only a search that ends is sure to find a loop or a trap again.
        check = check.with_added_bound(evidence.bounding.around(path, parts_of(check.system)))
        prop = next(prop for prop in check.properties if prop.name == violation.property.name)
    ends_in_violation = prop.kind is not PropertyKind.TEMPORAL and violation.waits is not Waits.STARVED
    broken = explain_violation(prop, path) if path is not None and ends_in_violation else None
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
        actions = [visit.action for visit in path[1:]]
        if follow(system_for_run(smaller, actions), path[0].state, actions) == run:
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
