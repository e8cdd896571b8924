"""Presents the searches of several engines as one."""

# ruff: noqa: D102 (the base class documents the methods)

from collections.abc import Sequence
from typing import Any

from everyway.explorer.control.statistics import describe_limit
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engine import Explored, Recalled, TimedSteps, TimerRun
from everyway.explorer.growth.parts import Growth
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.property import Property
from everyway.language.world import Timer

from .history import History


class CombinedSearch(Explored):
    """A finished check with the best verdicts of all its searches, and the counts of the main one.

    Args:
        history: the stages that have run.
        seconds: their total duration.
    """

    def __init__(self, history: History, seconds: float) -> None:
        self._main = history.main.search
        self._others = [result.search for result in history.results if result.search is not self._main]
        self._limits = history.check.limits
        self._verdicts = history.verdicts()
        self.stopped_by = StopReason.INTERRUPT if history.last.is_interrupted else self._main.stopped_by
        # All searches have the same deadline, but only the latest knows whether it has passed.
        started = [result.search for result in history.results if not result.is_refused]
        self.time_limit = (started[-1] if started else self._main).time_limit
        self.statistics = self._main.statistics
        self.statistics.seconds = seconds
        self.statistics.engine_note = "; ".join(history.notes)
        self.cut_waits = self._main.cut_waits
        self.covers_waiting_timers = self._main.covers_waiting_timers
        self.difference = next(filter(None, (result.search.difference for result in history.results)), "")
        for other in self._others:
            self._add_occurrences(other)

    def _add_occurrences(self, other: Explored) -> None:
        """Count what another search has seen happen, so that no notice says that it never does."""
        main, statistics = self._main, self.statistics
        is_exact = main.is_complete and not main.is_over_approximation
        known = {verdict.property.name for verdict in main.verdicts()} if is_exact else set()
        for name, count in other.statistics.premises.items():
            if name not in known:
                statistics.premises[name] = max(statistics.premises[name], count)
        if not (is_exact and other.is_over_approximation):
            statistics.action_counts |= other.statistics.action_counts
            statistics.sent |= other.statistics.sent
        if other.is_complete and not is_exact:  # its passes may rest on the bound
            statistics.pruned = statistics.pruned or other.statistics.pruned
        if other.is_complete:
            statistics.waiting_timers |= other.statistics.waiting_timers
            self.cut_waits = {**other.cut_waits, **self.cut_waits}
            statistics.is_reduced |= other.statistics.is_reduced
            statistics.sample = statistics.sample or other.statistics.sample

    def verdicts(self) -> tuple[Verdict, ...]:
        return self._verdicts

    @property
    def limit_description(self) -> str:
        if self.stopped_by == StopReason.INTERRUPT:
            return describe_limit(self.stopped_by, self._limits, self.statistics)
        return self._main.limit_description

    def growth(self) -> Growth | None:
        return self._main.growth()

    @property
    def operations(self) -> int:
        return self._main.operations

    @property
    def covers_all_states(self) -> bool:
        return any(search.covers_all_states for search in (self._main, *self._others))

    def recall(self, states: Sequence[Any], atoms: Sequence[Property]) -> Recalled:
        """Return whether every complete search has covered each of some states, since each may have made a claim."""
        is_covered = [True] * len(states)
        truths: dict[Property, Sequence[bool | None]] = {}
        for search in (self._main, *self._others):
            if search.covers_all_states:
                own, own_truths = search.recall(states, atoms)
                is_covered = [so_far and is_own for so_far, is_own in zip(is_covered, own, strict=True)]
                truths |= own_truths
        return is_covered, truths

    @property
    def timed_steps(self) -> TimedSteps | None:
        return self._main.timed_steps

    def run_while_waiting(self, timer: Timer) -> TimerRun | None:
        return next(
            filter(None, (search.run_while_waiting(timer) for search in (self._main, *self._others))), None
        )

    @property
    def with_graph(self) -> Explored | None:
        graphs = (search.with_graph for search in (self._main, *self._others))
        return next((graph for graph in graphs if graph is not None), None)
