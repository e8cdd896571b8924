"""Single checks of a climb, wherever they run: in this process, or in another that has imported the model."""

from __future__ import annotations

import math
import time
from collections import OrderedDict
from collections.abc import Callable
from typing import Any

from attrs import evolve, frozen

from everyway.explorer.check import Check
from everyway.explorer.deadline import AbortedError, run_until
from everyway.explorer.inputs import recording_inputs
from everyway.explorer.limits import Limits
from everyway.explorer.memory import give_back, in_use
from everyway.explorer.stop_reason import StopReason
from everyway.explorer.time_limit import ProgressCallback
from everyway.language import EverywayError, Faults
from everyway.language.errors import UndeclaredFieldError, exits_refused

from .bench import Bench, Result

MOST_BENCHES = 12
"""For so many combinations of parameters the tables are kept."""
ABORT_AFTER_SECONDS = 0.7
"""A check that is still running this long after its time limit is aborted, and its results are lost."""
ABORT_AT_MEMORY = 1.1
"""The same for memory, as a multiple of the limit."""


@frozen
class Question:
    """What a climb asks of a model, whatever its parameters and the faults are."""

    properties: tuple[Any, ...] | None
    """Properties, or names of promises; None for all."""
    options: tuple[tuple[str, Any], ...]
    """The other options of ``Check.of``, such as the kind of network."""
    excluded: frozenset[str] = frozenset()
    """The names of properties that are not decided, although they are among the others or implicit."""
    tests_purity: bool = True

    def check(self, model: Any, faults: Faults | None) -> Check:
        """Return the check of a model under some faults; None if it has no nodes.

        Raises ``EverywayError`` if they make no sense together.
        """
        options: Any = dict(self.options)
        check = Check.of(model, self.properties, faults=faults, stop_when_decided=True, **options)
        check = check.with_implicit_promises()
        return evolve(check, properties=[one for one in check.properties if one.name not in self.excluded])


@frozen
class Task:
    """One check of a climb."""

    question: Question
    model: Any
    """The model with its parameters."""
    faults: Faults | None
    skipped: frozenset[str]
    """The promises that need not be asked."""
    width: int
    """How many states of each level are expanded at most; see ``BeamSearch``."""
    limits: Limits
    deadline: float = math.inf
    """When the climb ends, by ``time.monotonic()``; infinite on another machine, whose clock is different."""
    records_inputs: bool = False
    """Whether the result lists the files and environment variables that the model read."""


@frozen
class Failure:
    """Why a check could not be made."""

    error: EverywayError
    is_undeclared: bool = False
    """Whether the model only does not say what survives a crash."""
    is_late: bool = False
    """Whether it arose during the search, rather than because the parameters make no sense together."""


_benches: OrderedDict[tuple[Question, Any], Bench] = OrderedDict()


def run(task: Task, on_progress: ProgressCallback | None = None) -> Result | Failure:
    """Make one check; ``on_progress`` is called several times a second and may raise ``KeyboardInterrupt``."""
    seconds = seconds_left(task.limits.max_seconds, task.deadline)
    if seconds <= 0:
        return Result.aborted(StopReason.MAX_SECONDS)
    task = evolve(task, limits=evolve(task.limits, max_seconds=seconds))
    deadline = time.monotonic() + seconds
    try:
        result = run_until(
            deadline + ABORT_AFTER_SECONDS,
            lambda: _run(task, on_progress or heed),
            abort_condition(task.limits.max_memory),
        )
    except AbortedError:
        forget()  # the tables may be inconsistent
        result = Result.aborted(
            StopReason.MAX_SECONDS if time.monotonic() >= deadline else StopReason.MAX_MEMORY
        )
    if isinstance(result, Result) and result.stopped_by == StopReason.MAX_MEMORY:
        forget()
        give_back()
    return result


def seconds_left(seconds: float | None, deadline: float) -> float:
    """Return the time for a task that starts now; it may have waited in a queue."""
    return min(math.inf if seconds is None else seconds, deadline - time.monotonic())


def abort_condition(max_memory: int | None) -> Callable[[], bool] | None:
    """Return the condition, besides its deadline, under which a task is aborted; None if there is none."""
    if max_memory is None:
        return None if _must_end is bool else _must_end
    return lambda: _must_end() or in_use() > ABORT_AT_MEMORY * max_memory


def _run(task: Task, on_progress: ProgressCallback) -> Result | Failure:
    bench = None
    try:
        with exits_refused(), recording_inputs(enabled=task.records_inputs) as inputs:
            bench = _bench(task)
            result = bench.run(task.faults or Faults(), task.skipped, task.width, task.limits, on_progress)
        return evolve(result, inputs=inputs)
    except EverywayError as error:
        return Failure(error, isinstance(error, UndeclaredFieldError), bench is not None)


def _bench(task: Task) -> Bench:
    key = task.question, task.model
    bench = _benches.pop(key, None) or Bench(
        task.question.check(task.model, task.faults), tests_purity=task.question.tests_purity
    )
    _benches[key] = bench
    if len(_benches) > MOST_BENCHES:
        _benches.popitem(last=False)
    return bench


def forget() -> None:
    """Let go of all tables."""
    _benches.clear()


# In a process of its own.

_must_end: Callable[[], bool] = bool


def obey(must_end: Callable[[], bool]) -> None:
    """Let all checks of this process end as soon as a function says so."""
    global _must_end
    _must_end = must_end


def heed(*_: object) -> None:
    """Progress callback that ends what runs here once the process was told to end."""
    if _must_end():
        raise KeyboardInterrupt
