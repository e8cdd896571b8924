"""Counts the local states of the nodes that run production code. Each costs a replay of that code and a snapshot."""

from collections.abc import Callable

import numpy as np

from everyway.explorer.engines.tables.arrays import GrowingArray, slices
from everyway.explorer.engines.tables.kernel import Rows
from everyway.explorer.engines.tables.transitions import TransitionTables


class CodeStates:
    """The distinct values of some parts in one search. The count does not depend on what the tables hold already.

    Args:
        model: the tables.
        parts: the parts of the nodes that run production code.
        read_rows: returns some states of the search.
    """

    def __init__(self, model: TransitionTables, parts: list[int], read_rows: Callable[[slice], Rows]) -> None:
        self._model, self._read_rows = model, read_rows
        self._has_occurred = {part: GrowingArray(np.bool_) for part in parts}
        self._counted_states = 0
        self._count = 0

    def up_to(self, states: int) -> int:
        """Return the count for the first ``states`` states. That number must not be less than in an earlier call."""
        for block in slices(states, first=self._counted_states) if self._has_occurred else ():
            rows = self._read_rows(block)
            for part, has_occurred in self._has_occurred.items():
                has_occurred.add(np.zeros(len(self._model.parts[part].values) - has_occurred.count, np.bool_))
                numbers = self._model.layout.column(rows, part)
                new = np.unique(numbers[~has_occurred.read(numbers)])
                has_occurred.write(new, True)
                self._count += len(new)
            self._counted_states = block.stop
        return self._count
