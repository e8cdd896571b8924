"""Arrays and sets of rows in temporary files, with delayed duplicate detection.

Breadth-first search does not need to know at once which states are new. Successors are buffered in memory. When a level
ends or the buffer is full, all earlier states are read once, sequentially, and removed from the buffer (Stern & Dill,
"Using magnetic disk instead of main memory in the Murφ verifier", CAV 1998). Nothing on disk is sorted or stored twice.
"""

import mmap
import os
import shutil
import tempfile
import weakref
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np

from everyway.explorer.control.memory import DiskFullError, MemoryBudget
from everyway.explorer.engines.tables.arrays import NONE, GrowingArray, RowSet, slices
from everyway.explorer.engines.tables.kernel import Array, Numbers, Rows
from everyway.explorer.engines.tables.layout import LayoutChange
from everyway.support.address_space import raise_if_out_of_memory
from everyway.support.errors import UsageError

MIN_FREE_BYTES = 16 << 20
"""Bytes that a search leaves free on a disk."""
WINDOW_BYTES = 4 << 20
"""Size of the region of a file that is accessed at once; its pages count towards the process's memory."""


class Disk:
    """A folder for the states of a search.

    Args:
        folder: the folder; it is created if necessary.
        checkpoints: the checkpoint folder. If it is on the same disk, space is left for the final checkpoint.
        among: the number of processes that may store states on this disk.

    Raises ``UsageError`` if files cannot be created there.
    """

    def __init__(self, folder: Path, checkpoints: Path | None = None, among: int = 1) -> None:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            tempfile.TemporaryFile(dir=folder).close()
        except OSError as error:
            raise UsageError(f"cannot keep states in {folder}: {error.strerror}.") from error
        self.folder, self._taken = folder, 0
        is_shared = checkpoints and checkpoints.exists() and checkpoints.stat().st_dev == folder.stat().st_dev
        self._copies = 2 * among if is_shared else 0  # a checkpoint is less than twice the size of the states

    def reserve(self, file: int, size: int) -> None:
        """Extend a file to ``size`` bytes and allocate its blocks: a mapped write to a full disk would kill the
        process.

        Raises ``DiskFullError`` if the space is not available.
        """
        try:
            more = size - os.fstat(file).st_size
            if shutil.disk_usage(self.folder).free - more < MIN_FREE_BYTES + self._copies * (
                self._taken + more
            ):
                raise DiskFullError
            if hasattr(os, "posix_fallocate"):
                os.posix_fallocate(file, 0, size)
            else:
                os.ftruncate(file, size)
        except OSError as error:
            raise DiskFullError from error
        self._taken += more


class FileArray(GrowingArray):
    """A ``GrowingArray`` in a file on ``disk``. It has no views: use ``read`` and ``write``.

    Only the part that is being accessed is mapped. A lasting mapping would count as resident memory where ``madvise``
    cannot release it, and in any case against ``ulimit -v``. The operating system caches the file while it has memory.
    """

    def __init__(self, disk: Disk, dtype: Any, width: int = 0) -> None:
        super().__init__(dtype, width)
        self._disk, self._dtype, self._elements = disk, np.dtype(dtype), 0
        self._file = tempfile.TemporaryFile(dir=disk.folder)  # noqa: SIM115 - open as long as the array is
        weakref.finalize(self, self._file.close)
        del self._room  # so that an inherited method fails, rather than ignoring the file

    @property
    def nbytes(self) -> int:
        """Allocated memory: none."""
        return 0

    @property
    def _capacity(self) -> int:
        return self._elements

    @property
    def _item_shape(self) -> tuple[int, ...]:
        return (self.width,) if self.width else ()

    @property
    def _item_bytes(self) -> int:
        return int(self._dtype.itemsize) * max(1, self.width)

    def read(self, at: Numbers | slice) -> Array:
        """Return a copy of some items."""
        if isinstance(at, slice):
            return self._mapped(*at.indices(self.count)[:2]).copy()
        found = np.empty((len(at), *self._item_shape), self._dtype)
        for places, first, end in self._by_window(at):
            found[places] = self._mapped(first, end).take(at[places] - first, 0)
        return found

    def write(self, at: Numbers | slice, items: Any) -> None:
        """Replace some items."""
        if isinstance(at, slice):
            self._mapped(*at.indices(self.count)[:2])[:] = items
            return
        for places, first, end in self._by_window(at):
            self._mapped(first, end)[at[places] - first] = items[places]

    def _by_window(self, at: Numbers) -> Iterator[tuple[Numbers | slice, int, int]]:
        """Group the positions in ``at`` by the window of the file that they access, with its range of items."""
        if not len(at):
            return
        first, last = int(at.min()), int(at.max())
        if first < 0 or last >= self.count:
            raise IndexError(f"items {first} to {last} of {self.count}")
        size = max(1, WINDOW_BYTES // self._item_bytes)
        if last - first < size:
            yield slice(None), first, last + 1
            return
        order = np.argsort(at // size, kind="stable")
        for places in np.split(order, 1 + np.flatnonzero(np.diff(at[order] // size))):
            yield places, int(at[places].min()), int(at[places].max()) + 1

    def _mapped(self, first: int, end: int) -> Array:
        """Return a view of a range of items in the file. It is unmapped when the last reference to it is dropped."""
        if first >= end:
            return np.empty((0, *self._item_shape), self._dtype)
        start = first * self._item_bytes
        offset = start - start % mmap.ALLOCATIONGRANULARITY
        try:
            window = mmap.mmap(self._file.fileno(), end * self._item_bytes - offset, offset=offset)
        except OSError as error:
            raise_if_out_of_memory(error)
            raise
        return np.frombuffer(window, self._dtype, offset=start - offset).reshape(-1, *self._item_shape)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        self._disk.reserve(self._file.fileno(), size * self._dtype.itemsize)
        self._elements = size


class FileRowSet:
    """A ``RowSet`` on disk. Added rows stay in a buffer until ``look_up``."""

    def __init__(self, disk: Disk, words: int) -> None:
        self.column, self._gathered = FileArray(disk, np.int64, words), RowSet(words)

    @property
    def nbytes(self) -> int:
        """Memory of the buffer, in bytes."""
        return self._gathered.nbytes

    def make_room(self, more: int, memory: MemoryBudget, words: int = 0) -> None:
        """Reserve space for ``more`` rows, assuming that all are new, and for widening all rows to ``words``."""
        self._gathered.make_room(more, memory, words)
        self.column.make_room(self._gathered.count + more, width=words)

    def add(self, rows: Rows) -> tuple[Numbers, Numbers]:
        """Buffer some rows; return their numbers within the buffer, and the positions of those new to it."""
        return self._gathered.add(rows)

    def look_up(self, *, are_new: bool) -> Numbers:
        """Move the new rows from the buffer to the disk; return the numbers of all buffered rows."""
        gathered, self._gathered = self._gathered, RowSet(self.column.width)
        numbers = np.full(gathered.count, NONE) if are_new else self._numbers_of(gathered)
        for some in slices(gathered.count):
            fresh = some.start + np.flatnonzero(numbers[some] == NONE)
            numbers[fresh] = self.column.count + np.arange(len(fresh))
            self.column.add(gathered.column.read(fresh))
        return numbers

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row; ``NONE`` for unknown ones. It scans the file, however few the rows."""
        wanted = RowSet(self.column.width)
        which = wanted.add(rows)[0]
        return self._numbers_of(wanted).take(which)

    def _numbers_of(self, wanted: RowSet) -> Numbers:
        numbers, missing = np.full(wanted.count, NONE), wanted.count
        for some in reversed(list(slices(self.column.count))):
            if not missing:
                break
            which = wanted.find(self.column.read(some))
            met = np.flatnonzero(which != NONE)
            numbers[which.take(met)] = some.start + met
            missing -= len(met)
        return numbers

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Convert all rows to another layout."""
        self.column.rewrite(rewritten)
        self._gathered.rewrite(rewritten)
