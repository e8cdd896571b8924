"""Expanding states: all steps out of a block of them at once, in the order of the reference semantics."""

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
"""The source of repairs, faults and late timeouts; and the round of a state that is in none."""


class Expander(TimeoutFinder):
    """Finds the steps out of states.

    Args:
        tables: the tables of the protocol.
        looks_ahead: whether to find out of each state whether it is in a round. A search that finds all states does so
            at its end.
    """

    def __init__(self, tables: ProtocolTables, *, looks_ahead: bool = False) -> None:
        super().__init__(tables)
        self.looks_ahead = looks_ahead
        self.livelocks = LivelockTable(self)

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
        self._update_sleep_sets()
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
            observing.see(steps.rows, steps.moves)
        model.barrier()
        steps.changed, steps.skipped = ~equal(steps.rows, rows.take(steps.at, 0)), ordinary.skipped
        return steps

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
            steps = steps.only((in_round < 0) | ~self.livelocks.hears(steps, in_round))
        due = steps.only(~self.waits(steps, acting) | ~is_anybody_first.take(steps.at))
        return Steps(at.take(due.at), due.rows, due.moves, due.sources)
