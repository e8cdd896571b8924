"""Finds the promises that hold vacuously because a size of the model is 0.

A promise is empty if nothing that it reads ever changes, and raising a size to 1 changes that. Most promises are
cleared by a few random steps. The others need a search at both sizes, and one that fails or is cut short clears none.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check, promised
from everyway.explorer.verdict import Outcome
from everyway.invariants.machinery.property import Property, PropertyKind, claim_of
from everyway.language import Action, Kind, ModelError, System, UsageError, World
from everyway.language.arguments import with_parameters
from everyway.language.finding import Basis, Finding
from everyway.language.model import zero_sizes
from everyway.language.reads import Read, value_of
from everyway.language.recording import Recorder
from everyway.language.transition_system import TransitionSystem, has_parts, model_of
from everyway.support.naming import enumerated

from .further_search import MIN_WORK, search_briefly
from .saw_nothing import random_steps

EMPTY_PROMISE = "promise-empty"
MAX_WORK = 2.0
"""The limit of the search at the given sizes, in units of about a second."""
_KINDS = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.RECOVERABLE, PropertyKind.EVERY_STEP)


def empty_promises(check: Check, holding: Iterable[Property]) -> Iterator[Finding]:
    """Yield a notice for each size of 0 that leaves some of the promises empty."""
    promises = [promise for promise in holding if promise.kind in _KINDS and promise.refines is None]
    if promises and has_parts(check.system) and zero_sizes(model_of(check.system)):
        yield from _notices(check, promises)


def _notices(check: Check, promises: Sequence[Property]) -> Iterator[Finding]:
    outcomes = _constancy_with(check, promises, {}, MAX_WORK)
    empty = [promise for promise in promises if outcomes[promise.name] is not Outcome.VIOLATED]
    undecided: dict[str, list[Property]] = {}
    for size in zero_sizes(model_of(check.system)):
        if not empty:
            return
        outcomes = _constancy_with(check, empty, {size: 1}, MIN_WORK)
        undecided[size] = [promise for promise in empty if outcomes[promise.name] is Outcome.UNKNOWN]
        if filled := [promise for promise in empty if outcomes[promise.name] is Outcome.VIOLATED]:
            yield _notice(size, filled, is_certain=True)
            empty = [promise for promise in empty if promise not in filled]
    for size, candidates in undecided.items():
        if doubted := [promise for promise in candidates if promise in empty]:
            yield _notice(size, doubted, is_certain=False)
            empty = [promise for promise in empty if promise not in doubted]


def _notice(size: str, promises: Sequence[Property], *, is_certain: bool) -> Finding:
    names = enumerated([f'"{claim_of(promise)}"' for promise in promises])
    words = size.lstrip("_").split("_")
    reads, them = ("reads", "it") if len(promises) == 1 else ("read", "them")
    doubt = "" if is_certain else ", and the search with 1 did not finish"
    text = (
        f"with 0 {' '.join(words)}, {names} {reads} nothing that changes{doubt}; "
        f"to test {them}, use --{'-'.join(words)} 1{'' if is_certain else ' or more'}"
    )
    return Finding(EMPTY_PROMISE, text, rests_on=Basis.SAMPLE, promises=[one.name for one in promises])


def _constancy_with(
    check: Check, promises: Sequence[Property], sizes: dict[str, int], max_work: float
) -> dict[str, Outcome]:
    """Like ``_decide_constancy``, with other sizes. An error of the model decides nothing."""
    try:
        if sizes:
            larger = with_parameters(model_of(check.system), sizes)
            system = check.system.replace(protocol=larger) if isinstance(check.system, System) else larger
            own = {promise.name: promise for promise in promised(system)}  # they may depend on the size
            check, promises = evolve(check, system=system), [own.get(one.name, one) for one in promises]
        return _decide_constancy(check, promises, max_work)
    except ModelError, UsageError:
        return {promise.name: Outcome.UNKNOWN for promise in promises}


def _decide_constancy(check: Check, promises: Sequence[Property], max_work: float) -> dict[str, Outcome]:
    """Return, by the name of each promise, whether all that it reads keeps its initial value."""
    outcomes = {promise.name: Outcome.VIOLATED for promise in promises}
    probes = [_constancy(check.system, promise) for promise in promises]
    if not check.time_mode.is_timed:  # walks ignore time bounds
        for _, _, state in random_steps(check.system):
            probes = [probe for probe in probes if probe.judge(state) is None]
            if not probes:
                return outcomes
    further = Check(check.system, probes, check.timing, limits=check.limits, stop_when_decided=True)
    decision = search_briefly(further, max_work)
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
