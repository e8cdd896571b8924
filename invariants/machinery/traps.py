"""Confirms a violation of ``recoverable`` with the reference semantics.

The engines find traps backwards from the goal, on their own graph. This search goes forwards from the reported state
and shares nothing with them, as a replay does for a counterexample to an invariant.
"""

import random
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from typing import Any, NamedTuple

from everyway.language.semantics.undeliverable import relevant_state, undeliverable_messages
from everyway.language.system import System
from everyway.language.transition_system import SearchedSystem, TransitionSystem
from everyway.language.world import World
from everyway.support.early_end import must_end_early

from .message_reads import messages_read
from .property import Broken, Property

MAX_TRAP_STATES = 20_000
"""The default number of states that are visited in breadth-first order."""
STATES_PER_WALK_STEP, MAX_WALK_STEPS = 10, 200
"""A larger trap also gets random walks, with one step in all for so many of those states, and at most this length."""
MAX_LATER_STATES = 200
MAX_EXACT_COPIES = 3
"""States with more copies of an undeliverable message count as one if they differ only in irrelevant copies."""


class Trap(NamedTuple):
    """A state from which no goal was reached."""

    violation: Broken
    """The violation that blames the fewest nodes. Those are stuck in every continuation; others may still finish."""
    later: tuple[Any, ...]
    """The last states that the breadth-first search has visited."""


def confirm_trap(
    system: TransitionSystem, prop: Property, state: Any, max_states: int = MAX_TRAP_STATES
) -> Trap | None:
    """Return the trap that begins in a state; None if the premise is false there, or the goal can be reached.

    The answer is certain if fewer than ``max_states`` states follow, and no limit of the check is reached. Otherwise
    only None is.
    """
    if not isinstance(system, System) or all(state.up):
        return _search_trap(system, prop, state, max_states)
    worlds: set[World] = {state}
    merged: set[type] = set()

    def key_of(world: World) -> Hashable:
        worlds.add(world)
        copies = undeliverable_messages(system, world)
        if max(copies.values(), default=0) <= MAX_EXACT_COPIES:
            return world
        merged.update(type(envelope.message) for envelope in copies if copies[envelope] > 1)
        return relevant_state(system, world)

    trap = _search_trap(system, prop, state, max_states, key_of)
    if trap is not None and merged and messages_read(system, [prop], worlds).include(merged):
        return _search_trap(system, prop, state, max_states)
    return trap


def _search_trap(
    system: TransitionSystem,
    prop: Property,
    state: Any,
    max_states: int,
    key_of: Callable[[Any], Hashable] = lambda state: state,
) -> Trap | None:
    """Like ``confirm_trap``, but visit only one of the states that have the same key."""
    least = prop.judge(state)
    if least is None or not prop.is_premise_met(state):
        return None
    searched = SearchedSystem(system)

    def successors(before: Any) -> list[Any]:
        return [after for _, after in searched.recovery_steps(before, repairs=prop.repairs)]

    seen, waiting = {state}, deque([state])
    later: deque[Any] = deque(maxlen=MAX_LATER_STATES)
    while waiting and len(seen) < max_states and not must_end_early():
        for after in successors(waiting.popleft()):
            if (key := key_of(after)) in seen:
                continue
            seen.add(key)
            waiting.append(after)
            later.append(after)
            violation = prop.judge(after)
            if violation is None:
                return None
            if len(violation.nodes) < len(least.nodes):
                least = violation
    # A goal is usually at the end of a run, far beyond the breadth-first search.
    distant = _along_walks(successors, list(waiting), max_states // STATES_PER_WALK_STEP)
    if any(prop.judge(after) is None for after in distant):
        return None
    return Trap(least, tuple(later))


def _along_walks(successors: Callable[[Any], list[Any]], starts: list[Any], steps: int) -> Iterator[Any]:
    """Yield the states of seeded random walks from some states, with this many steps in all."""
    rng, length = random.Random(0), 0
    choices: list[Any] = []
    for _ in range(steps if starts else 0):
        if must_end_early():
            return
        if not choices or length == MAX_WALK_STEPS:
            choices, length = starts, 0
        state = rng.choice(choices)
        yield state
        choices, length = successors(state), length + 1
