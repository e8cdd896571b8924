"""The limits of an automatic search, and which of them have been reached."""

import math
import time

from everyway.explorer.control.stop_reason import StopReason

from .checks.result import CheckResult
from .checks.work import WORK_AFTER_BUG, SafetyLimits, WorkBudget
from .frontier import Ending

MIN_OVERTIME_SECONDS, OVERTIME_SHARE = 3.0, 0.05
"""If ``within`` leaves less, the searches that conclude a result get this much time, or this share of ``within``."""


class ClimbLimits:
    """Counts the time and the work of one search, and says when it must end.

    Args:
        within: the wall-clock limit in seconds. If it is infinite, a finite ``work`` implies ``SafetyLimits``.
        work: the work budget.
        price_factor: see ``WorkBudget``.
    """

    def __init__(self, within: float, work: float, price_factor: float = 1.0) -> None:
        self.within = within
        self.budget = WorkBudget(work, price_factor)
        self.deadline = math.inf
        """When ``within`` ends, by ``time.monotonic()``."""
        self.stopped_by: set[str] = set()
        """The limits that ended a check: "max_seconds" and "max_memory"."""
        self.stuck_call = ""
        """Says which function of the model did not return before the time limit; empty if all did."""
        self.is_finishing = False
        """Whether a bug has reduced the budget to ``WORK_AFTER_BUG``."""
        self.has_skipped_checks = False
        """Whether a planned check did not fit into the budget."""
        self.safety = SafetyLimits.for_budget(work) if within == math.inf else SafetyLimits()
        self._started = time.monotonic()
        self._ended = math.inf
        self._late_checks = 0
        """The number of checks that a time limit has ended."""

    def start(self) -> None:
        """Start the clock."""
        self._started = time.monotonic()
        self.deadline = self._started + self.within

    def stop(self) -> None:
        """Stop the clock."""
        self._ended = time.monotonic()

    @property
    def seconds(self) -> float:
        """The wall-clock time of the search so far."""
        return min(time.monotonic(), self._ended) - self._started

    @property
    def seconds_left(self) -> float:
        """The time until the search must end."""
        return max(0.0, self.deadline - time.monotonic())

    @property
    def seconds_to_conclude(self) -> float:
        """The wall-clock time for the probes that follow the search; infinite unless the user has set a limit."""
        if self.stuck_call:  # they may make the same call
            return MIN_OVERTIME_SECONDS
        return max(self.seconds_left, MIN_OVERTIME_SECONDS, OVERTIME_SHARE * self.within)

    @property
    def is_overdue(self) -> bool:
        """Whether the work that is allowed after a bug has been used."""
        return self.is_finishing and self.budget.left <= 0

    def finish_soon(self, more_work: float = 0.0) -> None:
        """Reduce the budget, because a bug has been found. ``more_work`` is left besides the usual amount."""
        self.is_finishing = True
        further_work = self.budget.price_factor * (WORK_AFTER_BUG + more_work)
        self.budget.total = min(self.budget.total, self.budget.spent + further_work)

    def record(self, result: CheckResult) -> None:
        """Note the limit that has ended a check, if one has."""
        if result.stopped_by in (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY):
            self.stopped_by.add(result.stopped_by)
            self.stuck_call = self.stuck_call or result.stuck_call
        if result.stopped_by == StopReason.MAX_SECONDS:
            self._late_checks += 1

    def forced_ending(self, checks: int) -> Ending | None:
        """Return the ending if the time is up after some number of checks."""
        # One check may be unusually slow. If it is the first, or is stuck in a call, the next would be too.
        has_safety_limits = self.safety.cpu_seconds < math.inf
        excuses_one = has_safety_limits and checks > 1 and not self.stuck_call
        is_late = self._late_checks > (1 if excuses_one else 0) or time.monotonic() >= self.deadline
        if is_late or self.budget.cpu_seconds > self.safety.cpu_seconds:
            return Ending.SLOW_MODEL if has_safety_limits else Ending.MAX_SECONDS
        return None

    def ending_of_plan(self) -> Ending:
        """Return the ending of a search that has no further check to run."""
        if self._late_checks:
            return Ending.SLOW_MODEL
        if self.has_skipped_checks:
            return Ending.BUG if self.is_finishing else Ending.MAX_WORK
        return Ending.MAX_MEMORY if self.stopped_by else Ending.DONE
