"""Closes facts about messages and node states under the renaming of interchangeable nodes.

A search with symmetry visits one state of each orbit, so it sees only a part of each node's state graph.
"""

from collections.abc import Callable, Hashable, Iterable
from functools import cache
from typing import Any

from everyway.explorer.engines.tables.parts import NodeValue
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.engines.tables.symmetry.symmetry import Symmetry
from everyway.explorer.renaming import rename_nodes
from everyway.language.message import Envelope
from everyway.support.components import reachable_from

Edge = tuple[int, int, int]
"""A step of a node: its part, and its value numbers before and after."""
Receipt = tuple[Envelope, int]
"""A message, and a value number of its receiver."""

MAX_NEW_VALUES = 5_000
"""How many node states renaming may add under a large group. A set of n votes has 2^n values, but n + 1 orbits."""


class LargeOrbitsError(Exception):
    """The nodes have too many renamed states to list them."""


class Renamings:
    """The orbits under a symmetry group. Without a group, each orbit has one member.

    Renamed node states get value numbers, so the rows may need a wider layout afterwards.
    """

    def __init__(self, tables: ProtocolTables, symmetry: Symmetry | None) -> None:
        self._tables, self._symmetry = tables, symmetry
        self._generators = [] if symmetry is None else symmetry.generators
        self._new_values = 0
        self._renamed = cache(self._rename)
        self._renamed_value = cache(self._rename_value)

    def of[T: Hashable](self, items: Iterable[T]) -> set[T]:
        """Return all renamings of some plain values, such as messages."""
        return self._close(items, self._renamed)

    def of_edges(self, edges: Iterable[Edge]) -> set[Edge]:
        """Return all renamings of some steps of nodes. Raises ``LargeOrbitsError``."""

        def rename(edge: Edge, generator: int) -> Edge:
            part, before, after = edge
            target, renamed_before = self._renamed_value(part, before, generator)
            _, renamed_after = self._renamed_value(part, after, generator)
            return target, renamed_before, renamed_after

        return self._close(edges, rename)

    def of_receipts(self, receipts: Iterable[Receipt]) -> set[Receipt]:
        """Return all renamings of some messages, each with a state of its receiver. Raises ``LargeOrbitsError``."""

        def rename(receipt: Receipt, generator: int) -> Receipt:
            envelope, value = receipt
            _, renamed_value = self._renamed_value(self._part_of(envelope.to), value, generator)
            return self._renamed(envelope, generator), renamed_value

        return self._close(receipts, rename)

    def _close[T: Hashable](self, items: Iterable[T], rename: Callable[[T, int], T]) -> set[T]:
        def images(item: T) -> list[T]:
            self._tables.time_limit.check()
            return [rename(item, generator) for generator in range(len(self._generators))]

        return reachable_from(items, images) if self._generators else set(items)

    def _part_of(self, name: str) -> int:
        return self._tables.nodes[self._tables.system.roster.position[name]]

    def _rename(self, item: Hashable, generator: int) -> Any:
        return rename_nodes(item, self._generators[generator])

    def _rename_value(self, part: int, number: int, generator: int) -> tuple[int, int]:
        """Return the part and the value number of a renamed node state."""
        assert self._symmetry is not None
        model, names, renamed = self._tables.model, self._generators[generator], self._symmetry.aliases.of
        value = model.parts[part].values[number]
        image = NodeValue(renamed(value.state, names), value.is_up, renamed(value.initial, names))
        target = self._part_of(image.state.id)
        if self._symmetry.has_call_budget and image not in model.parts[target].numbers:
            self._new_values += 1
            if self._new_values > MAX_NEW_VALUES:
                raise LargeOrbitsError
        return target, model.number(target, image)
