"""The table engine: arrays."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np

from everyway.explorer.memory import MemoryBudget, release_freed_memory

from . import kernel
from .kernel import Array, Mask, Numbers, Rows
from .layout import LayoutChange

MAX_LOAD_FACTOR = 0.7
"""How full a hash table may get; beyond it, chains of taken slots become long."""
MAX_ROWS = 2**31 - 1
"""In memory, numbers of rows have 32 bits."""
SLICE_SIZE = 1 << 16
"""Number of states read or written at once where all are gone through."""
MAX_COPIED_BYTES = 32 << 20
"""An array of so many bytes may be copied to grow, so it is there twice; glibc gives larger ones more pages."""
NONE = -1
"""The number of no state."""


def equal(rows: Rows, others: Rows) -> Mask:
    """Return which rows are equal, one by one; a comparison along the rows would take many times as long."""
    found: Mask = rows[:, 0] == others[:, 0]
    for word in range(1, rows.shape[1]):
        found &= rows[:, word] == others[:, word]
    return found


def slices(count: int, size: int = SLICE_SIZE, first: int = 0) -> Iterator[slice]:
    """Yield the numbers below a count, some at a time."""
    return (slice(start, min(start + size, count)) for start in range(first, count, size))


class GrowingArray:
    """An array that grows as it is filled.

    Args:
        dtype: the type of its values.
        width: how many values an item has; 0 if it is one value.
    """

    def __init__(self, dtype: Any, width: int = 0) -> None:
        self._room: Array = np.zeros(1 << 8, dtype)
        self.count, self.width = 0, width

    @property
    def items(self) -> Array:
        """What it was filled with; whoever keeps this view makes it grow by copying."""
        if self.width:
            return self._room[: self.count * self.width].reshape(-1, self.width)
        return self._room[: self.count]

    @property
    def nbytes(self) -> int:
        """The memory that it takes, in bytes."""
        return self._room.nbytes

    def read(self, at: Numbers | slice) -> Array:
        """Return a copy of some items."""
        return self.items[at].copy() if isinstance(at, slice) else self.items.take(at, 0)

    def write(self, at: Numbers | slice, items: Any) -> None:
        """Replace some items."""
        self.items[at] = items

    def add(self, items: Any) -> None:
        """Append some items."""
        self.make_room(len(items))
        self.count += len(items)
        self.write(slice(self.count - len(items), None), items)

    def make_room(self, more: int, memory: MemoryBudget | None = None, width: int = 0) -> None:
        """See that there is room for this many items more, and for all to get wider.

        Raises ``MemoryError`` if that is not allowed.
        """
        needed, size = (self.count + more) * max(1, width, self.width), len(self._room)
        if needed > size:
            self._resize(max(needed, size + max(size >> 5, min(size, SLICE_SIZE))), memory)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        if memory is not None:
            memory.claim(size * self._room.itemsize - (self.nbytes if self.nbytes > MAX_COPIED_BYTES else 0))
        try:
            self._room.resize(size)
        except ValueError:  # somebody still looks at it
            self._room = np.concatenate([self._room, np.zeros(size, self._room.dtype)])

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout: in place, from the end, as they may get wider."""
        old, new = self.width, rewritten.new.words
        self.make_room(0, width=new)
        for some in reversed(list(slices(self.count))):
            self.width = old
            rows = rewritten(self.read(some))
            self.width = new
            self.write(some, rows)
        self.width = new


class RowSet:
    """Rows of integers, numbered in the order in which they were added.

    The hash table holds numbers, so each row is stored once.

    Args:
        words: how many integers a row has.
    """

    def __init__(self, words: int) -> None:
        self.column = GrowingArray(np.int64, words)
        self.slots = np.zeros(1 << 9, np.uint32)

    @property
    def count(self) -> int:
        """How many rows there are."""
        return self.column.count

    @property
    def words(self) -> int:
        """How many integers a row has."""
        return self.column.width

    @property
    def rows(self) -> Rows:
        """All rows."""
        return self.column.items

    @property
    def nbytes(self) -> int:
        """The memory that they take, in bytes."""
        return self.column.nbytes + self.slots.nbytes

    def add(self, rows: Rows) -> tuple[Numbers, Numbers]:
        """Add those rows that are new; return the number of each row, and the positions of the new ones."""
        self.make_room(len(rows))
        numbers, fresh = kernel.add(self, rows)
        self.column.count += len(fresh)
        return numbers, fresh

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row; ``NONE`` for those that are not there."""
        return kernel.find(self, rows)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout."""
        self.column.rewrite(rewritten)
        self._fill_slots(len(self.slots))

    def make_room(self, more: int, memory: MemoryBudget | None = None, words: int = 0) -> None:
        """See that there is room for this many rows more, and for all to get wider; else raise ``MemoryError``."""
        count, size = self.count + more, len(self.slots)
        if count > MAX_ROWS:
            raise MemoryError
        self.column.make_room(more, memory, words)
        while count > MAX_LOAD_FACTOR * size:
            size *= 2
        if size > len(self.slots):
            if memory is not None:
                memory.claim(size * self.slots.itemsize - self.slots.nbytes)
            self._fill_slots(size)

    def _fill_slots(self, size: int) -> None:
        self.slots = np.zeros(size, np.uint32)  # the old ones are freed before these are touched
        if size > 16 * SLICE_SIZE:
            release_freed_memory()
        kernel.fill(self)


def distinct(rows: Rows) -> tuple[Numbers, Numbers]:
    """Return for each row which of the distinct ones it is, and where each of these comes first."""
    return RowSet(rows.shape[1]).add(rows)
