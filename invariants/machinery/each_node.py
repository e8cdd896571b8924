"""Temporal promises about each node by itself.

"Each node is eventually served" does not say that all are served at the same time, so it is no predicate over the
world. It is a conjunction of one formula for each node, which a check writes out once it knows the nodes.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import partial, reduce
from typing import Any

from attrs import evolve, frozen

from everyway.language.transition_system import TransitionSystem, initial_nodes
from everyway.language.world import World

from .needs import Attribute, Need, has_attribute
from .property import Predicate, Property, PropertyKind
from .temporal import Atom, Both, Either, Formula, OverNodes


def for_each_node(attribute: Attribute, promise: Property) -> Property:
    """Claim a temporal promise of each node with an attribute. Its predicates take the world and the node's name."""
    return evolve(promise, formula=OverNodes(attribute.name, promise.formula))


def expand_over_nodes(promises: Iterable[Property], system: TransitionSystem) -> list[Property]:
    """Return the promises with each ``OverNodes`` written out for the nodes of a system."""

    def expand(formula: Formula) -> Formula:
        if not isinstance(formula, OverNodes):
            return _map_parts(formula, expand)
        names = [
            name for name, node in initial_nodes(system).items() if has_attribute(node, formula.attribute)
        ]
        return reduce(Both if formula.is_universal else Either, [_bind(formula.body, name) for name in names])

    expanded = []
    for promise in promises:
        formula = expand(promise.formula) if promise.kind is PropertyKind.TEMPORAL else promise.formula
        expanded.append(promise if formula == promise.formula else evolve(promise, formula=formula))
    return expanded


@frozen
class _OfNode:
    """A predicate with its node's name filled in. Unlike a ``partial``, it is equal in all checks of a model."""

    predicate: Predicate
    name: str

    @property
    def _needs(self) -> Sequence[Need]:
        return getattr(self.predicate, "_needs", ())

    def __call__(self, world: World) -> Any:
        return self.predicate(world, self.name)


def _bind(formula: Formula, name: str) -> Formula:
    if isinstance(formula, Atom):
        atom = formula.property
        return evolve(formula, property=evolve(atom, predicate=_OfNode(atom.predicate, name)))
    return _map_parts(formula, partial(_bind, name=name))


def _map_parts(formula: Formula, function: Callable[[Formula], Formula]) -> Formula:
    return type(formula)(*map(function, formula.parts())) if formula.parts() else formula
