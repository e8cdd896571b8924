"""Finds shortest runs where the reduced search cannot.

Dead messages must be consumed before a late timeout or a deadlock. So the shortest reduced path need not give the
shortest run. A breadth-first search that keeps all messages does, and it can stop at the depth of that run.
"""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from attrs import evolve

from everyway.explorer.engines.tables.arrays import NONE
from everyway.explorer.engines.tables.layout import LayoutChange
from everyway.explorer.engines.tables.properties import FOUND
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.verdicts import Trapped, local_verdict, violation_in_trap
from everyway.explorer.engines.tables.worker import Tally
from everyway.explorer.verdict import Verdict

MIN_STATES = 200_000
"""The search may visit this many states, or as many as the reduced search has."""


class ShortestRuns(TableSearch):
    """Searches for the runs of some verdicts, on the tables and under the time limit of their reduced search."""

    def __init__(self, reduced: TableSearch, verdicts: Sequence[Verdict]) -> None:
        limits = evolve(reduced.limits, max_states=max(MIN_STATES, reduced.store.count), max_depth=None)
        properties = [verdict.property for verdict in verdicts]
        super().__init__(
            reduced.system,
            properties,
            limits=limits,
            stop_when_decided=True,
            symmetry=reduced.worker.uses_symmetry,
            known=reduced.worker,
        )
        self._reduced, self._originals = reduced, verdicts
        self._awaited = list(enumerate(properties))
        self.time_limit = self.tables.time_limit = reduced.time_limit
        self.worker.expander.looks_ahead = len(reduced.worker.expander.livelocks) > 0

    @property
    def finds_shortest(self) -> bool:
        """Whether no late timeout was missed. A complete reduced search knows whether to look ahead for livelocks."""
        if len(self._reduced.worker.expander.retries):
            return False
        return self._reduced.is_complete or super().finds_shortest

    def shortened(self, max_trap_states: int) -> Iterator[Verdict]:
        """Search, and yield the verdicts for which a run was found that is no longer than the original."""
        self._search()
        for original in self._originals:
            prop = original.property
            if prop not in self.found:
                continue
            if original.trapped:
                path = self.path_to(self.found[prop][0])
                violation = violation_in_trap(self, prop, path[-1].state, max_trap_states)
                verdict = evolve(original, path=path, broken=violation, is_shortest=self.finds_shortest)
            else:
                verdict = local_verdict(self, prop)
            if len(verdict.path or ()) <= len(original.path or ()):
                yield verdict

    def _initial(self) -> Iterator[Any]:
        return self._reduced._initial()

    def change_layout(self, rewritten: LayoutChange) -> None:
        """Convert the rows of both searches to another layout. The reduced one is last, in case memory runs out."""
        self.store.rewrite(rewritten)
        self._reduced.change_layout(rewritten)

    def _judge(self, some: slice) -> Tally:
        """Also look for trapped states, which the reduced search knows by their representatives."""
        tally, reduced = super()._judge(some), self._reduced
        for position, verdict in enumerate(self._originals):
            if isinstance(verdict.trapped, Trapped) and position not in self.tally.found:
                rows = self._retry_with_wider_rows(
                    lambda: reduced.worker.canonical(self.store.read("rows", some))
                )
                numbers = reduced.store.find(rows)
                is_trapped = (numbers != NONE) & verdict.trapped.mask[numbers]
                tally.note(position, np.where(is_trapped, FOUND, 0), np.arange(some.start, some.stop))
        return tally
