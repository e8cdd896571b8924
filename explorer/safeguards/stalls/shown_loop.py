"""Locates the loop in the run of a stall, for its picture. ``loops.py`` decides what repeats and what is fair."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Any, NamedTuple

from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.verdict import Verdict
from everyway.invariants.machinery.temporal import Constant
from everyway.language.action import is_fault, is_repair
from everyway.language.semantics.runs import Transition
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import EverywayError

from .loops import TRIAL_ROUNDS, repeat, shape_of_nodes
from .waiting_runs import EnabledStep, WaitSemantics

MAX_CANDIDATES, MAX_LOOP_STEPS = 30, 60


class ShownLoop(NamedTuple):
    """The numbers of the first and the last step of a loop, and the states between its first rounds."""

    first: int
    last: int
    states: list[Any]


def loop_to_show(
    verdict: Verdict, system: TransitionSystem, run: Sequence[Transition], earliest: int
) -> ShownLoop | None:
    """Return the loop that the search has found, or else the first one after ``earliest`` steps of the stall's run."""
    stall = verdict.stall
    assert stall is not None
    goals = None if stall.timer else Obligation.all_of(verdict.property)
    obligation = goals[stall.obligation] if goals else Obligation(Constant(False), None)
    semantics = WaitSemantics(system, verdict.property, obligation)
    steps = [semantics.labelled(action, after) for action, after in run[1:]]
    states = [state for _, state in run]
    spans = _spans(semantics, steps, states, earliest)
    if stall.loop_steps:
        spans = iter([(len(steps) - stall.loop_steps, len(steps))])
    for start, end in islice(spans, MAX_CANDIDATES):
        needed = TRIAL_ROUNDS + (len(steps) - end) // (end - start)
        ends = []
        with suppress(EverywayError):  # the model need not work beyond its boundary
            # Within a region no order of steps reaches the goal, so the example may leave out a heartbeat.
            rounds = repeat(semantics, states[end], steps[start:end], must_be_fair=stall.region is None)
            ends = [one[-1].after for one in islice(rounds, needed)]
        if stall.loop_steps or len(ends) == needed:
            return ShownLoop(start + 1, end, [states[start], states[end], *ends])
    return None


def _spans(
    semantics: WaitSemantics, steps: Sequence[EnabledStep], states: Sequence[Any], earliest: int
) -> Iterator[tuple[int, int]]:
    """Yield the positions of two states of one shape. The steps between them must stand for the rest of the run."""
    faults = [at for at, step in enumerate(steps, 1) if is_fault(step.action) or is_repair(step.action)]
    earliest = max([earliest, *faults])
    if states[-1] in states[earliest:-1]:  # a true loop beyond the bound says more than any part of it
        yield states.index(states[-1], earliest), len(steps)
        return
    shapes = [shape_of_nodes(state) for state in states]
    labels = [step.label for step in steps]
    for end in range(earliest + 1, len(states)):
        if semantics.is_goal(states[end]):
            continue
        for start in reversed(range(max(earliest, end - MAX_LOOP_STEPS), end)):
            if shapes[start] == shapes[end] and set(labels[end:]) <= set(labels[start:end]):
                yield start, end
