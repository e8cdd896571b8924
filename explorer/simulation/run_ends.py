"""The ends of runs: what a walk says of promises about whole runs, once it may stay where it is for ever.

Other promises are broken by a state or a step that a walk comes by. These are broken by a run that never does
something, and a walk that goes on may still do it. But where nothing need happen any more the run is complete, and
judged: wherever nothing but faults can happen, and for some promises earlier, as a node that is down may stay down.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from attrs import evolve, field, frozen

from everyway.invariants.progression import Progression
from everyway.invariants.property import Property, PropertyKind
from everyway.invariants.state_constraint import unless_at_a_bound
from everyway.language.fairness import fairness_classes

WHOLE_RUN_KINDS = (PropertyKind.NO_DEADLOCK, PropertyKind.RECOVERABLE, PropertyKind.TEMPORAL)
"""The kinds of promises about whole runs."""


@frozen(eq=False)
class EndCondition:
    """Where runs end as far as some promises are concerned, and what is asked of them there."""

    forces_progress: Callable[[Any], bool]
    """Tells of an action whether no run ends where it can be taken."""
    of_states: tuple[Property, ...] = ()
    """What is asked of a run's last state, each under the name of its promise."""
    over_time: tuple[MonitoredProperty, ...] = ()
    """What is asked of the whole run."""


@frozen(eq=False)
class MonitoredProperty:
    """A promise over time that is followed along walks."""

    name: str
    atoms: tuple[Property, ...]
    progression: Progression = field(repr=False)


def end_conditions(properties: Sequence[Property], system: Any) -> list[EndCondition]:
    """Return where walks through a system are to be judged as runs that end."""
    class_of = fairness_classes(system)

    def is_urgent(action: Any) -> bool:
        kind = class_of(action)
        return kind is not None and kind.is_urgent

    def does_something(action: Any) -> bool:
        return not getattr(action, "is_fault", False)

    def does_more_than_repair(action: Any) -> bool:
        return does_something(action) and not getattr(action, "is_repair", False)

    # From where a run ends it reaches no other state: a goal that can still be reached there is one that is met.
    last = [
        evolve(prop, kind=PropertyKind.NO_DEADLOCK)
        for prop in properties
        if prop.kind in (PropertyKind.NO_DEADLOCK, PropertyKind.RECOVERABLE)
    ]
    followed = []
    for prop in properties:
        if prop.kind is PropertyKind.TEMPORAL:
            formula = unless_at_a_bound(prop.formula, system)
            atoms = tuple(dict.fromkeys(formula.atoms()))
            followed.append(MonitoredProperty(prop.name, atoms, Progression(formula)))
    ends = [
        EndCondition(does_something, tuple(prop for prop in last if prop.repairs)),
        EndCondition(does_more_than_repair, tuple(prop for prop in last if not prop.repairs)),
        EndCondition(is_urgent, over_time=tuple(followed)),
    ]
    return [one for one in ends if one.of_states or one.over_time]


def per_state_properties(properties: Sequence[Property], ends: Sequence[EndCondition]) -> list[Property]:
    """Return what is asked of every state and step that a walk comes by.

    Of a promise about whole runs that is what it is made of, and how often its premise is true.
    """
    asked = [prop for prop in properties if prop.kind not in WHOLE_RUN_KINDS]
    asked += [
        evolve(prop, kind=PropertyKind.ALWAYS, predicate=_is_fine, formula=None)
        for prop in properties
        if prop.kind in WHOLE_RUN_KINDS and prop.when is not None
    ]
    asked += [atom for one in ends for followed in one.over_time for atom in followed.atoms]
    return list(dict.fromkeys(asked))


def _is_fine(_: Any) -> bool:
    return True
