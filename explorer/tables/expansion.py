"""Expanding states: all steps out of a block of them at once, in the order of the reference semantics."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

import numpy as np
from attrs import evolve

from . import kernel
from .arrays import equal
from .encoding import NOBODY, Source
from .kernel import Mask, Numbers, Rows
from .livelocks import LivelockTable
from .protocol import ProtocolTables
from .steps import Steps

NOWHERE = -1
"""The source of repairs, faults and late timeouts; and the round of a state that is in none."""
MAX_SLEEP_SOURCES = 1 << 11
"""Number of sources whose steps put others to sleep; the table of who sleeps grows with the square."""


class Expander:
    """Finds the steps out of states.

    Args:
        tables: the tables of the protocol.
        looks_ahead: whether to find out of each state whether it is in a round. A search that finds all states does so
            at its end.
    """

    def __init__(self, tables: ProtocolTables, *, looks_ahead: bool = False) -> None:
        self.tables, self.model, self.looks_ahead = tables, tables.model, looks_ahead
        self.livelocks = LivelockTable(self)
        self._lines, self._sleeps = _sleeping(tables.ordinary)

    def steps(self, rows: Rows, found_by: Numbers | None = None) -> Steps:
        """Return all steps out of some states, those of each state behind each other.

        Args:
            rows: the states.
            found_by: for each the source that first led to it, if steps may be skipped; with 0 none sleeps.

        Raises ``OutgrownError`` if rows must be written anew.
        """
        tables, model = self.tables, self.model
        if not tables.is_arranged:
            tables.arrange(0)
        model.sync()
        if len(self._lines) <= len(tables.ordinary):
            self._lines, self._sleeps = _sleeping(tables.ordinary)
        ordinary = self._from(rows, tables.ordinary, found_by)
        model.barrier()
        others = self._timeouts_beside(rows, ordinary) if tables.late else []
        if tables.others:
            others.append(self._from(rows, tables.others))
        steps = ordinary
        if any(others):
            steps = Steps.joined([ordinary, *others])
            steps.sources[len(ordinary) :] = NOWHERE
            steps = steps.only(np.argsort(steps.at, kind="stable"))
        for observing in tables.observer_tables:
            observing.see(steps)
        model.barrier()
        steps.changed, steps.skipped = ~equal(steps.rows, rows.take(steps.at, 0)), ordinary.skipped
        return steps

    def _from(self, rows: Rows, sources: Sequence[Source], found_by: Numbers | None = None) -> Steps:
        """Return the steps that some sources offer; none in states beyond the boundary."""
        looks = np.array([source.lookup for source in sources], np.int64)
        if self.tables.is_within is not None:
            # No step may sleep: the other order of two steps may cross the boundary.
            within = np.flatnonzero(self.tables.is_within(rows))
            (at, after, moves, source), _ = kernel.steps(self.model, rows[within], looks)
            return Steps(within.take(at), after, moves, source)
        (at, after, moves, source), skipped = kernel.steps(self.model, rows, looks, found_by, self._sleeps)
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

    # Late timeouts.

    def _timeouts_beside(self, rows: Rows, ordinary: Steps) -> list[Steps]:
        """Return the late timeouts that are due in some states, and those that may fire too soon.

        A step that changes something or writes a variable keeps all late timeouts waiting, unless a crash cut it short;
        or unless the system only goes round.
        """
        is_quiet = np.ones(len(rows), np.bool_) if ordinary.skipped is None else ~ordinary.skipped.busy
        is_quiet[ordinary.at[self._is_news(rows, ordinary)]] = False
        if self.tables.cells:
            # Where variables are only written with what is there, the search sees an end, and no round.
            is_idle = ~is_quiet
            is_idle[ordinary.at[self.changes(rows, ordinary)]] = False
            self.livelocks.learn(rows[is_idle])
        late = self._late(rows, is_quiet)
        if not self.tables.premature or is_quiet.all():
            return [late]
        too_soon = self._from(rows[~is_quiet], self.tables.premature)
        return [late, evolve(too_soon, at=np.flatnonzero(~is_quiet).take(too_soon.at))]

    def timeouts(self, rows: Rows, sources: Sequence[Source]) -> Steps:
        """Return what happens if timeouts fire, whether they are due or not; ``sources`` are the nodes."""
        steps = self._from(rows, sources)
        steps.changed = self.changes(rows, steps)
        steps.sources = np.array([source.actor for source in sources])[steps.sources]
        return steps

    def _late(self, rows: Rows, is_quiet: Mask) -> Steps:
        """Return the late timeouts that are due: in states in which nothing else can happen, and in rounds.

        One waits for those nodes that it awaits and that are about to act themselves. Where none of the others would
        change anything, as they wait for each other, all are due.
        """
        livelocks = np.full(len(rows), NOWHERE)
        if self.looks_ahead and not is_quiet.all():
            self.livelocks.look_ahead(rows[~is_quiet])
        if len(self.livelocks):
            livelocks[~is_quiet] = self.livelocks.of(rows[~is_quiet])
        at = np.flatnonzero(is_quiet | (livelocks >= 0))
        steps = self.timeouts(rows[at], self.tables.late)
        changing = steps.only(steps.changed)
        acting, is_anybody_first = self.who_expires(changing, self.lasts(rows[at], changing), len(at))
        going = np.flatnonzero(livelocks[at] >= 0)
        if len(going):
            acting[going] = self.livelocks.acting[livelocks[at[going]]]
            is_anybody_first[going] = self.livelocks.is_anybody_first[livelocks[at[going]]]
            in_round = livelocks[at].take(steps.at)
            steps = steps.only((in_round < 0) | ~self.hears(steps, in_round))
        due = steps.only(~self.waits(steps, acting) | ~is_anybody_first.take(steps.at))
        return Steps(at.take(due.at), due.rows, due.moves, due.sources)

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
        awaited = _as_matrix([awaited for awaited, _, _ in self.tables.awaited], acting.shape[1])
        found: Mask = (awaited[self.model.moves.items["awaits"][steps.moves]] & acting[steps.at]).any(axis=1)
        return found

    def hears(self, steps: Steps, livelocks: Numbers) -> Mask:
        """Return which timeouts are of nodes that hear from those that they await, given the round of each."""
        awaits, everyone = self.model.moves.items["awaits"][steps.moves], len(self.tables.names)
        listened = _as_matrix([listened for _, listened, _ in self.tables.awaited], everyone)[awaits]
        found: Mask = (listened & self.livelocks.heard[livelocks, steps.sources]).any(axis=1)
        if self.tables.cells:
            touched = _as_matrix([touched for _, _, touched in self.tables.awaited], len(self.tables.cells))
            writers: Any = (self.livelocks.written[livelocks] & touched[awaits, None]).any(axis=2)
            writers[np.arange(len(steps)), steps.sources] = False  # a node does not wait for itself
            found |= (listened & writers).any(axis=1)
        return found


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


def _as_matrix(sets: Sequence[Iterable[int]], width: int) -> Mask:
    """Return sets of numbers as rows of truth values."""
    matrix = np.zeros((len(sets), width), np.bool_)
    for row, numbers in enumerate(sets):
        matrix[row, list(numbers)] = True
    return matrix
