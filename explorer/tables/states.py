"""The states of a search, numbered in the order in which they were found; and the arrays and sets that hold them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Protocol

import numpy as np

from everyway.explorer.memory import MemoryBudget, release_freed_memory

from . import kernel
from .kernel import Array, Mask, Numbers, Rows

if TYPE_CHECKING:
    from .model import Rewriting

FULLEST = 0.7
"""How full a hash table may get; beyond it, chains of taken slots become long."""
MOST_ROWS = 2**31 - 1
"""In memory, numbers of rows have 32 bits."""
AT_ONCE = 1 << 16
"""Number of states read or written at once where all are gone through."""
COPIED_UP_TO = 32 << 20
"""An array of so many bytes may be copied to grow, so it is there twice; glibc gives larger ones more pages."""
NONE = -1
"""The number of no state."""

Column = Literal["rows", "parents", "found_by", "onward"]
"""What is kept of a state: its row; the state and the source of steps that first led to it; and, where there are late
timeouts, a state that follows without timeouts, faults and repairs."""


def equal(rows: Rows, others: Rows) -> Mask:
    """Return which rows are equal, one by one; a comparison along the rows would take many times as long."""
    found: Mask = rows[:, 0] == others[:, 0]
    for word in range(1, rows.shape[1]):
        found &= rows[:, word] == others[:, word]
    return found


def stretches(count: int, size: int = AT_ONCE, first: int = 0) -> Iterator[slice]:
    """Yield the numbers below a count, some at a time."""
    return (slice(start, min(start + size, count)) for start in range(first, count, size))


class Growing:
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
            self._resize(max(needed, size + max(size >> 5, min(size, AT_ONCE))), memory)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        if memory is not None:
            memory.claim(size * self._room.itemsize - (self.nbytes if self.nbytes > COPIED_UP_TO else 0))
        try:
            self._room.resize(size)
        except ValueError:  # somebody still looks at it
            self._room = np.concatenate([self._room, np.zeros(size, self._room.dtype)])

    def rewrite(self, rewritten: Rewriting) -> None:
        """Replace all rows by the same in another layout: in place, from the end, as they may get wider."""
        old, new = self.width, rewritten.new.words
        self.make_room(0, width=new)
        for some in reversed(list(stretches(self.count))):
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
        self.column = Growing(np.int64, words)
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

    def rewrite(self, rewritten: Rewriting) -> None:
        """Replace all rows by the same in another layout."""
        self.column.rewrite(rewritten)
        self._fill_slots(len(self.slots))

    def make_room(self, more: int, memory: MemoryBudget | None = None, words: int = 0) -> None:
        """See that there is room for this many rows more, and for all to get wider; else raise ``MemoryError``."""
        count, size = self.count + more, len(self.slots)
        if count > MOST_ROWS:
            raise MemoryError
        self.column.make_room(more, memory, words)
        while count > FULLEST * size:
            size *= 2
        if size > len(self.slots):
            if memory is not None:
                memory.claim(size * self.slots.itemsize - self.slots.nbytes)
            self._fill_slots(size)

    def _fill_slots(self, size: int) -> None:
        self.slots = np.zeros(size, np.uint32)  # the old ones are freed before these are touched
        if size > 16 * AT_ONCE:
            release_freed_memory()
        kernel.fill(self)


def distinct(rows: Rows) -> tuple[Numbers, Numbers]:
    """Return for each row which of the distinct ones it is, and where each of these comes first."""
    return RowSet(rows.shape[1]).add(rows)


class Successors(NamedTuple):
    """What some steps lead to, as columns, in the order in which a plain search would find it."""

    rows: Rows
    parents: Numbers
    found_by: Numbers
    is_onward: Mask
    """Which are noted as ``onward`` of their parents."""

    def only(self, places: Numbers) -> Successors:
        """Return some of them."""
        return Successors(*(column.take(places, 0) for column in self))


class Store(Protocol):
    """Where a search keeps its states: in memory, or with ``explorer/large`` on disk and on several processes."""

    @property
    def count(self) -> int:
        """How many states have a number."""

    @property
    def gathered(self) -> int:
        """At most this many more get one at the next ``flush``."""

    @property
    def batch(self) -> int:
        """How many rows are worth gathering before they are looked up."""

    @property
    def nbytes(self) -> int:
        """The memory that it takes, in bytes."""

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return what is kept of some states."""

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row's state; ``NONE`` for those that have none."""

    def add(self, successors: Successors) -> None:
        """Take over the states that are new; they have numbers after the next ``flush`` at the latest.

        Raises ``MemoryError`` if there is no room, and nothing has changed then.
        """

    def flush(self, *, are_new: bool = False) -> None:
        """Look up what was gathered, unless it is known to be new, and number the new states."""

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Write ``onward`` of some states."""

    def rewrite(self, rewritten: Rewriting) -> None:
        """Replace all rows by the same in another layout. Raises ``MemoryError`` as ``add`` does."""


class MemoryStore:
    """A ``Store`` in memory.

    Args:
        words: how many integers a row has.
        memory: how much the process may take.
        has_onward: whether that column is kept.
    """

    gathered = batch = 0

    def __init__(self, words: int, memory: MemoryBudget, *, has_onward: bool) -> None:
        self._rows, self._memory = RowSet(words), memory
        self._columns = {
            "rows": self._rows.column,
            "parents": Growing(np.int32),
            "found_by": Growing(np.uint16),
        }
        if has_onward:
            self._columns["onward"] = Growing(np.int32)

    @property
    def count(self) -> int:
        """How many states there are."""
        return self._rows.count

    @property
    def nbytes(self) -> int:
        """The memory that they take, in bytes."""
        return self._rows.slots.nbytes + sum(column.nbytes for column in self._columns.values())

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return what is kept of some states."""
        return self._columns[column].read(at)

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row's state."""
        return self._rows.find(rows)

    def add(self, successors: Successors) -> None:
        """Number the states that are new."""
        rows, parents, found_by, is_onward = successors
        self._rows.make_room(len(rows), self._memory)
        for column in self._columns.values():
            column.make_room(len(rows), self._memory)
        numbers, fresh = self._rows.add(rows)
        self._columns["parents"].add(parents.take(fresh))
        self._columns["found_by"].add(found_by.take(fresh))
        if "onward" in self._columns:
            self._columns["onward"].add(np.full(len(fresh), NONE))
            self.note_onward(parents.compress(is_onward), numbers.compress(is_onward))

    def flush(self, *, are_new: bool = False) -> None:
        """Do nothing, as nothing is gathered."""

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Write ``onward`` of some states."""
        self._columns["onward"].write(numbers, onward)

    def rewrite(self, rewritten: Rewriting) -> None:
        """Replace all rows by the same in another layout."""
        self._rows.make_room(0, self._memory, rewritten.new.words)
        self._rows.rewrite(rewritten)
