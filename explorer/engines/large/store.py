"""A ``Store`` for breadth-first searches of any size: state numbers have 64 bits and are assigned in batches."""

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

from everyway.explorer.control.memory import MemoryBudget, release_freed_memory
from everyway.explorer.engines.tables.arrays import NONE, GrowingArray, RowSet, slices
from everyway.explorer.engines.tables.kernel import Array, Numbers, Rows
from everyway.explorer.engines.tables.layout import LayoutChange
from everyway.explorer.engines.tables.states import Column, Successors

from .disk import Disk, FileArray, FileRowSet

ROW_OVERHEAD_BYTES = 48
"""Maximum memory that a buffered row needs in addition to its own words."""
BLOCK_RESERVE_BYTES = 16 << 20
"""Memory kept free for expanding a block of states."""
MIN_BATCH, MAX_BATCH = 1 << 14, 1 << 27
"""Bounds on the number of rows buffered before the disk is scanned. In between, as many as fit into memory."""
MEMORY_BATCH = 100_000
"""The buffer size without a disk, where buffering only saves MPI exchanges."""
LOW_BITS = 8


class SortedColumn:
    """A non-decreasing column of integers from -1 up, in one byte each.

    It stores the low byte of each number, and the position where each value of the high bits begins (Elias, "Efficient
    storage and retrieval by content and address of static files", JACM 21(2), 1974).

    Args:
        column: creates an empty array of a given type.
    """

    def __init__(self, column: Callable[[Any], GrowingArray]) -> None:
        self.lows, self._begins = column(np.uint8), GrowingArray(np.int64)

    def add(self, numbers: Numbers) -> None:
        """Append some numbers."""
        if len(numbers):
            highs = np.arange(self._begins.count, (numbers[-1] >> LOW_BITS) + 1)
            self._begins.add(self.lows.count + np.searchsorted(numbers, highs << LOW_BITS))
            self.lows.add(numbers.astype(np.uint8))

    def read(self, at: Numbers | slice) -> Numbers:
        """Return the numbers at the given positions."""
        begins = self._begins.items
        if isinstance(at, slice):
            first, last = np.searchsorted(begins, [at.start, at.stop], "right")
            counts = np.diff(np.concatenate([[at.start], begins[first:last], [at.stop]]))
            numbers: Numbers = np.repeat(np.arange(first - 1, last) << LOW_BITS, counts)
        else:
            numbers = np.searchsorted(begins, at, "right") - 1 << LOW_BITS
        numbers |= self.lows.read(at)
        return numbers

    def below(self, numbers: Numbers) -> Numbers:
        """For each of some non-negative numbers, count the stored numbers that are smaller."""
        highs = (numbers >> LOW_BITS) + np.array([[0], [1]])
        bounds, is_known = np.full(highs.shape, self.lows.count), highs < self._begins.count
        bounds[is_known] = self._begins.read(highs[is_known])
        sizes = bounds[1] - bounds[0]
        whose = np.repeat(np.arange(len(numbers)), sizes)
        at = np.arange(len(whose)) + (bounds[1] - np.cumsum(sizes)).take(whose)
        is_less = self.lows.read(at) < numbers.astype(np.uint8).take(whose)
        found: Numbers = bounds[0] + np.bincount(whose[is_less], minlength=len(numbers))
        return found


class LargeStore:
    """The states of a breadth-first search, on disk if ``disk`` is given. Otherwise like ``MemoryStore``."""

    def __init__(self, words: int, memory: MemoryBudget, *, has_onward: bool, disk: Disk | None) -> None:
        self._memory, self._has_onward = memory, has_onward
        self._column: Callable[[Any], GrowingArray] = partial(FileArray, disk) if disk else GrowingArray
        self._rows = FileRowSet(disk, words) if disk else RowSet(words)
        self._parents, self._found_by = SortedColumn(self._column), self._column(np.uint16)
        self._onward = self._column(np.int64)
        self._arrays = [self._parents.lows, self._found_by, *[self._onward] * has_onward]
        self._gathered: list[list[Array]] = []
        """The other columns of the buffered rows, block by block."""
        self._onward_pairs: list[tuple[Numbers, Numbers]] = []
        """Pairs of arrays: states, and the index of each one's ``onward`` among the added rows."""
        self.gathered = self._waiting_bytes = 0

    @property
    def count(self) -> int:
        """The number of states that have a number."""
        return self._found_by.count

    @property
    def flush_size(self) -> int:
        """The number of rows to buffer before a ``flush``. With a disk, as many as fit into memory."""
        if isinstance(self._rows, RowSet):
            return min(MEMORY_BATCH, self.count // 8)
        room = self._memory.left + self._rows.nbytes + self._waiting_bytes - BLOCK_RESERVE_BYTES
        return min(max(room // (8 * self._rows.column.width + ROW_OVERHEAD_BYTES), MIN_BATCH), MAX_BATCH)

    @property
    def nbytes(self) -> int:
        """Allocated memory, in bytes."""
        return self._rows.nbytes + self._waiting_bytes + sum(array.nbytes for array in self._arrays)

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return one column for the given states."""
        if column == "parents":
            return self._parents.read(at)
        return {"rows": self._rows.column, "found_by": self._found_by, "onward": self._onward}[column].read(
            at
        )

    def find(self, rows: Rows) -> Numbers:
        """Return the state number of each row."""
        return self._rows.find(rows)

    def make_room(self, more: int, words: int = 0) -> None:
        """Reserve space to add and flush ``more`` rows, and to widen rows to ``words``. May raise ``MemoryError``."""
        self._rows.make_room(more, self._memory, words)
        for array in self._arrays:
            array.make_room(self.gathered + more, self._memory)

    def add(self, successors: Successors) -> None:
        """Buffer some successors."""
        self.make_room(len(successors.rows))
        self._gather(successors)

    def _gather(self, successors: Successors, *others: Array) -> None:
        rows, parents, found_by, is_onward = successors
        which, first = self._rows.add(rows)
        self._gathered.append([column.take(first) for column in (parents, found_by, *others)])
        self._onward_pairs.append((parents.compress(is_onward), which.compress(is_onward)))
        self.gathered += max(len(first), len(self._onward_pairs[-1][0]))
        self._waiting_bytes += sum(column.nbytes for column in (*self._gathered[-1], *self._onward_pairs[-1]))

    def flush(self, *, are_new: bool = False) -> None:
        """Deduplicate the buffered rows, unless ``are_new``, and number the new states."""
        is_large = self.gathered > MIN_BATCH and isinstance(self._rows, FileRowSet) and not are_new
        if isinstance(self._rows, FileRowSet):
            self._keep_new(self._rows.look_up(are_new=are_new))
        self._append_columns()
        self._gathered, self._onward_pairs, self.gathered, self._waiting_bytes = [], [], 0, 0
        if is_large:
            release_freed_memory()

    def _keep_new(self, numbers: Numbers) -> None:
        """Drop the known states from the buffer, given the numbers of all buffered rows."""
        first = 0
        for columns, (_, after) in zip(self._gathered, self._onward_pairs, strict=True):
            is_new = numbers[first : first + len(columns[0])] >= self.count
            columns[:] = [column.compress(is_new) for column in columns]
            after[:] = numbers.take(after)
            first += len(is_new)

    def _append_columns(self) -> None:
        """Append the columns of the new states."""
        for parents, found_by, *_ in self._gathered:
            self._parents.add(parents)
            self._found_by.add(found_by)
        if self._has_onward:
            self._append_onward()

    def _append_onward(self) -> None:
        self._extend_onward(self.count)
        for before, after in self._onward_pairs:
            self.note_onward(before, after)

    def _extend_onward(self, count: int) -> None:
        for some in slices(count, first=self._onward.count):
            self._onward.add(np.full(some.stop - some.start, NONE))

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Set the ``onward`` column of the given states."""
        self._onward.write(numbers, onward)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout."""
        self.make_room(0, rewritten.new.words)
        self._rows.rewrite(rewritten)
