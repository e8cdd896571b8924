"""Tests whether a stall goes on for thousands of increases, far beyond the bound within which it was found."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from itertools import chain

from everyway.explorer.control.memory import reduced_gc
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.safeguards.regions.doubling import measure_of
from everyway.explorer.verdict import Path, Verdict
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.boundary import bound_of, own_boundary
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

from .fair_runs import fair_steps
from .loops import LoopSearch, repeat
from .waiting_runs import EnabledStep, WaitSemantics

MIN_INCREASES = 2_000
MIN_WORK = 1.5
"""A run with cheap steps goes on for this much work, and so for more increases."""
MAX_WORK_PER_INCREASE, INITIAL_WORK = 0.01, 0.3
"""A run is given up once it has taken more work than these allow."""
LOOP_WORK = 0.5


@reduced_gc()
def persists(verdict: Verdict, system: TransitionSystem, time_limit: TimeLimit) -> bool:
    """Return whether the run of a stall continues without progress while a bounded part rises thousands of times.

    The result is false in any doubt: for a starved timer, at a limit, or if the model's own boundary ends the run.

    Args:
        verdict: the undecided verdict of a check, or the verdict of its unconfirmed run.
        system: the system of that check, with its bound.
        time_limit: that of a finished search.
    """
    run = verdict if verdict.unconfirmed is None else verdict.unconfirmed.verdict
    obligations = None if run.stall is None or run.stall.timer else Obligation.all_of(run.property)
    if run.stall is None or run.path is None or not obligations:
        return False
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

    def has_long_continuation() -> bool:
        with suppress(ModelError):
            return any(_keeps_rising(steps, system, semantics) for steps in continuations())
        return False

    return bool(time_limit.try_call(has_long_continuation))


def _repeat_last_steps(semantics: WaitSemantics, path: Path, count: int) -> Iterator[EnabledStep]:
    last_round = path[-count - 1 :]
    loop = [semantics.labelled(visit.action, visit.state) for visit in last_round[1:]]
    if loop:
        yield from chain.from_iterable(repeat(semantics, last_round[0].state, loop))


def _keeps_rising(steps: Iterator[EnabledStep], system: TransitionSystem, semantics: WaitSemantics) -> bool:
    """Return whether one of the bounded parts of a system reaches thousands of new maxima in some steps."""
    measures = {name: measure_of(system, name) for name, _ in bound_of(system).limits}
    largest = dict.fromkeys(measures, 0.0)
    increases = dict.fromkeys(measures, 0)
    is_within = own_boundary(system)
    work_before = semantics.work
    for step in steps:
        if is_within is not None and not is_within(step.after):
            return False
        for name, measure in measures.items():
            if (size := measure(step.after)) > largest[name]:
                largest[name] = size
                increases[name] += 1
        most = max(increases.values(), default=0)
        work = semantics.work - work_before
        if most >= MIN_INCREASES and work >= MIN_WORK:
            return True
        if work > INITIAL_WORK + MAX_WORK_PER_INCREASE * most:
            return False
    return False
