"""The main loop of the automatic search: which check runs next, and when the search ends.

The search starts at the default configuration and always takes the check that is most likely to find a bug for its
cost. A large configuration is first sampled by a narrow beam search, then by wider ones, until none leaves out a state.

The next check depends only on the results before it, and these are taken in the order of submission. So the sequence of
checks is the same on every machine and with any number of workers. With a work budget, so is its end.
"""

from __future__ import annotations

import heapq
import itertools
import math
import time
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Executor
from enum import StrEnum
from typing import NamedTuple

from attrs import evolve

from everyway.explorer.control.deadline import AbortedError
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.executors.pool import Job, Workers
from everyway.explorer.implicit import is_implicit
from everyway.language import EverywayError, Faults, Model

from .axes import Axis
from .cached_checker import CheckResult
from .configurations import Configuration
from .diagram_checks import DIAGRAM_WIDTH, DiagramPolicy
from .evidence import Evidence
from .final_audit import audit_final_claims
from .journal import Journal
from .novelty_tasks import NoveltyTasks
from .shrunk_violations import shrink_violations
from .tasks import ABORT_AFTER_SECONDS, CheckTemplate, Task, TaskFailure, run
from .work import WORK_AFTER_BUG, SafetyLimits, WorkBudget

FIRST_WIDTH, WIDTH_FACTOR, MAX_WIDTH = 250, 6, 2_000_000
"""The first beam width of a configuration, the factor to the next one, and the width at which it stops growing."""
TYPICAL_DEPTH = 40
"""The depth that is assumed when the cost of a beam search is estimated."""
MAX_DEPTH = 200
"""A beam search visits at most its width times this many states, because some state spaces are infinite."""
MAX_RAISES = 3
"""Configurations with more levels above the default are not checked."""
QUEUE_DEPTH = 6
"""How many checks are chosen ahead of the first result. It is fixed, so the choice is independent of the workers."""

WARM_CHECK_STATES, COLD_CHECK_STATES = 2_500, 10_000
"""The fixed cost of a check, in states, with and without cached responses of the model for its parameters."""
COST_EXPONENT = 0.75
"""The weight of cost in a priority. It is below 1, because a larger check is also more likely to find a bug."""
RAISE_PENALTY = math.log(4)
"""Priority penalty for each raised level. In the library's variants, each makes a bug 3 to 4 times rarer."""
OUTSIDE_ASSUMPTIONS_RAISES = 1.5
"""A configuration outside the protocol's assumptions has no bugs, so it counts as this many more raised levels."""
URGENT = 0.0
"""The priority of the checks that minimise a violation. Lower values come first."""

FIRST_CHECK_WORK = 0.1
"""The estimated work of the first check of a configuration."""
WIDER_CHECK_WORK_FACTOR = 4
"""The estimated work of a wider beam, relative to the previous one. The model's responses are mostly cached by then."""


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


class _Planned(NamedTuple):
    """A check in the priority queue."""

    priority: float
    order: int
    config: Configuration
    width: int
    work: float
    """An estimate."""
    postponed_work: float | None = None
    """If the check uses diagrams: the estimated work of the beam search that follows if they fail."""


class _Running(NamedTuple):
    """A check that was submitted."""

    planned: _Planned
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
        goals: configurations that are checked in any case, unless other results imply theirs.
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
        goals: Sequence[Configuration] = (),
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
        self._max_raises, self._goals, self._stop_at_bug = max_raises, goals, stop_at_bug
        self._max_memory, self._on_progress = max_memory, on_progress
        self._safety = SafetyLimits.for_budget(work) if within == math.inf else SafetyLimits()
        self._workers: Workers[Task, CheckResult | TaskFailure] = Workers(run, executor, self._report)
        self._novelty = NoveltyTasks(self, self.budget, self._workers, self._make_task, novelty_seed)
        self._started, self._ended, self._deadline = time.monotonic(), math.inf, math.inf
        self._is_finishing = False
        """Whether a bug has reduced the budget to ``WORK_AFTER_BUG``."""
        self._has_skipped_checks = False
        """Whether a planned check did not fit into the budget."""
        self._repeated: set[Configuration] = set()
        """The configurations that were checked again for the implicit promises alone."""
        self._warm_parameters: set[Configuration] = set()
        """The parameters for which responses of the model have been cached."""
        self._diagrams = DiagramPolicy(self.space.default)
        self._seen: set[Configuration] = set()
        self._heap: list[_Planned] = []
        self._running: deque[_Running] = deque()
        self._order = itertools.count()

    @property
    def seconds(self) -> float:
        """The wall-clock time of the search so far."""
        return min(time.monotonic(), self._ended) - self._started

    def run(self) -> None:
        """Run the search. Ctrl-C ends it and keeps the results so far."""
        self._started = time.monotonic()
        self._deadline = self._started + min(self.within, self._safety.seconds)
        self._enqueue(self.space.default)
        self._enqueue(self.space.smallest)
        try:
            while self._submit_checks() | self._submit_attempts():
                if self._running and not self._novelty.is_due:
                    self._take_result()
                elif (config := self._novelty.take_result(self._deadline, self.journal)) is not None:
                    self._minimise(config)
                if self._stop_at_bug and not self._is_finishing and self.has_confirmed_bug:
                    self._finish_soon()
            if time.monotonic() >= self._deadline:
                self._novelty.take_ready_results(self._deadline)
            self.ended_by = self._ending()
            self._cancel_running()
            audit_final_claims(self, self.budget.used, self._deadline)
            self.ended_by = Ending.AUDIT if self.difference else self.ended_by
            shrink_violations(self, self._deadline)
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

    def _fits_budget(self, planned: _Planned) -> bool:
        if planned.priority == URGENT:
            return True
        left = self.budget.left - self._reserved_work - self._novelty.reserved_work
        is_first = not (self.budget.used or self._reserved_work)
        return planned.work <= left or (is_first and self.budget.total > 0)

    @property
    def _reserved_work(self) -> float:
        return sum(one.planned.work for one in self._running if not one.is_recalled)

    def _finish_soon(self) -> None:
        """Reduce the budget after a bug, and cancel the running checks if they would delay its minimisation."""
        self._is_finishing = True
        self.budget.total = min(self.budget.total, self.budget.used + WORK_AFTER_BUG)
        if self._novelty.is_running or sum(one.planned.work for one in self._running) > WORK_AFTER_BUG:
            for one in self._running:
                heapq.heappush(self._heap, one.planned)
            self._cancel_running()

    def _cancel_running(self) -> None:
        self._workers.cancel([*(one.job for one in self._running), *self._novelty.drop_running()])
        self._running.clear()

    def _ending(self) -> Ending:
        is_unfinished = self._heap or self._running or StopReason.MAX_SECONDS in self.stopped_by
        if is_unfinished and self._is_too_slow:
            return Ending.SLOW_MODEL
        if is_unfinished:
            return Ending.MAX_SECONDS
        if self._has_skipped_checks:
            return Ending.BUG if self._is_finishing else Ending.MAX_WORK
        return Ending.MAX_MEMORY if self.stopped_by else Ending.DONE

    # Submitting checks.

    def _submit_checks(self) -> bool:
        """Fill the queue of running checks; return whether there is a result to wait for."""
        if self._is_too_slow or self.difference:
            return False
        while len(self._running) < QUEUE_DEPTH and time.monotonic() < self._deadline:
            if not self._heap and (self._running or not self._enqueue_goals()):
                break
            planned = heapq.heappop(self._heap)
            if (task := self._task(planned)) is None:
                continue
            if planned.postponed_work is not None:
                task = evolve(task, width=DIAGRAM_WIDTH, diagram_work=planned.work)
            if (known := self._recall(planned.config, task)) is not None:
                self._running.append(_Running(planned, Job.done(task, known), is_recalled=True))
            elif self._fits_budget(planned):
                self._running.append(_Running(planned, self._workers.submit(task), is_recalled=False))
            else:
                self._has_skipped_checks = True
        return bool(self._running)

    def _submit_attempts(self) -> bool:
        """Start attempts of the novelty search; return whether there is a result to wait for."""
        if (
            self._is_too_slow
            or self.difference
            or time.monotonic() >= self._deadline
            or not (self._running or self._has_skipped_checks)
        ):
            return False
        self._novelty.submit(self._reserved_work, are_checks_over=not self._running)
        return self._novelty.is_running

    def _task(self, planned: _Planned) -> Task | None:
        """Return the task of a planned check; None if earlier results decide it, or the model rejects it."""
        config, width = planned.config, planned.width
        skipped = frozenset(name for name in self.properties if self.is_implied(name, config))
        properties = [prop for name, prop in self.properties.items() if name not in skipped]
        if not properties or (all(map(is_implicit, properties)) and self.has_found_bug):
            return None
        if self.adds_only_impossible_fault(config, properties):
            if width == FIRST_WIDTH:
                self._enqueue_larger_parameters(config)
            return None
        return self._make_task(config, planned.work, skipped, width)

    def _make_task(
        self, config: Configuration, work: float, skipped: frozenset[str] = frozenset(), width: int = 0
    ) -> Task | None:
        """Return a task with an estimated amount of work; None if the model rejects its configuration."""
        parameters, faults = self.space.subject(config)
        if self.undeclared is not None and faults is not None and faults.crashes:
            return None
        try:
            model = evolve(self.model, **parameters)
        except EverywayError:
            return None
        seconds = min(self._safety.check_seconds(work), max(0, self._deadline - time.monotonic()))
        limits = Limits(None, width * MAX_DEPTH, seconds, self._max_memory)
        deadline, records_inputs = self._workers.worker_deadline(self._deadline), self.journal is not None
        reduces = width > FIRST_WIDTH  # in a small check, the guesses would cost more than they save
        task = Task(self.template, model, faults, skipped, width, limits, deadline, records_inputs, reduces)
        return evolve(task, is_lowered=self.space.is_lowered(config))

    def _recall(self, config: Configuration, task: Task) -> CheckResult | None:
        """Return the result of a task from the journal; None if it must run."""
        known = None if self.journal is None else self.journal.recall(_key(config, task))
        if known is not None and known.coverage is None and self.space.raises(config) <= 1:
            return (
                None  # an old journal has no coverage; these checks are cheap and show which faults can occur
            )
        return known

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
        if planned.postponed_work is not None:  # it is dropped later if the diagrams have decided everything
            self._push(config, planned.width, planned.postponed_work)
        if isinstance(result, TaskFailure):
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
                return
        work = self._charge(config, result, is_recalled=is_recalled)
        if self.add_result(config, result):
            self._minimise(config)
        if planned.postponed_work is None:
            self._plan_after(planned, result, work)
        else:
            self._diagrams.record(result)

    def _charge(self, config: Configuration, result: CheckResult, *, is_recalled: bool) -> float:
        """Count the work of a check, and return it."""
        parameters = self.space.parameters_of(config)
        self._warm_parameters.add(parameters)
        work = self.budget.charge(result.effort, parameters)
        self.budget.cpu_seconds += result.cpu_seconds
        if is_recalled:  # a resumed search has its whole budget for new checks
            self.budget.total += work
        else:
            self._novelty.work_of_checks += work
        return work

    def _minimise(self, config: Configuration) -> None:
        """Plan the checks that show whether a new violation needs all faults and sizes of its configuration."""
        for simpler in self.space.simplifications(config):
            waiting = [one for one in self._heap if (one.config, one.width) == (simpler, FIRST_WIDTH)]
            for one in waiting:
                self._heap[self._heap.index(one)] = one._replace(priority=URGENT)
                heapq.heapify(self._heap)
            self._enqueue(simpler, is_urgent=True)

    def _plan_after(self, planned: _Planned, result: CheckResult, work: float) -> None:
        """Plan the checks that follow a result: a wider beam, and the neighbouring configurations."""
        config, width = planned.config, planned.width
        if result.is_cut:
            if width < MAX_WIDTH and result.stopped_by not in (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY):
                self._widen(config, width * WIDTH_FACTOR, work * WIDER_CHECK_WORK_FACTOR, result.states)
        elif result.stopped_by == StopReason.DECIDED and self._lacks_implicit(config, result):
            self._repeated.add(config)
            self._push(config, width, work)
        if width != FIRST_WIDTH:
            return
        if not self.raise_had_no_effect(config):
            for successor in self.space.successors(config, is_cut=result.is_cut):
                self._enqueue(successor)
        elif self.unused_faults(config):
            self._enqueue_larger_parameters(config)

    def _widen(self, config: Configuration, width: int, work: float, states: int) -> None:
        """Plan a wider beam search. If the last one visited many ``states``, try decision diagrams first."""
        if diagram_work := self._diagrams.plan(config, states, self.budget.left):
            priority = self._priority(config, width)
            heapq.heappush(
                self._heap, _Planned(priority, next(self._order), config, width, diagram_work, work)
            )
        else:
            self._push(config, width, work)

    def _lacks_implicit(self, config: Configuration, result: CheckResult) -> bool:
        """Return whether a check ended before it had decided the implicit promises."""
        implicit = {name for name, prop in self.properties.items() if is_implicit(prop)}
        return config not in self._repeated and not implicit <= result.broken.keys()

    # The priority queue.

    def _enqueue_goals(self) -> bool:
        """Plan the goals that the search has not reached by itself; return whether there are any."""
        for config in self._goals:
            self._enqueue(config)
        return bool(self._heap)

    def _enqueue_larger_parameters(self, config: Configuration) -> None:
        """Try a fault that did not occur again with larger parameters, where it may."""
        for larger in self.space.larger_parameters(config):
            self._enqueue(larger)

    def _enqueue(self, config: Configuration, *, is_urgent: bool = False) -> None:
        """Plan the first check of a configuration, unless that was done before."""
        if config in self._seen or self.space.has_spare_restarts(config):
            return
        if self.space.raises(config) <= self._max_raises:
            self._seen.add(config)
            self._push(config, FIRST_WIDTH, FIRST_CHECK_WORK, is_urgent=is_urgent)

    def _push(self, config: Configuration, width: int, work: float, *, is_urgent: bool = False) -> None:
        priority = URGENT if is_urgent else self._priority(config, width)
        heapq.heappush(self._heap, _Planned(priority, next(self._order), config, width, work))

    def _priority(self, config: Configuration, width: int) -> float:
        """Return the logarithm of a check's cost divided by its chance of finding a bug, up to a constant."""
        space = self.space
        raises = space.raises(config) + 0.5 * space.lowerings(config)
        if config == space.default or self.would_confirm_bug(config):
            raises -= 1  # the verdict depends on it
        undecided = [
            name
            for name, violations in self.violations.items()
            if config not in violations and not self.is_implied(name, config)
        ]
        if not any(space.is_within_assumptions(name, config) for name in undecided):
            raises += OUTSIDE_ASSUMPTIONS_RAISES
        estimate = self.estimate_states(config)
        states = min(4.0 * COLD_CHECK_STATES if estimate is None else estimate, width * TYPICAL_DEPTH)
        is_warm = space.parameters_of(config) in self._warm_parameters
        fixed = WARM_CHECK_STATES if is_warm else COLD_CHECK_STATES
        return COST_EXPONENT * math.log(fixed + states) + RAISE_PENALTY * raises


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
