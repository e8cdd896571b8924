"""Measures the parts of a state that a step may have raised, for the probe for growth."""

from collections.abc import Mapping, Sized
from functools import cache
from typing import Any

from everyway.language.action import Action
from everyway.language.message import NodeId
from everyway.language.node import Node
from everyway.language.semantics.bound import Measure, StateParts
from everyway.language.world import World


class PartSizes:
    """Measures the declared parts of a model, their lengths, and the inner parts that are added later."""

    def __init__(self, parts: StateParts) -> None:
        self._parts = parts
        self._in_flight = parts.message_names()
        names = parts.names()
        names += [f"len({name})" for name in names if name not in self._in_flight]
        self._measures = {name: parts.measure(name) for name in names}
        self._shared_measures = cache(self._select_shared_measures)
        self._node_measures = cache(self._select_node_measures)
        self._node_sizes: dict[tuple[NodeId, Node], dict[str, float]] = {}

    def after(self, action: Any, state: Any, known: Sized, *, measures_messages: bool) -> Mapping[str, float]:
        """Return the sizes that a step may have raised, given the parts that were measured earlier in its run.

        The fields of the other nodes are left out, because they were measured when they last changed.
        """
        if not isinstance(action, Action) or len(known) < len(self._measures):
            return {name: measure(state) for name, measure in self._measures.items()}
        sends = measures_messages and (bool(action.sent) or action.is_fault)
        shared = {name: measure(state) for name, measure in self._shared_measures(sends=sends).items()}
        return shared if action.node is None else self._sizes_in_node(action.node, state) | shared

    def add_inner_parts(self, name: str, state: Any) -> None:
        """From now on also measure the fields of a part, such as the version of a row that has a large balance."""
        if name in self._in_flight:
            return
        for inner in self._parts.inner_names(name, state):
            if inner not in self._measures:
                self._measures[inner] = self._parts.measure(inner)
                self._shared_measures.cache_clear()
                self._node_measures.cache_clear()
                self._node_sizes.clear()

    def _sizes_in_node(self, node: NodeId, world: World) -> dict[str, float]:
        """Return the sizes of a node's fields. Many worlds share a state of a node, so it is measured once."""
        key = node, world[node]
        sizes = self._node_sizes.get(key)
        if sizes is None:
            sizes = {name: measure(world) for name, measure in self._node_measures(node).items()}
            self._node_sizes[key] = sizes
        return sizes

    def _select_node_measures(self, node: NodeId) -> dict[str, Measure]:
        own = self._parts.of_node(node)
        return {name: own.measure(name) for name in self._measures if self._is_in_node(name, own)}

    def _is_in_node(self, name: str, own: StateParts) -> bool:
        return self._parts.is_in_nodes(name) and own.is_in_nodes(name)

    def _select_shared_measures(self, *, sends: bool) -> dict[str, Measure]:
        return {
            name: measure
            for name, measure in self._measures.items()
            if not self._parts.is_in_nodes(name) and (sends or name not in self._in_flight)
        }
