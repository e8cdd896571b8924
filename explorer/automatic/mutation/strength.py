"""Mutation testing: how many small bugs in a model's code its promises detect.

Each mutant (``mutants.py``) gets a short automatic search. If that finds no violation, the mutant is compared with the
original, step by step. Either a run shows a difference, and the mutant is undetected, or it counts as equivalent.
"""

import math
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, ThreadPoolExecutor
from contextlib import suppress
from functools import lru_cache
from typing import Any

import attrs
from attrs import evolve, field, frozen

from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.engine_checks import check_by_method
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate, clear_cache
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Break, Combination, Frontier
from everyway.explorer.automatic.frontier.results.merging import frontier_of
from everyway.explorer.automatic.frontier.results.progress import Progress, stop_after
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.explorer.check import Check
from everyway.explorer.control.deadline import AbortedError, abort_condition, run_until, seconds_left
from everyway.explorer.control.interrupts import raise_if_interrupted
from everyway.explorer.control.limits import Limits
from everyway.explorer.control.memory import release_freed_memory
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.decide import AuditExtent
from everyway.explorer.engine import Allowance
from everyway.explorer.executors.pool import Job, Workers
from everyway.explorer.portfolio.methods import Method
from everyway.explorer.resolvers.implicit import is_implicit
from everyway.language import Budget, EverywayError, Faults, Model, System
from everyway.language.world import World
from everyway.support.naming import enumerated, shown

from .mutants import Mutant, mutants_of

MAX_CHECKS, MAX_STATES = 16, 40_000
"""The search of a mutant ends after this many checks or states."""
DEFAULT_MUTANTS = 100
"""How many mutants are tried without a time limit."""
MAX_COMPARED_STATES = 2_000
"""How many states of a mutant are compared with the original, for each kind of fault."""
MUTANT_TIME_SHARE, MIN_MUTANT_SECONDS = 0.25, 2.0
"""A mutant gets this share of the time, but at least these seconds. Its state space may be infinite."""
MAX_CPU_SECONDS = 15.0
"""The safety limit of one short search without a time limit. A mutant may loop forever."""


@frozen
class Difference:
    """The shortest run on which a mutant behaves differently from the original."""

    steps: tuple[str, ...]
    """The steps that both have in common."""
    words: str
    """A description of the next step, in which they differ."""


@frozen
class MutantResult:
    """The result for one mutant."""

    words: str
    """A description of the change."""
    method: str
    place: str
    """The file and the line."""
    noticed_by: str = ""
    """The violated promise; "an error" if the mutant raises an exception; empty if it was not detected."""
    combination: Combination | None = None
    """The faults under which the promise is violated."""
    length: int = 0
    """The number of steps of the counterexample."""
    difference: Difference | None = None
    """For an undetected mutant, how it differs from the original; None if no difference was found."""


@frozen
class Strength:
    """The result of mutation testing."""

    check: Check
    """The first check of the unchanged model."""
    attempts: tuple[MutantResult, ...]
    """The mutants that were tried."""
    left: int
    """The number of mutants for which there was no time or memory, or which exceed the default number."""
    broken: tuple[str, ...]
    """The promises that were not checked, because the unchanged model violates them."""
    seconds: float
    is_interrupted: bool = False
    assumptions: tuple[str, ...] = field(default=(), kw_only=True)
    """The assumptions of the search of the unchanged model, unless the caller has run that search."""

    def __repr__(self) -> str:
        return f"<mutants: {len(self.noticed)} detected, {len(self.unnoticed)} undetected, {self.left} not tried>"

    @property
    def breaks_all_promises(self) -> bool:
        """Whether the model breaks all of its promises without any mutation."""
        return _are_all_broken(self.check, self.broken)

    @property
    def noticed(self) -> tuple[MutantResult, ...]:
        """The mutants that a promise detects."""
        return tuple(one for one in self.attempts if one.noticed_by)

    @property
    def unnoticed(self) -> tuple[MutantResult, ...]:
        """The mutants that behave differently but violate no promise."""
        return tuple(one for one in self.attempts if one.difference is not None)


@frozen
class _Task:
    template: CheckTemplate
    model: Model
    faults: Faults | None
    number: int
    """The index of the mutant, which cannot be pickled itself."""
    seconds: float
    deadline: float
    """As in ``tasks.Task``."""
    max_memory: int | None


class MutationRun:
    """Tests all mutants of a model.

    Args:
        model: the unchanged model.
        template: the properties and options of each check.
        faults: the fault budgets at which each search starts; by default none.
        broken: the promises that the unchanged model violates; with None, a short search finds them.
        within: the time limit in seconds.
        max_mutants: how many mutants to try; by default all.
        max_memory: the memory limit of each process, in bytes.
        executor: runs the searches; by default they run in this process.
        on_progress: called several times a second; it may stop the run by raising ``KeyboardInterrupt``.

    Raises ``ModelError`` if the model is invalid.
    """

    def __init__(
        self,
        model: Model,
        template: CheckTemplate,
        faults: Faults | None = None,
        *,
        broken: Sequence[str] | None = None,
        within: float = math.inf,
        max_mutants: int | None = None,
        max_memory: int | None = None,
        executor: Executor | None = None,
        on_progress: Callable[[MutationRun], None] | None = None,
    ) -> None:
        self.within, self._started = within, time.monotonic()
        self.attempts: list[MutantResult] = []
        self._assumptions: tuple[str, ...] = ()
        self.check = template.check(model, faults)
        self.mutants = mutants_of(model)
        self._chosen = _interleave(self.mutants)[:max_mutants]
        self._model, self._template, self._faults, self._known = model, template, faults, broken
        self._on_progress, self._max_memory = on_progress, max_memory
        if isinstance(
            executor, ThreadPoolExecutor
        ):  # a thread could still have a mutant applied after the end
            executor = None
        self._workers: Workers[_Task, MutantResult | AbortedError | None] = Workers(
            run_mutant, executor, self._report
        )

    def run(self) -> Strength:
        """Test the mutants. The methods take turns, so that a partial result is representative."""
        waiting, omitted = deque(self._chosen), len(self.mutants) - len(self._chosen)
        running: deque[Job[_Task, MutantResult | AbortedError | None]] = deque()
        broken: tuple[str, ...] = ()
        deadline, aborted, is_interrupted = self._started + self.within, 0, False
        try:
            broken = tuple(self._known) if self._known is not None else _run_briefly(deadline, self._broken)
            if _are_all_broken(self.check, broken):
                return Strength(self.check, (), len(self.mutants), broken, self.seconds)
            template = evolve(self._template, excluded=frozenset(broken), tests_purity=False)
            seconds = max(MUTANT_TIME_SHARE * self.within, MIN_MUTANT_SECONDS)
            limits = seconds, self._workers.worker_deadline(deadline), self._max_memory
            while waiting or running:
                while waiting and len(running) < self._workers.queue_depth:
                    running.append(
                        self._workers.submit(_Task(template, self._model, self._faults, waiting[0], *limits))
                    )
                    waiting.popleft()
                found = self._workers.result(running[0], deadline)
                if isinstance(found, AbortedError):
                    aborted += 1
                elif found is not None:
                    self.attempts.append(found)
                running.popleft()
        except KeyboardInterrupt:
            is_interrupted = not self._is_over
        except AbortedError, MemoryError:
            pass
        finally:
            _broken_under.cache_clear()
            for job in running:
                job.future.cancel()
        # Results are taken in order, so some may be waiting behind a slow one.
        late = [found for job in running if isinstance(found := job.result_if_ready(), MutantResult)]
        self.attempts += late
        left = len(waiting) + len(running) - len(late)
        return Strength(
            self.check,
            tuple(self.attempts),
            left + aborted + omitted,
            broken,
            self.seconds,
            is_interrupted,
            assumptions=self._assumptions,
        )

    @property
    def seconds(self) -> float:
        """The time since the start."""
        return time.monotonic() - self._started

    @property
    def _is_over(self) -> bool:
        return self.seconds >= self.within

    def _broken(self) -> tuple[str, ...]:
        """Return the promises that the unchanged model violates, and keep the assumptions of that search."""
        found = _short_search(
            self._model, self._template, self._faults, self._report, self._max_memory, may_bound=True
        )
        self._template = self._template.with_options(bound=found.bound)  # for the mutants too
        self._assumptions = found.assumptions
        return tuple(dict.fromkeys(bug.verdict.property.name for bug in found.mistakes))

    def _report(self, *_: object) -> None:
        if self._is_over:
            raise KeyboardInterrupt
        if self._on_progress is not None:
            self._on_progress(self)


def _run_briefly[T](
    deadline: float, work: Callable[[], T], must_abort: Callable[[], bool] = lambda: False
) -> T:
    """Like ``run_until``. If the deadline is infinite, the safety limit applies instead."""
    cpu_deadline = time.process_time() + MAX_CPU_SECONDS if deadline == math.inf else math.inf
    return run_until(
        deadline, work, lambda: time.process_time() > cpu_deadline or must_abort(), ends_endless_calls=True
    )


def _are_all_broken(check: Check, broken: Sequence[str]) -> bool:
    """Return whether only implicit promises are left to detect a mutant."""
    return all(prop.name in broken for prop in check.properties if not is_implicit(prop))


def _interleave(mutants: Sequence[Mutant]) -> list[int]:
    """Return the numbers of all mutants: the first of each method, then the second of each, and so on."""
    turns: dict[str, int] = {}
    order = []
    for number, mutant in enumerate(mutants):
        turns[mutant.method] = turns.get(mutant.method, -1) + 1
        order.append((turns[mutant.method], number))
    return [number for _, number in sorted(order)]


_mutation_lock = threading.Lock()
"""A mutant changes the model for the whole process, and a Dask worker runs tasks in several threads."""


def run_mutant(
    task: _Task, on_progress: Callable[..., None] | None = None
) -> MutantResult | AbortedError | None:
    """Try one mutant; return None if its code cannot be run, and the error if it ran out of time or memory."""
    with _mutation_lock:
        deadline = time.monotonic() + seconds_left(task.seconds, task.deadline)
        with suppress(AbortedError, MemoryError):
            return _run_briefly(
                deadline,
                lambda: _run_mutant(task, on_progress or raise_if_interrupted),
                abort_condition(task.max_memory),
            )
        clear_cache()
    release_freed_memory()
    return AbortedError()


def _run_mutant(task: _Task, on_progress: Callable[..., None]) -> MutantResult | None:
    mutant = mutants_of(task.model)[task.number]
    untried, template = MutantResult(mutant.words, mutant.method, mutant.place), task.template
    while True:
        with mutant.applied() as is_applied:
            if not is_applied:
                return None
            try:
                found = _short_search(
                    task.model,
                    template,
                    task.faults,
                    on_progress,
                    task.max_memory,
                    stop_at_first_bug=True,
                )
            except EverywayError:
                return evolve(untried, noticed_by="an error")
        if not found.mistakes:
            if found.is_out_of_memory:
                raise AbortedError
            return evolve(untried, difference=_difference(mutant, task, on_progress))
        first = found.mistakes[0]
        name = first.verdict.property.name
        if not _is_broken_anyway(task, first):
            return evolve(untried, noticed_by=name, combination=first.combination, length=first.length)
        template = evolve(template, excluded=template.excluded | {name})


def _is_broken_anyway(task: _Task, found: Break) -> bool:
    """Return whether the model without the mutation breaks the same promise under the same faults."""
    faults = found.check.system.faults if isinstance(found.check.system, System) else None
    template = task.template.with_options(copies=found.combination.copies)
    return found.verdict.property.name in _broken_under(template, task.model, faults, task.max_memory)


@lru_cache(maxsize=64)
def _broken_under(
    template: CheckTemplate, model: Model, faults: Faults | None, max_memory: int | None
) -> frozenset[str]:
    """Return the promises that the unchanged model breaks under some faults, within ``MAX_STATES`` states."""
    check, limits = template.check(model, faults), Limits(max_states=MAX_STATES, max_memory=max_memory)
    if not check.time_mode.is_timed:
        result = CachedChecker(check, tests_purity=False).run(faults or Faults(), limits=limits)
    else:
        result = check_by_method(evolve(check, limits=limits), Method.EXPLICIT, Allowance(), AuditExtent.NONE)
    if result.stopped_by == StopReason.INTERRUPT:
        raise KeyboardInterrupt
    if result.stopped_by == StopReason.MAX_MEMORY:
        raise MemoryError
    return frozenset(result.broken)


def _short_search(
    model: Model,
    template: CheckTemplate,
    faults: Faults | None,
    on_progress: Callable[..., None],
    max_memory: int | None,
    *,
    stop_at_first_bug: bool = False,
    may_bound: bool = False,
) -> Frontier:
    """Return the result of a short automatic search."""
    stop = stop_after(MAX_CHECKS, MAX_STATES, stop_at_first_bug=stop_at_first_bug)

    def report(climb: Climb) -> None:
        on_progress()
        stop(Progress(climb))

    clear_cache()  # the cached tables belong to another mutant
    # Keep the parameters fixed: calling the model takes most of the time, and its results are cached by parameters.
    axes = [axis for axis in axes_of(template.check(model, faults).system) if axis.is_fault]
    search = Climb(
        model,
        template,
        faults,
        axes=axes,
        goals=(),
        within=math.inf,
        max_memory=max_memory,
        on_progress=report,
    )
    search.evidence.bounding.is_enabled = may_bound
    search.run()
    clear_cache()
    on_progress()  # raises again if it stopped the search, which catches KeyboardInterrupt
    return frontier_of(search)


# How an undetected mutant differs from the original.


def _difference(mutant: Mutant, task: _Task, on_progress: Callable[..., None]) -> Difference | None:
    """Return the shortest run on which a mutant differs from the original, with as few faults as possible."""
    system = task.template.check(task.model, task.faults).system
    budgets: list[Faults | None] = [task.faults]
    if isinstance(system, System):
        concerned = [axis.name for axis in axes_of(system) if axis.is_fault and axis.name != "restarts"]
        one = Budget(1)
        budgets += [evolve(system.faults, **{kind: one}) for kind in concerned]
        budgets += [evolve(system.faults, crashes=one, restarts=one)] if "crashes" in concerned else []
    for faults in budgets:
        with suppress(EverywayError):  # such as fields that do not say whether they survive a crash
            original, mutated = (task.template.check(task.model, faults).system for _ in range(2))
            found = _compare(mutant, original, mutated, on_progress)
            if found is not None:
                return found
    return None


def _compare(
    mutant: Mutant, original: Any, mutated: Any, on_progress: Callable[..., None]
) -> Difference | None:
    """Search both versions breadth-first until their steps differ."""
    parents: dict[Any, tuple[Any, str]] = dict.fromkeys(original.initial(), (None, ""))
    waiting = deque(parents)
    while waiting and len(parents) < MAX_COMPARED_STATES:
        on_progress()
        state = waiting.popleft()
        expected = {after: action for action, after in original.steps(state)}
        with mutant.applied():
            actual = {after: action for action, after in mutated.steps(state)}
        if words := _describe_difference(state, expected, actual):
            steps: list[str] = []
            while parents[state][0] is not None:
                state, step = parents[state]
                steps.append(step)
            return Difference(tuple(reversed(steps)), words)
        for after, action in expected.items():
            if after not in parents:
                parents[after] = state, str(action)
                waiting.append(after)
    return None


def _describe_difference(state: Any, expected: dict[Any, Any], actual: dict[Any, Any]) -> str:
    """Describe how the steps of the two versions differ in a state; empty if they are the same."""
    missing = {after: action for after, action in expected.items() if after not in actual and after != state}
    new = {after: action for after, action in actual.items() if after not in expected and after != state}
    for mutated, action in new.items():
        for original, usual in missing.items():
            if _step_key(usual) == _step_key(action):
                return f"{action}, but {enumerated([*_changes(usual, original, action, mutated)])}"
        return f"{action}, which should not happen there"
    return next((f"it cannot happen any more that {action}" for action in missing.values()), "")


def _step_key(action: Any) -> Any:
    """Return what identifies a step, regardless of its result."""
    names = ("kind", "node", "handler", "envelope", "about", "name", "arguments")
    return tuple(getattr(action, name, None) for name in names)


def _changes(usual: Any, original: Any, action: Any, mutated: Any) -> Iterator[str]:
    """Yield how the result of the mutant's step differs from that of the original."""
    sent, should = getattr(action, "sent", ()), getattr(usual, "sent", ())
    if unsent := [f"{one.message} to {one.to}" for one in should if one not in sent]:
        yield f"does not send {enumerated(unsent)}"
    if more := [f"{one.message} to {one.to}" for one in sent if one not in should]:
        yield f"sends {enumerated(more)}"
    for (name, one), (_, other) in zip(_values(original), _values(mutated), strict=True):
        if one != other:
            yield f"{name} is {shown(other)} instead of {shown(one)}"


def _values(state: Any) -> Iterator[tuple[str, Any]]:
    """Yield the fields of all nodes, or the shared variables."""
    if not isinstance(state, World):
        yield from state.items()
        return
    for node in state:
        for declared in attrs.fields(type(node)):
            yield f"{node.id}'s {declared.name.replace('_', ' ')}", getattr(node, declared.name)
