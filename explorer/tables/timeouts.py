"""Doc."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from .encoding import Source
from .kernel import Mask, Rows
from .steps import StepFinder, Steps


class TimeoutFinder(StepFinder):
    """Doc."""

    def timeouts(self, rows: Rows, sources: Sequence[Source]) -> Steps:
        """Return what happens if timeouts fire, whether they are due or not; ``sources`` are the nodes."""
        steps = self._from(rows, sources)
        steps.changed = self.changes(rows, steps)
        steps.sources = np.array([source.actor for source in sources])[steps.sources]
        return steps

    def lasts(self, rows: Rows, steps: Steps) -> Mask:
        """Return which timeouts do more than send messages that will be dropped."""
        return self.changes(rows, steps, self.tables.doomed_bits(rows))

    def who_expires(self, steps: Steps, is_lasting: Mask, count: int) -> tuple[Mask, Mask]:
        """Return for each of some rounds whose timeouts hold others back, and whether one waits for no other.

        See ``System._who_expires``. A state in which nothing else can happen counts as a round.

        Args:
            steps: the timeouts that change something; ``at`` is the position of the round.
            is_lasting: which of them do more than send messages that will be dropped.
            count: the number of rounds.
        """

        def nodes_of(chosen: Mask) -> Mask:
            found = np.zeros((count, len(self.tables.names)), np.bool_)
            found[steps.at[chosen], steps.sources[chosen]] = True
            return found

        is_waiting = np.ones(len(steps), np.bool_)
        while True:
            waits = self.waits(steps, nodes_of(is_waiting))
            if not (fires := is_waiting & ~is_lasting & ~waits).any():
                break
            is_waiting &= ~fires
        is_anybody_first = np.zeros(count, np.bool_)
        is_anybody_first[steps.at[is_lasting & ~waits]] = True
        return nodes_of(is_lasting), is_anybody_first

    def waits(self, steps: Steps, acting: Mask) -> Mask:
        """Return which timeouts await a node that is about to time out itself, given those for each state."""
        awaited = as_matrix([awaited for awaited, _, _ in self.tables.awaited], acting.shape[1])
        found: Mask = (awaited[self.model.moves.items["awaits"][steps.moves]] & acting[steps.at]).any(axis=1)
        return found


def as_matrix(sets: Sequence[Iterable[int]], width: int) -> Mask:
    """Return sets of numbers as rows of truth values."""
    matrix = np.zeros((len(sets), width), np.bool_)
    for row, numbers in enumerate(sets):
        matrix[row, list(numbers)] = True
    return matrix
