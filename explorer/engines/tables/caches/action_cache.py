"""Caches the results of actions on shared variables, so that the checks of symmetry and purity repeat no call."""

from collections.abc import Hashable, Mapping, Sequence
from typing import Any, NamedTuple, cast

from everyway.explorer.renaming import RenamingCache
from everyway.language.semantics.behaviour import NeedsCell
from everyway.language.shared import Act, ActionRunner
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
        runner: runs the model's actions.
    """

    def __init__(self, runner: ActionRunner) -> None:
        self._runner = runner
        self._trees: dict[Hashable, _Branch | Steps] = {}
        self.values = RenamingCache(is_exact=True)
        """Interns values and arguments. The trees know them by ``id()``."""

    def run(
        self, name: str, arguments: tuple[Any, ...], values: Mapping[int, Any], copies: Sequence[Any] = ()
    ) -> Steps | NeedsCell:
        """Return an action's steps, given the values of some cells; or the next cell that it reads.

        The arguments and the values must be interned. If the action has to run, it reads ``copies`` of the values, if
        there are any.
        """
        root = name, id(arguments)
        node = self._trees.get(root)
        while type(node) is _Branch:
            cell, subtrees = node
            if cell not in values:
                return NeedsCell(cell)
            node = subtrees.get(id(values[cell]))
        return (
            self._call(Act(name, arguments), values, copies or values, root)
            if node is None
            else cast("Steps", node)
        )

    def _call(
        self, act: Act, values: Mapping[int, Any], given: Mapping[int, Any] | Sequence[Any], key: Hashable
    ) -> Steps | NeedsCell:
        """Call an action, and add the path of its reads to its tree."""
        reads: dict[int, None] = {}

        def read(cell: int) -> Any:
            reads[cell] = None
            if cell not in values:
                raise MissingCell(cell)
            return given[cell]

        result: Steps | NeedsCell
        try:
            result = self._runner.outcomes(act, read)
        except MissingCell as missing:
            result = NeedsCell(missing.place)
        subtrees = self._trees
        for cell in reads:
            if (node := subtrees.get(key)) is None:
                node = subtrees[key] = _Branch(cell, {})
            # An action that iterates over a set may read in another order; that call is not cached.
            if not isinstance(node, _Branch) or node.cell != cell or cell not in values:
                return result
            subtrees, key = node.subtrees, id(values[cell])
        if not isinstance(result, NeedsCell):
            subtrees.setdefault(key, result)
        return result
