"""Finds the parts of a state that grow without end, by long random runs.

A breadth-first search may spend minutes on the first few values of a counter, while a single run passes dozens at once.
A part sets a *record* when it is larger than ever before in a run. Ballots rise only while each proposer overtakes the
other just in time, which random runs do not keep up. So a greedy search follows them.

The result is a guess, as no run shows that there is no limit. It may choose a bound, which every verdict then states.
"""

import heapq
import itertools
import math
import threading
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.explorer.control.deadline import end_of_check, try_until
from everyway.explorer.control.memory import MemoryBudget
from everyway.language.boundary import bound_of, boundary_of, parts_of
from everyway.language.semantics.bound import MESSAGES, Bound, size_of
from everyway.language.semantics.definition import UndeliverableCap
from everyway.language.shared import Shared
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, with_bound
from everyway.language.world import World
from everyway.support.errors import EverywayError
from everyway.support.shell import command_line

from .jumps import longest_jump
from .parts import (
    FIELD_SEPARATOR,
    SUGGESTED_RISES,
    GrowingPart,
    Growth,
    MessageCount,
    bound_after,
    state_parts,
)
from .sizes import PartSizes
from .weighted_runs import WeightedRuns

MIN_RECORDS = 10
"""A part counts as endless if it has set this many records in one run, and is still rising when the work is used up."""
MANY_RECORDS, WORK_WITH_MANY_RECORDS = 32, 0.1
"""After so many records, this much work is enough. It shows the limit of a simple counter up to a few hundred."""
KNOWN_RECORDS = 20
"""So many records are enough for a part that is known to be endless under other faults."""
HINT_RECORDS = 4
"""A run of a search is a reason to probe if a part has set this many records in it."""
QUIET_STEPS = 40
"""A run is given up after this many steps without a record, plus twice the steps that its last record took."""
LONG_PAUSE_STEPS = 100
"""A record after so long a pause suggests exponential backoff, under which no run sets ``MIN_RECORDS``."""
HIDING_SIZE = 4
"""A part that starts above this size, or jumps by more, may hide a counter. Its fields are then measured too."""
IDLE_STEPS = 300
"""Each method ends if no run has had more records for this many steps."""
MAX_STARTS = 100
MAX_SUGGESTED_JUMP = 100
"""A search with room for more increases than this is unlikely to end."""
PROBE_WORK = 0.4
"""The limit of each method for each part, in units of about a second."""
MAX_CPU_SECONDS = 30.0
"""Ends a probe if the model is far slower than its work suggests."""
PROBE_AFTER_WORK = (1.0, 20.0, 60.0)
"""When a running search is probed. The first probe nearly always suffices, and a finite model pays for each."""

Records = Mapping[str, tuple[float, ...]]
"""For each part, its initial size and its records."""


@frozen
class KnownParts:
    """What earlier probes of a model have found, under other faults or parameters."""

    endless: tuple[str, ...] = ()
    """The parts that have grown without end. If one of them grows again, no other is looked for."""
    largest: tuple[tuple[str, float], ...] = ()
    """The sizes that parts have reached in probes that found no growth. A search that stays below needs no probe."""


NOTHING_KNOWN = KnownParts()


@frozen(eq=False, repr=False)
class _Point:
    state: Any
    records: Records
    pause: int = 0
    """The number of steps between the last two increases of ``count``."""
    quiet_steps: int = 0
    """The number of steps since the last one."""
    previous: _Point | None = None

    def states(self) -> list[Any]:
        """Return the states of the run that ends here."""
        states, point = [], self
        while point.previous is not None:
            states.append(point.state)
            point = point.previous
        return states[::-1]

    @property
    def count(self) -> int:
        """The largest number of records of one part."""
        return max(map(len, self.records.values()), default=1) - 1


class _Best:
    """The run with the most records so far, and whether it is worth looking for a better one."""

    def __init__(self, runs: WeightedRuns, patience: float, known: Collection[str]) -> None:
        self._runs, self._patience, self._work_before = runs, patience, runs.work
        self._known = known
        self.point, self._idle_steps = _Point(None, {}), 0
        self._steps_for_record = 0
        """The steps that the last record has taken. In a greedy search, each may take more than the one before."""

    def offer(self, point: _Point) -> None:
        if point.count > self.point.count:
            self._steps_for_record = self._idle_steps
            self.point, self._idle_steps = point, 0

    def should_go_on(self) -> bool:
        """Count one step, and return whether to take it."""
        self._idle_steps += 1
        is_idle = self._idle_steps >= self._patience * IDLE_STEPS + 2 * self.point.pause
        return self._has_work and not (self.is_endless or is_idle)

    @property
    def _has_work(self) -> bool:
        return self._runs.work - self._work_before < self._patience * PROBE_WORK

    @property
    def is_endless(self) -> bool:
        if any(len(self.point.records.get(name, ())) > KNOWN_RECORDS for name in self._known):
            return True
        if self.point.pause >= LONG_PAUSE_STEPS and self.point.count > HINT_RECORDS:
            return True
        has_many = (
            self.point.count >= MANY_RECORDS and self._runs.work - self._work_before >= WORK_WITH_MANY_RECORDS
        )
        expected_steps = self.point.pause if self._has_work else max(self.point.pause, self._steps_for_record)
        is_rising = self.point.count >= MIN_RECORDS and self._idle_steps <= QUIET_STEPS + expected_steps
        return is_rising and (has_many or not self._has_work)


class GrowthProbe:
    """Probes one system within its boundary.

    Args:
        system: the system. Its handlers run, so coverage should be measured on another instance.
        starts: where runs begin; by default in the initial states.
        seed: the same seed gives the same result.
        may_take: selects the actions of the runs.
        patience: a factor on the limits of the search for the first part.
        known: the results of earlier probes.
    """

    def __init__(
        self,
        system: TransitionSystem,
        starts: Sequence[Any] | None = None,
        *,
        seed: int = 0,
        may_take: Callable[[Any], bool] = lambda _: True,
        patience: float = 1,
        known: KnownParts = NOTHING_KNOWN,
    ) -> None:
        self._known, self._known_sizes = known.endless, dict(known.largest)
        self.largest: dict[str, float] = {}
        """The largest size of each part in all runs, once a search for growth has found none."""
        self.endless_run: list[Any] = []
        """The states of the run in which the first part has grown."""
        self._largest_seen: dict[str, float] = {}
        self._system, self._may_take, self._patience = system, may_take, patience
        self._starts = list(itertools.islice(system.initial(), MAX_STARTS)) if starts is None else starts
        self._runs = WeightedRuns(system, seed)
        self._hint: _Point | None = None
        self._parts = parts_of(system) if isinstance(system, System | Shared) else None
        self._sizes = None if self._parts is None else PartSizes(self._parts)

    @property
    def work(self) -> float:
        """The work so far, in units of about a second."""
        return self._runs.work

    def follow(self, states: Sequence[Any]) -> bool:
        """Let the probe continue a run of a search too; return whether some part has grown notably in that run."""
        self._hint = point = _Point(None, {})
        for state in states:
            point = self._after(point, None, state)
            if point.count > self._hint.count:  # after its last record, the run may be about to end
                self._hint = point
        return any(
            len(sizes) > HINT_RECORDS and sizes[-1] > self._known_sizes.get(name, 0)
            for name, sizes in point.records.items()
        )

    def find(self) -> Growth | None:
        """Return what grows. Each part that is found gets a small bound, and the probe goes on within that.

        An error of the model ends the probe: the run may lie beyond the limits of the search that has asked.
        """
        growth, parts = None, list[GrowingPart]()
        system, patience = self._system, self._patience
        if not self._starts:
            return None
        try:
            while (end := self._endless_run(boundary_of(system) or (lambda _: True), patience)) is not None:
                name = self._cause(end.records)
                self.endless_run = self.endless_run or end.states()
                growth = growth or self._describe(name, end)
                if self._parts is None:
                    break
                parts.append(GrowingPart(name, end.records[name][: MANY_RECORDS + 1]))
                if name in self._known:
                    break
                patience, self._hint = 1, None  # the caller had a reason to expect one part, but not more
                system = with_bound(system, bound_of(system) | bound_after(SUGGESTED_RISES, parts))
        except EverywayError:
            pass
        return growth and evolve(growth, parts=tuple(parts))

    def _endless_run(self, is_within: Callable[[Any], bool], patience: float) -> _Point | None:
        """Return the end of a run in which some part seems to grow without end; None if there is none."""
        most = 0
        for method in (self._run_at_random, self._search_greedily):
            best = _Best(self._runs, patience, self._known)
            method(best, is_within)
            if best.point.count <= most:
                continue  # it was only on its way to where the other method has stopped
            if best.is_endless:
                return best.point
            most = best.point.count
        self.largest = dict(self._largest_seen)
        return None

    def _run_at_random(self, best: _Best, is_within: Callable[[Any], bool]) -> None:
        while best.should_go_on():
            point = self._next_start(best)
            for action, state in self._runs.run_from(point.state, self._may_take, self._runs.new_chooser()):
                is_quiet = point.quiet_steps > QUIET_STEPS + 2 * point.pause
                if is_quiet or not is_within(state) or not best.should_go_on():
                    break
                point = self._after(point, action, state)
                best.offer(point)

    def _search_greedily(self, best: _Best, is_within: Callable[[Any], bool]) -> None:
        """Expand first the states with a new state of a node or a new message, and then those with more records."""
        order, seen, known = itertools.count(), set(self._starts), set[Any]()
        queue = [(False, 0, next(order), self._start(state)) for state in self._starts]
        while queue and best.should_go_on():
            point = heapq.heappop(queue)[-1]
            for action, state in self._runs.steps(point.state) if is_within(point.state) else ():
                if self._may_take(action) and state not in seen:
                    seen.add(state)
                    # Measuring the messages of every successor would take most of the time.
                    after = self._after(point, action, state, measures_messages=False)
                    values = {*state.states, *action.sent} if isinstance(state, World) else {state}
                    heapq.heappush(queue, (values <= known, -after.count, next(order), after))
                    known |= values
                    best.offer(after)

    def _next_start(self, best: _Best) -> _Point:
        """Return an initial state, or the end of a run in which a part has grown."""
        promising = [point for point in (self._hint, best.point) if point and point.count >= HINT_RECORDS]
        if promising and self._runs.random.random() < 0.5:
            return self._runs.random.choice(promising)
        return self._start(self._runs.random.choice(self._starts))

    def _start(self, state: Any) -> _Point:
        return self._after(_Point(state, {}), None, state)

    def _after(self, before: _Point, action: Any, state: Any, *, measures_messages: bool = True) -> _Point:
        """Return a state with the records of the run that leads to it."""
        sizes: Mapping[str, float]
        if self._sizes is None:
            sizes = {name: size_of(value) for name, value in state_parts(state)}
        else:
            sizes = self._sizes.after(action, state, before.records, measures_messages=measures_messages)
        records = dict(before.records)
        for name, size in sizes.items():
            if name not in records or size > records[name][-1]:
                if self._sizes is not None and size > records.get(name, (0,))[-1] + HIDING_SIZE:
                    self._sizes.add_inner_parts(name, state)
                records[name] = (*records.get(name, ()), size)
                self._largest_seen[name] = max(size, self._largest_seen.get(name, size))
        after = _Point(state, records, before.pause, before.quiet_steps + 1, before)
        return (
            _Point(state, records, pause=after.quiet_steps, previous=before)
            if after.count > before.count
            else after
        )

    def _cause(self, records: Records) -> str:
        """Return the part that drives the others. Messages come last, because they pile up behind most counters."""
        most = max(map(len, records.values()))
        in_flight = [] if self._parts is None else self._parts.message_names()

        def priority(name: str) -> tuple[bool, bool, bool, int, float, bool]:
            sizes, is_length = records[name], name.startswith("len(")
            # Of a log, name the length: the numbers in its entries say less.
            is_log = not is_length and len(records.get(f"len({name})", ())) >= len(sizes)
            return (
                name not in self._known,
                name == MESSAGES,
                name in in_flight,
                -len(sizes),
                is_log,
                sizes[-1] > most,
            )

        return min((name for name in records if 4 * len(records[name]) > most), key=priority)

    def _describe(self, name: str, end: _Point) -> Growth:
        """Return the growth of a part, under the name of the node or the link in which it is largest."""
        part, values = _without_length(name), dict(state_parts(end.state))
        if name == MESSAGES and self._parts is not None:
            candidates = [component for component in values if isinstance(values[component], MessageCount)]
        elif self._parts is not None and part not in self._parts.message_names():
            field = part.rpartition(".")[2]
            candidates = [f"node {node}{FIELD_SEPARATOR}{field}" for node in self._parts.owners(part)]
        else:
            candidates = []
        component = max(
            filter(values.__contains__, candidates), key=lambda one: size_of(values[one]), default=part
        )
        return Growth.of(component, len(end.records[name]), values.get(component, end.records[name][-1]))


def _without_length(name: str) -> str:
    return name[len("len(") : -1] if name.startswith("len(") else name


def with_room_for_jumps(growth: Growth, system: TransitionSystem) -> Growth:
    """Widen the bound that a growth suggests, so that it allows the longest jump and some increases besides."""
    jump = longest_jump(system, growth.parts) if growth.parts else 0
    if jump > MAX_SUGGESTED_JUMP:
        return evolve(growth, excludes_jump=True)
    return evolve(growth, widened=bound_after(SUGGESTED_RISES + jump, growth.parts)) if jump else growth


def probe_growth(
    system: TransitionSystem,
    seed: int = 0,
    patience: float = 2,
    max_seconds: float = math.inf,
    must_abort: Callable[[], bool] | None = None,
) -> Growth | None:
    """Return what grows in a system, for a hint. The probe has its own instance, and no error ends the check."""

    def probe() -> Growth | None:
        own = system.again() if isinstance(system, System) else system
        growth = GrowthProbe(own, seed=seed, patience=patience).find()
        return growth and with_room_for_jumps(growth, own)

    try:
        return try_until(time.monotonic() + max_seconds, probe, must_abort, cpu_seconds=MAX_CPU_SECONDS)
    except Exception:  # a plain system may raise anything beyond the states that were searched
        return None


class GrowthWatch:
    """Probes a system once its search has done some work, so that a small check pays nothing, even under load."""

    def __init__(self) -> None:
        self._thread = threading.get_ident()
        self._probes = 0
        self._is_capped = False
        self.growth: Growth | None = None

    def is_due(self, work: float) -> bool:
        """Return whether to probe after this much work. Never in another thread, as the model may be running."""
        is_reached = work >= (*PROBE_AFTER_WORK[self._probes :], math.inf)[0]
        return is_reached and self.growth is None and threading.get_ident() == self._thread

    def set_capped(self, is_capped: bool) -> None:
        """Follow ``Statistics.is_capped``. A change begins another search, to which earlier probes do not apply."""
        if is_capped != self._is_capped:
            self._is_capped, self._probes, self.growth = is_capped, 0, None

    def probe(self, system: TransitionSystem) -> Growth | None:
        """Probe a system, with other and longer runs than the last time."""
        if self._is_capped and isinstance(system, System):
            system = system.replace(undeliverable_cap=UndeliverableCap())
        self._probes += 1
        is_over = end_of_check()
        # The states of the search are still in memory, so the probe shares their limit.
        memory = MemoryBudget()
        self.growth = probe_growth(
            system,
            seed=self._probes,
            patience=1 + self._probes,
            must_abort=lambda: is_over() or memory.is_reached(),
        )
        return self.growth


def describe_growth(
    growth: Growth, system: TransitionSystem, *, in_python: bool = False, tried: str = ""
) -> str:
    """Return what kept growing, and the option or the keyword that bounds it. ``tried`` is the result with that."""
    if not growth.parts:
        return f"{growth}. If that has no end, no search can finish"
    bound = bound_of(system) | growth.bound
    if bound == bound_of(system):
        return f"{growth.name} has many values within its bound, so the search may take long"
    jump = (
        ". One step raises it by very much, so a bound may exclude everything after that step"
        if growth.excludes_jump
        else ""
    )
    advice = f"{tried}. To end the check at that bound" if tried else "To check it only up to a bound"
    return (
        f"{growth.name} keeps growing, so the search may never end. "
        f"{advice}, and miss any bug beyond that, add {bound_option(bound, in_python=in_python)}{jump}"
    )


def bound_option(bound: Bound, *, in_python: bool) -> str:
    """Return the keyword or the option that sets a bound."""
    return f"bound={dict(bound.limits)}" if in_python else command_line(["--bound", bound.argument])
