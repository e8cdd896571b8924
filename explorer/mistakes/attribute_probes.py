"""Probes for the attributes that an invariant module reads: one that is misspelt, or never set."""

from __future__ import annotations

from difflib import get_close_matches
from functools import cache

from attrs import evolve

from everyway.inspection.places import definition_place
from everyway.invariants.machinery.needs import Attribute, Need, Probe, has_attribute, vacuous_if
from everyway.invariants.machinery.property import always, never
from everyway.language.transition_system import TransitionSystem, initial_nodes
from everyway.language.world import World

MIN_SIMILARITY = 0.88
"""Of a misspelt name to the right one, by ``difflib``: about one wrong letter in nine."""


def probes_for(need: Need, system: TransitionSystem) -> list[Probe]:
    """Return the probes for one thing that a promise needs of a model."""
    if not isinstance(need, Attribute):
        return [need] if isinstance(need, Probe) else []
    places = dict.fromkeys(map(definition_place, need.getters(initial_nodes(system).values())))
    return [_misspelt(need.name), _never_set(evolve(need, beside=None), "; ".join(places))]


@cache
def _misspelt(name: str) -> Probe:
    """Return the probe that a node is ignored although it has an attribute of nearly this name."""

    def is_spelt_right(world: World) -> bool | str:
        for node in world:
            if has_attribute(node, name):
                continue
            # A longer form, such as a coordinator's `votes` beside `vote`, is usually another thing.
            others = [other for other in dir(node) if name not in other]
            for near in get_close_matches(name, others, 1, MIN_SIMILARITY):
                return f"{node.id} is ignored, because it has `{near}` instead of `{name}`"
        return True

    return Probe(
        always(is_spelt_right),
        is_vacuous_if_holds=False,
        applies_to=lambda start: is_spelt_right(start) is not True,
    )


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
