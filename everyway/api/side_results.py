"""Reports what the smaller checks beside a long search have found (``explorer/automatic/side_checks.py``).

Their violations fill the verdicts that the search has left undecided. A failure in a tried bound has its own report.
"""

from __future__ import annotations

from typing import TYPE_CHECKING
lazy import logging

from attrs import evolve

from everyway.answer.answer import answer_of
from everyway.explorer import Check, Outcome, Statistics
from everyway.explorer.automatic.growth_trial import GrowthNote, GrowthTrial, describe_possible_end
from everyway.explorer.automatic.side_checks import SideChecks
from everyway.explorer.conclusion.bound_trial import TrialResult
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.resolvers.implicit import is_implicit, reported
from everyway.invariants.machinery.property import claim_of
from everyway.support.runner_output import printers

from .plain_diagram import plain_diagram
from .report import Report

if TYPE_CHECKING:
    from everyway.counterexamples.trace import Trace


def with_side_results(report: Report, side: SideChecks) -> Report:
    """Return the report of an incomplete search with the failures and stalls that were found beside it.

    Raises ``ModelError`` if the only failure is an error of the model.
    """
    trial = side.trial
    adds_failure = not side.violations or not trial.failed_claims <= side.violations.keys()
    if adds_failure and not violated_claims(report) and (failure := trial.failure()) is not None:
        within_bound = _filled(_report_of(failure), side)
        if side.violations.keys() <= violated_claims(within_bound):
            return within_bound
    report = _filled(report, side)
    if violated_claims(report):
        return report
    if side.error is not None and report.outcome is Outcome.UNKNOWN:
        raise side.error
    if report.stopped_by == StopReason.MAX_WORK and trial.possible_end is not None:
        stopped = f"{report.stopped}{describe_possible_end(trial.possible_end)}"
        report = evolve(report, stopped=stopped, growth=side.watch.growth)
    return evolve(report, verdicts=tuple(map(trial.with_stall, report.verdicts)))


def side_failure(check: Check, side: SideChecks) -> Report | None:
    """Like ``with_side_results``, for a search that has no report of its own. Return None if nothing has failed."""
    if verdicts := tuple(side.violations.values()):
        return Report(check, verdicts, Statistics(), is_complete=False, stopped_by=StopReason.DECIDED)
    if side.error is not None and not side.trial.has_failed:
        raise side.error
    failure = side.trial.failure()
    return None if failure is None else _report_of(failure)


def violated_claims(report: Report) -> set[str]:
    """Return the claims of the violated promises of a report."""
    return {claim_of(verdict.property) for verdict in report.verdicts if verdict.outcome is Outcome.VIOLATED}


def run_of(note: GrowthNote) -> Trace | None:
    """Return the violation or the stall that the trial of a note has found."""
    trial = note.trial
    if trial is None or trial.found.result in (TrialResult.UNDECIDED, TrialResult.NO_FAILURE):
        return None
    run = answer_of(_report_of(trial)).pictured_run()
    if run is None or trial.found.result is TrialResult.VIOLATION:
        return run
    return evolve(run, is_unconfirmed=True)


def log_growth(note: GrowthNote) -> None:
    """Log a note. A warning could become an error, and would then fail a check that is merely slow."""
    text = note.describe(in_python=True)
    if (run := run_of(note)) is not None:
        text = f"{run.property}:\n{plain_diagram(run)}\n{text}"
    if printers:
        printers[-1](text)
    logging.getLogger("everyway").warning(text)


def _filled(report: Report, side: SideChecks) -> Report:
    """Fill in the undecided verdicts of a report. It omits the implicit promises that are undecided."""
    found = {}
    for verdict in side.violations.values():
        if (own := side.as_run_of(report.check, verdict)) is not None:
            found[own.property.name] = own
    if not found:
        return report
    verdicts = []
    for verdict in report.verdicts:
        replacement = found.pop(verdict.property.name, verdict)
        verdicts.append(replacement if verdict.outcome is Outcome.UNKNOWN else verdict)
    verdicts += [verdict for verdict in found.values() if is_implicit(verdict.property)]
    return evolve(report, verdicts=tuple(verdicts))


def _report_of(trial: GrowthTrial) -> Report:
    found, growth = trial.found, trial.growth
    return Report(
        found.check,
        reported(found.conclusion.verdicts),
        found.search.statistics,
        is_complete=False,
        stopped=f"stopped at a failure within {found.check.bound}, because {growth.name} keeps growing",
        stopped_by=StopReason.DECIDED,
        findings=found.conclusion.findings,
        growth=growth,
        search=found.search,
        began=trial.began,
        is_trial=True,
    )
