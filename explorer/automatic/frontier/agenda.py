"""The requests that wait for their turn. A result may add some, such as those that minimise its violation."""

from collections import deque

from attrs import evolve

from everyway.explorer.portfolio.methods import Method
from everyway.explorer.safeguards.copies import UnconfirmedError
from everyway.explorer.verdict import Outcome, Waits
from everyway.language.semantics.time_mode import TimeMode

from .checks.result import AttemptResult, CheckResult
from .checks.tasks import TaskFailure
from .ending import ClimbLimits
from .knowledge.bounding import UNBOUNDED
from .knowledge.doubted import open_doubts
from .knowledge.implications import open_promises
from .knowledge.recording import (
    add_failure,
    add_result,
    lacks_implicit,
)
from .knowledge.shrunk_violations import (
    add_lowered_stall,
    add_sample,
    add_sampled_rounds,
    add_with_default_parameters,
    add_with_numbers,
    is_refuted_stall,
    lower_given_faults,
)
from .knowledge.withheld_copies import with_confirmed_goals
from .planning.requests import Request
from .planning.stages.fault_budgets import rises_for_longest_timer
from .planning.stages.minimising import after_rounds, simplifications, single_kinds_of
from .planning.state import CELL_WORK, PlanState
from .space.configurations import Configuration, is_unlimited
from .space.novelty_schedule import Attempt, ByRounds


class Agenda:
    """Adds the results to the evidence, and queues the checks that they call for."""

    def __init__(self, state: PlanState, limits: ClimbLimits) -> None:
        self._state = state
        self._limits = limits
        self._evidence = state.evidence
        self._history = state.history
        self._space = state.space
        self.waiting: deque[Request] = deque()
        self.urgent: deque[Request] = deque()
        """The checks that minimise a violation. They come first, and run even if the budget is used up."""
        self._repeated: set[Request] = set()

    def add_result(self, request: Request, result: CheckResult) -> None:
        """Record the result of a request."""
        if request.attempt is None:
            self._add_check(request, result)
        else:
            self._add_attempt(request.attempt, result)
        lower_given_faults(self._evidence, self._limits.deadline)

    def add_failure(self, request: Request, failure: TaskFailure) -> None:
        """Record the error that has ended a request. Raise it if it is a bug of the model."""
        if request.ignores_errors:
            return
        if not (isinstance(failure.error, UnconfirmedError) and self._repeat_with_more_copies(request)):
            add_failure(self._evidence, request.config, failure)
        if request.attempt is not None:
            self._state.novelty.discard(request.attempt.bounds)

    def _add_check(self, request: Request, result: CheckResult) -> None:
        config = request.config
        if request.ignores_passes:
            failures = [verdict for verdict in result.verdicts if verdict.outcome is not Outcome.HOLDS]
            result = evolve(result, verdicts=failures, is_complete=False, is_cut=True)
        self._history.record(request, result)
        if request.allows_jump and request.method is Method.EXPLICIT and self._history.is_too_large(request):
            self.waiting.append(Request(config, request.work))  # this time it gets the usual bound
        self._evidence.bounding.add_sizes(result.largest_sizes)
        if result.stopped_by in self._limits.stopped_by and not result.states:
            return  # it was aborted
        result = with_confirmed_goals(self._evidence, config, result, self._limits.deadline)
        kept = [
            verdict for verdict in result.verdicts if not is_refuted_stall(self._evidence, config, verdict)
        ]
        result = evolve(result, verdicts=kept)
        if result.needs_copies:
            self._repeat_with_more_copies(request)
        if result.growing_parts and self._bounds_further(request, result):
            result = evolve(
                result,
                verdicts=[verdict for verdict in result.verdicts if verdict.outcome is not Outcome.UNKNOWN],
            )
            self.waiting.append(request)
        if add_result(self._evidence, config, result, request.rises) and not is_unlimited(config):
            self._minimise(config, is_shrunk=False)
        for verdict in result.verdicts:
            if (stalling := add_lowered_stall(self._evidence, config, verdict, request.rises)) is not None:
                self.waiting.extend(single_kinds_of(self._state, stalling, request.rises))
        for name, violation in result.broken.items():
            if is_unlimited(config):
                numbered = add_with_numbers(self._evidence, config, name, violation, self._limits.deadline)
                self._minimise(numbered, is_shrunk=not result.is_from_reduced_search)
            elif self._evidence.time_mode.is_timed and self._space.is_lowered(config):
                add_with_default_parameters(self._evidence, config, name, violation)
        if self._ends_before_timer(request, result):
            work, rises = max(request.work, CELL_WORK), self._next_rises(request.rises)
            self.waiting.append(Request(config, work, omits_progress=request.omits_progress, rises=rises))
            if config == self._space.default:  # no cell needs less
                self._evidence.bounding.rises = max(self._evidence.bounding.rises, rises)
        if request.is_sample and result.is_cut and self._may_remove_doubt(config):
            self.waiting.append(Request(config, CELL_WORK))
        # A check may stop soon after a violation. It runs once more, for the promises that it has left open.
        has_stopped_early = lacks_implicit(self._evidence, result) or (result.broken and result.max_work)
        if has_stopped_early and self._limits.is_overdue:
            self._limits.has_skipped_checks = True
        elif has_stopped_early and request not in self._repeated:
            self._repeated.add(request)
            self._history.started.discard(request)
            self.waiting.append(request)

    def _ends_before_timer(self, request: Request, result: CheckResult) -> bool:
        """Return whether the bound of a cell has too few rounds for its clocks. Only the work limits its doubling."""
        is_cell = request.config == self._space.default or self._space.is_in_table(request.config)
        is_starved = any(verdict.waits is Waits.STARVED for verdict in result.verdicts)
        has_durations = self._evidence.time_mode is TimeMode.DURATIONS
        return has_durations and request.rises < UNBOUNDED and is_cell and is_starved

    def _next_rises(self, rises: float) -> float:
        """Return twice a level, or the level at which the longest timer can expire if that is only a little higher."""
        enough = rises_for_longest_timer(self._evidence)
        return enough if 2 * rises < enough < 3 * rises else 2 * rises

    def _bounds_further(self, request: Request, result: CheckResult) -> bool:
        """Record what has grown in a search; return whether to repeat it, because it would now get a smaller bound."""
        is_new = self._evidence.bounding.add_growth(request.config, request.bound, result.growing_parts)
        return is_new and request.takes_bound

    def _repeat_with_more_copies(self, request: Request) -> bool:
        """Run a search next with the next bound on copies; return False if there is none."""
        larger = self._space.with_more_copies(request.config)
        if larger == request.config:
            return False
        self.waiting.appendleft(Request.sample(larger) if request.attempt else evolve(request, config=larger))
        return True

    def _may_remove_doubt(self, config: Configuration) -> bool:
        """Return whether a promise has an unconfirmed violation with the previous bound on copies, and none here."""
        for name in open_promises(self._evidence, config):
            doubted = open_doubts(self._evidence, name)
            is_next = config not in doubted and config in map(self._space.with_more_copies, doubted)
            if is_next and self._space.is_within_assumptions(name, config):
                return True
        return False

    def _add_attempt(self, attempt: Attempt, result: CheckResult) -> None:
        self._evidence.states += result.states
        if result.stopped_by:
            self._state.novelty.discard(attempt.bounds)
        if not isinstance(result, AttemptResult):
            return
        if result.exhausted is not None:
            self._state.novelty.record_exhausted(attempt, result.exhausted, result.effort.engine_work)
        if result.sample is not None:
            self._state.novelty.discard(attempt.bounds)
            is_by_rounds = isinstance(attempt.strategy, ByRounds)
            add = add_sampled_rounds if is_by_rounds else add_sample
            violated = add(self._evidence, attempt.bounds.levels, result.sample, self._limits.deadline)
            if is_by_rounds and violated is not None:
                self.urgent.extend(after_rounds(self._state, violated))
            else:
                self._minimise(violated, is_shrunk=True)
            for config in open_doubts(self._evidence, result.sample.property_name):
                self._repeat_with_more_copies(Request.sample(config))

    def _minimise(self, config: Configuration | None, *, is_shrunk: bool) -> None:
        if config is not None:
            self.urgent.extend(simplifications(self._state, config, is_shrunk=is_shrunk))
