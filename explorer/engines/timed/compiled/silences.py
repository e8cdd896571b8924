"""What the timers of failure detectors depend on besides their own node: which peers are down, paused or cut off."""

import numpy as np

from everyway.explorer.engines.tables.arrays import GrowingArray, RowSet
from everyway.explorer.engines.tables.kernel import Numbers, Rows
from everyway.explorer.engines.tables.parts import NodeValue
from everyway.explorer.engines.tables.protocol import ProtocolTables
from everyway.explorer.engines.tables.steps import Steps
from everyway.explorer.liveness.reachability import Mask
from everyway.language.action import Kind
from everyway.language.semantics.pauses import is_behind

from .world_steps import ByMove


class Silences:
    """Numbers the rows by the nodes that are down or paused and the links that are broken, for ``TimerChanges``."""

    def __init__(self, tables: ProtocolTables) -> None:
        self._model, self._nodes = tables.model, tables.nodes
        self._links = [part for part in (tables.partition, tables.cut_links) if part is not None]
        self._statuses = {part: GrowingArray(np.int64) for part in self._nodes}
        """For the part of each node, the ``_status`` in each of its values."""
        self._silences = RowSet(len(self._nodes) + len(self._links))
        self._contexts = RowSet(2)
        self._is_suspicion = ByMove(self._model, lambda action: action.kind is Kind.SUSPICION)

    def added_to(self, variables: Numbers, writes: Mask, rows: Rows, steps: Steps) -> tuple[Numbers, Mask]:
        """Treat the silences as one more variable.

        Args:
            variables: numbers that are equal for the rows whose variables are equal.
            writes: whether each step writes a variable.
            rows: the sources of the steps.
            steps: the steps.

        Returns the first two arguments for the variables and the silences together.
        """
        before, after = self._numbers(rows), self._numbers(steps.rows)
        contexts, _ = self._contexts.add(np.column_stack([variables, before]))
        is_suspicion = self._is_suspicion[steps.moves] == 1  # it may test a timer that another node owns
        return contexts, writes | is_suspicion | (before.take(steps.at) != after)

    def _numbers(self, rows: Rows) -> Numbers:
        columns = [self._model.layout.column(rows, part) for part in self._links]
        for part, statuses in self._statuses.items():
            new = self._model.parts[part].values[statuses.count :]
            statuses.add(list(map(_status, new)))
            columns.append(statuses.read(self._model.layout.column(rows, part)))
        return self._silences.add(np.column_stack(columns))[0]


def _status(node: NodeValue) -> int:
    """Return a number that says whether a node is up, paused and behind."""
    return node.is_up | bool(node.state.open_pause) << 1 | is_behind(node.state) << 2
