"""Runs schedules, among them the serial ones, and returns their outcomes."""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve, frozen

from ..actors.messages import Exit
from ..execution import Execution
from ..run import Unpicklable, unpack
from ..runner import Runner
from ..scheduler import ScheduleResult
from ..search.schedule import Option, Options, Policy, Taken, default_choice
from ..shim import MILLISECOND, SECOND
from ..variation import MICROSECOND, Variation
from .calls import CountedResult
from .contents import ContentReader, RowChange, read_expiries

DELAY_NANOSECONDS = SECOND + MILLISECOND + MICROSECOND
"""A start this much later changes a timestamp of any resolution up to a second."""


@frozen
class Observation:
    """The outcome of a schedule, or of its first part."""

    results: dict[str, Any]
    """What each actor that has ended returned or raised."""
    calls: dict[str, Counter[str]]
    """By actor, the calls of ``calls.py``; under "", the requests of all actors to fakes of services."""
    changes: tuple[RowChange, ...]
    seconds: float = 0
    """How much virtual time has passed."""
    expiries: tuple[tuple[str, float], ...] = ()
    """The keys and fields of Redis that will expire, each with the seconds from the start until then."""

    @property
    def total_calls(self) -> Counter[str]:
        """The calls of all actors."""
        return sum(self.calls.values(), Counter())


@frozen
class ObservedRun:
    """A schedule with its outcome, which is None if an actor has failed."""

    result: ScheduleResult
    outcome: Observation | None
    after_first: Observation | None = None
    """In a serial order, the outcome of the first actor alone."""


class _InTurn:
    """The policy for a ``Variation.order``. It calls ``on_switch`` at each step from the second actor on."""

    def __init__(self, runner: Runner, on_switch: Callable[[], None], ticks: bool) -> None:
        self._runner, self._on_switch, self.ticks = runner, on_switch, ticks

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        execution = self._runner.execution
        if any(execution.actors[name].links for name in execution.variation.order[1:]):
            self._on_switch()
        return default_choice(history, options)


class Observer:
    """Adds the outcome to the schedules of a runner whose actors a ``CallCounter`` has wrapped.

    For ``ExactOracle``, if it ``is_exact``, it reads all values and expiries in Redis, and each variation starts later.
    """

    def __init__(self, runner: Runner, *, is_exact: bool = False) -> None:
        self._runner, self._reader = runner, ContentReader(reads_all_keys=is_exact)
        self._is_exact = is_exact
        self._delay = DELAY_NANOSECONDS if is_exact else 0
        self._reader.note_start(runner.stores)
        self.schedules = 0

    def list_names(self) -> set[str]:
        """Return the tables and columns that are compared. A schedule must have run."""
        return self._reader.list_names(self._runner.stores)

    def observe(self, execution: Execution) -> Observation:
        """Return the outcome of the running schedule so far."""
        results: dict[str, Any] = {}
        calls = {"": Counter({" ".join(name): count for name, count in execution.service_calls.items()})}
        for name, actor in execution.actors.items():
            if actor.ending is not None:
                value = unpack(actor.ending.value)
                if actor.ending.exit is not Exit.RETURNED or type(value) is Unpicklable:
                    value = actor.ending.text
                elif isinstance(value, CountedResult):
                    value, calls[name] = value.value, value.calls
                results[name] = value
        seconds = (execution.now - execution.stores.start.now) / SECOND
        expiries = read_expiries(execution.stores, execution.now) if self._is_exact else ()
        return Observation(results, calls, self._reader.read(execution.stores), seconds, expiries)

    def run(
        self,
        policy: Policy,
        give_up: float,
        variation: int = 0,
        *,
        is_recording: bool = False,
        order: Sequence[str] = (),
    ) -> ObservedRun:
        """Run a schedule with new processes. Each ``variation`` has other generated values; see ``Variation.order``."""
        runner, outcomes = self._runner, []

        def keep(execution: Execution) -> str:
            outcomes.append(self.observe(execution))
            return ""

        self.schedules += 1
        runner.judge = keep
        try:
            delay = variation * self._delay
            with runner.varied(Variation(seed=variation, shift=variation, delay=delay, order=tuple(order))):
                result = runner.run(policy, give_up, is_fresh=True, is_recording=is_recording)
        finally:
            runner.judge = None
        return ObservedRun(result, outcomes[-1] if outcomes else None)

    def run_in_turn(
        self, order: Sequence[str], give_up: float, variation: int = 0, *, ticks: bool = False
    ) -> ObservedRun:
        """Run the actors one after the other. Each starts in its turn, so that none times out while another sleeps."""
        runner = self._runner
        after_first: dict[Execution, Observation] = {}

        def note_first() -> None:
            if runner.execution not in after_first:
                after_first[runner.execution] = self.observe(runner.execution)

        run = self.run(_InTurn(runner, note_first, ticks), give_up, variation, order=order)
        return evolve(run, after_first=after_first.get(runner.execution))
