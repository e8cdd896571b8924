"""Finds the round of a stalled run: steps that repeat as a loop does, except that some counter rises.

A round stands for the rest of the run, so it must have every kind of step that follows it. It is also executed several
more times, in which it must be fair, and must miss the goal as it did before.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator, Sequence, Sized
from contextlib import suppress
from enum import Enum
from itertools import islice, pairwise
from typing import Any

from everyway.counterexamples.trace import Round
from everyway.counterexamples.values.parts import Location, values_of
from everyway.language.action import is_fault, is_repair
from everyway.language.fairness import Strength, fairness_classes
from everyway.language.semantics.runs import Transition, likely_steps, similarity, steps_like, trigger_of
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.errors import EverywayError

MIN_REPETITIONS = 3
MAX_CANDIDATES, MAX_ROUND_STEPS = 30, 60


def find_round(
    system: TransitionSystem, run: Sequence[Transition], earliest: int, is_goal: Callable[[Any], bool]
) -> Round | None:
    """Return the first round that begins after at least ``earliest`` steps; None if none is found."""
    with suppress(EverywayError):  # the model need not work beyond its boundary
        for start, end in islice(_candidates(run, earliest, is_goal), MAX_CANDIDATES):
            steps = run[start + 1 : end + 1]
            repetitions = MIN_REPETITIONS + (len(run) - end) // len(steps)
            ends = _repeat(system, steps, repetitions, is_goal)
            if ends is not None and _is_fair(system, steps):
                return Round(start + 1, end, _describe_growth([run[start][1], *ends]))
    return None


def last_round(
    system: TransitionSystem, run: Sequence[Transition], length: int, is_goal: Callable[[Any], bool]
) -> Round:
    """Return the round of a run that is known to repeat its last ``length`` steps."""
    first = len(run) - length
    ends = None
    with suppress(EverywayError):
        ends = _repeat(system, run[first:], MIN_REPETITIONS, is_goal)
    states = [run[first - 1][1], *(ends or [run[-1][1]])]
    return Round(first, len(run) - 1, _describe_growth(states))


def _candidates(
    run: Sequence[Transition], earliest: int, is_goal: Callable[[Any], bool]
) -> Iterator[tuple[int, int]]:
    """Yield the positions of two states that may begin and end a round."""
    faults = [at for at, (action, _) in enumerate(run) if is_fault(action) or is_repair(action)]
    earliest = max([earliest, *faults])
    kinds = [_kind_of(action) for action, _ in run]
    for start in range(earliest, len(run) - 1):
        if run[start][1] == run[-1][1]:  # a true loop beyond the bound says more than any part of it
            yield start, len(run) - 1
            return
    phases = [_phases(state) for _, state in run]
    for end in range(earliest + 1, len(run)):
        if is_goal(run[end][1]):
            continue
        later = set(kinds[end + 1 :])
        for start in reversed(range(max(earliest, end - MAX_ROUND_STEPS), end)):
            if phases[start] == phases[end] and later.issubset(kinds[start + 1 : end + 1]):
                yield start, end


def _kind_of(action: Any) -> Hashable:
    return trigger_of(action), getattr(action, "handler", "")


def _phases(state: Any) -> dict[Location, Any]:
    """Return the values of a state that cannot be counters."""
    return {place: value for place, value in values_of(state).items() if isinstance(value, bool | str | Enum)}


def _repeat(
    system: TransitionSystem, steps: Sequence[Transition], repetitions: int, is_goal: Callable[[Any], bool]
) -> list[Any] | None:
    """Return the state after some steps, and after each repetition of them; None if they cannot be repeated."""
    state = steps[-1][1]
    ends = [state]
    for _ in range(repetitions):
        for wanted, original in steps:
            alike = [
                (action, after)
                for action, after in steps_like(system, state, wanted)
                if _kind_of(action) == _kind_of(wanted)
                and not is_fault(action)
                and is_goal(after) == is_goal(original)
            ]
            if not alike:
                return None
            _, state = max(alike, key=lambda step: similarity(step[0], wanted))
        ends.append(state)
    return ends


def _is_fair(system: TransitionSystem, steps: Sequence[Transition]) -> bool:
    """Return whether a round takes each kind of step that fairness demands of a loop, whatever its numbers are."""
    class_of = fairness_classes(system)
    triggers = {trigger_of(action) for action, _ in steps}
    classes = {kind.key for action, _ in steps if (kind := class_of(action))}
    refused = []
    for _, state in steps:
        enabled = (action for action, after in likely_steps(system, state) if after != state)
        kinds = [class_of(action) for action in enabled if trigger_of(action) not in triggers]
        strengths = {kind.key: kind.strength for kind in kinds if kind and kind.key not in classes}
        if Strength.STRONG in strengths.values():
            return False
        refused.append({key for key, strength in strengths.items() if strength is Strength.WEAK})
    return not set.intersection(*refused)


def _describe_growth(states: Sequence[Any]) -> str:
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
