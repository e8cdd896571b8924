"""Recoverability (AG EF in CTL): finds the states from which no goal can be reached.

Backward reachability on the explored graph (Clarke, Emerson & Sistla 1986, section 3).
"""

from collections.abc import Collection, Sequence
from typing import Any, NamedTuple

from everyway.explorer.control.check_limits import current_limits
from everyway.explorer.control.deadline import ending_early_at
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit
from everyway.invariants.machinery.property import Broken, Property
from everyway.invariants.machinery.traps import MAX_TRAP_STATES, confirm_trap
from everyway.language.transition_system import TransitionSystem
from everyway.support.components import reachable_from


class Edge(NamedTuple):
    """One step of the explored graph."""

    target: int
    is_fault: bool = False
    is_repair: bool = False


def trapped_states(edges: Sequence[Sequence[Edge]], goals: Collection[int], *, repairs: bool) -> set[int]:
    """Return the states from which no goal can be reached.

    Args:
        edges: the outgoing steps of each state.
        goals: the goal states.
        repairs: whether paths may use restarts and heals. They never use faults.
    """
    sources: list[list[int]] = [[] for _ in edges]
    for number, leaving in enumerate(edges):
        for edge in leaving:
            if not edge.is_fault and (repairs or not edge.is_repair):
                sources[edge.target].append(number)
    return set(range(len(edges))) - reachable_from(goals, sources.__getitem__)


def confirmed_violation(
    system: TransitionSystem,
    prop: Property,
    state: Any,
    time_limit: TimeLimit,
    max_states: int = MAX_TRAP_STATES,
) -> Broken | None:
    """Return why a trapped state violates a property; None if the reference semantics shows that it is not trapped.

    At a limit, the engine's result stands. It is confirmed again when the counterexample is replayed.
    """
    try:
        with ending_early_at(current_limits()), time_limit:
            trap = confirm_trap(system, prop, state, max_states)
    except SearchAborted:
        return prop.judge(state)
    return None if trap is None else trap.violation
