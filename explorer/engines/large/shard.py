"""One rank's shard of the states: those whose hash maps to that rank.

States get the numbers that they would get in a single process. The ranks expand consecutive slices of states, so the
successors from rank 0 precede those from rank 1, and so on. An owner adds the rows that it receives in that order and
reports to each sender which were new; the senders then count them.
"""

import hashlib
import math
from collections.abc import Sequence

import numpy as np

from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.engines.tables import kernel
from everyway.explorer.engines.tables.arrays import NONE
from everyway.explorer.engines.tables.kernel import Array, Numbers, Rows
from everyway.explorer.engines.tables.layout import LayoutChange, RowLayout
from everyway.explorer.engines.tables.states import Column, Successors

from .disk import Disk
from .ranks import Ranks
from .store import LargeStore, SortedColumn

DENSE = 64
"""If at least one in this many states is wanted, a scan is faster than searching for each."""


class Shard(LargeStore):
    """The states of one rank. All ranks call ``spread``, ``flush``, ``fetch``, ``look_up`` and ``rewrite`` together.

    Inherited methods address states by their position in this shard. ``onward`` is distributed round-robin by state
    number instead of by owner, because a number does not reveal its owner.

    Args:
        ranks: the ranks of the search.
        layout: the row layout.
        memory, has_onward, disk: as for ``LargeStore``.
    """

    def __init__(
        self, ranks: Ranks, layout: RowLayout, memory: MemoryBudget, *, has_onward: bool, disk: Disk | None
    ) -> None:
        super().__init__(layout.words, memory, has_onward=has_onward, disk=disk)
        self._ranks, self.layout, self._hashes = ranks, layout, _hashes(layout)
        self.total = 0
        """The number of numbered states on all ranks."""
        self.numbers = SortedColumn(self._column)
        self._arrays.append(self.numbers.lows)
        self._spread: list[int] = []
        """The number of successors that this rank sent in each ``spread`` since the last ``flush``."""

    def by_owner(self, rows: Rows) -> list[Numbers]:
        """Return for each rank the positions of the rows that it owns."""
        return kernel.by_owner(rows, self._hashes, self._ranks.count)

    def spread(self, successors: Successors, room: float) -> bool:
        """Send successors to their owners, unless all ranks together have more than ``room``; return whether they were
        sent."""
        groups = self.by_owner(successors.rows)
        counts = self._ranks.exchange(
            [(len(places), len(successors.rows), self.gathered) for places in groups]
        )
        mine, found, gathered = np.sum(counts, 0).tolist()
        if found > room:
            return False
        # Shards are nearly equal in size. Grow them in the same batch, or all ranks wait for each in turn.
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

    def _append_columns(self) -> None:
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
        super()._append_columns()
        self._spread = []

    def _of_turn(self, turn: int) -> slice:
        """Return the buffered blocks that one ``spread`` delivered, one from each rank."""
        return slice(turn * self._ranks.count, (turn + 1) * self._ranks.count)

    def _append_onward(self) -> None:
        among = self._ranks.count
        self._extend_onward(-(-self.total // among))
        for turn in range(len(self._spread)):
            before, after = map(np.concatenate, zip(*self._onward_pairs[self._of_turn(turn)], strict=True))
            after = self.numbers.read(after)
            for pairs in self._ranks.exchange(
                [(before[at] // among, after[at]) for at in round_robin(before, among)]
            ):
                self.note_onward(*pairs)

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
        """Return the positions in this shard of its states within a range of state numbers."""
        return slice(*self.numbers.below(np.array([some.start, some.stop])).tolist())

    def fetch(self, wanted: Sequence[Numbers | slice], *columns: Column) -> list[Array]:
        """Return some columns of the states that this rank wants; ``wanted`` lists the wishes of all ranks."""
        parcels = [
            [places, *(self.read(column, mine) for column in columns)]
            for places, mine in map(self._among, wanted)
        ]
        places, *received = zip(*self._ranks.exchange(parcels), strict=True)
        return merged(places, *received)

    def _among(self, numbers: Numbers | slice) -> tuple[Numbers, Numbers | slice]:
        """Return which of some states this rank owns: their positions in ``numbers``, and in this shard."""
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
        """Convert all rows to another layout, if they fit on all ranks."""
        self.make_room(0, rewritten.new.words)
        self._ranks.meet()
        self._rows.rewrite(rewritten)
        self.layout, self._hashes = rewritten.new, _hashes(rewritten.new)


def round_robin(numbers: Numbers, among: int) -> list[Numbers]:
    """Assign numbers to ranks modulo ``among``; return the positions of each rank's numbers."""
    ranks = (numbers % among).astype(np.uint16)
    return np.split(np.argsort(ranks, kind="stable"), np.cumsum(np.bincount(ranks, minlength=among))[:-1])


def merged(places: Sequence[Numbers], *columns: Sequence[Array]) -> list[Array]:
    """Assemble whole columns from each rank's positions and the values at those positions."""
    found = [np.empty((sum(map(len, places)), *parts[0].shape[1:]), parts[0].dtype) for parts in columns]
    for whole, parts in zip(found, columns, strict=True):
        for at, part in zip(places, parts, strict=True):
            for line, values in zip(np.atleast_2d(whole.T), np.atleast_2d(part.T), strict=True):
                line[at] = values  # word by word: NumPy is many times slower on whole rows
    return found


def _hashes(layout: RowLayout) -> Numbers:
    """Return a hash for each value of each byte of a row; the row's hash is the XOR of these.

    Each bit of each part has its own hash, independent of its position (Zobrist, "A new hashing method with application
    for game playing", 1970). So a state keeps its owner when the layout changes.
    """
    of_bits = np.zeros((layout.words, 64), np.int64)
    for part in range(len(layout.word)):
        word, shift, mask = layout.place(part)
        noise = hashlib.shake_128(b"%d" % part).digest(8 * mask.bit_length())
        of_bits[word, shift : shift + mask.bit_length()] = np.frombuffer(noise, "<i8")
    is_set = np.arange(256)[:, None] >> np.arange(8) & 1
    return np.ascontiguousarray(np.bitwise_xor.reduce(of_bits.reshape(-1, 1, 8) * is_set, 2))
