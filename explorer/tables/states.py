"""The states of a search, numbered in the order in which they were found; and the arrays and sets that hold them."""

from __future__ import annotations

from typing import Literal, NamedTuple, Protocol

import numpy as np

from everyway.explorer.memory import MemoryBudget

from .arrays import (
    NONE,
    GrowingArray,
    RowSet,
)
from .kernel import Array, Mask, Numbers, Rows
from .layout import LayoutChange

Column = Literal["rows", "parents", "found_by", "onward"]
"""What is kept of a state: its row; the state and the source of steps that first led to it; and, where there are late
timeouts, a state that follows without timeouts, faults and repairs."""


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
    def flush_size(self) -> int:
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

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout. Raises ``MemoryError`` as ``add`` does."""


class MemoryStore:
    """A ``Store`` in memory.

    Args:
        words: how many integers a row has.
        memory: how much the process may take.
        has_onward: whether that column is kept.
    """

    gathered = flush_size = 0

    def __init__(self, words: int, memory: MemoryBudget, *, has_onward: bool) -> None:
        self._rows, self._memory = RowSet(words), memory
        self._columns = {
            "rows": self._rows.column,
            "parents": GrowingArray(np.int32),
            "found_by": GrowingArray(np.uint16),
        }
        if has_onward:
            self._columns["onward"] = GrowingArray(np.int32)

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

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout."""
        self._rows.make_room(0, self._memory, rewritten.new.words)
        self._rows.rewrite(rewritten)
