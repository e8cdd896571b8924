"""Caches the results of actions on shared variables, so that symmetry checks repeat no call of the model."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping
from typing import Any, NamedTuple

from everyway.language.behaviour import NeedsCell
from everyway.language.shared import Act, Shared, outcomes
from everyway.language.variables import MissingCell

Steps = list[tuple[Act, dict[int, Any]]]
"""An action's steps, each with its writes."""


class _Branch(NamedTuple):
    """An inner node of a decision tree: the cell that the action reads next, and a subtree for each value."""

    cell: int
    subtrees: dict[Hashable, _Branch | Steps]


class ActionCache:
    """A decision tree for each action and its arguments, over the cells in the order in which it reads them.

    Args:
        system: the model.
        intern: returns one object for all values that are indistinguishable, unlike 1 and True.
    """

    def __init__(self, system: Shared, intern: Callable[[Any], Any]) -> None:
        self._system, self._intern = system, intern
        self._trees: dict[Hashable, _Branch | Steps] = {}
        self._kept: dict[int, Any] = {}
        """The values whose ``id()`` is a key, so that it is not reused."""

    def run(self, act: Act, values: Mapping[int, Any]) -> Steps | NeedsCell:
        """Return an action's steps, given the values of some cells; or the next cell that it reads."""
        root = act.name, self._key(act.arguments)
        node = self._trees.get(root)
        while isinstance(node, _Branch):
            if node.cell not in values:
                return NeedsCell(node.cell)
            node = node.subtrees.get(self._key(values[node.cell]))
        return self._call(act, values, root) if node is None else node

    def _call(self, act: Act, values: Mapping[int, Any], key: Hashable) -> Steps | NeedsCell:
        """Call an action, and add the path of its reads to its tree."""
        reads: dict[int, None] = {}

        def read(cell: int) -> Any:
            reads[cell] = None
            if cell not in values:
                raise MissingCell(cell)
            return values[cell]

        result: Steps | NeedsCell
        try:
            result = list(outcomes(self._system, act, read))
        except MissingCell as missing:
            result = NeedsCell(missing.place)
        subtrees = self._trees
        for cell in reads:
            node = subtrees.setdefault(key, _Branch(cell, {}))
            # An action that iterates over a set may read in another order; that call is not cached.
            if not isinstance(node, _Branch) or node.cell != cell or cell not in values:
                return result
            subtrees, key = node.subtrees, self._key(values[cell])
        if not isinstance(result, NeedsCell):
            subtrees.setdefault(key, result)
        return result

    def _key(self, value: Any) -> int:
        value = self._intern(value)
        self._kept[id(value)] = value
        return id(value)
