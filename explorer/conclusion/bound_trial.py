"""Tries a small bound when the states of a single check seem to grow without end.

Progress is decided on a complete graph, which an infinite search never has. So the check runs once more within the
bound that it would advise, with limited work. That bound is a guess: the trial may show a failure, but never a pass.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto

from attrs import evolve, frozen

from everyway.explorer.check import Check
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Allowance, Explored, stopping_at_work
from everyway.explorer.mistakes.vacuity import established
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.verdict import Outcome, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.semantics.bound import Bound
from everyway.language.system import System

from .rules import Conclusion
from .single_check import search_and_conclude

TRIAL_WORK = 8.0
"""The limit of each search of a trial, in units of about a second."""
WORK_WITH_VIOLATION = 0.5
"""A smaller search is completed even after a violation, so that it shows the other violations too."""


class TrialResult(Enum):
    """What a trial has found."""

    VIOLATION = auto()
    LASTING_STALL = auto()
    """A stall whose run goes on without progress for thousands of increases."""
    STALL = auto()
    """Any other stall. A finite model may reach the goal after a long wait."""
    UNDECIDED = auto()
    NO_FAILURE = auto()


@frozen
class BoundTrial:
    """A check within a bound that the user did not give."""

    result: TrialResult
    check: Check
    search: Explored
    conclusion: Conclusion
    """Only what is also true without the bound."""


def try_bound(
    check: Check, bound: Bound, spent_seconds: float, on_stall: Callable[[Verdict], None]
) -> BoundTrial:
    """Run a check within a further bound, under its own limits.

    ``on_stall`` is called before a stall is followed further, which may take ten seconds.

    Raises:
        ModelError: if the model breaks a rule within the bound.
        KeyboardInterrupt: after Ctrl-C, which must also stop the search without the bound.
    """
    if isinstance(check.system, System):  # the paused search keeps its own counts and applied rules
        check = evolve(check, system=check.system.again())
    bounded = evolve(check.with_added_bound(bound), search="bfs", spill=None, strict=False)
    allowance = Allowance(
        max_work=TRIAL_WORK,
        spent_seconds=spent_seconds,
        max_work_with_all_violated=WORK_WITH_VIOLATION,
        reason_to_stop=stopping_at_work(TRIAL_WORK),
    )
    bounded, decision, conclusion = search_and_conclude(bounded, PORTFOLIO, allowance)
    search = decision.search
    result = TrialResult.UNDECIDED
    if not decision.audit.difference:
        result = _result_of(bounded, search, conclusion.verdicts, on_stall)
    if StopReason.INTERRUPT in (search.stopped_by, search.time_limit.reason):
        raise KeyboardInterrupt
    verdicts = tuple(_without_bound(verdict, bounded.bound) for verdict in conclusion.verdicts)
    findings = established(conclusion.findings, is_complete=False)
    return BoundTrial(result, evolve(bounded, strict=check.strict), search, Conclusion(verdicts, findings))


def _result_of(
    check: Check, search: Explored, verdicts: tuple[Verdict, ...], on_stall: Callable[[Verdict], None]
) -> TrialResult:
    if any(verdict.outcome is Outcome.VIOLATED and verdict.path is not None for verdict in verdicts):
        return TrialResult.VIOLATION
    if stalled := [verdict for verdict in verdicts if verdict.has_stalled]:
        from everyway.explorer.safeguards.stalls.persistence import persists  # few checks need it

        on_stall(stalled[0])
        is_lasting = any(persists(verdict, check.system, search.time_limit) for verdict in stalled)
        return TrialResult.LASTING_STALL if is_lasting else TrialResult.STALL
    if all(verdict.outcome is Outcome.HOLDS for verdict in verdicts):
        return TrialResult.NO_FAILURE
    return TrialResult.UNDECIDED


def _without_bound(verdict: Verdict, bound: Bound) -> Verdict:
    """Return what a verdict within a bound says about all runs. A shorter run may leave the bound."""
    if verdict.outcome is Outcome.HOLDS and verdict.property.kind is not PropertyKind.POSSIBLE:
        return Verdict(verdict.property, Outcome.UNKNOWN, why=f"no violation while {bound}")
    return verdict if verdict.path is None else evolve(verdict, is_shortest=False)
