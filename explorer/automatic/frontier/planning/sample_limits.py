"""The limits on the work of samples, which keep an infinite state space from taking the budget of the whole plan."""

import math
from collections.abc import Iterable

from attrs import evolve, frozen

from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.checks.work import WorkBudget, work_of
from everyway.explorer.automatic.frontier.knowledge.bounding import UNBOUNDED
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.implications import open_promises
from everyway.explorer.automatic.frontier.space.configurations import Configuration

from .requests import CONTINUED_WORK, MAX_DEPTH, SAMPLE_WIDTH, Batches, History, Request

SHORT_OVERRUN, LONG_OVERRUN = 7, 20
"""A sample stops at one of these multiples of its estimate."""
TIMED_OVERRUN = 3
"""Under time bounds, a sample is the start of a complete check. The audit in Python alone takes the estimate."""
MAX_MOVES_PER_STATE = 1.5
"""The sample of a counter is continued only if it has called the model at most this often for each state."""
ENDLESS_SAMPLE_WORK, MIN_CONTINUED_WIDTH = 4.0, 25
"""The work of a continued sample that is not expected to end, and its least width."""


@frozen
class SampleLimits:
    """Decides when samples stop, and which of them are continued later."""

    _evidence: Evidence
    _history: History
    _budget: WorkBudget

    @property
    def has_endless_sample(self) -> bool:
        """Whether some sample suggests that its state space is infinite."""
        return any(map(self._seems_endless, self._history.stopped_samples))

    def limit_of(self, request: Request) -> float:
        """Return the work after which a sample stops."""
        space = self._evidence.space
        if self._evidence.time_mode.is_timed:
            return TIMED_OVERRUN * request.work
        if request.is_continued:
            return math.inf
        if self._evidence.bounding.is_endless(request.config) and not (request.is_deep or request.bound):
            return request.work  # a complete check within a bound comes first
        # Where a link or a counter grows, nearly every state needs new calls of the model.
        is_endless = self._seems_endless(space.default)
        if is_endless and self._budget.left <= 0:
            return request.work
        if (is_endless and request.config != space.default) or (
            self._is_tiny and space.has_default_parameters(request.config)
        ):
            return SHORT_OVERRUN * request.work
        return LONG_OVERRUN * request.work

    def continue_samples(self, configs: Iterable[Configuration]) -> Batches:
        """Repeat the samples that ran out of work and may be merely long, until one of them does not end either."""
        if self._evidence.time_mode.is_timed or self._is_tiny:
            return
        for config in configs:
            if self._may_end(config) and self._budget.left >= CONTINUED_WORK:
                yield [evolve(Request.sample(config), width=self._continued_width(config), is_continued=True)]
                if open_promises(self._evidence, config, UNBOUNDED):
                    return

    def _continued_width(self, config: Configuration) -> int:
        """Return the width that limits a continued sample, from the work for each state of the stopped one.

        A work limit would keep it from expanding many narrow depths at once. A smaller width has fewer states, but
        reaches the same depth in a model that fills it. Any other model would lose depth, and so the bug of a
        counter that wraps late.
        """
        stopped = self._history.stopped_samples[config]
        fills_width = stopped.states >= SAMPLE_WIDTH * stopped.effort.levels
        if not (fills_width and self._evidence.bounding.is_endless(config)):
            return SAMPLE_WIDTH
        states = stopped.states * ENDLESS_SAMPLE_WORK / work_of(stopped.effort)
        return min(max(int(states / MAX_DEPTH), MIN_CONTINUED_WIDTH), SAMPLE_WIDTH)

    @property
    def _is_tiny(self) -> bool:
        default = self._evidence.space.default
        is_finite = default in self._evidence.complete and not self._evidence.bounding.is_endless(default)
        return is_finite and self._evidence.sizes[default] <= SAMPLE_WIDTH

    def _seems_endless(self, config: Configuration) -> bool:
        result = self._history.stopped_samples.get(config)
        if result is None:
            return False
        # Under time bounds, most samples run out of work.
        return (
            result.growth is not None
            or self._evidence.bounding.is_endless(config)
            or (_is_out_of_work(result) and not self._evidence.time_mode.is_timed)
        )

    def _may_end(self, config: Configuration) -> bool:
        """A counter may have a high bound. A growing link or collection makes each further step slower."""
        result = self._history.stopped_samples.get(config)
        if result is None or not _is_out_of_work(result):
            return False
        bounding = self._evidence.bounding
        has_large_states = bounding.is_endless(config) and result.effort.extra_work > 0
        if has_large_states or any(part.is_length for part in bounding.parts):
            return False
        if result.growth is None:
            return True
        is_counter = result.growth.latest.removeprefix("-").isdigit()
        return is_counter and result.effort.moves <= MAX_MOVES_PER_STATE * result.states


def _is_out_of_work(result: CheckResult) -> bool:
    """Return whether a sample may have stopped at its limit on work, rather than at that on states."""
    return work_of(result.effort) >= result.max_work
