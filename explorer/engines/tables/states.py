"""State storage: the visited states of a search, numbered in order of discovery."""

from typing import Literal, NamedTuple, Protocol

import numpy as np

from everyway.explorer.control.memory import MemoryBudget

from .arrays import NONE, GrowingArray, RowSet
from .kernel import Array, Mask, Numbers, Rows
from .layout import LayoutChange

Column = Literal["rows", "parents", "found_by", "onward"]
"""The data stored for each state: its row; its parent, and the source of the step from there; and, with late timeouts,
``onward``: one successor that is reached by an ordinary step, or by a timeout that holds another."""


class Successors(NamedTuple):
    """The targets of some steps, as columns, in the order in which the reference explorer finds them."""

    rows: Rows
    parents: Numbers
    found_by: Numbers
    is_onward: Mask
    """Whether each successor is stored as the ``onward`` of its parent."""

    def only(self, places: Numbers) -> Successors:
        """Return the successors at the given positions."""
        return Successors(*(column.take(places, 0) for column in self))


class Store(Protocol):
    """The interface of state storage. ``explorer/engines/large`` implements it on disk and over MPI."""

    @property
    def count(self) -> int:
        """The number of states that have a number."""

    @property
    def gathered(self) -> int:
        """An upper bound on the states that the next ``flush`` will add."""

    @property
    def flush_size(self) -> int:
        """The number of rows to buffer before a ``flush`` is worthwhile."""

    @property
    def nbytes(self) -> int:
        """Allocated memory, in bytes."""

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return one column for the given states."""

    def find(self, rows: Rows) -> Numbers:
        """Return the state number of each row; ``NONE`` for unknown states."""

    def add(self, successors: Successors) -> None:
        """Add the successors that are new. They have numbers after the next ``flush`` at the latest.

        Raises ``MemoryError``, without changing anything, if they do not fit.
        """

    def flush(self, *, are_new: bool = False) -> None:
        """Deduplicate the buffered rows, unless ``are_new``, and number the new states."""

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Set the ``onward`` column of the given states."""

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout. Raises ``MemoryError`` like ``add``."""


class MemoryStore:
    """A ``Store`` in memory.

    Args:
        words: the number of integers in a row.
        memory: the memory allowance of the process.
        has_onward: whether to store the ``onward`` column.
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
        """The number of states."""
        return self._rows.count

    @property
    def nbytes(self) -> int:
        """Allocated memory, in bytes."""
        return self._rows.slots.nbytes + sum(column.nbytes for column in self._columns.values())

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return one column for the given states."""
        return self._columns[column].read(at)

    def find(self, rows: Rows) -> Numbers:
        """Return the state number of each row."""
        return self._rows.find(rows)

    def add(self, successors: Successors) -> None:
        """Add and number the new states."""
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
        """Do nothing: this store has no buffer."""

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Set the ``onward`` column of the given states."""
        self._columns["onward"].write(numbers, onward)

    def set_parents(self, numbers: Numbers, parents: Numbers) -> None:
        """Replace the parents of the given states."""
        self._columns["parents"].write(numbers, parents)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout."""
        self._rows.make_room(0, self._memory, rewritten.new.words)
        self._rows.rewrite(rewritten)
