"""Finds the promises that hold vacuously because a size of the model is 0.

A promise is empty if nothing that it reads ever changes. A size is named only if raising it to 1 changes that. Most
promises are cleared by a few random steps; the others need a small search, and get no remark unless it decides.
"""

from __future__ import annotations

import time
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Any

from attrs import evolve

from everyway.answer.follow_up import decide_further, skipping_unfit_checks
from everyway.explorer import Check, Limits, Outcome
from everyway.explorer.check import promised
from everyway.explorer.conclusion.saw_nothing import random_steps
from everyway.explorer.control.deadline import try_until
from everyway.invariants.machinery.property import Property, PropertyKind, claim_of
from everyway.language import Action, Kind, ModelError, System, World
from everyway.language.arguments import with_parameters
from everyway.language.model import zero_sizes
from everyway.language.reads import Read, value_of
from everyway.language.recording import Recorder
from everyway.language.transition_system import TransitionSystem, has_parts, model_of
from everyway.support.naming import enumerated

MAX_STATES, MAX_SECONDS = 50_000, 5.0
"""The limit of each search, and a safety limit for all of them."""
_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.RECOVERABLE, PropertyKind.EVERY_STEP)


def describe_empty_promises(
    check: Check, holding: Iterable[Property], seconds: float = MAX_SECONDS
) -> list[str]:
    """Return a line for each size of 0 that leaves some of the promises empty."""
    promises = [promise for promise in holding if promise.kind in _KINDS and promise.refines is None]
    if not (promises and has_parts(check.system) and zero_sizes(model_of(check.system))):
        return []
    lines: list[str] = []
    with skipping_unfit_checks():
        try_until(time.monotonic() + seconds, lambda: lines.extend(_describe(check, promises)))
    return lines


def _describe(check: Check, promises: Sequence[Property]) -> Iterator[str]:
    outcomes = _decide_constancy(check, promises)
    empty = [promise for promise in promises if outcomes[promise.name] is Outcome.HOLDS]
    model = model_of(check.system)
    for size in zero_sizes(model):
        if not empty:
            return
        larger = with_parameters(model, {size: 1})
        system = check.system.replace(protocol=larger) if isinstance(check.system, System) else larger
        own = {promise.name: promise for promise in promised(system)}  # they may depend on the size
        outcomes = _decide_constancy(evolve(check, system=system), [own.get(one.name, one) for one in empty])
        if filled := [promise for promise in empty if outcomes[promise.name] is Outcome.VIOLATED]:
            names = enumerated([f'"{claim_of(promise)}"' for promise in filled])
            words = size.lstrip("_").split("_")
            reads, them = ("reads", "it") if len(filled) == 1 else ("read", "them")
            yield (
                f"with 0 {' '.join(words)}, {names} {reads} nothing that changes; "
                f"to test {them}, use --{'-'.join(words)} 1"
            )
            empty = [promise for promise in empty if promise not in filled]


def _decide_constancy(check: Check, promises: Sequence[Property]) -> dict[str, Outcome]:
    """Return, by the name of each promise, whether all that it reads keeps its initial value."""
    outcomes = {promise.name: Outcome.VIOLATED for promise in promises}
    probes = [_constancy(check.system, promise) for promise in promises]
    if not check.time_mode.is_timed:  # walks ignore time bounds
        for _, _, state in random_steps(check.system):
            probes = [probe for probe in probes if probe.judge(state) is None]
            if not probes:
                return outcomes
    further = Check(check.system, probes, check.timing, stop_when_decided=True)
    decision = decide_further(further, Limits(max_states=MAX_STATES, max_memory=check.limits.max_memory))
    return outcomes | {verdict.property.name: verdict.outcome for verdict in decision.verdicts}


def _constancy(system: TransitionSystem, promise: Property) -> Property:
    """Return the invariant that what a promise reads in the first state stays the same.

    A promise is pure, so it then reads nothing else in any state.
    """
    start = next(iter(system.initial()))
    reads = _reads_in(start, promise)
    if reads is None:
        return Property(promise.name, PropertyKind.ALWAYS, lambda _: False)

    def values_in(state: Any) -> tuple[Hashable, ...]:
        if isinstance(state, World):
            return tuple(value_of(read, [state]) for read in reads)
        return tuple(state._read(read.position) for read in reads)

    initial = values_in(start)
    return Property(promise.name, PropertyKind.ALWAYS, lambda state: values_in(state) == initial)


def _reads_in(state: Any, promise: Property) -> tuple[Read, ...] | None:
    """Return what a promise reads in a state, or in each node's step from that state to itself.

    Return None if a promise about steps reads more of the action than its node, as that changes from step to step.
    """
    recorder = Recorder()
    watched = recorder.watch(0, state)
    cases: list[tuple[Any, ...]] = [(watched,)]
    if promise.kind is PropertyKind.EVERY_STEP:
        nodes = state.roster.names if isinstance(state, World) else ()
        actions = [Action(Kind.CHOICE, node=node) for node in (*nodes, None)]
        cases = [(watched, recorder.copy(0, "action", 0, action), watched) for action in actions]
    try:
        for arguments in cases:
            if promise.is_premise_met(*arguments):
                promise.judge(*arguments)
    except ModelError:  # the model has no such step
        return None
    if any(read.part == "action" and read.field != "node" for read in recorder.reads):
        return None
    return tuple(read for read in recorder.reads if read.part != "action")
