"""The searches that a pass needs besides the first one. Their work is limited, and an unfinished one grants no pass."""

import time
from collections.abc import Iterable

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.control.check_limits import current_limits
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditExtent, Decision, decide
from everyway.explorer.engine import Allowance, Explored, stopping_at_work
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.verdict import Outcome, UndecidedBy, Verdict

from .obligations import work_left

MIN_WORK, WORK_FACTOR = 20.0, 10
"""The limit of each search, in units of about a second: this much, or this multiple of the first search."""
WORK_AFTER_VIOLATION = 1.0
"""Replaces ``MIN_WORK`` if the first search has found a violation."""
MAX_STATES_WITH_VIOLATION = 10_000
"""A search of this size ends as soon as it has a counterexample."""
CUT_SHORT = (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY)
"""The limits that depend on the machine. A probe that one of them ends might have withheld a pass, so it does."""


class FurtherSearches:
    """Runs the further searches of a single check within the rest of its time.

    Args:
        first: the first search.
        allowance: the allowance of the check.
        began: when its time limit began, by ``time.monotonic()``.
    """

    def __init__(self, first: Decision[Explored], allowance: Allowance, began: float) -> None:
        has_violation = any(verdict.outcome is Outcome.VIOLATED for verdict in first.verdicts)
        least = WORK_AFTER_VIOLATION if has_violation else MIN_WORK
        self._share = max(least, WORK_FACTOR * first.search.statistics.work)
        self._spent = 0.0
        self._allowance, self._began = allowance, began

    def decide(self, check: Check) -> Decision[Explored]:
        """Search a check until its promises are decided. If the audit does not finish, none of them holds."""
        outer, max_work = self._allowance, min(self._share, work_left(self._share, self._spent))

        def reason_to_stop(statistics: Statistics) -> StopReason | None:
            return StopReason.MAX_WORK if statistics.work >= max_work else outer.reason_to_stop(statistics)

        allowance = evolve(
            outer,
            max_work=min(outer.max_work, max_work),
            spent_seconds=time.monotonic() - self._began,
            max_states_with_violation=min(outer.max_states_with_violation, MAX_STATES_WITH_VIOLATION),
            reason_to_stop=reason_to_stop,
            is_one_of_many=True,
        )
        check = evolve(check, spill=None, stop_when_decided=True)
        decision = decide(check, PORTFOLIO, allowance, audit_extent=AuditExtent.SMALL)
        self._spent += decision.search.statistics.work
        return (
            decision if decision.audit.is_finished else decision.with_verdicts(_unaudited(decision.verdicts))
        )


def search_briefly(check: Check, max_work: float) -> Decision[Explored]:
    """Search a check whose passes are not reported."""
    allowance = Allowance(max_work, reason_to_stop=stopping_at_work(max_work), is_one_of_many=True)
    return decide(in_time(check), PORTFOLIO, allowance, audit_extent=AuditExtent.NONE)


def in_time(check: Check) -> Check:
    """Return a check that starts now and ends by the deadline of the running one."""
    return evolve(check, limits=current_limits().restrict(check.limits))


def _unaudited(verdicts: Iterable[Verdict]) -> list[Verdict]:
    return [
        Verdict(one.property, Outcome.UNKNOWN, undecided_by=UndecidedBy.LIMIT)
        if one.outcome is Outcome.HOLDS
        else one
        for one in verdicts
    ]
