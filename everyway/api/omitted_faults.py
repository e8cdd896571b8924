"""Tries single faults for an assertion or a command that names no fault budget. Only a budget of 0 means "none"."""

import math
import time
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any

from attrs import evolve

from everyway.answer.case import case_of
from everyway.explorer import Check, Outcome, Statistics, Verdict
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.frontier import Ending, counted_faults
from everyway.explorer.check import Properties
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.mistakes.timer_order import order_in_run
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.explorer.verdict import UndecidedBy
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.finding import ERROR_NEVER_RAISED, assumption
from everyway.language.transition_system import model_of
from everyway.support.naming import enumerated

from .frontier import ClimbOptions, climb, single_fault_checks, single_faults
from .report import Report

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Break, Frontier, Standing

SEARCH_SHARE = 0.9
"""The share of the time limit for all searches. The rest is for the report."""


def with_single_faults(
    report: Report, properties: Properties, options: Mapping[str, Any], *, is_command: bool = False
) -> Report:
    """Return a pass without faults as it stands under each single fault that the model does not assume away.

    ``properties`` and ``options`` are the arguments of its check. Any other report is returned as it is.
    A command goes on to larger budgets and sizes, so that a limit never turns the result of plain ``check`` green.
    """
    first, report = report, _without_unraised_errors(report)
    check = report.check
    goals = [prop.name for prop in check.properties if prop.kind is PropertyKind.POSSIBLE]
    if len(goals) == len(check.properties) or any(
        one.outcome is not Outcome.HOLDS for one in report.verdicts
    ):
        return first
    seconds_left = SEARCH_SHARE * (check.limits.max_seconds or math.inf) - (time.monotonic() - report.began)
    model, within, shared = model_of(check.system), max(seconds_left, 1e-3), _shared_options(check, options)
    if is_command:
        found = climb(
            model, properties, within=within, max_work=DEFAULT_WORK, stop_at_bug=True, workers=1, **shared
        )
    else:
        found = single_faults(model, properties, within, excluded=goals, **shared)
    failed = [one for one in found.standings if one.outcome is not Outcome.HOLDS]
    if runs := found.mistakes or [one.unconfirmed for one in failed if one.unconfirmed]:
        return _report_of_run(report, found, runs[0])
    reasons = {one.property.name: _why_undecided(found, one) for one in failed}
    verdicts = [one for one in report.verdicts if one.property.name not in reasons]
    verdicts += (
        Verdict(found[name].property, Outcome.UNKNOWN, why=why, undecided_by=UndecidedBy.FINDING)
        for name, why in reasons.items()
    )
    one_at_a_time = assumption("single-faults") if found.occurring else None
    # The further search knows whether processes pause.
    assumed = [one for one in assumptions(report.findings) if one.code != "no-pauses"]
    return evolve(
        report,
        check=evolve(check, omits_faults=False),
        verdicts=tuple(verdicts),
        findings=tuple(dict.fromkeys(filter(None, [one_at_a_time, *assumed, *found.findings]))),
        stopped_by=StopReason.INTERRUPT if found.is_interrupted else report.stopped_by,
        under_single_faults=found,
    )


def _without_unraised_errors(report: Report) -> Report:
    """Return the passes that only ``ERROR_NEVER_RAISED`` withholds. A fault may lead to that error."""
    withholding = {one.text: one.code for one in report.findings if one.withholds_pass}
    if set(withholding.values()) != {ERROR_NEVER_RAISED}:
        return report
    verdicts = (
        Verdict(one.property, Outcome.HOLDS)
        if one.why in withholding and one.property.kind is not PropertyKind.POSSIBLE
        else one
        for one in report.verdicts
    )
    return evolve(report, verdicts=tuple(verdicts))


def checks_with_one_fault(
    check: Check, properties: Properties, options: Mapping[str, Any]
) -> Iterator[Check]:
    """Yield a check again for each single fault, with the promises that must survive it."""
    for one in single_fault_checks(model_of(check.system), properties, **_shared_options(check, options)):
        names = {prop.name for prop in one.properties if prop.kind is not PropertyKind.POSSIBLE}
        if promises := [prop for prop in check.properties if prop.name in names]:
            yield evolve(check, system=one.system, timing=one.timing, properties=promises)


def _shared_options(check: Check, options: Mapping[str, Any]) -> Any:
    names = ClimbOptions.__annotations__.keys() - {"variant"}
    return {name: options[name] for name in names & options.keys()} | {"memory": check.limits.max_memory}


def _report_of_run(first: Report, found: Frontier, run: Break) -> Report:
    record = case_of(run).record
    return Report(
        evolve(record.check, limits=first.check.limits),
        record.verdicts,
        Statistics(states=found.states),
        is_complete=False,
        stopped_by=record.stopped_by,
        findings=tuple(order_in_run(record.system, run.verdict)),
        began=first.began,
    )


def _why_undecided(found: Frontier, standing: Standing) -> str:
    if why := standing.why or standing.boundary_note:
        return why
    kinds = [kind for kind, names in found.open_cells.items() if standing.property.name in names]
    faults = enumerated([counted_faults(1, kind) for kind in kinds], "or") if kinds else "one fault"
    limit = "the time was up" if found.ended_by is Ending.MAX_SECONDS else "the search did not finish"
    reason = next((found.undecided_reasons[kind] for kind in kinds if kind in found.undecided_reasons), limit)
    return f"holds without faults, but not decided with {faults}: {reason}. Name the faults, or --crashes 0 for none"
