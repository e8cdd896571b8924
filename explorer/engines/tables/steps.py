"""Steps as columns of arrays, and how they are found for a block of states, with sleep sets.

Suppose that step a of node i first reached state t from s, and that step b sleeps in t (``docs/internals/engine.md``
has the rule). Step a changed only i and its channels, so b was enabled in s, and led to some state u. As b precedes a
in the step order, u was found before t. The steps commute, even on a queue, so a leads from u to the skipped successor.
Hence the earliest predecessor of a state never skips it: no state is missed, and traces are unchanged.
"""

from collections.abc import Sequence
from typing import Any

import numpy as np
from attrs import define

from . import loops
from .encoding import NOBODY, Source
from .kernel import Mask, Numbers, Rows
from .loops import Skipped
from .protocol import ProtocolTables

NOWHERE = -1
"""The source index of repairs, faults and most late timeouts."""
HOLDING = -2
"""The source index of a late timeout that fires while another is held. Like an ordinary step, it may be ``onward``."""
MAX_SLEEP_SOURCES = 1 << 11
"""Maximum number of sources whose steps put others to sleep; the sleep table is quadratic in it."""


@define(eq=False)
class Steps:
    """Steps as columns: the position of the source state in its block (``at``), the target row, and the move."""

    at: Numbers
    rows: Rows
    moves: Numbers
    sources: Numbers
    """The index of each step's ordinary source."""
    skipped: Skipped | None = None
    """The steps that were only counted, because their target is known."""
    changed: Any = None
    """Whether each step changes the state; None until computed."""

    def __len__(self) -> int:
        return len(self.at)

    def only(self, kept: Mask | Numbers) -> Steps:
        """Return the steps selected by a mask or by positions."""
        if kept.dtype == np.bool_:
            kept = kept.nonzero()[0]
            if len(kept) == len(self.at):
                return Steps(*self._columns, None, self.changed)
        at, rows, moves, sources = [column.take(kept, 0) for column in self._columns]
        return Steps(
            at, rows, moves, sources, None, None if self.changed is None else self.changed.take(kept)
        )

    @property
    def _columns(self) -> tuple[Numbers, Rows, Numbers, Numbers]:
        return self.at, self.rows, self.moves, self.sources

    @staticmethod
    def joined(some: Sequence[Steps]) -> Steps:
        """Concatenate several ``Steps``."""
        at, rows, moves, sources = map(np.concatenate, zip(*(steps._columns for steps in some), strict=True))
        return Steps(at, rows, moves, sources)

    @staticmethod
    def merged(some: Sequence[Steps]) -> Steps:
        """Merge several ``Steps`` that are sorted by ``at``; the steps out of one state keep their order."""
        at, rows, moves, sources = loops.merged([steps._columns for steps in some])
        return Steps(at, rows, moves, sources)


class StepFinder:
    """Finds the steps that given sources offer, and classifies them.

    Args:
        tables: the encoded protocol.
    """

    def __init__(self, tables: ProtocolTables) -> None:
        self.tables, self.model = tables, tables.model
        self._lines, self._sleeps = _sleep_table(tables.ordinary)

    def _update_sleep_sets(self) -> None:
        if len(self._lines) + HOLDING < len(self.tables.ordinary):
            self._lines, self._sleeps = _sleep_table(self.tables.ordinary)

    def _steps_from(self, rows: Rows, sources: Sequence[Source], found_by: Numbers | None = None) -> Steps:
        """Return the steps that some sources offer. States outside the boundary have none."""
        lookups = np.array([source.lookup for source in sources], np.int64)
        if self.tables.is_within is not None:
            # No step may sleep: the other order of two steps may cross the boundary.
            within = self.tables.is_within(rows).nonzero()[0]
            (at, after, moves, source), _ = loops.steps(self.model, rows.take(within, 0), lookups)
            return Steps(within.take(at), after, moves, source)
        sleeps = None if found_by is None else self._sleeps
        (at, after, moves, source), skipped = loops.steps(self.model, rows, lookups, found_by, sleeps)
        return Steps(at, after, moves, source, skipped)

    def found_by(self, steps: Steps) -> Numbers:
        """Return each step's line in the sleep table, to be stored with its target; 0 if it puts nothing to sleep."""
        found: Numbers = self._lines.take(steps.sources) * ~self.model.moves.items["is_cut"][steps.moves]
        return found

    def changes(self, rows: Rows, steps: Steps, ignored: Rows | None = None) -> Mask:
        """Return which steps change a node, a message or a variable, and are neither optional nor cut by a crash.

        ``ignored`` holds, for each row, the bits whose change does not count.
        """
        found = np.zeros(len(steps), np.bool_)
        for word, mask in enumerate(self.model.bits_that_matter):
            counted = mask if ignored is None else mask & ~ignored[:, word].take(steps.at)
            found |= (steps.rows[:, word] ^ rows[:, word].take(steps.at)) & counted != 0
        found &= self._may_delay_timeouts(steps)
        return found

    def _may_delay_timeouts(self, steps: Steps) -> Mask:
        """Return which steps are neither optional nor interrupted by a crash."""
        moves = self.model.moves.items
        found: Mask = ~(moves["is_cut"][steps.moves] | moves["is_optional"][steps.moves])
        return found

    def _is_progress(self, rows: Rows, steps: Steps) -> Mask:
        """Return which steps change the state or write a variable, even with the value that it had."""
        found: Mask = self.changes(rows, steps)
        if self.tables.cells:
            found |= self.model.moves.items["writes"][steps.moves] & self._may_delay_timeouts(steps)
        return found

    def without_due(self, rows: Rows) -> Rows:
        """Return states without their records of due timeouts."""
        return rows if self.tables.due is None else rows & ~self.model.layout.bits_of([self.tables.due])

    def protocol_states(self, rows: Rows) -> Rows:
        """Return states without the parts that no ordinary step depends on: the observers and the due timeouts."""
        return self.without_due(rows) & ~self.model.layout.bits_of(self.tables.observers)

    def own_steps(self, rows: Rows) -> Steps:
        """Return the steps that change the state or write a variable, except timeouts, faults and repairs."""
        return self.making_progress(rows, self._steps_from(self.without_due(rows), self.tables.ordinary))

    def making_progress(self, rows: Rows, steps: Steps) -> Steps:
        """Return those of some steps that change the state or write a variable."""
        return steps.only(self._is_progress(rows, steps))


def _sleep_table(sources: Sequence[Source]) -> tuple[Numbers, Mask]:
    """Return each source's line in the sleep table, and the table: which sources sleep in a state first found by it.

    Lines keep their numbers when sources are added. Line 0, which negative indices select, puts nothing to sleep.

    If steps of two nodes commute, only one of their two orders needs to be followed (sleep sets: Godefroid,
    "Partial-order methods for the verification of concurrent systems", 1996, chapter 5).
    """
    actor = np.array([source.actor for source in sources], np.int64)
    sender = np.array([source.sender for source in sources], np.int64)
    oldest = np.argsort([source.lookup for source in sources])
    oldest = oldest[actor[oldest] != NOBODY][:MAX_SLEEP_SOURCES]
    numbers = np.zeros(len(sources) - HOLDING, np.uint16)
    numbers[oldest] = 1 + np.arange(len(oldest))
    by = actor[oldest, None]
    sleeps = np.zeros((1 + len(oldest), len(sources)), np.bool_)
    sleeps[1:] = (
        (np.arange(len(sources)) < oldest[:, None]) & (actor != NOBODY) & (actor != by) & (sender != by)
    )
    return numbers, sleeps
