"""Doc."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from attrs import define, evolve

from . import loops
from .encoding import NOBODY, Source
from .kernel import Mask, Numbers, Rows
from .loops import Skipped
from .protocol import ProtocolTables

MAX_SLEEP_SOURCES = 1 << 11
"""Number of sources whose steps put others to sleep; the table of who sleeps grows with the square."""


@define(eq=False)
class Steps:
    """Some steps, as columns: the state before each, by its position in the block; the row after it; and its move."""

    at: Numbers
    rows: Rows
    moves: Numbers
    sources: Numbers
    """Which ordinary source each comes from."""
    skipped: Skipped | None = None
    """Those that are not among these, because what they lead to is known."""
    changed: Any = None
    """Whether the state after it is another one, once that is known."""

    def __len__(self) -> int:
        return len(self.at)

    def only(self, kept: Mask | Numbers) -> Steps:
        """Return those that are kept, by a mask or their positions."""
        if kept.dtype == np.bool_:
            return evolve(self, skipped=None) if kept.all() else self.only(kept.nonzero()[0])
        at, rows, moves, sources = (column.take(kept, 0) for column in self._columns)
        return Steps(
            at, rows, moves, sources, None, None if self.changed is None else self.changed.take(kept)
        )

    @property
    def _columns(self) -> tuple[Numbers, Rows, Numbers, Numbers]:
        return self.at, self.rows, self.moves, self.sources

    @staticmethod
    def joined(some: Sequence[Steps]) -> Steps:
        """Return all of them, behind each other."""
        at, rows, moves, sources = map(np.concatenate, zip(*(steps._columns for steps in some), strict=True))
        return Steps(at, rows, moves, sources)


class StepFinder:
    """Doc."""

    def __init__(self, tables: ProtocolTables) -> None:
        self.tables, self.model = tables, tables.model
        self._lines, self._sleeps = _sleeping(tables.ordinary)

    def _update_sleep_sets(self) -> None:
        if len(self._lines) <= len(self.tables.ordinary):
            self._lines, self._sleeps = _sleeping(self.tables.ordinary)

    def _from(self, rows: Rows, sources: Sequence[Source], found_by: Numbers | None = None) -> Steps:
        """Return the steps that some sources offer; none in states beyond the boundary."""
        looks = np.array([source.lookup for source in sources], np.int64)
        if self.tables.is_within is not None:
            # No step may sleep: the other order of two steps may cross the boundary.
            within = np.flatnonzero(self.tables.is_within(rows))
            (at, after, moves, source), _ = loops.steps(self.model, rows[within], looks)
            return Steps(within.take(at), after, moves, source)
        (at, after, moves, source), skipped = loops.steps(self.model, rows, looks, found_by, self._sleeps)
        return Steps(at, after, moves, source, skipped)

    def found_by(self, steps: Steps) -> Numbers:
        """Return for each step the number of its source, by which later steps may sleep; 0 if none do."""
        found: Numbers = self._lines.take(steps.sources) * ~self.model.moves.items["is_cut"][steps.moves]
        return found

    def changes(self, rows: Rows, steps: Steps, ignored: Rows | None = None) -> Mask:
        """Return which steps change a node, a message or a variable, and are not cut short by a crash.

        ``ignored`` has for each row the bits whose change does not count.
        """
        model = self.model
        bits = model.layout.bits_of(number for number, part in enumerate(model.parts) if part.matters)
        found = np.zeros(len(steps), np.bool_)
        for word, mask in enumerate(bits[0].tolist()):
            counted = mask if ignored is None else mask & ~ignored[:, word].take(steps.at)
            found |= (steps.rows[:, word] ^ rows[:, word].take(steps.at)) & counted != 0
        found &= ~model.moves.items["is_cut"][steps.moves]
        return found

    def _is_news(self, rows: Rows, steps: Steps) -> Mask:
        """Return which steps change something or write a variable, be it the value that was there."""
        moves = self.model.moves.items
        found: Mask = self.changes(rows, steps) | moves["writes"][steps.moves] & ~moves["is_cut"][steps.moves]
        return found

    def own_steps(self, rows: Rows) -> Steps:
        """Return the steps that change something or write a variable without timeouts, faults and repairs."""
        steps = self._from(rows, self.tables.ordinary)
        return steps.only(self._is_news(rows, steps))


def _sleeping(sources: Sequence[Source]) -> tuple[Numbers, Mask]:
    """Return a number for each source, and for each of these which sources sleep in the states that it finds first.

    The numbers stay the same when more sources come. 0, also that of ``NOWHERE``, keeps none asleep.

    Where steps of two nodes commute, the second after the first leads where the first after the second has led (sleep
    sets: Godefroid, "Partial-order methods for the verification of concurrent systems", 1996, chapter 5).
    """
    actor = np.array([source.actor for source in sources], np.int64)
    sender = np.array([source.sender for source in sources], np.int64)
    oldest = np.argsort([source.lookup for source in sources])
    oldest = oldest[actor[oldest] != NOBODY][:MAX_SLEEP_SOURCES]
    numbers = np.zeros(len(sources) + 1, np.uint16)
    numbers[oldest] = 1 + np.arange(len(oldest))
    by = actor[oldest, None]
    sleeps = np.zeros((1 + len(oldest), len(sources)), np.bool_)
    sleeps[1:] = (
        (np.arange(len(sources)) < oldest[:, None]) & (actor != NOBODY) & (actor != by) & (sender != by)
    )
    return numbers, sleeps
