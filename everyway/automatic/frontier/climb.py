"""The main loop of the automatic search: runs the checks of the ``plan.py``, and decides when the search ends.

The next check depends only on the results before it, and these are taken in the order of submission. So the sequence of
checks is the same on every machine and with any number of workers. With a work budget, so is its end.
"""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Hashable, Sequence
from concurrent.futures import Executor
from enum import StrEnum
from typing import NamedTuple

from attrs import evolve

from everyway.executors.pool import Job, Workers
from everyway.explorer.control.deadline import AbortedError
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.language import EverywayError, Faults, Model
from everyway.language.copying import with_parameters

from .axes import Axis
from .cached_checker import UNLIMITED_WIDTH, CheckResult
from .configurations import Configuration, is_unlimited
from .diagram_policy import DIAGRAM_WIDTH
from .engine_checks import REDUCED_WIDTH
from .evidence import Evidence
from .final_audit import audit_final_claims
from .journal import Journal
from .novelty_tasks import NoveltyTasks
from .plan import Plan, Planned
from .samples import FIRST_WIDTH, WIDTH_FACTOR
from .shrunk_violations import (
    add_with_default_parameters,
    add_with_numbers,
    lower_given_faults,
    shrink_violations,
)
from .tasks import ABORT_AFTER_SECONDS, CheckTemplate, Task, TaskFailure, run
from .work import WORK_AFTER_BUG, SafetyLimits, WorkBudget

MAX_DEPTH = 200
"""A beam search visits at most its width times this many states, because some state spaces are infinite."""
MAX_RAISES = 3
"""Configurations with more levels above the default are not sampled."""
MAX_HEAD_START_WORK = 14.0
"""The novelty search starts when no small target is left, or at the latest after this much work."""
MIN_ALTERNATING_BUDGET = 60.0
"""With a smaller budget, half of this goes to the affordable targets first."""
QUEUE_DEPTH = 6
"""How many checks are chosen ahead of the first result. It is fixed, so the choice is independent of the workers."""


class Ending(StrEnum):
    """Why an automatic search ended."""

    DONE = "done"
    """No planned check was left."""
    BUG = "bug"
    MAX_WORK = "max_work"
    MAX_SECONDS = "max_seconds"
    MAX_MEMORY = "max_memory"
    """No planned check was left, but the memory limit had ended some."""
    SLOW_MODEL = "slow_model"
    """A safety limit ended it before the work budget was used, so the result depends on the machine."""
    INTERRUPT = "interrupt"
    AUDIT = "audit"
    """An audit found a difference from the reference semantics."""


class _Running(NamedTuple):
    """A check that was submitted."""

    planned: Planned
    job: Job[Task, CheckResult | TaskFailure]
    is_recalled: bool
    """Whether the result comes from the journal."""


class Climb(Evidence):
    """One automatic search.

    Args:
        model: the model with its default parameters.
        template: the properties and options of each check.
        faults: the fault budgets of the first check; by default none.
        axes: what the search may change; by default every parameter and every fault that applies.
        max_raises: the maximum number of levels above the default.
        goals: the configurations to decide instead of the standard ``targets.py``. No fault is then unlimited.
        within: the wall-clock limit in seconds. If it is infinite, a finite ``work`` implies ``SafetyLimits``.
        work: the work budget; see ``work.py``.
        stop_at_bug: whether to end soon after a bug has been found and minimised.
        novelty_seed: the seed of the novelty search that runs beside the checks; by default there is none.
        max_memory: the memory limit of each process, in bytes.
        executor: runs the checks; by default they run in this process.
        on_progress: called several times a second, possibly from another thread. It may stop the search by raising
            ``KeyboardInterrupt``.

    Raises:
        ModelError: if the model is invalid.
        UsageError: if the options are incompatible.
    """

    def __init__(
        self,
        model: Model,
        template: CheckTemplate,
        faults: Faults | None = None,
        *,
        axes: Sequence[Axis] | None = None,
        max_raises: float = MAX_RAISES,
        goals: Sequence[Configuration] | None = None,
        within: float = 60.0,
        work: float = math.inf,
        stop_at_bug: bool = False,
        novelty_seed: int | None = None,
        max_memory: int | None = None,
        executor: Executor | None = None,
        on_progress: Callable[[Climb], None] | None = None,
    ) -> None:
        super().__init__(model, template, faults, axes)
        self.within, self.budget = within, WorkBudget(work)
        self.ended_by: Ending | None = None
        """None while the search is running."""
        self.current = self.space.default
        """The configuration whose result the search is waiting for."""
        self.stopped_by: set[str] = set()
        """The limits that ended a check: "max_seconds" and "max_memory"."""
        self.stuck_call = ""
        """Says which function of the model did not return before the time limit; empty if all did."""
        self.journal: Journal | None = None
        """Supplies the results of an earlier search, and stores those of this one."""
        self.plan, self._stop_at_bug = Plan(self, self.budget, max_raises, goals), stop_at_bug
        self._max_memory, self._on_progress = max_memory, on_progress
        self._safety = SafetyLimits.for_budget(work) if within == math.inf else SafetyLimits()
        self._workers: Workers[Task, CheckResult | TaskFailure] = Workers(run, executor, self._report)
        self._novelty = NoveltyTasks(
            self, self.budget, self._workers, self._make_task, None if self.is_timed else novelty_seed
        )
        self._started, self._ended, self._deadline = time.monotonic(), math.inf, math.inf
        self._is_finishing = False
        """Whether a bug has reduced the budget to ``WORK_AFTER_BUG``."""
        self._has_skipped_checks = False
        """Whether a planned check did not fit into the budget."""
        self._running: deque[_Running] = deque()
        self._pure: set[Hashable] = set()
        """The ``_purity_key`` of each check that has tested the predicates."""

    @property
    def seconds(self) -> float:
        """The wall-clock time of the search so far."""
        return min(time.monotonic(), self._ended) - self._started

    def run(self) -> None:
        """Run the search. Ctrl-C ends it and keeps the results so far."""
        self._started = time.monotonic()
        self._deadline = self._started + min(self.within, self._safety.seconds)
        try:
            while self._submit_checks() | self._submit_attempts():
                if self._running and not self._novelty.is_due:
                    self._take_result()
                elif (config := self._novelty.take_result(self._deadline, self.journal)) is not None:
                    self.plan.samples.minimise(config)
                lower_given_faults(self, self._deadline)
                is_due = self._stop_at_bug and not self._is_finishing and self.has_found_bug
                if is_due and self.has_confirmed_bug(are_faults_tried=not self.plan.has_fault_targets):
                    self._finish_soon()
            if time.monotonic() >= self._deadline:
                self._novelty.take_ready_results(self._deadline)
            self.ended_by = self._ending()
            self._cancel_running()
            audit_final_claims(self, self.budget.used, self._deadline)
            self.ended_by = Ending.AUDIT if self.difference else self.ended_by
            shrink_violations(self, self._deadline)
            lower_given_faults(self, self._deadline)
        except KeyboardInterrupt:
            self.ended_by = Ending.INTERRUPT
        finally:
            self._cancel_running()
            self._ended = time.monotonic()
            if self.journal is not None:
                self.journal.close()

    def _report(self, *_: object) -> None:
        if self._on_progress is not None:
            self._on_progress(self)

    # Limits.

    @property
    def _is_too_slow(self) -> bool:
        """Whether a safety limit was exceeded."""
        if self._safety.seconds == math.inf:
            return False
        return (
            StopReason.MAX_SECONDS in self.stopped_by
            or self.budget.cpu_seconds > self._safety.cpu_seconds
            or time.monotonic() >= self._deadline
        )

    def _fits_budget(self, planned: Planned) -> bool:
        is_first = not (self.budget.used or self._reserved_work)
        return (
            planned.role == "urgent"
            or planned.work <= self._work_left
            or (is_first and self.budget.total > 0)
        )

    @property
    def _work_left(self) -> float:
        return self.budget.left - self._reserved_work - self._novelty.reserved_work

    @property
    def _reserved_work(self) -> float:
        return sum(one.planned.work for one in self._running if not one.is_recalled)

    def _finish_soon(self) -> None:
        """Reduce the budget after a bug, and cancel the running checks if they would delay its minimisation."""
        self._is_finishing = True
        self.budget.total = min(self.budget.total, self.budget.used + WORK_AFTER_BUG)
        if self._novelty.is_running or sum(one.planned.work for one in self._running) > WORK_AFTER_BUG:
            for one in self._running:
                self.plan.put_back(one.planned)
            self._cancel_running()

    def _cancel_running(self) -> None:
        self._workers.cancel([*(one.job for one in self._running), *self._novelty.drop_running()])
        self._running.clear()

    def _ending(self) -> Ending:
        has_more = bool(self._running) or not self.plan.is_finished
        is_late = self._is_too_slow or time.monotonic() >= self._deadline
        is_unfinished = (has_more and is_late) or StopReason.MAX_SECONDS in self.stopped_by
        if is_unfinished and self._is_too_slow:
            return Ending.SLOW_MODEL
        if is_unfinished:
            return Ending.MAX_SECONDS
        if has_more or self._has_skipped_checks:
            return Ending.BUG if self._is_finishing else Ending.MAX_WORK
        return Ending.MAX_MEMORY if self.stopped_by else Ending.DONE

    # Submitting checks.

    def _submit_checks(self) -> bool:
        """Fill the queue of running checks; return whether there is a result to wait for."""
        if self._is_too_slow or self.difference:
            return False
        while len(self._running) < QUEUE_DEPTH and time.monotonic() < self._deadline:
            if self._is_time_for_novelty:
                self._novelty.start()
            if (planned := self.plan.next(self._work_left)) is None:
                break
            if (task := self._task(planned)) is None:
                self.plan.discard(planned)
            elif (known := self._recall(planned.config, task)) is not None:
                self._running.append(_Running(planned, Job.done(task, known), is_recalled=True))
            elif self._fits_budget(planned):
                self._running.append(_Running(planned, self._workers.submit(task), is_recalled=False))
            elif self._running:  # they may use less than their limits
                self.plan.put_back(planned)
                break
            else:
                self.plan.discard(planned)
                self._has_skipped_checks = True
        return bool(self._running)

    @property
    def _is_time_for_novelty(self) -> bool:
        """Whether the novelty search should start to alternate with the checks."""
        if self.budget.total < MIN_ALTERNATING_BUDGET:
            return self.budget.used >= MIN_ALTERNATING_BUDGET / 2 or not self.plan.has_affordable_targets
        return self.budget.used >= MAX_HEAD_START_WORK or not self.plan.has_small_targets

    def _submit_attempts(self) -> bool:
        """Start attempts of the novelty search; return whether there is a result to wait for."""
        if (
            self._is_too_slow
            or self.difference
            or time.monotonic() >= self._deadline
            or not (self._running or self._has_skipped_checks or not self.plan.is_finished)
        ):
            return False
        expected = sum(one.planned.expected_work for one in self._running if not one.is_recalled)
        self._novelty.submit(self._reserved_work, expected)
        return self._novelty.is_running

    def _task(self, planned: Planned) -> Task | None:
        """Return the task of a planned check; None if the model rejects its configuration."""
        config = planned.config
        task = self._make_task(config, planned.work, planned.skipped, planned.width)
        if task is None:
            return None
        if self.is_timed:  # a sample is then the beginning of a complete check
            return evolve(task, max_work=planned.work)
        # With a lowered parameter, the test of the predicates would take longer than the check.
        samples_predicates = not (self.space.is_lowered(config) or self._purity_key(config) in self._pure)
        if planned.width == REDUCED_WIDTH:
            is_sampled = samples_predicates and self.space.has_default_parameters(config)
            return evolve(task, max_work=planned.work, samples_predicates=is_sampled)
        if planned.width == DIAGRAM_WIDTH:
            return evolve(task, diagram_work=planned.work)
        known_moves, is_large = (
            self.budget.known_moves(self.space.parameters_of(config)),
            planned.width > FIRST_WIDTH,
        )
        return evolve(
            task,
            max_work=planned.work if planned.width == UNLIMITED_WIDTH else math.inf,
            known_moves=known_moves,
            reduces=is_large and self.plan.reduces,  # in a small check, guesses cost more than they save
            symmetry=planned.symmetry,
            counts_evaluations=is_large or not known_moves,
            samples_predicates=samples_predicates,
        )

    def _purity_key(self, config: Configuration) -> Hashable:
        """Return a key for the checks that share a purity test. Many conditions are evaluated only after a crash."""
        return self.space.parameters_of(config), self.space.level("crashes", config) > 0

    def _make_task(
        self, config: Configuration, work: float, skipped: frozenset[str] = frozenset(), width: int = 0
    ) -> Task | None:
        """Return a task with an estimated amount of work; None if the model rejects its configuration."""
        parameters, faults = self.space.subject(config)
        if self.undeclared is not None and faults is not None and faults.crashes:
            return None
        try:
            model = with_parameters(self.model, parameters)
        except EverywayError:
            return None
        seconds = min(self._safety.check_seconds(work), max(0, self._deadline - time.monotonic()))
        limits = Limits(
            None, None if width == UNLIMITED_WIDTH else width * MAX_DEPTH, seconds, self._max_memory
        )
        deadline, records_inputs = self._workers.worker_deadline(self._deadline), self.journal is not None
        return Task(self.template, model, faults, skipped, width, limits, deadline, records_inputs)

    def _recall(self, config: Configuration, task: Task) -> CheckResult | None:
        """Return the result of a task from the journal; None if it must run."""
        if self.journal is None:
            return None
        known = self.journal.recall(_key(config, task))
        if task.width == REDUCED_WIDTH:
            return None if known is None or (known.is_cut and known.max_work < task.max_work) else known
        if task.width == UNLIMITED_WIDTH and (known is None or known.is_cut):
            if known is not None and known.max_work >= task.max_work:
                return known
            beams = (evolve(task, width=FIRST_WIDTH * WIDTH_FACTOR**power) for power in range(1, 7))
            results = (self.journal.recall(_key(config, beam)) for beam in beams)
            known = next((one for one in results if one is not None and one.is_complete), None)
        # An old journal lacks the coverage or the reads. These checks are cheap, and show which faults can occur and
        # which results follow from others.
        is_old = known is not None and (known.coverage is None or not known.parts_read)
        return None if is_old and self.space.raises(config) <= 1 else known

    # Taking results.

    def _take_result(self) -> None:
        """Wait for the oldest running check and record its result."""
        planned, job, is_recalled = self._running[0]
        config = self.current = planned.config
        deadline = min(self._deadline, time.monotonic() + self._safety.check_seconds(planned.work))
        try:
            result = self._workers.result(job, deadline + ABORT_AFTER_SECONDS)
        except AbortedError:
            job.future.cancel()
            result = CheckResult.aborted(StopReason.MAX_SECONDS)
        self._running.popleft()
        if isinstance(result, TaskFailure):
            self.plan.discard(planned)
            self.add_failure(config, result)
            return
        if self.journal is not None:
            self.journal.record(_key(config, job.task), result)
        if result.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        if result.stopped_by in (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY):
            self.stopped_by.add(result.stopped_by)
            self.stuck_call = self.stuck_call or result.stuck_call
            if not result.states:
                self.plan.discard(planned)
                return
        work = self._charge(config, result, is_recalled=is_recalled)
        if self.add_result(config, result) and not is_unlimited(config):
            self.plan.samples.minimise(config, is_shrunk=False)
        for name, violation in result.broken.items():
            if is_unlimited(config):
                if (finite := add_with_numbers(self, config, name, violation, self._deadline)) is not None:
                    self.plan.samples.minimise(finite, is_shrunk=not result.is_from_reduced_search)
            elif self.is_timed and self.space.is_lowered(config):
                add_with_default_parameters(self, config, name, violation)
        self.plan.record(planned, result, work)

    def _charge(self, config: Configuration, result: CheckResult, *, is_recalled: bool) -> float:
        """Count the work of a check, and return it."""
        work = self.budget.charge(result.effort, self.space.parameters_of(config))
        self.budget.cpu_seconds += result.cpu_seconds
        if result.effort.purity_cases and result.stopped_by in ("", StopReason.DECIDED):
            self._pure.add(self._purity_key(config))
        if is_recalled:  # a resumed search has its whole budget for new checks
            self.budget.total += work
        else:
            self._novelty.work_of_checks += work
        return work


def stop_after(checks: int, states: int, *, stop_at_first_bug: bool = False) -> Callable[[Climb], None]:
    """Return a progress callback that interrupts a search, at the same check on every machine.

    Args:
        checks: the number of checks after which it stops.
        states: the total number of states after which it stops.
        stop_at_first_bug: whether it also stops at the first bug, without minimising it.
    """

    def stop(climb: Climb) -> None:
        if climb.checks >= checks or climb.states >= states or (stop_at_first_bug and climb.has_found_bug):
            raise KeyboardInterrupt

    return stop


def _key(config: Configuration, task: Task) -> str:
    """Return the key of a check in the journal."""
    return f"{config} {task.width} {sorted(task.skipped)}"
