"""Runs the attempts of the novelty search beside the checks of the automatic search.

Attempts start after the cheapest checks, and get a fixed share of the work. The result of an attempt is taken when the
checks have caught up with it, so the order of all results is the same on every machine, and no worker waits while
another runs an attempt.
"""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from attrs import evolve

from everyway.executors.pool import Job, Workers
from everyway.explorer.control.deadline import AbortedError
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.shrinking.violations import SAFETY

from .cached_checker import AttemptResult, CheckResult
from .configurations import Configuration
from .evidence import Evidence
from .journal import Journal
from .novelty_bounds import Bounds, choose_bounds
from .novelty_schedule import FIRST_WORK, Attempt, Schedule
from .shrunk_violations import add_sample
from .tasks import ABORT_AFTER_SECONDS, Task, TaskFailure
from .work import WorkBudget

BUDGET_SHARE, REST_SHARE = 0.5, 0.85
"""The share of a work budget that is reserved for attempts, and the largest share of what is left when they start."""
MAX_RUNNING = 3
"""How many attempts may run at once while they are behind the checks."""


class _Running(NamedTuple):
    attempt: Attempt
    job: Job[Task, CheckResult | TaskFailure]


class NoveltyTasks:
    """The attempts of one automatic search.

    Args:
        evidence: supplies the model, and gets the violations.
        budget: the work budget, which is shared with the checks.
        workers: where the attempts run.
        make_task: returns the task for a configuration and an amount of work; None if it cannot be searched.
        seed: determines the attempts; with None there are none.
    """

    def __init__(
        self,
        evidence: Evidence,
        budget: WorkBudget,
        workers: Workers[Task, CheckResult | TaskFailure],
        make_task: Callable[[Configuration, float], Task | None],
        seed: int | None,
    ) -> None:
        self._evidence, self._budget, self._workers, self._make_task = evidence, budget, workers, make_task
        self._seed = seed or 0
        self._names = [name for name, prop in evidence.properties.items() if prop.kind in SAFETY]
        self._share: float | None = None
        """The work that is reserved for attempts; None until they start."""
        self._ratio = BUDGET_SHARE / (1 - BUDGET_SHARE)
        """The work of attempts for each unit of work of checks."""
        self._is_finished = seed is None or not self._names
        self._schedule: Schedule | None = None
        self._running: deque[_Running] = deque()
        self._used = self._expected_of_checks = 0.0
        self.work_of_checks = 0.0
        """The work of the checks since the attempts started, without those that a journal has supplied."""

    def start(self) -> None:
        """Reserve the work for attempts, unless that was done before."""
        if self._share is None:
            left = self._budget.left
            self._share, self.work_of_checks = min(BUDGET_SHARE * self._budget.total, REST_SHARE * left), 0.0
            self._is_finished = self._is_finished or self._share < FIRST_WORK
            if 0 < left < math.inf:
                self._ratio = self._share / (left - self._share)

    @property
    def reserved_work(self) -> float:
        """The part of the remaining budget that checks must not use."""
        if self._is_paused or self._share is None or self._share == math.inf:
            return self._running_work
        return max(self._running_work, self._share - self._used)

    @property
    def _is_paused(self) -> bool:
        """Whether no attempt may start. A later result can withdraw a bug, such as a goal that needs a fault."""
        return self._is_finished or self._evidence.has_found_bug

    @property
    def _running_work(self) -> float:
        return sum(one.attempt.work for one in self._running)

    @property
    def is_running(self) -> bool:
        """Whether there is a result to wait for."""
        return bool(self._running)

    @property
    def is_due(self) -> bool:
        """Whether the checks have caught up with the middle of the oldest running attempt."""
        return self.is_running and self._used + self._running[0].attempt.work / 2 <= self._earned_work

    @property
    def _earned_work(self) -> float:
        """The work of attempts that corresponds to that of the checks, so that they run beside a long one."""
        return (self.work_of_checks + self._expected_of_checks) * self._ratio

    def submit(self, reserved_by_checks: float, expected_of_checks: float) -> None:
        """Start attempts until they are ahead of the checks, or the budget is used up.

        Args:
            reserved_by_checks: the sum of the work limits of the running checks.
            expected_of_checks: the work that these are expected to take.
        """
        self._expected_of_checks = expected_of_checks
        if self._share is None:
            return
        while not self._is_paused and len(self._running) < MAX_RUNNING:
            if self._used + self._running_work > self._earned_work and reserved_by_checks:
                return
            if self._schedule is None:
                # A resumed search has more results by now, and so does not repeat the attempts of the earlier one.
                evidence = self._evidence
                bounds = choose_bounds(evidence.check.system, evidence.axes, self._names)
                self._schedule = Schedule(bounds, self._seed + (evidence.checks << 32))
            left = self._budget.left - reserved_by_checks - self._running_work
            if (attempt := self._schedule.next(left, self._is_decided)) is None:
                self._is_finished = self._schedule.is_finished
                return
            if (task := self._make_task(attempt.bounds.levels, attempt.work)) is None:
                self._schedule.discard(attempt.bounds)
            else:
                self._running.append(_Running(attempt, self._workers.submit(evolve(task, attempt=attempt))))

    def _is_decided(self, bounds: Bounds) -> bool:
        return all(self._evidence.is_implied(name, bounds.levels) for name in bounds.properties)

    def take_result(self, deadline: float, journal: Journal | None) -> Configuration | None:
        """Wait for the oldest attempt. If it has found a violation, record that and return its configuration."""
        (attempt, job), schedule = self._running[0], self._schedule
        assert schedule is not None
        try:
            limit = min(deadline, time.monotonic() + (job.task.limits.max_seconds or 0))
            result = self._workers.result(job, limit + ABORT_AFTER_SECONDS)
        except AbortedError:
            job.future.cancel()
            result = CheckResult.aborted(StopReason.MAX_SECONDS)
        self._running.popleft()
        if isinstance(result, TaskFailure):
            self._evidence.add_failure(attempt.bounds.levels, result)
        elif result.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        if not isinstance(result, AttemptResult):
            schedule.discard(attempt.bounds)
            return None
        if journal is not None:
            journal.record_inputs(result.inputs)
        self._used += result.work
        self._budget.used += result.work
        self._budget.cpu_seconds += result.cpu_seconds
        self._evidence.states += result.states
        if result.exhausted is not None:
            schedule.record_exhausted(attempt, result.exhausted, result.work)
        if result.stopped_by or result.sample is not None:
            schedule.discard(attempt.bounds)
        if result.sample is None:
            return None
        return add_sample(self._evidence, attempt.bounds.levels, result.sample, deadline)

    def take_ready_results(self, deadline: float) -> None:
        """Take the results that need no waiting, when the time is up."""
        while self._running and self._running[0].job.result_if_ready() is not None:
            self.take_result(deadline, None)

    def drop_running(self) -> list[Job[Task, CheckResult | TaskFailure]]:
        """Make no further attempts; return the running jobs, which the caller must cancel."""
        jobs, self._is_finished = [one.job for one in self._running], True
        self._running.clear()
        return jobs
