"""Expands states without their dead messages."""

from collections.abc import Container, Sequence

import numpy as np
from attrs import evolve

from everyway.explorer.engines.tables.arrays import equal
from everyway.explorer.engines.tables.encoding import Source
from everyway.explorer.engines.tables.expansion import Expander
from everyway.explorer.engines.tables.kernel import Numbers, Rows
from everyway.explorer.engines.tables.states import Successors
from everyway.explorer.engines.tables.steps import Steps
from everyway.explorer.engines.tables.worker import Tally, Worker

from .guesses import DeadMessages


class ReducingExpander(Expander):
    """Finds livelocks among the reduced states, and records the late timeouts that it has considered."""

    def __init__(self, dead: DeadMessages) -> None:
        super().__init__(dead.tables)
        self._dead = dead
        self.timeout_moves: set[int] = set()
        """The moves of late timeouts. One that is never due may still make another one wait."""

    def making_progress(self, rows: Rows, steps: Steps) -> Steps:
        """Return the steps that make progress, with reduced targets."""
        steps = super().making_progress(rows, steps)
        return evolve(steps, rows=self._dead.reduce(steps.rows))

    def timeouts(self, rows: Rows, sources: Sequence[Source]) -> Steps:
        """Return the timeout steps of some sources, whether due or not."""
        steps = super().timeouts(rows, sources)
        self.timeout_moves.update(steps.moves.tolist())
        return steps

    def livelock_moves(self) -> set[int]:
        """Return the moves within the known livelocks. Raises ``RowOverflowError`` if the layout is too narrow."""
        if not len(self.livelocks):
            return set()
        self.model.sync()
        return set(self.own_steps(self.livelocks.members).moves.tolist())


class ReducingWorker(Worker):
    """A worker on the tables of ``known`` whose canonical rows have no dead messages. It serves one set of guesses."""

    expander: ReducingExpander

    def __init__(self, known: Worker, dead: DeadMessages) -> None:
        super().__init__(
            known.tables.system,
            known.properties,
            known.tables.time_limit,
            symmetry=known.uses_symmetry,
            known=known,
        )
        self._dead = dead
        self.expander = ReducingExpander(dead)

    def canonical(self, rows: Rows) -> Rows:
        """Return the representatives of some states without their dead messages."""
        return super().canonical(self._dead.reduce(rows))

    def canonical_steps(self, rows: Rows, *, are_all: bool) -> Steps:
        """Return the steps out of some states. One that only adds a dead message to a set is a self-loop."""
        steps = self.expander.steps(rows)
        if are_all:
            return evolve(steps, rows=self.canonical(steps.rows))
        steps = steps.only(steps.changed)
        steps = evolve(steps, rows=self._dead.reduce(steps.rows))
        steps = steps.only(np.flatnonzero(~equal(steps.rows, rows.take(steps.at, 0))))
        return evolve(steps, rows=super().canonical(steps.rows))

    def expand(
        self, numbers: Numbers, rows: Rows, found_by: Numbers | None, decided: Container[int]
    ) -> tuple[Tally, Successors]:
        """Expand some states, without sleep sets: they assume that a state is the result of the step to it."""
        return super().expand(numbers, rows, None if self._dead.networks else found_by, decided)
