"""The strength of promises: how many small mistakes in a model's code they notice.

Each mutant (``mutants.py``) is climbed like any protocol, until a promise breaks or enough was looked at. If none does,
the mutant is compared with the model itself, step by step: either there is a run that shows what is different, or the
change makes no difference that could be noticed.
"""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor
from contextlib import suppress
from functools import lru_cache
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.explorer.check import Check
from everyway.explorer.deadline import AbortedError, run_until
from everyway.explorer.executors.cancellation import abort_condition, raise_if_cancelled, seconds_left
from everyway.explorer.executors.pool import Job, Workers
from everyway.explorer.frontier.axes import FAULTS, axes_of
from everyway.explorer.frontier.cached_checker import CachedChecker
from everyway.explorer.frontier.climb import Climb, stop_after
from everyway.explorer.frontier.frontier import Break, Combination, Frontier, frontier_of
from everyway.explorer.frontier.tasks import CheckTemplate, clear_cache
from everyway.explorer.implicit import is_implicit
from everyway.explorer.limits import Limits
from everyway.explorer.memory import release_freed_memory
from everyway.explorer.stop_reason import StopReason
from everyway.language import Budget, EverywayError, Faults, Model, System
from everyway.language.naming import enumerated, shown
from everyway.language.world import World

from .mutants import Mutant, mutants_of

CHECKS, STATES = 16, 40_000
"""A mutant is climbed for so many checks, or so many states."""
MOST_COMPARED = 2_000
"""So many states of a mutant are compared with the model's, under each kind of fault."""
MUTANT_TIME_SHARE, MIN_MUTANT_SECONDS = 0.25, 2.0
"""One mutant may take this share of the time, or these seconds; its state space may be infinite and slow to search."""


@frozen
class Difference:
    """The shortest run on which a mutant does something else than the model."""

    steps: tuple[str, ...]
    """What happens until then."""
    words: str
    """What is different after one more step."""


@frozen
class MutantResult:
    """One mutant, and whether a promise notices the mistake."""

    words: str
    """What is wrong in its code."""
    method: str
    place: str
    """The file and the line."""
    noticed_by: str = ""
    """The promise that breaks; "an error" if the code fails; empty if nobody notices."""
    combination: Combination | None = None
    """Under which faults it breaks."""
    length: int = 0
    """After how many steps."""
    difference: Difference | None = None
    """For a mistake that nobody notices, how it shows; None if no difference was found."""

    @property
    def is_mistake(self) -> bool:
        """Whether the change makes a difference at all, as far as was seen."""
        return bool(self.noticed_by) or self.difference is not None


@frozen
class Strength:
    """What the promises of a model are worth."""

    check: Check
    """What was asked, with nothing failing."""
    attempts: tuple[MutantResult, ...]
    """The mutants that were tried."""
    left: int
    """The number of those for which there was no time or memory."""
    broken: tuple[str, ...]
    """Promises that the model itself breaks, and that were not asked therefore."""
    seconds: float
    is_interrupted: bool = False

    @property
    def breaks_all_promises(self) -> bool:
        """Whether the model breaks all of its promises without any mutation."""
        return _are_all_broken(self.check, self.broken)

    @property
    def noticed(self) -> tuple[MutantResult, ...]:
        """The mistakes that a promise notices."""
        return tuple(one for one in self.attempts if one.noticed_by)

    @property
    def unnoticed(self) -> tuple[MutantResult, ...]:
        """Those that nobody notices."""
        return tuple(one for one in self.attempts if one.difference is not None)


@frozen
class _Task:
    template: CheckTemplate
    model: Model
    faults: Faults | None
    number: int
    """Which of the mutants is meant; a mutant itself cannot be sent to another process."""
    seconds: float
    deadline: float
    """As in ``rungs.Task``."""
    max_memory: int | None


class MutationRun:
    """Tries all mutants of a model.

    Args:
        model: the model with its usual parameters.
        question: what is asked of it.
        faults: what may fail at least; by default nothing.
        broken: the promises that the model breaks as it is; None if that is not known.
        within: seconds after which it ends with what it knows.
        max_memory: the memory limit of each process, in bytes.
        executor: where they are tried; by default here.
        on_progress: called several times a second; it may end the trial by raising ``KeyboardInterrupt``.

    Raises ``ModelError`` if the model breaks a rule of the language.
    """

    def __init__(
        self,
        model: Model,
        template: CheckTemplate,
        faults: Faults | None = None,
        *,
        broken: Sequence[str] | None = None,
        within: float = 60.0,
        max_memory: int | None = None,
        executor: Executor | None = None,
        on_progress: Callable[[MutationRun], None] | None = None,
    ) -> None:
        self.within, self._begun = within, time.monotonic()
        self.attempts: list[MutantResult] = []
        self.check = template.check(model, faults)
        self.mutants = mutants_of(model)
        self._model, self._template, self._faults, self._known = model, template, faults, broken
        self._on_progress, self._max_memory = on_progress, max_memory
        self._workers: Workers[_Task, MutantResult | AbortedError | None] = Workers(
            attempt, executor, self._report
        )

    def run(self) -> Strength:
        """Try them, some of every method first, so that they speak for all if there is no time for the others."""
        waiting = deque(_mixed(self.mutants))
        running: deque[Job[_Task, MutantResult | AbortedError | None]] = deque()
        broken: tuple[str, ...] = ()
        deadline, aborted = self._begun + self.within, 0
        try:
            broken = tuple(self._known) if self._known is not None else run_until(deadline, self._broken)
            if _are_all_broken(self.check, broken):
                return Strength(self.check, (), len(waiting), broken, self.seconds)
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
        except (KeyboardInterrupt, AbortedError):
            pass
        finally:
            _broken_under.cache_clear()
            for job in running:
                job.future.cancel()
        # Answers are taken in order, so some may be waiting behind a slow one.
        late = [found for job in running if isinstance(found := job.result_if_ready(), MutantResult)]
        self.attempts += late
        is_interrupted = bool(waiting or running) and not self._is_over
        left = len(waiting) + len(running) - len(late)
        return Strength(
            self.check, tuple(self.attempts), left + aborted, broken, self.seconds, is_interrupted
        )

    @property
    def seconds(self) -> float:
        """For how many seconds it runs."""
        return time.monotonic() - self._begun

    @property
    def _is_over(self) -> bool:
        return self.seconds >= self.within

    def _broken(self) -> tuple[str, ...]:
        """Return the promises that the model breaks as it is."""
        mistakes = _climbed(
            self._model, self._template, self._faults, self._report, self._max_memory
        ).mistakes
        return tuple(dict.fromkeys(one.verdict.property.name for one in mistakes))

    def _report(self, *_: object) -> None:
        if self._is_over:
            raise KeyboardInterrupt
        if self._on_progress is not None:
            self._on_progress(self)


def _are_all_broken(check: Check, broken: Sequence[str]) -> bool:
    """Return whether no promise is left to notice a mutant, other than implicit ones."""
    return all(prop.name in broken for prop in check.properties if not is_implicit(prop))


def _mixed(mutants: Sequence[Mutant]) -> list[int]:
    """Return the numbers of all mutants: the first of each method, then the second of each, and so on."""
    turns: dict[str, int] = {}
    order = []
    for number, mutant in enumerate(mutants):
        turns[mutant.method] = turns.get(mutant.method, -1) + 1
        order.append((turns[mutant.method], number))
    return [number for _, number in sorted(order)]


def attempt(
    task: _Task, on_progress: Callable[..., None] | None = None
) -> MutantResult | AbortedError | None:
    """Try one mutant; return None if its code cannot be run, and the error if it ran out of time or memory."""
    deadline = time.monotonic() + seconds_left(task.seconds, task.deadline)
    try:
        return run_until(
            deadline,
            lambda: _attempt(task, on_progress or raise_if_cancelled),
            abort_condition(task.max_memory),
        )
    except AbortedError:
        pass
    clear_cache()
    release_freed_memory()
    return AbortedError()


def _attempt(task: _Task, on_progress: Callable[..., None]) -> MutantResult | None:
    mutant = mutants_of(task.model)[task.number]
    untried, template = MutantResult(mutant.words, mutant.method, mutant.place), task.template
    while True:
        with mutant.alive() as is_alive:
            if not is_alive:
                return None
            try:
                found = _climbed(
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
    return found.verdict.property.name in _broken_under(task.template, task.model, faults)


@lru_cache(maxsize=64)
def _broken_under(template: CheckTemplate, model: Model, faults: Faults | None) -> frozenset[str]:
    """Return the promises that the unchanged model breaks under some faults, within ``STATES`` states."""
    checker = CachedChecker(template.check(model, faults), tests_purity=False)
    result = checker.run(faults or Faults(), limits=Limits(max_states=STATES))
    if result.stopped_by == StopReason.INTERRUPT:
        raise KeyboardInterrupt
    return frozenset(result.broken)


def _climbed(
    model: Model,
    template: CheckTemplate,
    faults: Faults | None,
    on_progress: Callable[..., None],
    max_memory: int | None,
    *,
    stop_at_first_bug: bool = False,
) -> Frontier:
    """Return the frontier of a short climb."""
    stop = stop_after(CHECKS, STATES, stop_at_first_bug=stop_at_first_bug)

    def report(climb: Climb) -> None:
        on_progress()
        stop(climb)

    clear_cache()  # what was kept is of other code
    # With one set of parameters the model is asked only once, and that takes most of the time.
    axes = [axis for axis in axes_of(template.check(model, faults).system) if axis.is_fault]
    made = Climb(
        model, template, faults, axes=axes, within=math.inf, max_memory=max_memory, on_progress=report
    )
    made.run()
    clear_cache()
    on_progress()  # the climb has caught it if this ended it
    return frontier_of(made)


# How a mistake shows that nobody notices.


def _difference(mutant: Mutant, task: _Task, on_progress: Callable[..., None]) -> Difference | None:
    """Return the shortest run on which a mutant does something else, with as few faults as possible."""
    system = task.template.check(task.model, task.faults).system
    budgets: list[Faults | None] = [task.faults]
    if isinstance(system, System):
        concerned = {axis.name for axis in axes_of(system)} & set(FAULTS) - {"restarts"}
        one = Budget(1)
        budgets += [evolve(system.faults, **{kind: one}) for kind in FAULTS if kind in concerned]
        budgets += [evolve(system.faults, crashes=one, restarts=one)] if "crashes" in concerned else []
    for faults in budgets:
        with suppress(EverywayError):  # such as fields that do not say whether they survive a crash
            right, wrong = (task.template.check(task.model, faults).system for _ in range(2))
            found = _compared(mutant, right, wrong, on_progress)
            if found is not None:
                return found
    return None


def _compared(mutant: Mutant, right: Any, wrong: Any, on_progress: Callable[..., None]) -> Difference | None:
    """Explore what both versions do alike, until one does what the other does not."""
    ways: dict[Any, tuple[Any, str]] = dict.fromkeys(right.initial(), (None, ""))
    waiting = deque(ways)
    while waiting and len(ways) < MOST_COMPARED:
        on_progress()
        state = waiting.popleft()
        expected = {after: action for action, after in right.steps(state)}
        with mutant.alive():
            met = {after: action for action, after in wrong.steps(state)}
        if words := _unlike(state, expected, met):
            steps: list[str] = []
            while ways[state][0] is not None:
                state, step = ways[state]
                steps.append(step)
            return Difference(tuple(reversed(steps)), words)
        for after, action in expected.items():
            if after not in ways:
                ways[after] = state, str(action)
                waiting.append(after)
    return None


def _unlike(state: Any, expected: dict[Any, Any], met: dict[Any, Any]) -> str:
    """Return in words what one version does in a state and the other does not; empty if they do the same."""
    missing = {after: action for after, action in expected.items() if after not in met and after != state}
    new = {after: action for after, action in met.items() if after not in expected and after != state}
    for wrong, action in new.items():
        for right, usual in missing.items():
            if _occasion(usual) == _occasion(action):
                return f"{action}, {enumerated([*_changes(usual, right, action, wrong)])}"
        return f"{action}, which should not happen there"
    return next((f"it cannot happen any more that {action}" for action in missing.values()), "")


def _occasion(action: Any) -> Any:
    """Return what identifies a step, whatever came of it."""
    names = ("kind", "node", "handler", "envelope", "about", "name", "arguments")
    return tuple(getattr(action, name, None) for name in names)


def _changes(usual: Any, right: Any, action: Any, wrong: Any) -> Iterator[str]:
    """Yield what is different after a step that should have had another result."""
    sent, should = getattr(action, "sent", ()), getattr(usual, "sent", ())
    if unsent := [f"{one.message} to {one.to}" for one in should if one not in sent]:
        yield f"but does not send {enumerated(unsent)}"
    if more := [f"{one.message} to {one.to}" for one in sent if one not in should]:
        yield f"but sends {enumerated(more)}"
    for (name, one), (_, other) in zip(_values(right), _values(wrong), strict=True):
        if one != other:
            yield f"but {name} is {shown(other)} instead of {shown(one)}"


def _values(state: Any) -> Iterator[tuple[str, Any]]:
    """Yield the fields of all nodes, or the shared variables."""
    if not isinstance(state, World):
        yield from state.items()
        return
    for node in state:
        for declared in attrs.fields(type(node)):
            yield f"{node.id}'s {declared.name.replace('_', ' ')}", getattr(node, declared.name)
