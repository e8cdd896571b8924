"""State expansion: all steps out of a block of states, in the order of the reference semantics."""

from __future__ import annotations

import numpy as np
from attrs import evolve

from .arrays import equal
from .kernel import Mask, Numbers, Rows
from .livelocks import LivelockTable
from .protocol import ProtocolTables
from .steps import Steps
from .timeouts import TimeoutFinder

NOWHERE = -1
"""The source index of repairs, faults and late timeouts; also the livelock number of a state that is in none."""


class Expander(TimeoutFinder):
    """Finds all steps out of states.

    Args:
        tables: the encoded protocol.
        looks_ahead: whether to test each state for membership in a livelock when it is expanded. An exhaustive search
            finds livelocks at its end instead.
    """

    def __init__(self, tables: ProtocolTables, *, looks_ahead: bool = False) -> None:
        super().__init__(tables)
        self.looks_ahead = looks_ahead
        self.livelocks = LivelockTable(self)

    def steps(self, rows: Rows, found_by: Numbers | None = None) -> Steps:
        """Return all steps out of some states, grouped by state.

        Args:
            rows: the states.
            found_by: each state's line in the sleep table (0: nothing sleeps); None if no step may be skipped.

        Raises ``RowOverflowError`` if the rows need a wider layout first.
        """
        tables, model = self.tables, self.model
        if not tables.is_arranged:
            tables.arrange(0)
        model.sync()
        self._update_sleep_sets()
        ordinary = self._steps_from(rows, tables.ordinary, found_by)
        model.barrier()
        others = self._timeouts_beside(rows, ordinary) if tables.late else []
        if tables.others:
            others.append(self._steps_from(rows, tables.others))
        steps = ordinary
        if any(others):
            steps = Steps.merged(
                [ordinary, *(evolve(one, sources=np.full(len(one), NOWHERE)) for one in others)]
            )
        for observer in tables.observer_tables:
            observer.see(steps.rows, steps.moves)
        model.barrier()
        steps.changed, steps.skipped = ~equal(steps.rows, rows.take(steps.at, 0)), ordinary.skipped
        return steps

    def changes_protocol(self, rows: Rows, steps: Steps) -> Mask:
        """Return which of some ``steps`` out of ``rows`` change more than observers."""
        if not self.tables.observers:
            changed: Mask = steps.changed
            return changed
        others = ~self.model.layout.bits_of(self.tables.observers)
        return ~equal(steps.rows & others, rows.take(steps.at, 0) & others)

    def are_ends(self, rows: Rows, steps: Steps) -> Mask:
        """Return in which states none of their ``steps`` makes progress, as ``is_progress`` defines it."""
        is_end = np.ones(len(rows), np.bool_) if steps.skipped is None else ~steps.skipped.busy
        is_fault = self.model.moves.items["is_fault"][steps.moves]
        is_end[steps.at.compress(self.changes_protocol(rows, steps) & ~is_fault)] = False
        return is_end

    # Late timeouts.

    def _timeouts_beside(self, rows: Rows, ordinary: Steps) -> list[Steps]:
        """Return the late timeouts that are due in some states, and the premature ones.

        A step that changes the state or writes a variable delays all late timeouts, unless a crash interrupts it or the
        state is in a livelock.
        """
        is_quiet = np.ones(len(rows), np.bool_) if ordinary.skipped is None else ~ordinary.skipped.busy
        is_quiet[ordinary.at[self._is_progress(rows, ordinary)]] = False
        if self.tables.cells:
            # Writes that change nothing are self-loops, which the final search for livelocks would miss.
            is_idle = ~is_quiet
            is_idle[ordinary.at[self.changes(rows, ordinary)]] = False
            self.livelocks.learn(rows[is_idle])
        late = self._late(rows, is_quiet)
        if not self.tables.premature or is_quiet.all():
            return [late]
        premature = self._steps_from(rows[~is_quiet], self.tables.premature)
        return [late, evolve(premature, at=np.flatnonzero(~is_quiet).take(premature.at))]

    def _late(self, rows: Rows, is_quiet: Mask) -> Steps:
        """Return the late timeouts that are due, in quiescent states and in livelocks.

        A timeout waits for awaited nodes that are about to time out themselves. If all effective timeouts wait for each
        other, all are due.
        """
        livelocks = np.full(len(rows), NOWHERE)
        if self.looks_ahead and not is_quiet.all():
            self.livelocks.look_ahead(rows[~is_quiet])
        if len(self.livelocks):
            livelocks[~is_quiet] = self.livelocks.of(rows[~is_quiet])
        at = np.flatnonzero(is_quiet | (livelocks >= 0))
        steps = self.timeouts(rows[at], self.tables.late)
        if not len(steps):
            return steps
        changing = steps.only(steps.changed)
        acting, is_anybody_first = self.who_expires(changing, self.lasts(rows[at], changing), len(at))
        in_livelock = np.flatnonzero(livelocks[at] >= 0)
        if len(in_livelock):
            acting[in_livelock] = self.livelocks.acting[livelocks[at[in_livelock]]]
            is_anybody_first[in_livelock] = self.livelocks.is_anybody_first[livelocks[at[in_livelock]]]
            livelock_of = livelocks[at].take(steps.at)
            steps = steps.only((livelock_of < 0) | ~self.livelocks.hears(steps, livelock_of))
        due = steps.only(~self.waits(steps, acting) | ~is_anybody_first.take(steps.at))
        return Steps(at.take(due.at), due.rows, due.moves, due.sources)
