"""Sets of rows that remember their order: the states of a search, by their numbers."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from . import kernel

FULLEST = 0.6
"""How full a hash table may get; beyond it, chains of taken slots become long."""
MOST_ROWS = np.iinfo(np.int32).max
"""Numbers of rows are kept in 32 bits."""
AT_ONCE = 1 << 16
"""Number of rows that are written anew at once."""


def equal(rows: Any, others: Any) -> Any:
    """Return which rows are equal, one by one; a comparison along the rows would take many times as long."""
    found = rows[:, 0] == others[:, 0]
    for word in range(1, rows.shape[1]):
        found &= rows[:, word] == others[:, word]
    return found


class Growing:
    """An array that grows as it is filled.

    Args:
        dtype: what it has.
        width: how many values an item has; 0 if it is one value.
    """

    def __init__(self, dtype: Any, width: int = 0) -> None:
        self._room = np.zeros((1 << 8, width) if width else 1 << 8, dtype)
        self.count = 0

    @property
    def items(self) -> Any:
        """What it was filled with."""
        return self._room[: self.count]

    def growth(self, more: int) -> int:
        """Return how much memory it would take to add this many items, in bytes; 0 if there is room."""
        return self._size(more) * self._room[:1].nbytes - self.nbytes

    def make_room(self, more: int) -> None:
        """See that there is room for this many items more."""
        size = self._size(more), *self._room.shape[1:]
        if size[0] > len(self._room):
            try:
                self._room.resize(size)  # the system gives a large array more pages, and need not copy it
            except ValueError:  # somebody still looks at it
                self._room = np.concatenate(
                    [self._room, np.zeros((size[0] - len(self._room), *size[1:]), self._room.dtype)]
                )

    def _size(self, more: int) -> int:
        """Return how many items there must be room for to add some."""
        count, size = self.count + more, len(self._room)
        return size if count <= size else max(count, size * 5 // 4)

    def fill(self, items: Any) -> None:
        """Take over the memory of an array that is full."""
        self._room, self.count = items, len(items)

    def add(self, items: Any) -> None:
        """Append some items."""
        self.make_room(len(items))
        self._room[self.count : self.count + len(items)] = items
        self.count += len(items)

    def release(self) -> None:
        """Say that it is not needed for a while; in memory it stays where it is."""

    @property
    def nbytes(self) -> int:
        """The memory that it takes, in bytes."""
        return int(self._room.nbytes)


class RowSet:
    """Rows of integers, numbered in the order in which they were added.

    The hash table holds numbers, so each row is stored once. ``kernel.c`` looks rows up, and adds them.

    Args:
        words: how many integers a row has.
    """

    def __init__(self, words: int) -> None:
        self.words = words
        self._rows = Growing(np.int64, words)
        self._slots = np.zeros(1 << 9, np.int32)
        """The number of the row in each slot, and 1; 0 if it is free."""

    @classmethod
    def of(cls, rows: Any) -> RowSet:
        """Return the set of some rows that are all different; it takes over their memory."""
        found = cls(rows.shape[1])
        found._rows.fill(np.ascontiguousarray(rows))
        found._fill_slots(found._slots_for(found.count))
        return found

    @property
    def count(self) -> int:
        """How many rows there are."""
        return self._rows.count

    @property
    def rows(self) -> Any:
        """All rows."""
        return self._rows.items

    @property
    def nbytes(self) -> int:
        """The memory that they take, in bytes."""
        return int(self._rows.nbytes + self._slots.nbytes)

    def growth(self, more: int) -> int:
        """Return how much memory it would take to add this many rows, in bytes; 0 if there is room."""
        slots = self._slots_for(self.count + more)
        return self._rows.growth(more) + (slots * self._slots.itemsize if slots > len(self._slots) else 0)

    def add(self, rows: Any) -> Any:
        """Add those rows that are new; return their positions among the given ones."""
        self.make_room(len(rows))
        added = kernel.add(self, rows)
        self._rows.count += len(added)
        return added

    def find(self, rows: Any) -> Any:
        """Return the number of each row's state; -1 for those that are not there."""
        return kernel.find(self, rows)

    def rewrite(self, rewritten: Callable[[Any], Any]) -> None:
        """Replace all rows by the same in another layout, given the function that writes rows in it."""
        old, self.words = self._rows, rewritten(self.rows[:0]).shape[1]
        if self.words != old.items.shape[1]:
            self._rows = Growing(np.int64, self.words)
            self._rows.make_room(old.count)
        self._rows.count = old.count
        for first in range(0, self.count, AT_ONCE):  # all at once would take several times the memory
            self.rows[first : first + AT_ONCE] = rewritten(old.items[first : first + AT_ONCE])
        self._fill_slots(len(self._slots))

    def make_room(self, more: int) -> None:
        """See that there is room for this many rows more.

        Raises ``MemoryError`` if there cannot be.
        """
        if self.count + more > MOST_ROWS:
            raise MemoryError
        self._rows.make_room(more)
        size = self._slots_for(self.count + more)
        if size > len(self._slots):
            self._fill_slots(size)

    def _slots_for(self, count: int) -> int:
        """Return how many slots there must be for so many rows."""
        size = len(self._slots)
        while count > FULLEST * size:
            size *= 2
        return size

    def _fill_slots(self, size: int) -> None:
        self._slots = np.zeros(size, np.int32)
        kernel.fill(self)
