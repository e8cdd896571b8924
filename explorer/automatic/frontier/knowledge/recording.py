"""Adds the result of a check to the evidence."""

from collections.abc import Mapping

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.coverage import Coverage
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.checks.tasks import TaskFailure
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    is_unlimited,
)
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Faults

from .bounding import UNBOUNDED
from .evidence import Evidence
from .implications import is_held, is_implied, may_need_less


def add_result(
    evidence: Evidence, config: Configuration, result: CheckResult, rises: float = UNBOUNDED
) -> bool:
    """Record the result of a check; return whether it has a new violation, or reaches a goal with fewer faults.

    ``rises`` is the level of its bound. A violation under unlimited faults is not recorded; see
    ``shrunk_violations.add_with_numbers``.
    """
    evidence.checks += 1
    evidence.states += result.states
    faults, parameters = evidence.space.subject(config)[1], evidence.space.parameters_of(config)
    if result.coverage is not None and result.is_from_reduced_search:
        evidence.coverage.add_reduced(result.coverage, faults or Faults(), result.is_complete)
    elif result.coverage is not None:
        evidence.coverage.add(result.coverage, faults, parameters, result.is_complete)
        _add_occurrences(evidence, config, result.coverage)
    if result.has_withheld_copy:
        evidence.withheld.add(parameters)
    if any(verdict.property.name not in evidence.properties for verdict in result.verdicts):
        evidence.add_properties(evidence.check_at(config).properties)
    _add_reads(evidence, result.parts_read)
    rises = rises if result.is_pruned else UNBOUNDED
    added = [_add_verdict(evidence, config, verdict, result, rises) for verdict in result.verdicts]
    for name, why in result.obstacles.items():
        if evidence.time_mode.is_timed:
            evidence.timed_obstacles[name, config] = why
        else:
            evidence.unconfirmed_progress[name] = why
    for name, counts in result.witness_faults.items():
        evidence.witness_faults[name, config] = counts
    if not result.is_from_reduced_search:
        _add_size(evidence, config, result, rises)
    elif result.held:
        evidence.reduced[config] = result.held | evidence.reduced.get(config, frozenset())
    add_difference(evidence, result.difference)
    return any(added)


def _add_verdict(
    evidence: Evidence, config: Configuration, verdict: Verdict, result: CheckResult, rises: float
) -> bool:
    name = verdict.property.name
    verdict = evolve(verdict, property=evidence.properties[name])
    if verdict.is_partial and not _needs_partial_pass(evidence, name, config):
        verdict = evolve(verdict, outcome=Outcome.UNKNOWN)
    is_news = False
    if verdict.outcome is Outcome.VIOLATED:
        is_news = add_violation(evidence, name, config, verdict)
    elif verdict.outcome is Outcome.HOLDS:
        if verdict.property.kind is PropertyKind.POSSIBLE:
            is_news = may_need_less(evidence, name, config)
            evidence.violations[name].clear()
        evidence.held[name].add(config)
        if verdict.worst_case is not None:
            known = evidence.worst_cases.get((name, config), verdict.worst_case)
            # Another bound may have more runs.
            evidence.worst_cases[name, config] = max(known, verdict.worst_case)
        setting, level = evidence.space.split_copies(config)
        # A result has passes only if its audit has succeeded.
        evidence.doubts.add_pass(
            verdict, setting, level, is_pruned=result.is_pruned, is_audited=True, rises=rises
        )
    else:
        evidence.doubts.add(verdict, *evidence.space.split_copies(config), rises=rises)
    _add_extent(evidence, config, verdict, rises)
    _withdraw_bounded_passes(evidence, name)
    return is_news


def _needs_partial_pass(evidence: Evidence, name: str, config: Configuration) -> bool:
    """Return whether to count a pass whose waits could not be followed. It marks the whole promise as partial.

    The search grows until something is too large, so it would otherwise end with such a pass for most promises.
    """
    notes = evidence.boundary_notes.get(name, {})
    if any(note.is_partial for note in notes.values()):
        return True
    is_asked_for = evidence.has_given_axes or evidence.space.has_at_most_one_fault(config)
    return is_asked_for and not is_held(evidence, name, config)


def _add_extent(evidence: Evidence, config: Configuration, verdict: Verdict, rises: float) -> None:
    """Record how far a pass is valid, or a verdict that a complete search has left to the boundary."""
    name, is_pass = verdict.property.name, verdict.outcome is Outcome.HOLDS
    if verdict.property.kind is PropertyKind.POSSIBLE and is_pass:
        return  # a witness is a run
    if not is_pass and config in evidence.held[name]:
        return  # the pass within a smaller bound stands
    notes = evidence.boundary_notes.setdefault(name, {})
    if verdict.rests_on_boundary:
        notes[config] = verdict
    elif is_pass:
        notes.pop(config, None)
    if is_pass or verdict.rests_on_boundary:
        evidence.bounding.set_level(name, config, rises)


def _add_size(evidence: Evidence, config: Configuration, result: CheckResult, rises: float) -> None:
    # The coverage within a smaller bound must not stand for the passes within a larger one.
    is_narrower = rises < evidence.complete_levels.get(config, 0)
    evidence.sizes[config] = max(evidence.sizes.get(config, 1), result.states * (2 if result.is_cut else 1))
    if result.is_cut and config not in evidence.complete:
        evidence.cut.add(config)
    else:
        evidence.cut.discard(config)
    if result.is_complete and not is_narrower:
        evidence.complete[config], evidence.complete_levels[config] = result.coverage, rises


def _add_reads(evidence: Evidence, parts_read: Mapping[str, frozenset[str]]) -> None:
    for name, parts in parts_read.items():
        if "left" in parts:
            evidence.reading_budgets.add(name)
        if "left" in parts or "messages" in parts:
            evidence.restarts_repair[name] = True


def _add_occurrences(evidence: Evidence, config: Configuration, coverage: Coverage) -> None:
    for axis, level in zip(evidence.axes, config, strict=True):
        if axis.is_fault and axis.name in coverage.struck and config == evidence.space.alone(axis, level):
            count = level if axis.name in coverage.exhausted else 1
            evidence.occurred_alone[axis.name] = max(count, evidence.occurred_alone.get(axis.name, 0))
    if "restarts" in evidence.occurred_alone:  # with fair restarts, crashes may never be checked alone
        evidence.occurred_alone.setdefault("crashes", 1)


def lacks_implicit(evidence: Evidence, result: CheckResult) -> bool:
    """Return whether a check ended before it had decided the implicit promises."""
    implicit = {name for name, prop in evidence.properties.items() if is_implicit(prop)}
    return result.stopped_by == StopReason.DECIDED and not implicit <= result.broken.keys()


def add_difference(evidence: Evidence, difference: str) -> None:
    """Record what an audit has found, if anything. After a difference, withdraw all results without a run."""
    evidence.difference = evidence.difference or difference
    if evidence.difference:
        evidence.complete.clear()
        evidence.reduced.clear()
        evidence.doubts.withdraw_passes()
        for name, prop in evidence.properties.items():
            if prop.kind is PropertyKind.POSSIBLE:
                evidence.violations[name].clear()
            else:
                evidence.held[name].clear()


def add_violation(evidence: Evidence, name: str, config: Configuration, violation: Verdict) -> bool:
    """Record a violation unless earlier results imply it; return whether it was recorded."""
    if is_implied(evidence, name, config, UNBOUNDED):
        return False
    if evidence.properties[name].kind is PropertyKind.POSSIBLE:
        evidence.unreached[name].add(config)
        config = evidence.space.with_default_copies(config)  # fewer copies do not reach it either
        evidence.unreached[name].add(config)
        if config != evidence.space.default or evidence.held[name]:
            return False
    elif is_unlimited(config):
        return False
    known = evidence.violations[name].get(config, violation)
    evidence.violations[name][config] = min(
        violation, known, key=lambda one: (one.length or 0, not one.is_shortest)
    )
    _withdraw_bounded_passes(evidence, name)
    return True


def _withdraw_bounded_passes(evidence: Evidence, name: str) -> None:
    """Forget the passes within a bound that a violation beyond it contradicts, whichever was found first."""
    evidence.held[name] -= {
        held
        for held in evidence.held[name]
        if evidence.bounding.level(name, held) < UNBOUNDED
        if any(evidence.covers(name, held, violated) for violated in evidence.violations[name])
    }


def add_failure(evidence: Evidence, config: Configuration, failure: TaskFailure) -> None:
    """Record the error of a check. Raise it if it is a bug of the model: if no parameter was lowered.

    Unlimited faults may exceed all that a model was written for, so an error there is only reported.
    """
    if failure.is_undeclared:
        evidence.undeclared = failure.error
    elif failure.is_during_search:
        if not (evidence.space.is_lowered(config) or is_unlimited(config)):
            raise failure.error
        evidence.failures[config] = failure.error
    elif config == evidence.space.default:
        raise failure.error
    else:
        evidence.refusals[config] = failure.error
