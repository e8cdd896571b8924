"""Submits the requests of the agenda to the workers, and takes their results in the order of submission."""

import math
import time
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor
from typing import NamedTuple

from attrs import evolve

from everyway.explorer.control.deadline import AbortedError
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.executors.pool import Job, Workers

from .agenda import Agenda
from .checks.result import CheckResult
from .checks.tasks import ABORT_AFTER_SECONDS, Task, TaskFailure, run
from .checks.work import CodeLimit
from .ending import ClimbLimits
from .planning.plan import Plan
from .planning.requests import SAMPLE_WORK, Request
from .planning.task_builder import TaskBuilder
from .storage.journal import Journal

QUEUE_DEPTH = 6
"""How many checks are chosen ahead of the first result. It is fixed, so the choice is independent of the workers."""
MAX_LOAD = 100
"""A worker enforces the safety limit of its check. It is given up after this multiple of that limit in wall-clock time,
in case it is stuck in C code, or on a machine that no longer answers."""


class _Running(NamedTuple):
    """A check that was submitted."""

    request: Request
    job: Job[Task, CheckResult | TaskFailure]
    is_recalled: bool
    """Whether the result comes from the journal."""


class Dispatcher:
    """Runs the checks of one search.

    Args:
        plan: the plan, with the results so far.
        agenda: supplies the requests, and takes their results.
        limits: the limits of the search.
        max_memory: the memory limit of each process, in bytes.
        executor: runs the checks; by default they run in this process.
        on_progress: called several times a second while a check runs.
    """

    def __init__(
        self,
        plan: Plan,
        agenda: Agenda,
        limits: ClimbLimits,
        *,
        max_memory: int | None,
        executor: Executor | None,
        on_progress: Callable[..., None],
    ) -> None:
        self._plan = plan
        self._state = plan.state
        self._agenda = agenda
        self._limits = limits
        self.tasks = TaskBuilder(plan.state, max_memory)
        self.current = plan.state.space.default
        """The configuration whose result the search is waiting for."""
        self.journal: Journal | None = None
        """Supplies the results of an earlier search, and stores those of this one."""
        self._workers: Workers[Task, CheckResult | TaskFailure] = Workers(run, executor, on_progress)
        self._running: deque[_Running] = deque()

    @property
    def is_idle(self) -> bool:
        """Whether the results of all submitted checks have been taken."""
        return not self._running

    # Submitting checks.

    def fill_queue(self) -> None:
        """Submit waiting requests, as far as the queue and the budget allow."""
        while len(self._running) < QUEUE_DEPTH and (queue := self._agenda.urgent or self._agenda.waiting):
            work_left = math.inf if self._agenda.urgent else self._limits.budget.left - self._reserved_work
            if queue[0].work + self._expected_code_work > work_left and self._running:
                return  # they may use less than their limits
            self._submit(queue.popleft(), work_left)

    def run_now(self, request: Request, max_work: float) -> None:
        """Run one check with a further limit on its work, and record its result. No other check may be running."""
        self._submit(request, self._limits.budget.left, max_work)
        if self._running:
            self.take_result()

    @property
    def _reserved_work(self) -> float:
        checks = [check for check in self._running if not check.is_recalled]
        if self._limits.is_finishing and self._state.evidence.time_mode.is_timed:
            return sum(check.job.task.max_work for check in checks)  # most samples of zones reach their limit
        return sum(check.request.work + self._expected_code_work for check in checks)

    @property
    def _expected_code_work(self) -> float:
        """What production code adds to the work of a check, on average so far."""
        return self._limits.budget.code_work / max(1, self._state.evidence.checks)

    def _submit(self, request: Request, work_left: float, max_work: float = math.inf) -> None:
        """Start a check, unless it is unnecessary or there is no work left for it."""
        request = self._state.history.with_bound(request)
        names = self._state.history.promises_for(request)
        task = self._task(request, names) if names else None
        if task is None:
            if request.attempt is not None:
                self._state.novelty.discard(request.attempt.bounds)
            return
        self._state.history.started.add(request)
        least_work = (request.work if request.is_sample else SAMPLE_WORK) + self._expected_code_work
        if self.journal is not None and (stored := self.journal.take(request, task.skipped)) is not None:
            self._running.append(_Running(request, Job.done(task, stored), is_recalled=True))
        elif work_left < least_work and not self._must_run:
            self._limits.has_skipped_checks = True
        else:
            usual = task.max_work if request.is_sample else min(request.work, work_left)
            code_limit = self._code_limit(request, work_left)
            if request.is_continued and self._limits.budget.price_factor > 1:
                usual = code_limit.max_work  # a search without ``max_work`` tests no limit on work
            task = evolve(task, max_work=min(usual, max_work), code_limit=code_limit)
            self._running.append(_Running(request, self._workers.submit(task), is_recalled=False))

    def _code_limit(self, request: Request, work_left: float) -> CodeLimit:
        parameters = self._state.space.parameters_of(request.config)
        known_states = self._limits.budget.known_code_states(parameters, request.config)
        return CodeLimit(max(work_left, SAMPLE_WORK), known_states)

    @property
    def _must_run(self) -> bool:
        """Whether the next check runs even beyond the budget."""
        return not self._state.evidence.checks or (
            self._plan.owes_single_faults and not self._limits.is_finishing
        )

    def _task(self, request: Request, names: set[str]) -> Task | None:
        if (task := self.tasks.build(request, names, self._limits.seconds_left)) is None:
            return None
        # After a bug there is no pass, and a full audit of production code would take all the work that is left.
        skips_full_audit = self._limits.is_finishing and self._limits.budget.price_factor > 1
        return evolve(
            task,
            samples_predicates=task.samples_predicates and not skips_full_audit,
            deadline=self._workers.worker_deadline(self._limits.deadline),
            max_cpu_seconds=self._limits.safety.check_seconds(request.expected_work),
            records_inputs=self.journal is not None,
        )

    # Taking results.

    def take_result(self) -> None:
        """Wait for the oldest running check and record its result."""
        request, job, is_recalled = self._running[0]
        self.current = request.config
        deadline = min(self._limits.deadline, time.monotonic() + MAX_LOAD * job.task.max_cpu_seconds)
        try:
            result = self._workers.result(job, deadline + ABORT_AFTER_SECONDS)
        except AbortedError:
            job.future.cancel()
            result = CheckResult.aborted(StopReason.MAX_SECONDS)
        self._running.popleft()
        if isinstance(result, TaskFailure) and job.task.template.slow_choices and not job.is_deferred:
            result = run(job.task)  # a worker's error lacks its run, which says whether it is real
        if isinstance(result, TaskFailure):
            self._agenda.add_failure(request, result)
            return
        if self.journal is not None:
            self.journal.record(request, job.task.skipped, result)
        if result.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        self._limits.record(result)
        if result.is_cut and job.task.max_work < request.work:
            self._limits.has_skipped_checks = True
        self._charge(request, result, is_recalled=is_recalled)
        self.tasks.record(request, result)
        self._agenda.add_result(request, result)

    def _charge(self, request: Request, result: CheckResult, *, is_recalled: bool) -> None:
        budget, config = self._limits.budget, request.config
        spent_before = budget.spent
        work = budget.charge(
            result.effort, self._state.space.parameters_of(config), config, is_cut=result.is_cut
        )
        if request.bound and result.is_complete:
            # What exceeds its limit went into the waits beyond the bound.
            self._state.add_side_work(max(0.0, work - request.work))
        budget.cpu_seconds += result.cpu_seconds
        if is_recalled:  # a resumed search has its whole budget for new checks
            budget.total += budget.spent - spent_before

    def take_last_results(self) -> None:
        """At the deadline, wait for the checks that have started. They end then too, and may have found a violation."""
        self._running = deque(check for check in self._running if not check.job.future.cancel())
        while self._running:
            self.take_result()

    # Cancelling checks.

    def postpone_long_checks(self) -> None:
        """Return the running checks to the agenda, unless all are samples of a model without production code.

        The work of such code is limited only by the budget that was left when the sample was submitted.
        """
        if self._limits.budget.price_factor > 1 or not all(
            check.request.is_sample for check in self._running
        ):
            cancelled = [check.request for check in self._running]
            self._state.history.started.difference_update(cancelled)
            self._agenda.waiting.extendleft(reversed(cancelled))
            self.cancel_running()

    def cancel_running(self) -> None:
        """Cancel all checks whose results have not been taken."""
        self._workers.cancel([check.job for check in self._running])
        self._running.clear()
