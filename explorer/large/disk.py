"""Arrays and sets of rows in files, which are gone when the process ends.

Breadth-first search is in no hurry to know which states are new. So what steps lead to is gathered in memory, and when
a level is done or there is no more room, all earlier states are read once, in order, and struck from it (Stern & Dill,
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

from everyway.explorer.memory import DiskFullError, MemoryBudget
from everyway.explorer.tables.arrays import NONE, GrowingArray, RowSet, slices
from everyway.explorer.tables.kernel import Array, Numbers, Rows
from everyway.explorer.tables.layout import LayoutChange
from everyway.language.errors import UsageError

MIN_FREE_BYTES = 16 << 20
"""Bytes that a search leaves free on a disk."""
WINDOW_BYTES = 4 << 20
"""So many bytes of a file are looked at at once: they count as memory meanwhile."""


class Disk:
    """A folder for the states of a search.

    Args:
        folder: the folder; it is made if there is none.
        checkpoints: where the search is kept. If that is on the same disk, room is left for the last checkpoint.
        among: how many processes may have their states on this disk.

    Raises ``UsageError`` if no files can be made there.
    """

    def __init__(self, folder: Path, checkpoints: Path | None = None, among: int = 1) -> None:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            tempfile.TemporaryFile(dir=folder).close()
        except OSError as error:
            raise UsageError(f"cannot keep states in {folder}: {error.strerror}.") from error
        self.folder, self._taken = folder, 0
        is_shared = checkpoints and checkpoints.exists() and checkpoints.stat().st_dev == folder.stat().st_dev
        self._copies = 2 * among if is_shared else 0  # a checkpoint takes less than twice what the states do

    def reserve(self, file: int, size: int) -> None:
        """Make a file so large, with room for all of it: a write without room would end the process.

        Raises ``DiskFullError`` if there is none.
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
    """An array that grows in a file on a disk; the other arguments are those of ``GrowingArray``."""

    def __init__(self, disk: Disk, dtype: Any, width: int = 0) -> None:
        super().__init__(dtype, width)
        self._disk, self._room = disk, self._room[:0]
        self._file = tempfile.TemporaryFile(dir=disk.folder)  # noqa: SIM115 - open as long as the array is
        self._map: mmap.mmap | None = None
        weakref.finalize(self, self._file.close)

    @property
    def nbytes(self) -> int:
        """The memory that it takes, which is none."""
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
        """Return the positions of some numbers in groups whose items lie close together."""
        size = max(1, WINDOW_BYTES // (self._room.itemsize * max(1, self.width)))
        if not len(at) or at.max() - at.min() < size:
            return [slice(None)]
        order = np.argsort(at // size, kind="stable")
        return np.split(order, 1 + np.flatnonzero(np.diff(at[order] // size)))

    def _release(self) -> None:
        """Take no memory for what was looked at; the system keeps it as long as it has room."""
        if self._map is not None and hasattr(self._map, "madvise"):
            self._map.madvise(mmap.MADV_DONTNEED)

    def _resize(self, size: int, memory: MemoryBudget | None) -> None:
        self._disk.reserve(self._file.fileno(), size * self._room.itemsize)
        self._map = mmap.mmap(self._file.fileno(), size * self._room.itemsize)
        self._room = np.frombuffer(self._map, self._room.dtype)


class FileRowSet:
    """The same as ``RowSet`` on a disk, but rows are only gathered when they are added, until ``look_up``."""

    def __init__(self, disk: Disk, words: int) -> None:
        self.column, self._gathered = FileArray(disk, np.int64, words), RowSet(words)

    @property
    def nbytes(self) -> int:
        """The memory that they take, in bytes."""
        return self._gathered.nbytes

    def make_room(self, more: int, memory: MemoryBudget, words: int = 0) -> None:
        """See that there is room for this many rows more, and for all to get wider, even if all are new."""
        self._gathered.make_room(more, memory, words)
        self.column.make_room(self._gathered.count + more, width=words)

    def add(self, rows: Rows) -> tuple[Numbers, Numbers]:
        """Gather some rows; return their numbers among those gathered, and the positions of the first of each."""
        return self._gathered.add(rows)

    def look_up(self, *, are_new: bool) -> Numbers:
        """Add what was gathered and is new; return the numbers of all that was gathered."""
        gathered, self._gathered = self._gathered, RowSet(self.column.width)
        numbers = np.full(gathered.count, NONE) if are_new else self._numbers_of(gathered)
        for some in slices(gathered.count):
            fresh = some.start + np.flatnonzero(numbers[some] == NONE)
            numbers[fresh] = self.column.count + np.arange(len(fresh))
            self.column.add(gathered.column.read(fresh))
        return numbers

    def find(self, rows: Rows) -> Numbers:
        """Return the number of each row; ``NONE`` for unknown ones. It takes as long for few as for many."""
        wanted = RowSet(self.column.width)
        which = wanted.add(rows)[0]
        return self._numbers_of(wanted).take(which)

    def _numbers_of(self, wanted: RowSet) -> Numbers:
        numbers, lacking = np.full(wanted.count, NONE), wanted.count
        for some in reversed(list(slices(self.column.count))):
            if not lacking:
                break
            which = wanted.find(self.column.read(some))
            met = np.flatnonzero(which != NONE)
            numbers[which.take(met)] = some.start + met
            lacking -= len(met)
        return numbers

    def rewrite(self, rewritten: LayoutChange) -> None:
        """Replace all rows by the same in another layout."""
        self.column.rewrite(rewritten)
        self._gathered.rewrite(rewritten)
