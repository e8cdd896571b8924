"""The main loop of the automatic search: runs the checks of the plan, and decides when the search ends.

The next check depends only on the results before it, and these are taken in the order of submission. So the sequence of
checks is the same on every machine and with any number of workers. With a work budget, so is its end.
"""

import math
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Executor
from typing import NamedTuple

from everyway.explorer.conclusion.obligations import Obligation
from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.control.prices import price_factor
from everyway.explorer.control.stop_reason import StopReason
from everyway.inspection import monitoring
from everyway.language import Faults, Model
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.transition_system import runs_code

from .agenda import Agenda
from .checks.tasks import CheckTemplate
from .checks.work import (
    DEFAULT_WORK,
    MAX_TIMED_WORK_AFTER_BUG,
    QUICK_BUG_WORK,
    QUICK_WORK_WITH_CODE,
    TIMED_WORK_AFTER_BUG,
)
from .dispatcher import Dispatcher
from .ending import ClimbLimits
from .frontier import Ending
from .knowledge.bugs import (
    has_confirmed_bug,
    has_confirmed_run,
    has_found_bug,
    has_unbroken_promise,
    is_bug,
    needed_by_run,
)
from .knowledge.doubted import stalls_without_faults
from .knowledge.evidence import Evidence
from .knowledge.final_audit import audit_final_claims
from .knowledge.recording import (
    add_result,
)
from .knowledge.shrunk_violations import (
    lower_given_faults,
    shrink_violations,
)
from .planning.plan import Plan
from .planning.requests import History, Request
from .planning.state import PlanState
from .space.axes import Axis
from .space.configurations import Configuration, is_below


class FurtherSearch(NamedTuple):
    """The search for an obligation of another one; see ``further.py``."""

    obligation: Obligation
    climb: Climb
    names: Collection[str]
    """The promises that it checks."""
    cells: Mapping[Configuration, Collection[str]] = frozendict()
    """For a pass of safety: the configurations that it must decide, each with the names of the promises."""

    def bugs(self) -> dict[str, list[Configuration]]:
        """Return for each promise the configurations with a bug, among those that it had to decide or below them."""
        evidence, bugs = self.climb.evidence, defaultdict(list)
        for name, violations in evidence.violations.items():
            for config in violations:
                faults = evidence.space.with_default_copies(needed_by_run(evidence, name, config)[0])
                is_asked = any(name in names and is_below(faults, cell) for cell, names in self.cells.items())
                if is_asked and not evidence.space.is_lowered(config):
                    bugs[name].append(config)
        return bugs


class Climb:
    """One automatic search. It runs no further searches unless ``FurtherClimbs`` adds them.

    Args:
        model: the model with its default parameters.
        template: the properties and options of each check.
        faults: the fault budgets of the first check; by default none.
        axes: what the search may change; by default every parameter and every fault that applies.
        goals: the configurations to decide instead of those of the usual plan. No fault is then unlimited.
        within: the wall-clock limit in seconds. If it is infinite, a finite ``work`` implies ``SafetyLimits``.
        work: the work budget; see ``work.py``.
        stop_at_bug: whether to end soon after a bug has been found and minimised.
        is_quick: whether to leave out the stages that are not about the table.
        novelty_seed: the seed of the novelty search.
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
        goals: Sequence[Configuration] | None = None,
        within: float = math.inf,
        work: float = math.inf,
        stop_at_bug: bool = False,
        is_quick: bool = False,
        novelty_seed: int = 0,
        max_memory: int | None = None,
        executor: Executor | None = None,
        on_progress: Callable[[Climb], None] | None = None,
    ) -> None:
        self.evidence = Evidence(model, template, faults, axes)
        self.history = History(self.evidence)
        system = self.evidence.check.system
        if is_quick and work == DEFAULT_WORK and runs_code(system):
            work = QUICK_WORK_WITH_CODE
        self.limits = ClimbLimits(within, work, price_factor(system))
        self.budget = self.limits.budget
        self.plan = Plan(
            PlanState(self.evidence, self.history, self.budget, goals, novelty_seed, is_quick=is_quick)
        )
        self.max_memory, self.executor = max_memory, executor
        self.agenda = Agenda(self.plan.state, self.limits)
        self.dispatcher = Dispatcher(
            self.plan,
            self.agenda,
            self.limits,
            max_memory=max_memory,
            executor=executor,
            on_progress=self.report_progress,
        )
        self.ended_by: Ending | None = None
        """None while the search is running."""
        self.between_batches: Callable[[], None] = lambda: None
        """Called while no check is running. It may run another search with the same workers."""
        self.before_batch: Callable[[], None] = lambda: None
        """Like that, but called once the plan has chosen the next batch, and at the end however the search ends."""
        self.further: list[FurtherSearch] = []
        self.owes_safety = False
        """Whether the further searches for its passes of safety are still to run."""
        self.has_counterexample = False
        """Whether a violation is minimised and ready to show. The first progress callback that sees this is called
        between two checks, so it may call the model."""
        self.has_stall_to_show = False
        """Whether a stall without faults was found before any bug. The first such callback may call the model."""
        self.has_final_table = False
        """Whether the table is ready to show. As with ``has_counterexample``, the first callback may call the model."""
        self._stop_at_bug = stop_at_bug
        self._on_progress = on_progress

    @reduced_gc()
    @monitoring.kept_on()
    def run(self) -> None:
        """Run the search. Ctrl-C ends it and keeps the results so far."""
        self.limits.start()
        try:
            self.ended_by = self._run_plan()
            self.dispatcher.cancel_running()
            self._add_stored_results()
            audit_final_claims(self.evidence, self.budget, self.limits.deadline)
            self.ended_by = Ending.AUDIT if self.evidence.difference else self.ended_by
            shrink_violations(self.evidence, self.limits.deadline)
            lower_given_faults(self.evidence, self.limits.deadline)
            if self.ended_by is Ending.DONE:  # shrinking may have changed which faults a run needs
                self.between_batches()
            self.before_batch()
        except KeyboardInterrupt:
            self.ended_by = Ending.INTERRUPT
        except MemoryError:
            self.ended_by = Ending.MAX_MEMORY
            self.limits.stopped_by.add(StopReason.MAX_MEMORY)
        finally:
            self.dispatcher.cancel_running()
            self.limits.stop()
            if self.dispatcher.journal is not None:
                self.dispatcher.journal.close()

    def search_for(self, obligation: Obligation, name: str) -> Climb | None:
        """Return the further search that has checked a promise for an obligation, if there is one."""
        found = (one for one in self.further if one.obligation is obligation and name in one.names)
        return next((one.climb for one in found), None)

    def end_after_bug(self) -> None:
        """If the search is to end soon after a bug, reduce its budget, and cancel the checks that would delay that."""
        if self._stop_at_bug:
            self.limits.finish_soon(self._timed_work_after_bug())
            self.dispatcher.postpone_long_checks()

    def _timed_work_after_bug(self) -> float:
        if self.evidence.time_mode is not TimeMode.DURATIONS:
            return 0.0
        if has_unbroken_promise(self.evidence):
            return MAX_TIMED_WORK_AFTER_BUG
        return min(max(TIMED_WORK_AFTER_BUG, self.budget.spent - QUICK_BUG_WORK), MAX_TIMED_WORK_AFTER_BUG)

    def report_progress(self, *_: object) -> None:
        """Call the progress callback."""
        if self._on_progress is not None:
            self._on_progress(self)

    def _run_plan(self) -> Ending:
        for batch in self.plan.batches():
            if self.dispatcher.journal is not None and self.dispatcher.journal.has_other_plan:
                self._add_stored_results()
            self.before_batch()
            self._announce_table()
            if (ending := self._run_batch(batch)) is not None:
                return ending
            self._announce_counterexample()
            self._announce_stall()
            self.between_batches()
            if self.limits.has_skipped_checks:
                break
        return self.limits.ending_of_plan()

    def _run_batch(self, batch: Iterable[Request]) -> Ending | None:
        """Run some requests and those that minimise their violations; return the ending, if the search must end."""
        self.agenda.waiting.extend(batch)
        while (ending := self._forced_ending()) is None:
            if self._stop_at_bug and not self.limits.is_finishing:
                self._finish_after_bug()
            self.dispatcher.fill_queue()
            if self.dispatcher.is_idle:
                return None
            self.dispatcher.take_result()
            is_urgent = self.limits.is_overdue or self.evidence.time_mode is TimeMode.DURATIONS
            if is_urgent and self._has_bug_of_one_fault():
                self._announce_counterexample()  # the checks in the queue only fill its row of the table
        if ending is Ending.MAX_SECONDS:
            self.dispatcher.take_last_results()
        return ending

    def _forced_ending(self) -> Ending | None:
        return Ending.AUDIT if self.evidence.difference else self.limits.forced_ending(self.evidence.checks)

    def _finish_after_bug(self) -> None:
        if has_confirmed_bug(self.evidence, are_faults_tried=self.plan.state.has_tried_faults):
            self.end_after_bug()

    def _has_bug_of_one_fault(self) -> bool:
        return any(
            self.evidence.space.has_at_most_one_fault(config) and is_bug(self.evidence, name, config)
            for name, violations in self.evidence.violations.items()
            for config in violations
        )

    def _announce_counterexample(self) -> None:
        if not self.has_counterexample and has_confirmed_run(self.evidence):
            shrink_violations(self.evidence, self.limits.deadline)
            lower_given_faults(self.evidence, self.limits.deadline)
            self.has_counterexample = True
            self.report_progress()

    def _announce_stall(self) -> None:
        if self.has_stall_to_show:
            return
        if stalls_without_faults(self.evidence) and not has_found_bug(self.evidence):
            self.has_stall_to_show = True
            self.report_progress()

    def _announce_table(self) -> None:
        if not self.has_final_table and self.plan.is_table_final and self.plan.looks_for:
            shrink_violations(self.evidence, self.limits.deadline)
            lower_given_faults(self.evidence, self.limits.deadline)
            self.has_final_table = True
            self.report_progress()

    def _add_stored_results(self) -> None:
        """Add the results in the journal that the plan has not asked for.

        Old formats do not record what the promises read, so the samples of single faults must have shown that first.
        """
        if self.dispatcher.journal is not None and self.plan.state.has_sampled_single_faults:
            for config, result in self.dispatcher.journal.take_remaining():
                add_result(self.evidence, config, result)
