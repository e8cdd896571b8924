"""The rounds of a protocol on tables: where late timeouts fire although something still happens (see ``Round``)."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
from attrs import evolve

from everyway.language.components import components_of
from everyway.language.rounds import MAX_LOOKAHEAD_WORLDS, is_sign_of_life

from .arrays import NONE, RowSet, slices
from .kernel import Mask, Numbers, Rows
from .states import Store
from .steps import Steps
from .symmetry import Symmetry
from .timeouts import TimeoutFinder, as_matrix

BLOCK_SIZE = 1 << 13
"""Number of states expanded at once."""
MAX_PROBE_STEPS = 100
"""Number of steps in which most systems come to an end when they are left to themselves."""


class LivelockTable:
    """The rounds that were found so far, but for those in which nothing happens.

    What observers remember plays no part, so it is blank in these rows.

    Args:
        expander: finds the steps out of states.
    """

    def __init__(self, expander: TimeoutFinder) -> None:
        self._expander, self._tables, self._model = expander, expander.tables, expander.tables.model
        self._states = self._model.row_set()
        self._passed = self._model.row_set()
        """States from which ``look_ahead`` found a way to an end."""
        self._round_of = np.zeros(0, np.int64)
        """The round that each is in; -1 for none."""
        self._fingerprints, self._fingerprinted = RowSet(1), (0, 0)
        """With symmetry, those of all states in rounds; and how many rounds and parts there were then."""
        nodes = len(self._tables.names)
        self.heard = np.zeros((0, nodes, nodes), np.bool_)
        """For each round which node takes messages of which other."""
        self.written = np.zeros((0, nodes, len(self._tables.cells)), np.bool_)
        """For each round which node writes which cell of a variable."""
        self.acting = np.zeros((0, nodes), np.bool_)
        """For each round whose timeouts hold others back."""
        self.is_too_large = False
        """Whether there is a round of so many states that the plain semantics would not find it."""
        self.is_anybody_first = np.zeros(0, np.bool_)
        """For each round whether one of these waits for no other."""

    def __len__(self) -> int:
        return len(self.heard)

    @property
    def rows(self) -> Rows:
        """All states that were looked at."""
        return self._states.rows

    @property
    def members(self) -> Rows:
        """Those of them that are in rounds."""
        return self.rows.compress(self._round_of != NONE, 0)

    def of(self, rows: Rows) -> Numbers:
        """Return the number of the round that each state is in; -1 for none that is known."""
        if not len(self):
            return np.full(len(rows), NONE)
        rows = self._blank(rows)
        if self._tables.symmetry is not None:
            self._learn_renamed(rows, self._tables.symmetry)
        return np.append(self._round_of, NONE)[self._states.find(rows)]

    def _learn_renamed(self, rows: Rows, symmetry: Symmetry) -> None:
        """Find the rounds of states that stand for those of a known round: each may be in a copy with other names."""
        theirs = symmetry.fingerprints(rows)
        if self._fingerprinted != (now := (len(self), len(self._model.parts))):
            self._fingerprints = RowSet(1)
            self._fingerprints.add(symmetry.fingerprints(self.members))
            self._fingerprinted = now
        self.learn(rows[self._fingerprints.find(theirs) != NONE])

    def _blank(self, rows: Rows) -> Rows:
        return rows & ~self._model.layout.bits_of(self._tables.observers)

    def look_ahead(self, rows: Rows) -> None:
        """See whether some states are in rounds, where not all that can happen is explored anyway.

        From most there is a way to where nothing more happens, so they are in none.
        """
        rows = self._blank(rows)
        if self._passed.count > MAX_LOOKAHEAD_WORLDS:
            self._passed = self._model.row_set()
        rows = rows[(self._passed.find(rows) < 0) & (self._states.find(rows) < 0)]
        way, origins = [rows], [np.arange(len(rows))]
        while len(way[-1]) and len(way) <= MAX_PROBE_STEPS:
            steps = self._expander.own_steps(way[-1])
            last = np.full(len(way[-1]), NONE)
            last[steps.at] = np.arange(len(steps))
            after, whose = steps.rows.take(last[last >= 0], 0), origins[-1][last >= 0]
            is_new = (self._passed.find(after) < 0) & (self._states.find(after) < 0)
            way.append(after[is_new])
            origins.append(whose[is_new])
        is_lost = np.zeros(len(rows), np.bool_)
        is_lost[origins[-1]] = True
        for passed, whose in zip(way, origins, strict=True):
            self._passed.add(passed[~is_lost[whose]])
        if is_lost.any():
            self.learn(rows[is_lost], most=MAX_LOOKAHEAD_WORLDS)

    def knows(self, rows: Rows) -> Mask:
        """Return of which states it is known whether they are in a round."""
        return self._states.find(self._blank(rows)) >= 0

    def learn(self, rows: Rows, *, most: float = math.inf) -> bool:
        """Find the rounds that lie ahead of some states; return whether a late timeout is due in one that is new.

        Args:
            rows: the states.
            most: how many states to look at; there may be no end of them where not all were explored.

        Raises ``OutgrownError`` if rows must be written anew.
        """
        self._model.sync()  # after that has been done, too, nothing else would
        rows = self._blank(rows)
        ahead = RowSet(rows.shape[1])
        ahead.add(rows[self._states.find(rows) < 0])
        edges, done = [], 0
        while done < min(ahead.count, most):
            numbers = np.arange(done, int(min(done + BLOCK_SIZE, ahead.count, most)))
            self._tables.time_limit.check()
            steps = self._expander.own_steps(ahead.rows[numbers])
            edges.append((numbers[steps.at], ahead.add(steps.rows)[0], steps.moves))
            done = numbers[-1] + 1
        if not done:
            return False
        before, after, moves = (np.concatenate(column) for column in zip(*edges, strict=True))
        group = components_of(ahead.count, before, after)
        # What lies outside is known already, and no state of a round leads there.
        goes_on = np.bincount(group[before], minlength=group.max() + 1) > 0
        goes_on[group[before[group[before] != group[after]]]] = False
        found = np.flatnonzero(goes_on)
        number = np.full(len(goes_on), NONE)
        number[found] = np.arange(len(self), len(self) + len(found))
        inside = number[group[before]] >= 0
        signs = self._signs(number[group[before[inside]]] - len(self), moves[inside], len(found))
        members = np.flatnonzero(number[group] >= 0)
        is_due = self._add(ahead.rows[members], number[group[members]], *signs)
        self.is_too_large |= bool((np.bincount(group[members]) > MAX_LOOKAHEAD_WORLDS).any())
        _, fresh = self._states.add(ahead.rows[:done])
        self._round_of = np.append(self._round_of, number[group[fresh]])
        return is_due

    def learn_again(self, rows: Rows) -> None:
        """Find the rounds among the ``rows`` of another table."""
        if len(rows):
            self.learn(rows, most=int(np.count_nonzero(~self.knows(rows))))

    def hears(self, steps: Steps, livelocks: Numbers) -> Mask:
        """Return which timeouts are of nodes that hear from those that they await, given the round of each."""
        awaits, everyone = self._model.moves.items["awaits"][steps.moves], len(self._tables.names)
        listened = as_matrix([listened for _, listened, _ in self._tables.awaited], everyone)[awaits]
        found: Mask = (listened & self.heard[livelocks, steps.sources]).any(axis=1)
        if self._tables.cells:
            touched = as_matrix([touched for _, _, touched in self._tables.awaited], len(self._tables.cells))
            writers: Any = (self.written[livelocks] & touched[awaits, None]).any(axis=2)
            writers[np.arange(len(steps)), steps.sources] = False  # a node does not wait for itself
            found |= (listened & writers).any(axis=1)
        return found

    def _signs(self, rounds: Numbers, moves: Numbers, count: int) -> tuple[Mask, Mask]:
        """Return for each round which node takes messages of which other, and which writes which cell, given the moves
        made in each."""
        model, nodes = self._model, len(self._tables.names)
        heard = np.zeros((count, nodes, nodes), np.bool_)
        written = np.zeros((count, nodes, len(self._tables.cells)), np.bool_)
        position, layout = self._tables.system.roster.position, self._tables.system.roster.layout
        for one, move in set(zip(rounds.tolist(), moves.tolist(), strict=True)):
            action = model.actions[move]
            is_changed = any(part < nodes and was != now for part, was, now in model.move_list[move].changes)
            if is_sign_of_life(action, is_changed=is_changed):
                heard[one, position[action.node], position[action.envelope.sender]] = True
            for entry in action.writes:
                written[one, position[action.node], layout.place_of(entry)] = True
        return heard, written

    def _add(self, rows: Rows, rounds: Numbers, heard: Mask, written: Mask) -> bool:
        """Add rounds, given their states; return whether a timeout is due in one."""
        first, count, nodes = len(self), len(heard), len(self._tables.names)
        self.heard, self.written = (
            np.concatenate([self.heard, heard]),
            np.concatenate([self.written, written]),
        )
        # All arrays grow now, so that they stay in step if ``OutgrownError`` interrupts what follows.
        self.acting = np.concatenate([self.acting, np.zeros((count, nodes), np.bool_)])
        self.is_anybody_first = np.append(self.is_anybody_first, np.zeros(count, np.bool_))
        changing, is_lasting = [], []
        is_due = False  # also if it changes nothing, for it is counted
        for start in range(0, len(rows), BLOCK_SIZE):
            block, mine = rows[start : start + BLOCK_SIZE], rounds[start : start + BLOCK_SIZE]
            steps = self._expander.timeouts(block, self._tables.late)
            steps = steps.only(~self.hears(steps, mine[steps.at]))
            is_due |= len(steps) > 0
            steps = steps.only(steps.changed)
            is_lasting.append(self._expander.lasts(block, steps))
            changing.append(evolve(steps, at=mine[steps.at] - first))
        if changing:
            self.acting[first:], self.is_anybody_first[first:] = self._expander.who_expires(
                changing[0].joined(changing), np.concatenate(is_lasting), count
            )
        return is_due


def on_cycles(store: Store) -> Numbers:
    """Return one state of each cycle that ``onward`` leads into; there is one in every round.

    It is the one with the greatest number. So ways are only followed while they stay below where they began, which most
    leave by their first step. Each is shortened as it is followed, until that state leads to itself.
    """
    found = [np.zeros(0, np.int64)]
    for some in slices(store.count):
        origins, reached = np.arange(some.start, some.stop), store.read("onward", some)
        while len(origins):
            found.append(origins[reached == origins])
            goes_back = (reached != NONE) & (reached < origins)
            origins, before = origins[goes_back], reached[goes_back]
            reached = store.read("onward", before)
            store.note_onward(origins, reached)
            origins, reached = origins[reached != before], reached[reached != before]
    return np.concatenate(found)
