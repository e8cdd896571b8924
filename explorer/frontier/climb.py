"""The climb: which check comes next, what a result implies for others, and when there is nothing left to ask.

A *rung* is a level of each axis: sizes, bounds and fault budgets. The climb begins with the usual parameters and
nothing failing, and always takes the rung from which most is to be expected for its cost. A mistake that needs one
thing more than usual was three times as rare as one that needs nothing, in the library's wrong variants; the cost of a
rung is foretold from its neighbours.
"""

from __future__ import annotations

import heapq
import itertools
import math
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.deadline import AbortedError
from everyway.explorer.executors.pool import Job, Workers
from everyway.explorer.implicit import is_implicit
from everyway.explorer.limits import Limits
from everyway.explorer.stop_reason import StopReason
from everyway.invariants.property import Property, PropertyKind
from everyway.language import EverywayError, Faults, Model, Protocol, System

from .axes import Axis, axes_of
from .cached_checker import Result, Violation
from .coverage import MESSAGE_FAULTS, Coverage, TotalCoverage
from .journal import Journal
from .tasks import ABORT_AFTER_SECONDS, CheckTemplate, Failure, Task, run

Configuration = tuple[int, ...]
"""A level of each axis."""

WARM_CHECK_STATES = 2_500
"""What a check costs however small it is, in states: measured, 30 ms."""
COLD_CHECK_STATES = 10_000
"""The same where the model was not asked yet with these parameters."""
FIRST_WIDTH, WIDTH_FACTOR, MAX_WIDTH = 250, 6, 2_000_000
"""Of each level of a rung so many states are expanded, and later again more, until none is left out."""
TYPICAL_DEPTH = 40
"""Levels that a space usually has, to foretell what a search of some width costs."""
MAX_DEPTH = 200
"""A search ends after so many levels of its width: some spaces have no end."""
RAISE_PENALTY = math.log(4)
"""How much rarer a mistake is that needs one thing more."""
COST_EXPONENT = 0.75
"""How much is to be expected of more states: as many times more is worth a little less than as many times the time."""
OUTSIDE_ASSUMPTIONS_PENALTY = 1.5
"""So many things more a rung counts if no promise is meant to be kept there: what breaks there is no mistake."""
MAX_RAISES = 3
"""The climb ends when all rungs with at most so many things more than usual are done."""
QUEUE_DEPTH = 6
"""How many rungs are chosen before the first of them is known, however many workers there are."""
REPAIRABLE = (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK, PropertyKind.TEMPORAL)
"""The promises that a restart can save; others that break under fewer faults break under more."""


class Climb:
    """One climb.

    Args:
        model: the model with its usual parameters.
        question: what is asked of it.
        faults: what may fail at least; by default nothing.
        axes: what to raise; by default whatever there is.
        most_raises: how many things a rung has more than usual, at most.
        goals: rungs that are checked in any case, unless their results follow from others.
        within: seconds after which it ends with what it knows.
        max_memory: the memory limit of each process, in bytes.
        executor: where the checks run; the order in which they are chosen does not depend on it, only how many there is
            time for.
        on_progress: called several times a second with the climb; it may end it by raising ``KeyboardInterrupt``.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if what is asked makes no sense together.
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
        max_memory: int | None = None,
        executor: Executor | None = None,
        on_progress: Callable[[Climb], None] | None = None,
    ) -> None:
        self.model, self.template, self.within = model, template, within
        self.check = template.check(model, faults)
        self.axes = tuple(axes_of(self.check.system) if axes is None else axes)
        self.properties: dict[str, Property] = {}
        self.usual: Configuration = tuple(axis.usual for axis in self.axes)
        self.checks = self.states = 0
        self.seconds = 0.0
        self.is_done = self.is_interrupted = False
        """Whether there was time for all rungs that were of interest; whether Ctrl-C ended it."""
        self.current: Configuration = self.usual
        self.undeclared: EverywayError | None = None
        """Why no node may crash, if the model does not say what survives that."""
        self.failures: dict[Configuration, EverywayError] = {}
        """The errors of the model, by where they arose."""
        self.violations: dict[str, dict[Configuration, Violation]] = {}
        """Where each promise is broken."""
        self.held: dict[str, set[Configuration]] = {}
        """Where each promise holds in all states."""
        self.complete: dict[Configuration, Coverage | None] = {}
        """The rungs whose states were all visited, with what happened there if that is known."""
        self.coverage = TotalCoverage()
        self.stopped_by: set[str] = set()
        """The limits that ended a check: "max_seconds" and "max_memory"."""
        self.stuck_call = ""
        """Says which function of the model did not return before the time limit; empty if all did."""
        self.journal: Journal | None = None
        """Has the results of an earlier climb, and keeps those of this one."""
        self._add_properties(self.check.properties)
        self._max_raises, self._on_progress = max_raises, on_progress
        self._workers: Workers[Task, Result | Failure] = Workers(run, executor, self._report)
        self._sizes: dict[Configuration, int] = {}
        """How many states a rung has, or at least has."""
        self._goals, self._max_memory, self._deadline = goals, max_memory, math.inf
        self._repeated: set[Configuration] = set()
        """The rungs that were checked again for the implicit promises alone."""
        self._cut: set[Configuration] = set()
        """The rungs of which states were left out."""
        self._warm_parameters: set[Configuration] = set()
        """The parameters with which the model was asked already."""
        self._seen: set[Configuration] = set()
        self._heap: list[tuple[float, int, Configuration, int]] = []
        self._order = itertools.count()

    # What is done next.

    def run(self) -> None:
        """Climb. Ctrl-C ends it; what is known by then is kept."""
        started = time.monotonic()
        self._deadline = started + self.within
        running: deque[tuple[Configuration, Job[Task, Result | Failure]]] = deque()
        self._enqueue(self.usual)
        self._enqueue(tuple(axis.least if axis.kind == "wider" else axis.usual for axis in self.axes))
        try:
            while self._heap or running or self._enqueue_goals():
                while self._heap and len(running) < QUEUE_DEPTH and time.monotonic() < self._deadline:
                    _, _, config, width = heapq.heappop(self._heap)
                    if (task := self._task(config, width)) is not None:
                        running.append((config, self._submit(config, task)))
                if not running:
                    if self._heap:
                        break
                    continue
                self.current, job = running.popleft()
                try:
                    result = self._workers.result(job, self._deadline + ABORT_AFTER_SECONDS)
                except AbortedError:
                    job.future.cancel()
                    result = Result.aborted(StopReason.MAX_SECONDS)
                self.seconds = time.monotonic() - started
                if self.journal is not None and isinstance(result, Result):
                    self.journal.record(_key(self.current, job.task), result)
                self._record(self.current, job.task.width, result)
            self.is_done = not self._heap and not self.stopped_by
        except KeyboardInterrupt:
            self.is_interrupted = True
        finally:
            for _, job in running:
                job.future.cancel()
            self.seconds = time.monotonic() - started
            if self.journal is not None:
                self.journal.close()

    def _enqueue_goals(self) -> bool:
        """Queue the goals that the climb has not reached by itself; return whether there are any."""
        for config in self._goals:
            self._enqueue(config)
        return bool(self._heap)

    def _report(self, *_: object) -> None:
        if self._on_progress is not None:
            self._on_progress(self)

    def _submit(self, config: Configuration, task: Task) -> Job[Task, Result | Failure]:
        """Begin a check, unless its result is known."""
        known = None if self.journal is None else self.journal.recall(_key(config, task))
        if known is None or self._is_outdated(known, config):
            return self._workers.submit(task)
        return Job.done(task, known)

    def _is_outdated(self, known: Result, config: Configuration) -> bool:
        """Return whether a result from a journal without coverage must be checked again."""
        # The checks with a single fault are cheap, and show which faults can occur.
        return known.coverage is None and self.raises(config) <= 1

    def _task(self, config: Configuration, width: int) -> Task | None:
        """Return what is to be checked at a rung; None if there is nothing to ask, or it makes no sense."""
        skipped = frozenset(name for name in self.properties if self._is_implied(name, config))
        asked = [prop for name, prop in self.properties.items() if name not in skipped]
        if not asked or (all(map(is_implicit, asked)) and self.has_found_bug):
            return None
        if self._adds_nothing(config, asked):
            if width == FIRST_WIDTH:
                self._enqueue_larger_parameters(config)
            return None
        parameters, faults = self.subject(config)
        if self.undeclared is not None and faults is not None and faults.crashes:
            return None
        try:
            model = evolve(self.model, **parameters)
        except EverywayError:
            return None
        limits = Limits(None, width * MAX_DEPTH, max(0, self._deadline - time.monotonic()), self._max_memory)
        deadline, records_inputs = self._workers.worker_deadline(self._deadline), self.journal is not None
        return Task(self.template, model, faults, skipped, width, limits, deadline, records_inputs)

    def _adds_nothing(self, config: Configuration, asked: Sequence[Property]) -> bool:
        """Return whether a rung differs from one where the promises hold only by a fault that cannot strike there."""
        without = [
            (axis.name, moved(config, d, axis.usual - config[d]))
            for d, axis in enumerate(self.axes)
            if axis.is_fault and config[d] > axis.usual
        ]
        return any(
            self.cannot_strike(kind, lower) and all(lower in self.held[prop.name] for prop in asked)
            for kind, lower in without
        )

    def cannot_strike(self, kind: str, config: Configuration) -> bool:
        """Return whether a fault is known to find no message to strike in the states of a rung."""
        coverage = self.complete.get(config)
        if kind not in MESSAGE_FAULTS or coverage is None:
            return False
        return self.coverage.cannot_strike(kind, coverage, self.parameters_of(config))

    def _is_implied(self, name: str, config: Configuration) -> bool:
        """Return whether a promise need not be asked at a rung, because of what is known of others."""
        kind = self.properties[name].kind
        if kind is PropertyKind.POSSIBLE:  # more can only make more possible
            return config != self.usual or bool(self.held[name])
        if kind in REPAIRABLE and self._has_fewer_nodes(config):
            return True  # of fewer nodes fewer may fail: two acceptors without one have no majority
        restarts = self._level("restarts", config) if kind in REPAIRABLE else 0
        return any(
            is_below(violated, config)
            and not (violated == config and config in self._cut and not violation.is_shortest)
            and (kind not in REPAIRABLE or restarts <= self._level("restarts", violated))
            and (self.is_usual(violated) or not self.is_usual(config))
            for violated, violation in self.violations[name].items()
        ) or any(
            is_below(config, held)
            and (kind not in REPAIRABLE or restarts == self._level("restarts", held))
            and all(a == b or axis.is_fault for a, b, axis in zip(config, held, self.axes, strict=True))
            for held in self.held[name]
        )

    @property
    def has_found_bug(self) -> bool:
        """Whether a promise is broken that should be kept, and not only since a parameter is lower than usual."""
        for name, violations in self.violations.items():
            for config in violations:
                usual = tuple(max(level, axis.usual) for level, axis in zip(config, self.axes, strict=True))
                is_confirmed = usual == config or (usual in self._sizes and usual not in self.held[name])
                if is_confirmed and self.is_within_assumptions(name, config):
                    return True
        return False

    # What a result tells.

    def _record(self, config: Configuration, width: int, result: Result | Failure) -> None:
        if isinstance(result, Failure):
            self._record_failure(config, result)
            return
        if result.stopped_by == StopReason.INTERRUPT:
            raise KeyboardInterrupt
        if result.stopped_by in (StopReason.MAX_SECONDS, StopReason.MAX_MEMORY):
            self.stopped_by.add(result.stopped_by)
            self.stuck_call = self.stuck_call or result.stuck_call
            if not result.states:
                return
        self._warm_parameters.add(self.parameters_of(config))
        self.checks += 1
        self.states += result.states
        if result.coverage is not None:
            self.coverage.add(
                result.coverage, self.subject(config)[1], self.parameters_of(config), result.is_complete
            )
        if not {*result.broken, *result.held} <= self.properties.keys():
            self._add_properties(self.check_at(config).properties)
        for name, violation in result.broken.items():
            if self._is_implied(name, config):
                continue  # it was only met here
            known = self.violations[name].get(config, violation)
            self.violations[name][config] = min(
                violation, known, key=lambda one: (one.length, not one.is_shortest)
            )
            for lower in self._lower(config):
                self._enqueue(lower, is_urgent=True)
        for name in result.held:
            self.held[name].add(config)
        self._sizes[config] = max(self._sizes.get(config, 1), result.states * (2 if result.is_cut else 1))
        if result.is_cut:
            self._cut.add(config)
            if width < MAX_WIDTH and result.stopped_by not in (
                StopReason.MAX_SECONDS,
                StopReason.MAX_MEMORY,
            ):
                self._push(config, width * WIDTH_FACTOR)
        else:
            self._cut.discard(config)
        if result.is_complete:
            self.complete[config] = result.coverage
        elif (
            result.stopped_by == StopReason.DECIDED
            and not result.is_cut
            and self._lacks_implicit(config, result)
        ):
            self._repeated.add(config)
            self._push(config, width)
        if width == FIRST_WIDTH and not self._raise_had_no_effect(config):
            for next_one in self._successors(config, is_cut=result.is_cut):
                self._enqueue(next_one)
        elif width == FIRST_WIDTH and self._unused_faults(config):
            self._enqueue_larger_parameters(config)

    def _lacks_implicit(self, config: Configuration, result: Result) -> bool:
        """Return whether a check ended before it had decided the implicit promises."""
        implicit = {name for name, prop in self.properties.items() if is_implicit(prop)}
        return config not in self._repeated and not implicit <= result.broken.keys()

    def _enqueue_larger_parameters(self, config: Configuration) -> None:
        """Try a fault that did not strike with larger parameters, where it may."""
        for d, axis in enumerate(self.axes):
            if axis.kind not in ("fault", "narrows") and config[d] + 1 < len(axis.values):
                self._enqueue(moved(config, d, 1))

    def _unused_faults(self, config: Configuration) -> set[str]:
        """Return the raised faults that never occurred in the complete check of a rung."""
        coverage = self.complete.get(config)
        raised = zip(self.axes, config, strict=True)
        kinds = {axis.name for axis, level in raised if axis.is_fault and level > axis.usual}
        return set() if coverage is None else kinds.difference(coverage.struck)

    def _add_properties(self, properties: Sequence[Property]) -> None:
        """Take note of promises; some are made only with certain parameters."""
        for prop in properties:
            self.properties.setdefault(prop.name, prop)
            self.violations.setdefault(prop.name, {})
            self.held.setdefault(prop.name, set())

    def check_at(self, config: Configuration) -> Check:
        """Return the single check of a rung."""
        parameters, faults = self.subject(config)
        return self.template.check(evolve(self.model, **parameters), faults)

    def _record_failure(self, config: Configuration, failure: Failure) -> None:
        """Note that a check failed.

        Raises the error if it shows a mistake in the model: it arose with the usual parameters.
        """
        if failure.is_undeclared:
            self.undeclared = failure.error
        elif failure.is_during_search:
            if self.is_usual(config):
                raise failure.error
            self.failures[config] = failure.error

    def _lower(self, config: Configuration) -> Iterator[Configuration]:
        """Yield what must be asked to know whether a break needs all that was raised; and the usual parameters, as with
        fewer retries than usual nearly everything breaks."""
        usual = tuple(
            max(level, axis.usual) if axis.kind == "wider" else level
            for level, axis in zip(config, self.axes, strict=True)
        )
        if usual != config:
            yield usual
        for d, axis in enumerate(self.axes):
            if config[d] > axis.usual and axis.kind != "narrows":
                yield moved(config, d, -1)

    def _successors(self, config: Configuration, *, is_cut: bool) -> Iterator[Configuration]:
        """Yield the rungs that a rung leads to: if it has too many states, first of all itself with less to happen."""
        narrowed = tuple(
            axis.usual + 1 if axis.kind == "narrows" else level
            for level, axis in zip(config, self.axes, strict=True)
        )
        if is_cut and narrowed != config:
            yield narrowed
            return
        for d, axis in enumerate(self.axes):
            if axis.kind != "narrows" and config[d] + 1 < len(axis.values):
                yield moved(config, d, 1)
            if is_cut and axis.kind == "size" and axis.least < config[d] <= axis.usual:
                yield moved(config, d, -1)

    def _raise_had_no_effect(self, config: Configuration) -> bool:
        """Return whether the last raise changed nothing, so that whatever it leads to is reached without it."""
        if config not in self.complete:
            return False
        return bool(self._unused_faults(config)) or any(
            axis.kind != "narrows"
            and level > (axis.usual if axis.kind != "wider" else axis.least)
            and moved(config, d, -1) in self.complete
            and self._sizes[moved(config, d, -1)] == self._sizes[config]
            for d, (axis, level) in enumerate(zip(self.axes, config, strict=True))
        )

    # In which order.

    def _enqueue(self, config: Configuration, *, is_urgent: bool = False) -> None:
        if self._level("restarts", config) > max(
            self._level("crashes", config), self._level("restarts", self.usual)
        ):
            return  # nobody is there to come up again
        if config not in self._seen and self.raises(config) <= self._max_raises:
            self._seen.add(config)
            self._push(config, FIRST_WIDTH, is_urgent=is_urgent)

    def _push(self, config: Configuration, width: int, *, is_urgent: bool = False) -> None:
        states = min(self._estimate_states(config), width * TYPICAL_DEPTH)
        rarity = self.raises(config) + 0.5 * self._lowered(config)
        if config == self.usual:
            rarity -= 1  # whether it holds with nothing failing is what everybody wants to know first
        unknown = [
            name
            for name, violations in self.violations.items()
            if config not in violations and not self._is_implied(name, config)
        ]
        if not any(self.is_within_assumptions(name, config) for name in unknown):
            rarity += OUTSIDE_ASSUMPTIONS_PENALTY
        asking = (
            WARM_CHECK_STATES if self.parameters_of(config) in self._warm_parameters else COLD_CHECK_STATES
        )
        priority = COST_EXPONENT * math.log(asking + states) + RAISE_PENALTY * rarity
        heapq.heappush(self._heap, (0.0 if is_urgent else priority, next(self._order), config, width))

    def raises(self, config: Configuration) -> int:
        """Return how many things a rung has more than usual. A restart is none: what crashes may come up again."""
        return sum(
            level - axis.usual
            for level, axis in zip(config, self.axes, strict=True)
            if level > axis.usual and axis.kind != "narrows" and axis.name != "restarts"
        )

    def _lowered(self, config: Configuration) -> float:
        return sum(
            (axis.usual - level) * (0.2 if axis.kind == "wider" else 1)
            for level, axis in zip(config, self.axes, strict=True)
            if level < axis.usual
        )

    def _estimate_states(self, config: Configuration) -> float:
        """Return how many states a rung is likely to have: as many times more than without its last raise as that made
        a difference elsewhere."""
        if config in self._sizes:
            return self._sizes[config]
        guesses = []
        for d, level in enumerate(config):
            below = moved(config, d, -1)
            if level == 0 or below not in self._sizes:
                continue
            ratios = [
                self._sizes[moved(config, e, -1)] / self._sizes[moved(below, e, -1)]
                for e, other in enumerate(below)
                if other and e != d and {moved(config, e, -1), moved(below, e, -1)} <= self._sizes.keys()
            ]
            guesses.append(self._sizes[below] * max(ratios, default=4.0))
        return max(guesses, default=4.0 * COLD_CHECK_STATES)

    # What rungs are.

    def subject(self, config: Configuration) -> tuple[dict[str, Any], Faults | None]:
        """Return the parameters and the faults of a rung."""
        at = {axis: axis.values[level] for axis, level in zip(self.axes, config, strict=True)}
        parameters = {axis.name: value for axis, value in at.items() if not axis.is_fault}
        if not isinstance(self.check.system, System):
            return parameters, None
        raised = {axis.name: value for axis, value in at.items() if axis.is_fault}
        return parameters, evolve(self.check.system.faults, **raised)

    def is_within_assumptions(self, name: str, config: Configuration) -> bool:
        """Return whether the protocol should keep a promise at a rung."""
        _, faults = self.subject(config)
        assumptions = self.model.assumes if isinstance(self.model, Protocol) else ()
        return faults is None or all(one.allows(name, faults) for one in assumptions)

    def is_usual(self, config: Configuration) -> bool:
        """Return whether no parameter is lower than usual."""
        return all(level >= axis.usual for axis, level in zip(self.axes, config, strict=True))

    def parameters_of(self, config: Configuration) -> Configuration:
        """Return the levels of the parameters, without those of the faults."""
        return tuple(level for axis, level in zip(self.axes, config, strict=True) if not axis.is_fault)

    def _has_fewer_nodes(self, config: Configuration) -> bool:
        return any(
            axis.kind == "size" and level < axis.usual for axis, level in zip(self.axes, config, strict=True)
        )

    def _level(self, name: str, config: Configuration) -> int:
        return next((level for axis, level in zip(self.axes, config, strict=True) if axis.name == name), 0)


def stop_after(checks: int, states: int, *, stop_at_first_bug: bool = False) -> Callable[[Climb], None]:
    """Return a progress callback that ends a climb, at the same check on every machine.

    Args:
        checks: after how many checks.
        states: after how many states in all.
        is_one_mistake_enough: whether it also ends as soon as a promise is broken that should be kept.
    """

    def stop(climb: Climb) -> None:
        is_over = climb.checks >= checks or climb.states >= states
        if is_over or (stop_at_first_bug and climb.has_found_bug):
            raise KeyboardInterrupt

    return stop


def _key(config: Configuration, task: Task) -> str:
    """Return what tells a check of a climb from all others."""
    return f"{config} {task.width} {sorted(task.skipped)}"


def is_below(one: Configuration, other: Configuration) -> bool:
    """Return whether no level of one rung is higher than that of the other."""
    return all(low <= high for low, high in zip(one, other, strict=True))


def moved(config: Configuration, d: int, by: int) -> Configuration:
    """Return a rung with the level of axis ``d`` changed."""
    return (*config[:d], config[d] + by, *config[d + 1 :])
