"""Checks deadlock, recoverability and liveness properties at the points where a random walk may terminate.

A single state or step cannot violate these properties: a walk that continues may still reach its goal. But where no
further step is required, the walk is a complete run and can be judged. That is so when only faults are enabled. For
some properties it is so earlier, because a crashed node need not restart.
"""

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve, field, frozen

from everyway.invariants.machinery.progression import Progression
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import unless_at_a_bound
from everyway.language.action import is_fault, is_repair
from everyway.language.fairness import fairness_classes
from everyway.language.transition_system import TransitionSystem

WHOLE_RUN_KINDS = (PropertyKind.NO_DEADLOCK, PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL)
"""The kinds of property that only a complete run can violate."""


@frozen(eq=False)
class EndCondition:
    """A definition of where runs may end, with the properties to check there."""

    forces_progress: Callable[[Any], bool]
    """Returns whether an enabled action prevents the run from ending."""
    of_states: tuple[Property, ...] = ()
    """Properties of the last state, each named after the promise that it stands for."""
    over_time: tuple[MonitoredProperty, ...] = ()
    """Temporal properties of the whole run."""
    ignores_observers: bool = False
    """Whether the run may end although a step that changes only observers is enabled."""


@frozen(eq=False)
class MonitoredProperty:
    """A temporal property that is monitored along each walk by formula progression."""

    name: str
    atoms: tuple[Property, ...]
    progression: Progression = field(repr=False)


def end_conditions(properties: Sequence[Property], system: TransitionSystem) -> list[EndCondition]:
    """Return the end conditions that these properties need."""
    class_of = fairness_classes(system)

    def is_urgent(action: Any) -> bool:
        kind = class_of(action)
        return kind is not None and kind.is_urgent

    def is_not_fault(action: Any) -> bool:
        return not is_fault(action)

    def is_not_fault_or_repair(action: Any) -> bool:
        return is_not_fault(action) and not is_repair(action)

    # No other state is reachable from the end of a run, so there a goal is recoverable only if it already holds.
    last = [
        evolve(prop, kind=PropertyKind.NO_DEADLOCK)
        for prop in properties
        if prop.kind is PropertyKind.RECOVERABLE
    ]
    deadlocks = tuple(prop for prop in properties if prop.kind is PropertyKind.NO_DEADLOCK)
    followed = []
    for prop in properties:
        if prop.kind is PropertyKind.TEMPORAL:
            formula = unless_at_a_bound(prop.formula, system)
            atoms = tuple(dict.fromkeys(formula.atoms()))
            followed.append(MonitoredProperty(prop.name, atoms, Progression(formula)))
    ends = [
        EndCondition(is_not_fault, deadlocks, ignores_observers=True),
        EndCondition(is_not_fault, tuple(prop for prop in last if prop.repairs)),
        EndCondition(is_not_fault_or_repair, tuple(prop for prop in last if not prop.repairs)),
        EndCondition(is_urgent, over_time=tuple(followed)),
    ]
    return [one for one in ends if one.of_states or one.over_time]


def per_state_properties(properties: Sequence[Property], ends: Sequence[EndCondition]) -> list[Property]:
    """Return the properties to evaluate on every state and step of a walk.

    A whole-run property contributes its atoms, and a trivial invariant that counts how often its premise is true.
    """
    asked = [prop for prop in properties if prop.kind not in WHOLE_RUN_KINDS]
    asked += [
        evolve(prop, kind=PropertyKind.ALWAYS, predicate=_always_true, formula=None)
        for prop in properties
        if prop.kind in WHOLE_RUN_KINDS and prop.when is not None
    ]
    asked += [atom for one in ends for followed in one.over_time for atom in followed.atoms]
    return list(dict.fromkeys(asked))


def _always_true(_: Any) -> bool:
    return True
