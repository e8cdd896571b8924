"""Watches the tables of a running search for a bottleneck; see ``explorer/control/bottleneck.py``."""

from __future__ import annotations

from collections.abc import Collection
from itertools import islice
from typing import TYPE_CHECKING, Any

from attrs import evolve

from everyway.explorer.control.bottleneck import (
    MIN_VALUES,
    Bottleneck,
    diagnose,
    diagnose_action,
    diagnose_promise,
    is_bottleneck,
)

from .links.values import LinkValues
from .parts import NodeValue
from .properties import PropertyTables
from .protocol import ProtocolTables
from .transitions import Part

if TYPE_CHECKING:
    from .shared import SharedTables


class BottleneckFinder:
    """Finds the promise or action with the most calls, or the part with the most values."""

    def __init__(self, tables: ProtocolTables | SharedTables, properties: PropertyTables) -> None:
        self._properties = properties
        self._tables = tables
        self._diagnosed: dict[int, Bottleneck] = {}

    def find(self, states: int) -> Bottleneck | None:
        """Return the bottleneck of the search, if it has one after this many states."""
        return self._slow_promise(states) or self._large_part(states) or self._slow_action(states)

    def _slow_action(self, states: int) -> Bottleneck | None:
        if isinstance(self._tables, ProtocolTables) or not self._tables.calls:
            return None
        [(name, calls)] = self._tables.calls.most_common(1)
        return diagnose_action(name, calls, states)

    def _slow_promise(self, states: int) -> Bottleneck | None:
        cached = self._properties.most_evaluated()
        if cached is None:
            return None
        return diagnose_promise(cached.prop.name, cached.evaluations, states, len(self._tables.model.journal))

    def _large_part(self, states: int) -> Bottleneck | None:
        """The fields of a part are counted again only when its number of values has doubled."""
        tables, parts = self._tables, self._tables.model.parts
        # A split variable keeps the values that it had before the split, but they are no longer used.
        split = () if isinstance(tables, ProtocolTables) else tables.variables.elements
        counts = [0 if at in split else len(_built_values(part)) for at, part in enumerate(parts)]
        count = max(counts)
        if not is_bottleneck(count, states):
            return None
        index = counts.index(count)
        part, known = parts[index], self._diagnosed.get(index)
        if known is None or count >= 2 * known.values:
            sample = [
                value.state if isinstance(value, NodeValue) else value
                for value in islice(_built_values(part), 0, None, count // MIN_VALUES)
            ]
            known = diagnose(part.name, count, sample, is_variable=index in tables.cells)
            self._diagnosed[index] = known
        return evolve(known, values=count)


def _built_values(part: Part) -> Collection[Any]:
    """Return the values of a part that exist as objects. Those that only the kernel has seen take little time."""
    return part.values.built.values() if isinstance(part.values, LinkValues) else part.values
