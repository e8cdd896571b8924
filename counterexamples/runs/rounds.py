"""Describes the round of a stalled run: steps that repeat as a loop does, except that some counter rises."""

from collections.abc import Callable, Sequence, Sized
from itertools import pairwise
from typing import Any

from everyway.counterexamples.trace import Round
from everyway.counterexamples.values.parts import values_of
from everyway.language.semantics.runs import Transition
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World

RoundFinder = Callable[[TransitionSystem, Sequence[Transition], int], Round | None]
"""Returns the round of a run that begins after at least some number of steps. The search of stalls provides it."""


def describe_changes(states: Sequence[Any]) -> str:
    """Return what distinguishes the states between rounds, such as "leader.attempt rises"; empty if nothing does."""
    history = [values_of(state) for state in states]
    rising, growing, changing = [], [], []
    for location in history[0]:
        name = ".".join(filter(None, location)) or "the state"
        values: list[Any] = [one.get(location) for one in history]
        if all(isinstance(value, int) for value in values) and _rises(values):
            rising.append(name)
        elif all(isinstance(value, Sized) for value in values) and _rises(list(map(len, values))):
            growing.append(name)
        elif all(before != after for before, after in pairwise(values)):
            changing.append(name)
    for names, verb in ((rising, "rise"), (growing, "grow"), (changing, "change")):
        if names:
            return f"{names[0]} {verb}s" if len(names) == 1 else f"{names[0]} and {names[1]} {verb}"
    if isinstance(states[0], World) and _rises([len(list(state.in_flight())) for state in states]):
        return "messages pile up"
    return ""


def _rises(numbers: Sequence[int]) -> bool:
    return all(before < after for before, after in pairwise(numbers))
