"""Speculative execution: starts checks of a later stage on workers that would otherwise be idle.

The plan and the budget learn of such a check only when the plan asks for it. So a head start changes neither the
sequence of checks nor any result, and a wrong prediction costs only time.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable

from everyway.executors.pool import Job, Workers

from .checks.result import CheckResult
from .checks.tasks import Task, TaskFailure
from .space.novelty_schedule import Attempt

CheckJob = Job[Task, CheckResult | TaskFailure]


class HeadStart:
    """Runs novelty searches ahead of their turn. The result of one depends only on its attempt and its limits."""

    def __init__(self, workers: Workers[Task, CheckResult | TaskFailure]) -> None:
        self._workers = workers
        self._expected: deque[Task] = deque()
        self._jobs: dict[Attempt | None, CheckJob] = {}

    def expect(self, tasks: Iterable[Task]) -> None:
        """Note the novelty searches that the plan will probably ask for."""
        self._expected = deque(task for task in tasks if task.attempt not in self._jobs)

    def use_idle_worker(self, planned: Iterable[CheckJob]) -> None:
        """Start the next expected search if one planned job is all that is unfinished."""
        if self._expected and all(job.future.done() for job in self._jobs.values()):
            unfinished = sum(not job.future.done() for job in planned)
            if unfinished == 1:
                task = self._expected.popleft()
                self._jobs[task.attempt] = self._workers.submit(task)

    def submit(self, task: Task) -> CheckJob:
        """Return the job of a task that the plan asks for, and start it unless that has happened."""
        self.expect(other for other in self._expected if other.attempt != task.attempt)
        job = self._jobs.pop(task.attempt, None)
        if job is not None and job.task.max_work == task.max_work:
            return job
        return self._workers.submit(task)

    def abandon(self) -> list[CheckJob]:
        """Expect nothing more, and return the jobs that must be cancelled."""
        jobs = list(self._jobs.values())
        self._jobs.clear()
        self._expected.clear()
        return jobs
