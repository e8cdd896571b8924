"""Tries a small bound when the states of a single check seem to grow without end.

Progress is decided on a complete graph, which an infinite search never has. So the check runs once more within the
bound that it would advise, with limited work. That bound is a guess: the trial may show a failure, but never a pass.

A stall, and a run with a timeout in a numbered cycle, also assume that the counter has no end. They count as failures
only if they *last*: the counter must outlast the largest number in the model (``stalls/persistence.py``).
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto

from attrs import evolve, frozen

from everyway.explorer.check import Check
from everyway.explorer.control.interrupts import is_interrupted
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Allowance, Explored, stopping_at_work
from everyway.explorer.growth.largest_number import largest_number
from everyway.explorer.mistakes.vacuity import established
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.verdict import Outcome, Path, Unconfirmed, UndecidedBy, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.semantics.bound import Bound
from everyway.language.semantics.runs import ignored_fields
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
    LASTING_TRAFFIC = auto()
    """A violation that needs a timeout beside numbered traffic, which lasts."""
    TRAFFIC = auto()
    """Any other such violation. In a finite model the timeout waits for the end of the traffic."""
    LASTING_STALL = auto()
    STALL = auto()
    """Any other stall. A finite model may reach the goal after a long wait."""
    UNDECIDED = auto()
    NO_FAILURE = auto()

    @property
    def is_failure(self) -> bool:
        """Whether it may become the result of the check without the bound."""
        return self in (TrialResult.VIOLATION, TrialResult.LASTING_TRAFFIC, TrialResult.LASTING_STALL)


@frozen
class BoundTrial:
    """A check within a bound that the user did not give."""

    result: TrialResult
    check: Check
    search: Explored
    conclusion: Conclusion
    """Only what is also true without the bound, if the result is a failure."""


def try_bound(
    check: Check,
    bound: Bound,
    spent_seconds: float,
    on_stall: Callable[[Verdict], None],
    *,
    accepts_stall: bool = False,
) -> BoundTrial:
    """Run a check within a further bound, under its own limits.

    ``on_stall`` is called before a stall is followed further, which may take ten seconds. With ``accepts_stall``, the
    caller expects a stall, which then lasts after thousands of increases, whatever numbers the model contains.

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
        is_bound_guessed=True,
    )
    bounded, decision, conclusion = search_and_conclude(bounded, PORTFOLIO, allowance)
    search = decision.search
    verdicts = tuple(unless_traffic_ends(bounded, verdict) for verdict in conclusion.verdicts)
    result = TrialResult.UNDECIDED
    if not decision.audit.difference:
        result = _result_of(bounded, search, verdicts, on_stall, accepts_stall=accepts_stall)
    if StopReason.INTERRUPT in (search.stopped_by, search.time_limit.reason) or is_interrupted():
        raise KeyboardInterrupt
    verdicts = tuple(_without_bound(verdict, bounded.bound) for verdict in verdicts)
    findings = established(conclusion.findings, is_complete=False)
    return BoundTrial(result, evolve(bounded, strict=check.strict), search, Conclusion(verdicts, findings))


def assumes_endless_traffic(path: Path) -> bool:
    """Return whether a run has a timeout in a numbered cycle."""
    return bool(ignored_fields(visit.action for visit in path))


def _may_traffic_end(check: Check, path: Path) -> bool:
    """Return whether a run of a check within a bound assumes endless traffic that is not known to last."""
    if not assumes_endless_traffic(path):
        return False
    from everyway.explorer.safeguards.stalls.persistence import CounterRun, follow_traffic  # rarely needed

    largest = largest_number(check.system, check.properties, path)
    return follow_traffic(path, check.system, largest) is not CounterRun.LASTS


def unless_traffic_ends(check: Check, verdict: Verdict) -> Verdict:
    """Leave a violation or a reached goal undecided if its run needs endless traffic that is not known to last."""
    if verdict.path is None or not _may_traffic_end(check, verdict.path):
        return verdict
    if verdict.outcome is not Outcome.VIOLATED:
        return Verdict(verdict.property, Outcome.UNKNOWN, why="reached if the counter has no end")
    assert isinstance(check.system, System)
    return Verdict(
        verdict.property,
        Outcome.UNKNOWN,
        why="violated if the counter has no end",
        unconfirmed=Unconfirmed(evolve(verdict, is_shortest=False), check.system.copy_bound),
        undecided_by=UndecidedBy.LIMIT,
    )


def needs_endless_traffic(verdict: Verdict) -> bool:
    """Return whether an undecided verdict has a counterexample with a timeout in a numbered cycle."""
    if verdict.unconfirmed is None:
        return False
    run = verdict.unconfirmed.verdict
    return run.outcome is Outcome.VIOLATED and run.stall is None and assumes_endless_traffic(run.path or ())


def _result_of(
    check: Check,
    search: Explored,
    verdicts: tuple[Verdict, ...],
    on_stall: Callable[[Verdict], None],
    *,
    accepts_stall: bool,
) -> TrialResult:
    if runs := [verdict.path for verdict in verdicts if verdict.outcome is Outcome.VIOLATED and verdict.path]:
        return (
            TrialResult.LASTING_TRAFFIC if all(map(assumes_endless_traffic, runs)) else TrialResult.VIOLATION
        )
    if stalled := [verdict for verdict in verdicts if verdict.has_stalled]:
        from everyway.explorer.safeguards.stalls.persistence import persists  # few checks need it

        on_stall(stalled[0])
        for verdict in stalled:
            run = verdict if verdict.unconfirmed is None else verdict.unconfirmed.verdict
            largest = 0 if accepts_stall else largest_number(check.system, check.properties, run.path or ())
            if persists(verdict, check.system, search.time_limit, largest):
                return TrialResult.LASTING_STALL
        return TrialResult.STALL
    if any(map(needs_endless_traffic, verdicts)):
        return TrialResult.TRAFFIC
    if all(verdict.outcome is Outcome.HOLDS for verdict in verdicts):
        return TrialResult.NO_FAILURE
    return TrialResult.UNDECIDED


def _without_bound(verdict: Verdict, bound: Bound) -> Verdict:
    """Return what a verdict within a bound says about all runs. A shorter run may leave the bound."""
    if verdict.outcome is Outcome.HOLDS and verdict.property.kind is not PropertyKind.POSSIBLE:
        return Verdict(verdict.property, Outcome.UNKNOWN, why=f"no violation while {bound}")
    return verdict if verdict.path is None else evolve(verdict, is_shortest=False)
