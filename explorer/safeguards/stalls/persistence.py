"""Tests whether a failure that assumes an endless counter goes on far beyond the bound within which it was found.

A stall assumes that, and so does a timeout in a numbered cycle. A finite job usually ends at a number that the model
contains, so the counter must outlast the largest of them.
"""

import math
from collections.abc import Callable, Hashable, Iterator
from contextlib import suppress
from enum import Enum, auto
from itertools import chain, takewhile
from typing import NamedTuple

from everyway.explorer.control import prices
from everyway.explorer.control.deadline import try_until
from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.growth.doubling import measure_of
from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.verdict import Path, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.boundary import bound_of, own_boundary
from everyway.language.semantics.runs import ignored_fields
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

from .fair_runs import fair_steps
from .loops import LoopSearch, repeat
from .numbered_traffic import worlds_before_timeouts
from .waiting_runs import EnabledStep, WaitSemantics

MIN_INCREASES = 2_000
MIN_WORK = 1.5
"""A run with cheap steps goes on for this much work, and so for more increases."""
INCREASES_PER_ITEM = 3
"""A job may raise a counter several times for each of its items, as for the numbers of its requests."""
MAX_WORK, INITIAL_WORK = 20.0, 0.3
"""A run is given up, after the initial work, as soon as it is too slow to reach its increases within the maximum."""
CONFIRMED_NUMBER = 100
"""Every timeout in a numbered cycle is confirmed by a run of thousands of steps, which outlasts this number."""
LOOP_WORK = 0.5


class CounterRun(Enum):
    """What a long run has shown about a counter."""

    LASTS = auto()
    ENDS = auto()
    """The run has no further step."""
    UNKNOWN = auto()
    """The run was too slow, reached a limit, or raised an error."""


class _FollowedRun(NamedTuple):
    result: CounterRun
    increases: int
    """How often its fastest counter has reached a new maximum."""


@reduced_gc()
def follow_stall(
    verdict: Verdict, system: TransitionSystem, time_limit: TimeLimit, largest: float = 0
) -> CounterRun:
    """Continue the run of a stall without progress, until a bounded part has risen thousands of times.

    If none of its continuations lasts, the longest one gives the result. The model's own boundary and its errors end a
    run. The stall of a starved timer cannot be followed.

    Args:
        verdict: the undecided verdict of a check, or the verdict of its unconfirmed run.
        system: the system of that check, with its bound.
        time_limit: that of a finished search.
        largest: the largest number in the model.
    """
    run = verdict if verdict.unconfirmed is None else verdict.unconfirmed.verdict
    obligations = None if run.stall is None or run.stall.timer else Obligation.all_of(run.property)
    if run.stall is None or run.path is None or not obligations:
        return CounterRun.UNKNOWN
    path = run.path
    loop_steps = run.stall.loop_steps
    is_temporal = run.property.kind is PropertyKind.TEMPORAL
    semantics = WaitSemantics(system, run.property, obligations[run.stall.obligation])

    def continuations() -> Iterator[Iterator[EnabledStep]]:
        if loop_steps:
            yield _repeat_last_steps(semantics, path, loop_steps)
        yield fair_steps(semantics, path[-1].state, avoids_goal=is_temporal)
        if is_temporal and not loop_steps and (found := LoopSearch(semantics, [path]).find(LOOP_WORK)):
            yield _repeat_last_steps(semantics, found.path, len(found.loop))

    def follow(steps: Iterator[EnabledStep]) -> _FollowedRun:
        states: Iterator[Hashable] = (step.after for step in steps)
        if (is_within := own_boundary(system)) is not None:
            states = takewhile(is_within, states)
        increases = max(MIN_INCREASES, INCREASES_PER_ITEM * largest)
        return _follow_counter(states, system, lambda: semantics.work, increases, MIN_WORK)

    def follow_all() -> CounterRun:
        followed = []
        try:
            for one in map(follow, continuations()):
                if one.result is CounterRun.LASTS:
                    return one.result
                followed.append(one)
        except ModelError:
            return CounterRun.ENDS
        return max(followed, key=lambda one: one.increases).result

    result = time_limit.try_call(follow_all) or CounterRun.UNKNOWN
    return follow_traffic(path, system, largest) if result is CounterRun.LASTS else result


@reduced_gc()
def follow_traffic(path: Path, system: TransitionSystem, largest: float) -> CounterRun:
    """Follow the numbered cycles in which the timeouts of a run fire, until they outlast the largest number in a model.

    If such traffic ends, the late timeout waits for its end, and the model has no such run.
    """
    growing = ignored_fields(visit.action for visit in path)
    if not growing or largest <= CONFIRMED_NUMBER:
        return CounterRun.LASTS
    assert isinstance(system, System)
    rule = system.new_numbered_cycles(growing)

    def work_so_far() -> float:
        return prices.LOOKAHEAD_EXPANSION * rule.expansions

    def follow_all() -> CounterRun:
        for run in chain.from_iterable(map(rule.runs_before_timeouts, worlds_before_timeouts(path))):
            result = _follow_counter(run, system, work_so_far, INCREASES_PER_ITEM * largest).result
            if result is not CounterRun.LASTS:
                return result
        return CounterRun.LASTS

    with suppress(ModelError):
        return try_until(math.inf, follow_all) or CounterRun.UNKNOWN
    return CounterRun.UNKNOWN


def _repeat_last_steps(semantics: WaitSemantics, path: Path, count: int) -> Iterator[EnabledStep]:
    last_round = path[-count - 1 :]
    loop = [semantics.labelled(visit.action, visit.state) for visit in last_round[1:]]
    if loop:
        yield from chain.from_iterable(repeat(semantics, last_round[0].state, loop))


def _follow_counter(
    states: Iterator[Hashable],
    system: TransitionSystem,
    work_so_far: Callable[[], float],
    min_increases: float,
    min_work: float = 0.0,
) -> _FollowedRun:
    """Follow a run until one of the bounded parts of a system has reached some number of new maxima."""
    measures = {name: measure_of(system, name) for name, _ in bound_of(system).limits}
    largest = dict.fromkeys(measures, 0.0)
    increases = dict.fromkeys(measures, 0)
    most = 0
    work_before = work_so_far()
    for state in states:
        for name, measure in measures.items():
            if (size := measure(state)) > largest[name]:
                largest[name] = size
                increases[name] += 1
        most = max(increases.values(), default=0)
        work = work_so_far() - work_before
        if most >= min_increases and work >= min_work:
            return _FollowedRun(CounterRun.LASTS, most)
        if work > INITIAL_WORK + MAX_WORK * (most / min_increases):
            return _FollowedRun(CounterRun.UNKNOWN, most)
    return _FollowedRun(CounterRun.ENDS, most)
