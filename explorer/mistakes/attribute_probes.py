"""Probes for the attributes that an invariant module reads: one that is never set, or an output that never changes."""

from functools import cache

from attrs import evolve

from everyway.inspection.places import definition_place
from everyway.invariants.machinery.attribute_fields import is_constant
from everyway.invariants.machinery.needs import Attribute, Need, Probe, has_attribute, vacuous_if
from everyway.invariants.machinery.property import every_step, never
from everyway.language.action import Action
from everyway.language.node import Node, as_declared
from everyway.language.transition_system import TransitionSystem, initial_nodes
from everyway.language.world import World


def probes_for(need: Need, system: TransitionSystem) -> list[Probe]:
    """Return the probes for one thing that a promise needs of a model."""
    if not isinstance(need, Attribute):
        return [need] if isinstance(need, Probe) else []
    attribute = evolve(need, beside=None)
    nodes = [node for node in initial_nodes(system).values() if has_attribute(node, attribute.name)]
    probes = [_never_set(attribute, _places(attribute, nodes))]
    for kind in dict.fromkeys(map(type, nodes)):
        members = [node for node in nodes if type(node) is kind]
        if attribute.is_output and not _is_meant_to_stay(attribute, members):
            probes.append(_never_changes(attribute, kind, _places(attribute, members)))
    return probes


def _places(attribute: Attribute, nodes: list[Node]) -> str:
    places = dict.fromkeys(map(definition_place, attribute.getters(nodes)))
    return "; ".join(str(place) for place in places if place)


def _is_meant_to_stay(attribute: Attribute, nodes: list[Node]) -> bool:
    if any(attribute.of(node) in attribute.may_stay for node in nodes):
        return True
    return all(is_constant(node, attribute.name) for node in nodes)


@cache
def _never_changes(attribute: Attribute, kind: type[Node], places: str) -> Probe:
    """Return the probe that no step changes an attribute on the nodes of a class."""

    def is_unchanged(before: World, action: Action, after: World) -> bool:
        if action.node is None or type(as_declared(before[action.node])) is not kind:
            return True
        return bool(attribute.of(before[action.node]) == attribute.of(after[action.node]))

    claim = f"{kind.__name__}.{attribute.name} never changes"
    if places:
        claim += f" ({places})"
    return vacuous_if(every_step(is_unchanged, name=f"{claim}; it should be {attribute.values}"))


@cache
def _never_set(attribute: Attribute, places: str) -> Probe:
    """Return the probe that an attribute is always None, False or empty. The number 0 is a value."""

    def is_set(world: World) -> bool:
        values = map(attribute.of, attribute.nodes(world))
        if attribute.types == (bool,):
            return any(values)
        return any(value not in (None, (), frozenset()) for value in values)

    blanks: dict[tuple[type, ...], str] = {(bool,): "False", (tuple,): "empty"}
    blank = blanks.get(attribute.types, "None")
    claim = f"`{attribute.name}` is always {blank}, on every node"
    return vacuous_if(never(is_set, name=f"{claim} ({places})" if places else claim))
