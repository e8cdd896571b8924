"""A ``Store`` for breadth-first searches of any size: numbers have 64 bits, and states get them in batches."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np

from everyway.explorer.memory import MemoryBudget, release_freed_memory
from everyway.explorer.tables.arrays import NONE, GrowingArray, RowSet, slices
from everyway.explorer.tables.kernel import Array, Numbers, Rows
from everyway.explorer.tables.layout import LayoutChange
from everyway.explorer.tables.states import Column, Successors

from .disk import Disk, FileArray, FileRowSet

ROW_OVERHEAD_BYTES = 48
"""Bytes that a row takes at most beside itself until it is looked up."""
BLOCK_RESERVE_BYTES = 16 << 20
"""Bytes left for the work on a block of states."""
MIN_BATCH, MAX_BATCH = 1 << 14, 1 << 27
"""Number of rows that are gathered before the disk is read: as many as fit, within these bounds."""
MEMORY_BATCH = 100_000
"""The same without a disk, where it only saves processes some meetings."""
LOW_BITS = 8


class SortedColumn:
    """A column of numbers from -1 on, none less than the one before, in one byte each.

    Of each number the lowest bits are stored, and for each value of the others where it begins (Elias, "Efficient
    storage and retrieval by content and address of static files", JACM 21(2), 1974).

    Args:
        column: makes an empty array, given its type.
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
        """Return some of them."""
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
        """Return for each of some numbers from 0 on how many are less."""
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
    """The states of a breadth-first search, on a disk if one is given. The rest is as for ``MemoryStore``."""

    def __init__(self, words: int, memory: MemoryBudget, *, has_onward: bool, disk: Disk | None) -> None:
        self._memory, self._has_onward = memory, has_onward
        self._column: Callable[[Any], GrowingArray] = partial(FileArray, disk) if disk else GrowingArray
        self._rows = FileRowSet(disk, words) if disk else RowSet(words)
        self._parents, self._found_by = SortedColumn(self._column), self._column(np.uint16)
        self._onward = self._column(np.int64)
        self._arrays = [self._parents.lows, self._found_by, *[self._onward] * has_onward]
        self._gathered: list[list[Array]] = []
        """The columns beside the rows that were gathered, block by block."""
        self._ways: list[tuple[Numbers, Numbers]] = []
        """States, and which of the rows that were added is ``onward`` of each."""
        self.gathered = self._waiting_bytes = 0

    @property
    def count(self) -> int:
        """How many states have a number."""
        return self._found_by.count

    @property
    def flush_size(self) -> int:
        """How many rows are worth gathering before they are looked up: on a disk, as many as there is memory for."""
        if isinstance(self._rows, RowSet):
            return min(MEMORY_BATCH, self.count // 8)
        room = self._memory.left + self._rows.nbytes + self._waiting_bytes - BLOCK_RESERVE_BYTES
        return min(max(room // (8 * self._rows.column.width + ROW_OVERHEAD_BYTES), MIN_BATCH), MAX_BATCH)

    @property
    def nbytes(self) -> int:
        """The memory that it takes, in bytes."""
        return self._rows.nbytes + self._waiting_bytes + sum(array.nbytes for array in self._arrays)

    def read(self, column: Column, at: Numbers | slice) -> Array:
        """Return what is kept of some states."""
        if column == "parents":
            return self._parents.read(at)
        return {"rows": self._rows.column, "found_by": self._found_by, "onward": self._onward}[column].read(
            at
        )

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row's state."""
        return self._rows.find(rows)

    def make_room(self, more: int, words: int = 0) -> None:
        """See that so many rows can be added and flushed, and that all can get wider; else raise ``MemoryError``."""
        self._rows.make_room(more, self._memory, words)
        for array in self._arrays:
            array.make_room(self.gathered + more, self._memory)

    def add(self, successors: Successors) -> None:
        """Gather what some steps lead to."""
        self.make_room(len(successors.rows))
        self._gather(successors)

    def _gather(self, successors: Successors, *others: Array) -> None:
        rows, parents, found_by, is_onward = successors
        which, first = self._rows.add(rows)
        self._gathered.append([column.take(first) for column in (parents, found_by, *others)])
        self._ways.append((parents.compress(is_onward), which.compress(is_onward)))
        self.gathered += max(len(first), len(self._ways[-1][0]))
        self._waiting_bytes += sum(column.nbytes for column in (*self._gathered[-1], *self._ways[-1]))

    def flush(self, *, are_new: bool = False) -> None:
        """Look up what was gathered, unless it is known to be new, and number the new states."""
        is_large = self.gathered > MIN_BATCH and isinstance(self._rows, FileRowSet) and not are_new
        if isinstance(self._rows, FileRowSet):
            self._keep_new(self._rows.look_up(are_new=are_new))
        self._file()
        self._gathered, self._ways, self.gathered, self._waiting_bytes = [], [], 0, 0
        if is_large:
            release_freed_memory()

    def _keep_new(self, numbers: Numbers) -> None:
        """Strike the states that were known from those gathered, given the numbers of all."""
        first = 0
        for columns, (_, after) in zip(self._gathered, self._ways, strict=True):
            is_new = numbers[first : first + len(columns[0])] >= self.count
            columns[:] = [column.compress(is_new) for column in columns]
            after[:] = numbers.take(after)
            first += len(is_new)

    def _file(self) -> None:
        """Add the columns of the states that are new."""
        for parents, found_by, *_ in self._gathered:
            self._parents.add(parents)
            self._found_by.add(found_by)
        if self._has_onward:
            self._file_ways()

    def _file_ways(self) -> None:
        self._extend_onward(self.count)
        for before, after in self._ways:
            self.note_onward(before, after)

    def _extend_onward(self, count: int) -> None:
        for some in slices(count, first=self._onward.count):
            self._onward.add(np.full(some.stop - some.start, NONE))

    def note_onward(self, numbers: Numbers, onward: Numbers) -> None:
        """Write ``onward`` of some states."""
        self._onward.write(numbers, onward)

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout."""
        self.make_room(0, rewritten.new.words)
        self._rows.rewrite(rewritten)
