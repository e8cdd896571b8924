"""Chooses the parameters and fault budgets under which the novelty search runs.

Raising everything at once fails: nearly every state then needs new calls of the model, and few states are expanded.
A deep bug usually needs more of one or two things, so each choice raises only a few.
"""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import product

from attrs import evolve, frozen

from everyway.explorer.check import as_system
from everyway.language.arguments import with_parameters
from everyway.language.faults import FAULTS, Faults
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem

from .axes import Axis
from .inference import free_faults

Changes = Mapping[str, int]
"""By how many levels some axes differ from their defaults."""
Choices = Sequence[tuple[float, Changes]]
"""Alternative changes, with weights that add up to 1; none if nothing applies to the model."""


@frozen
class Bounds:
    """A configuration to search."""

    levels: tuple[int, ...]
    """The level of each axis."""
    properties: frozenset[str]
    """The names of the properties that the protocol's assumptions promise there."""


def choose_bounds(
    system: TransitionSystem, axes: Sequence[Axis], properties: Sequence[str]
) -> dict[Bounds, float]:
    """Return the configurations to search, each with its share of the work; the largest share comes first.

    Args:
        system: the system with its default parameters, or a model with shared variables.
        axes: what can be raised.
        properties: the names of the safety properties.
    """
    shares: dict[Bounds, float] = defaultdict(float)
    for share, choices in _families(system, axes):
        for weight, changes in choices:
            found = within_assumptions(system, axes, _levels_after(axes, changes), properties)
            for bounds in found:
                shares[bounds] += share * weight / len(found)
    return dict(sorted(shares.items(), key=lambda item: -item[1]))


def bounds_at(
    system: TransitionSystem, axes: Sequence[Axis], levels: Sequence[int], properties: Sequence[str]
) -> list[Bounds]:
    """Return a configuration with the false alarms that let a model use its raised parameters."""
    changes = {axis.name: level - axis.usual for axis, level in zip(axes, levels, strict=True)}
    _, alarms = _triggers(system, axes)[0]
    return within_assumptions(system, axes, _levels_after(axes, {**changes, **alarms}), properties)


def _families(system: TransitionSystem, axes: Sequence[Axis]) -> Iterator[tuple[float, Choices]]:
    """Yield groups of similar choices, each with its share of the work."""
    # Counters bound how much happens: terms, log entries, or nodes that no other node knows, such as clients.
    counters = [axis for axis in axes if _is_counter(system, axis)]
    sizes = [axis for axis in axes if axis.kind == "size" and axis not in counters]
    features = _only({axis.name: 1 for axis in axes if axis.kind == "wider" and axis not in counters})
    # While one counter is raised, the minor ones are tried both at their defaults and at 1.
    lowered = {axis.name: 1 - axis.value(axis.usual) for axis in counters[1:]}
    others_low: Choices = [(0.5, {}), (0.5, lowered)]
    counters = counters or sizes  # some of the nodes then bound how much happens

    def one_counter(by: int) -> Choices:
        return _combine(others_low, _raise_one(counters, by))

    def all_counters(by: int) -> Choices:
        return _only({axis.name: by for axis in counters})

    faults = _relevant_faults(system, axes)
    crashes = _only({kind: 2 for kind in faults if kind in ("crashes", "restarts")})
    other_faults = {kind: 2 for kind in faults if kind not in ("crashes", "restarts")}
    others = [(1, other_faults)] if other_faults else []
    triggers = _triggers(system, axes)
    yield 22, _combine(triggers, one_counter(2))
    yield 18, _combine(triggers, _raise_one(sizes, 1), one_counter(1))
    yield 15, crashes
    yield 8, _combine(triggers, _raise_one(sizes, 1), one_counter(2))
    yield 8, _combine(triggers, _raise_one(sizes, 2), one_counter(1))
    yield 8, _combine(triggers, all_counters(1), _raise_one(counters, 2))
    yield 6, _combine(triggers, all_counters(1), features)
    yield 6, _combine(crashes, one_counter(1))
    yield 5, _combine(_only(dict.fromkeys(faults, 1)), features)
    yield 3, triggers
    yield 4, others
    yield 4, _combine(triggers, _only({axis.name: 1 for axis in sizes}), _raise_one(sizes, 2))
    yield 4, _combine(triggers, one_counter(3))
    yield 3, _combine(crashes, _raise_one(sizes, 1))
    yield 6, _combine(crashes, others)
    yield 2, _combine(_only(dict.fromkeys(faults, 1)), features, all_counters(1))
    yield 2, _combine(triggers, all_counters(2))


def _only(changes: Changes) -> Choices:
    return [(1, changes)]


def _combine(*factors: Choices) -> Choices:
    """Return every combination of one choice from each factor. A later change of an axis replaces an earlier one."""
    return [
        (
            math.prod(weight for weight, _ in chosen),
            {name: by for _, changes in chosen for name, by in changes.items()},
        )
        for chosen in product(*factors)
    ]


def _raise_one(axes: Sequence[Axis], by: int) -> Choices:
    """Return the choices that raise one of some parameters.

    Authors declare the central parameters first and give them larger defaults, so these get more weight.
    """
    weights = [max(1, axis.value(axis.usual)) / rank for rank, axis in enumerate(axes, 1)]
    choices = [(weight / sum(weights), {axis.name: by}) for weight, axis in zip(weights, axes, strict=True)]
    return [*choices] or _only({})


def _triggers(system: TransitionSystem, axes: Sequence[Axis]) -> Choices:
    """Return the faults without which a model never uses its further terms or nodes.

    An early timeout needs none. A late timeout or a suspicion needs a false alarm, or a node that is really gone.
    """
    alarms = {axis.name: 3 for axis in axes if axis.is_fault and FAULTS[axis.name].is_false_alarm}
    if not alarms:
        return _only({})
    return [(0.6, alarms), (0.4, {**dict.fromkeys(alarms, 1), "crashes": 2, "restarts": 2})]


def _is_counter(system: TransitionSystem, axis: Axis) -> bool:
    if axis.kind == "size":
        return _is_independent(system, axis)
    return axis.kind == "wider" and type(axis.value(axis.usual)) is int and axis.value(axis.usual) > 0


def _is_independent(system: TransitionSystem, axis: Axis) -> bool:
    """Return whether an additional node leaves the initial states of all others as they are."""
    if not isinstance(system, System):
        return False
    try:
        larger = as_system(with_parameters(system.protocol, {axis.name: axis.value(axis.usual + 1)}))
    except Exception:  # the model may not be made for it
        return False
    return all(larger.start.get(name) == node for name, node in system.start.items())


def _relevant_faults(system: TransitionSystem, axes: Sequence[Axis]) -> list[str]:
    """Return the kinds of faults that can cause a violation of safety, without those that only delay messages."""
    kinds = [axis.name for axis in axes if axis.is_fault]
    if not isinstance(system, System) or system.has_late_timeouts or system.clocked:
        return kinds  # a delay lets a timeout fire
    return [kind for kind in kinds if kind not in free_faults(system)]


def _levels_after(axes: Sequence[Axis], changes: Changes) -> dict[str, int]:
    return {
        axis.name: max(axis.least, min(axis.usual + changes.get(axis.name, 0), axis.last_sampled))
        for axis in axes
    }


def within_assumptions(
    system: TransitionSystem, axes: Sequence[Axis], wanted: Mapping[str, int], properties: Sequence[str]
) -> list[Bounds]:
    """Return the wanted level of each axis, with the faults reduced to what each property's assumptions allow."""
    if not isinstance(system, System):
        return [Bounds(tuple(wanted.values()), frozenset(properties))]
    by_levels: dict[tuple[int, ...], set[str]] = defaultdict(set)
    for name in properties:
        levels = dict(wanted)
        assumptions = [one for one in system.protocol.assumes if one.applies_to(name)]
        for axis in axes:
            if axis.is_fault:
                limits = [dict(one.at_most).get(axis.name, levels[axis.name]) for one in assumptions]
                if axis.name == "restarts":
                    limits.append(levels.get("crashes", 0))
                levels[axis.name] = max(axis.usual, min([levels[axis.name], *limits]))
        budgets = {axis.name: axis.setting(levels[axis.name]) for axis in axes if axis.is_fault}
        faults: Faults = evolve(system.faults, **budgets)
        # The faults that the user asked for may exceed the assumptions already.
        if all(one.allows(name, faults) for one in assumptions):
            by_levels[tuple(levels.values())].add(name)
    return [Bounds(levels, frozenset(names)) for levels, names in by_levels.items()]
