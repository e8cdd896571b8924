"""One rank's share of the states: those whose hashes are its own.

States get the numbers that they would get in one process. The ranks expand stretches of states that follow each other,
so what the first finds comes before what the second does, and so on. An owner adds what it is sent in that order, and
tells each finder which were new; the finders count them.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Sequence

import numpy as np

from everyway.explorer.memory import MemoryBudget
from everyway.explorer.tables import kernel
from everyway.explorer.tables.arrays import NONE
from everyway.explorer.tables.kernel import Array, Numbers, Rows
from everyway.explorer.tables.layout import LayoutChange, RowLayout
from everyway.explorer.tables.states import Column, Successors

from .disk import Disk
from .ranks import Ranks
from .store import LargeStore, SortedColumn

DENSE = 64
"""Where one state in so many is wanted, going through all of them is quicker than looking for each."""


class Shard(LargeStore):
    """The states of one rank. ``spread``, ``flush``, ``fetch``, ``look_up`` and ``rewrite`` are called by all at once.

    What it inherits goes by the positions of states in this share. Only ``onward`` is not kept by the owner of a state,
    but dealt out by its number, as it is not known who owns a number.

    Args:
        ranks: all that take part.
        layout: that of the rows.
        memory, has_onward, disk: as for ``LargeStore``.
    """

    def __init__(
        self, ranks: Ranks, layout: RowLayout, memory: MemoryBudget, *, has_onward: bool, disk: Disk | None
    ) -> None:
        super().__init__(layout.words, memory, has_onward=has_onward, disk=disk)
        self._ranks, self.layout, self._hashes = ranks, layout, _hashes(layout)
        self.total = 0
        """How many states have a number, on all ranks."""
        self.numbers = SortedColumn(self._column)
        self._arrays.append(self.numbers.lows)
        self._spread: list[int] = []
        """How many successors this rank has sent each time since the last ``flush``."""

    def by_owner(self, rows: Rows) -> list[Numbers]:
        """Return for each rank the positions of the rows that it owns."""
        return kernel.by_owner(rows, self._hashes, self._ranks.count)

    def spread(self, successors: Successors, room: float) -> bool:
        """Give successors to their owners, unless those of all ranks are more than ``room``; return whether so."""
        groups = self.by_owner(successors.rows)
        counts = self._ranks.exchange(
            [(len(places), len(successors.rows), self.gathered) for places in groups]
        )
        mine, found, gathered = np.sum(counts, 0).tolist()
        if found > room:
            return False
        # Shares are nearly equal. If they grew in different rounds, all ranks would wait for each in turn.
        even = (self.total + gathered + found) // self._ranks.count
        self.make_room(max(mine, even + 4 * math.isqrt(even) - self.count - self.gathered))
        if self._has_onward:
            self._onward.make_room(1 + (found + gathered) // self._ranks.count, self._memory)
        for some, places in self._ranks.exchange(
            [(successors.only(places), places.astype(np.int32)) for places in groups]
        ):
            self._gather(some, places)
        self._spread.append(len(successors.rows))
        return True

    def _file(self) -> None:
        ranks = self._ranks
        for turn, count in enumerate(self._spread):
            fresh = ranks.exchange([places for *_, places in self._gathered[self._of_turn(turn)]])
            is_new = np.zeros(count, np.int8)
            for places in fresh:
                is_new[places] = 1
            counted, new = np.cumsum(is_new, dtype=np.int32), sum(map(len, fresh))
            for among_new, more in ranks.exchange([(counted.take(places), new) for places in fresh]):
                self.numbers.add(np.add(among_new, self.total - 1, dtype=np.int64))
                self.total += more
        super()._file()
        self._spread = []

    def _of_turn(self, turn: int) -> slice:
        """Return which of the blocks that were gathered came with one ``spread``, one from each rank."""
        return slice(turn * self._ranks.count, (turn + 1) * self._ranks.count)

    def _file_ways(self) -> None:
        among = self._ranks.count
        self._extend_onward(-(-self.total // among))
        for turn in range(len(self._spread)):
            before, after = map(np.concatenate, zip(*self._ways[self._of_turn(turn)], strict=True))
            after = self.numbers.read(after)
            for way in self._ranks.exchange(
                [(before[at] // among, after[at]) for at in round_robin(before, among)]
            ):
                self.note_onward(*way)

    def look_up(self, rows: Rows) -> Numbers:
        """Return the numbers of some states, from their owners; ``NONE`` for unknown ones."""
        groups = self.by_owner(rows)
        asked = self._ranks.exchange([rows.take(places, 0) for places in groups])
        found = self.find(np.concatenate(asked))
        is_known = found != NONE
        found[is_known] = self.numbers.read(found[is_known])
        answers = np.split(found, np.cumsum([len(some) for some in asked[:-1]]))
        return merged(groups, self._ranks.exchange(answers))[0]

    def owned(self, some: slice) -> slice:
        """Return the positions in this share of its states among some."""
        return slice(*self.numbers.below(np.array([some.start, some.stop])).tolist())

    def fetch(self, wanted: Sequence[Numbers | slice], *columns: Column) -> list[Array]:
        """Return what is kept of the states that this rank wants, given those that each does."""
        parcels = [
            [places, *(self.read(column, mine) for column in columns)]
            for places, mine in map(self._among, wanted)
        ]
        places, *came = zip(*self._ranks.exchange(parcels), strict=True)
        return merged(places, *came)

    def _among(self, numbers: Numbers | slice) -> tuple[Numbers, Numbers | slice]:
        """Return which of some states are this rank's: their positions among these, and in this share."""
        if isinstance(numbers, slice):
            return self.numbers.read(owned := self.owned(numbers)) - numbers.start, owned
        if not len(numbers):
            return numbers, numbers
        first, end = int(numbers.min()), int(numbers.max()) + 1
        if end - first < DENSE * len(numbers):
            owned, positions = self.owned(slice(first, end)), np.full(end - first, NONE)
            positions[self.numbers.read(owned) - first] = np.arange(owned.start, owned.stop)
            mine = positions.take(numbers - first)
            places = np.flatnonzero(mine != NONE)
        else:
            mine = self.numbers.below(numbers)
            places = np.flatnonzero(mine < self.count)
            places = places[self.numbers.read(mine[places]) == numbers[places]]
        return places, mine.take(places)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout, if there is room on all ranks."""
        self.make_room(0, rewritten.new.words)
        self._ranks.meet()
        self._rows.rewrite(rewritten)
        self.layout, self._hashes = rewritten.new, _hashes(rewritten.new)


def round_robin(numbers: Numbers, among: int) -> list[Numbers]:
    """Return for each of so many ranks the positions of the numbers that it gets if they are dealt out in turn."""
    ranks = (numbers % among).astype(np.uint16)
    return np.split(np.argsort(ranks, kind="stable"), np.cumsum(np.bincount(ranks, minlength=among))[:-1])


def merged(places: Sequence[Numbers], *columns: Sequence[Array]) -> list[Array]:
    """Return whole columns, given from each rank some positions and what the columns have there."""
    found = [np.empty((sum(map(len, places)), *parts[0].shape[1:]), parts[0].dtype) for parts in columns]
    for whole, parts in zip(found, columns, strict=True):
        for at, part in zip(places, parts, strict=True):
            for line, values in zip(np.atleast_2d(whole.T), np.atleast_2d(part.T), strict=True):
                line[at] = values  # word by word, as NumPy takes many times as long for rows
    return found


def _hashes(layout: RowLayout) -> Numbers:
    """Return a hash for each value of each byte of a row; that of the row is all of these, combined by XOR.

    Each bit of each part has a hash of its own, wherever it lies (Zobrist, "A new hashing method with application for
    game playing", 1970). So no state changes hands when the layout changes.
    """
    of_bits = np.zeros((layout.words, 64), np.int64)
    for part in range(len(layout.word)):
        word, shift, mask = layout.place(part)
        noise = hashlib.shake_128(b"%d" % part).digest(8 * mask.bit_length())
        of_bits[word, shift : shift + mask.bit_length()] = np.frombuffer(noise, "<i8")
    is_set = np.arange(256)[:, None] >> np.arange(8) & 1
    return np.ascontiguousarray(np.bitwise_xor.reduce(of_bits.reshape(-1, 1, 8) * is_set, 2))
