"""Growing arrays, and hash sets of integer rows."""

import sys
from array import array
from collections.abc import Iterator
from typing import Any

import numpy as np

from everyway.explorer.control.memory import MemoryBudget, release_freed_memory

from . import kernel
from .kernel import Array, Mask, Numbers, Rows
from .layout import LayoutChange

MAX_LOAD_FACTOR = 0.7
"""Maximum load of a hash table; above it, probe sequences become long."""
MIN_SLOTS = 1 << 9
MAX_ROWS = 2**31 - 1
"""Row numbers in memory have 32 bits."""
SLICE_SIZE = 1 << 16
"""Number of states read or written at once in a pass over all states."""
MAX_COPIED_BYTES = 32 << 20
"""An array up to this size may be copied when it grows, and then exists twice. glibc extends larger ones in place."""
NONE = -1
"""Stands for "no state" in arrays of state numbers."""


def equal(rows: Rows, others: Rows) -> Mask:
    """Compare two arrays of rows pairwise. This is much faster than NumPy's ``all(axis=1)``."""
    found: Mask = rows[:, 0] == others[:, 0]
    for word in range(1, rows.shape[1]):
        found &= rows[:, word] == others[:, word]
    return found


def slices(count: int, size: int = SLICE_SIZE, first: int = 0) -> Iterator[slice]:
    """Yield consecutive slices of at most ``size`` items that cover ``range(first, count)``."""
    return (slice(start, min(start + size, count)) for start in range(first, count, size))


class GrowingArray:
    """A NumPy array that can be appended to.

    Args:
        dtype: the element type.
        width: the number of elements per item; 0 for scalar items.
    """

    def __init__(self, dtype: Any, width: int = 0) -> None:
        self._room: Array = np.zeros(1 << 8, dtype)
        self.count, self.width = 0, width
        self._address = 0
        self._unshared = object()
        """Has the reference count that ``_room`` has while there is no view of it."""

    @property
    def address(self) -> int:
        """The address of the items, for the kernel. It is valid until the array grows."""
        self._address = self._address or kernel.address_of(self._room)
        return self._address

    @property
    def items(self) -> Array:
        """A view of the items. While a view is alive, the array can only grow by copying."""
        if self.width:
            return self._room[: self.count * self.width].reshape(-1, self.width)
        return self._room[: self.count]

    @property
    def nbytes(self) -> int:
        """Allocated memory, in bytes."""
        return self._room.nbytes

    @property
    def _capacity(self) -> int:
        """The number of elements for which there is room."""
        return len(self._room)

    def item(self, at: int) -> int:
        """Return one item of an array of integers; faster than indexing ``items``."""
        return self._room.item(at)  # type: ignore[no-any-return]

    def set_item(self, at: int, value: int) -> None:
        """Replace one item of an array of integers."""
        self._room[at] = value

    def read(self, at: Numbers | slice) -> Array:
        """Return a copy of some items."""
        return self.items[at].copy() if isinstance(at, slice) else self.items.take(at, 0)

    def write(self, at: Numbers | slice, items: Any) -> None:
        """Replace some items."""
        self.items[at] = items

    def add(self, items: Any) -> None:
        """Append some items."""
        if more := len(items):
            self.make_room(more)
            self.count += more
            self.write(slice(self.count - more, None), items)

    def add_uninitialized(self, more: int) -> Array:
        """Append ``more`` items in memory, and return a view through which the caller must set them."""
        first = self.count
        self.make_room(more)
        self.count += more
        return self.items[first:]

    def make_room(self, more: int, memory: MemoryBudget | None = None, width: int = 0) -> None:
        """Reserve space for ``more`` items, and for widening all items to ``width``.

        Raises ``MemoryError`` if that exceeds the memory allowance.
        """
        needed, size = (self.count + more) * max(1, width, self.width), self._capacity
        if needed > size:
            self._address = 0
            self._resize(max(needed, size + max(size >> 5, min(size, SLICE_SIZE))), memory)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        if memory is not None:
            memory.claim(size * self._room.itemsize - (self.nbytes if self.nbytes > MAX_COPIED_BYTES else 0))
        # NumPy's own check takes the attribute for a second reference.
        if sys.getrefcount(self._room) == sys.getrefcount(self._unshared):
            self._room.resize(size, refcheck=False)
        else:  # a view of the array is still alive
            self._room = np.concatenate([self._room, np.zeros(size, self._room.dtype)])

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout in place. It starts at the end, because rows may become wider."""
        old, new = self.width, rewritten.new.words
        self.make_room(0, width=new)
        for some in reversed(list(slices(self.count))):
            self.width = old
            rows = rewritten(self.read(some))
            self.width = new
            self.write(some, rows)
        self.width = new


class RowSet:
    """A set of integer rows, numbered in insertion order.

    The hash table holds only row numbers, so each row is stored once.

    Args:
        words: the number of integers in a row.
    """

    slots: Array
    _slots_address: int

    def __init__(self, words: int) -> None:
        self.column = GrowingArray(np.int64, words)
        self._fill_slots(MIN_SLOTS)

    @property
    def count(self) -> int:
        """The number of rows."""
        return self.column.count

    @property
    def words(self) -> int:
        """The number of integers in a row."""
        return self.column.width

    @property
    def rows(self) -> Rows:
        """All rows."""
        return self.column.items

    def as_struct(self) -> array[int]:
        """Return the kernel's ``RowSet``, which is valid until this set changes."""
        column = self.column
        return kernel.struct(
            column.address, self._slots_address, len(self.slots) - 1, column.width, column.count
        )

    @property
    def nbytes(self) -> int:
        """Allocated memory, in bytes."""
        return self.column.nbytes + self.slots.nbytes

    def add(self, rows: Rows) -> tuple[Numbers, Numbers]:
        """Add rows; return the number of each row, and the positions of those that were new."""
        self.make_room(len(rows))
        numbers, fresh = kernel.add(self.as_struct(), rows)
        self.column.count += len(fresh)
        return numbers, fresh

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row; ``NONE`` for rows that are not in the set."""
        return kernel.find(self.as_struct(), rows)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout."""
        self.column.rewrite(rewritten)
        if self.count:
            self._fill_slots(len(self.slots))

    def make_room(self, more: int, memory: MemoryBudget | None = None, words: int = 0) -> None:
        """Reserve space for ``more`` rows, and for widening all rows to ``words``. May raise ``MemoryError``."""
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
        slots = np.zeros(size, np.uint32)  # the old table is freed before the new pages are touched
        self.slots, self._slots_address = slots, kernel.address_of(slots)
        if size > 16 * SLICE_SIZE:
            release_freed_memory()
        if self.count:
            kernel.fill(self.as_struct())


def distinct(rows: Rows) -> tuple[Numbers, Numbers]:
    """Deduplicate rows: return each row's index among the distinct rows, and where each of these first occurs."""
    return RowSet(rows.shape[1]).add(rows)
