"""Late timeouts on tables: which of them have a lasting effect, and which must wait for other nodes' timeouts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from .encoding import Source
from .kernel import Mask, Rows
from .steps import StepFinder, Steps


class TimeoutFinder(StepFinder):
    """A ``StepFinder`` that also finds late timeouts and orders them by who waits for whom."""

    def timeouts(self, rows: Rows, sources: Sequence[Source]) -> Steps:
        """Return the timeout steps of some sources, whether due or not. In the result, ``sources`` holds the acting
        nodes."""
        steps = self._steps_from(rows, sources)
        steps.changed = self.changes(rows, steps)
        steps.sources = np.array([source.actor for source in sources])[steps.sources]
        return steps

    def lasts(self, rows: Rows, steps: Steps) -> Mask:
        """Return which timeouts do more than send messages that will be dropped."""
        return self.changes(rows, steps, self.tables.doomed_bits(rows))

    def who_expires(self, steps: Steps, is_lasting: Mask, count: int) -> tuple[Mask, Mask]:
        """Return, for each livelock, the nodes whose timeouts delay others, and whether some timeout waits for no
        other.

        This mirrors ``System.expiring_nodes``. A quiescent state counts as a livelock.

        Args:
            steps: the timeouts that change something; ``at`` is the index of the livelock.
            is_lasting: which of them do more than send messages that will be dropped.
            count: the number of livelocks.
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
        """Return which timeouts wait for a node that is itself about to time out; ``acting`` holds those nodes per
        state."""
        awaited = as_matrix([awaited for awaited, _, _ in self.tables.awaited], acting.shape[1])
        found: Mask = (awaited[self.model.moves.items["awaits"][steps.moves]] & acting[steps.at]).any(axis=1)
        return found


def as_matrix(sets: Sequence[Iterable[int]], width: int) -> Mask:
    """Return sets of indices as rows of booleans."""
    matrix = np.zeros((len(sets), width), np.bool_)
    for row, numbers in enumerate(sets):
        matrix[row, list(numbers)] = True
    return matrix
