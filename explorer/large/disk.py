"""Arrays and sets of rows in temporary files, with delayed duplicate detection.

Breadth-first search does not need to know at once which states are new. Successors are buffered in memory. When a level
ends or the buffer is full, all earlier states are read once, sequentially, and removed from the buffer (Stern & Dill,
"Using magnetic disk instead of main memory in the Murφ verifier", CAV 1998). Nothing on disk is sorted or stored twice.
"""

from __future__ import annotations

import mmap
import os
import shutil
import tempfile
import weakref
from pathlib import Path
from typing import Any

import numpy as np

from everyway.explorer.control.memory import DiskFullError, MemoryBudget
from everyway.explorer.tables.arrays import NONE, GrowingArray, RowSet, slices
from everyway.explorer.tables.kernel import Array, Numbers, Rows
from everyway.explorer.tables.layout import LayoutChange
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
    """A ``GrowingArray`` in a memory-mapped file on ``disk``."""

    def __init__(self, disk: Disk, dtype: Any, width: int = 0) -> None:
        super().__init__(dtype, width)
        self._disk, self._room = disk, self._room[:0]
        self._file = tempfile.TemporaryFile(dir=disk.folder)  # noqa: SIM115 - open as long as the array is
        self._map: mmap.mmap | None = None
        weakref.finalize(self, self._file.close)

    @property
    def nbytes(self) -> int:
        """Allocated memory: none."""
        return 0

    def read(self, at: Numbers | slice) -> Array:
        """Return a copy of some items."""
        if isinstance(at, slice):
            found = super().read(at)
            self._release()
            return found
        found = np.empty((len(at), *self.items.shape[1:]), self._room.dtype)
        for places in self._by_window(at):
            found[places] = super().read(at[places])
            self._release()
        return found

    def write(self, at: Numbers | slice, items: Any) -> None:
        """Replace some items."""
        if isinstance(at, slice):
            super().write(at, items)
            self._release()
            return
        for places in self._by_window(at):
            super().write(at[places], items[places])
            self._release()

    def _by_window(self, at: Numbers) -> list[Any]:
        """Group the positions in ``at`` by the window of the file that they access."""
        size = max(1, WINDOW_BYTES // (self._room.itemsize * max(1, self.width)))
        if not len(at) or at.max() - at.min() < size:
            return [slice(None)]
        order = np.argsort(at // size, kind="stable")
        return np.split(order, 1 + np.flatnonzero(np.diff(at[order] // size)))

    def _release(self) -> None:
        """Unmap the accessed pages from the process; the operating system caches them while it has memory."""
        if self._map is not None and hasattr(self._map, "madvise"):
            self._map.madvise(mmap.MADV_DONTNEED)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        self._disk.reserve(self._file.fileno(), size * self._room.itemsize)
        self._map = mmap.mmap(self._file.fileno(), size * self._room.itemsize)
        self._room = np.frombuffer(self._map, self._room.dtype)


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
