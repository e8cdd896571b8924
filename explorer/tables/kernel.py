"""The loops that run for every state, ``kernel.c``, and the types of the arrays that go in and out.

They are compiled when everyway is installed (``setup.py``). It is a plain library without Python's headers, so any C
compiler will do. Every argument, and every field of a struct that is made here, has 64 bits.
"""

from __future__ import annotations

import ctypes
import zlib
from collections.abc import Sequence
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import Any, NamedTuple, Protocol, TypeAlias

import numpy as np

Array: TypeAlias = np.ndarray[Any, Any]
Rows: TypeAlias = Array
"""States, each a line of ``int64`` words; see ``Layout``."""
Numbers: TypeAlias = Array
"""Numbers or positions of states, steps, moves or values."""
Mask: TypeAlias = Array
"""A truth value for each of some states or steps."""


def _load_library(folder: Path) -> ctypes.CDLL:
    """Return the compiled kernel. Raises ``ImportError`` if there is none for this machine and this source."""
    source = folder / "kernel.c"  # a wheel may not include it
    problem = "has not been compiled"
    for suffix in EXTENSION_SUFFIXES:
        if not (path := folder / f"_kernel{suffix}").exists():
            continue
        try:
            loaded = ctypes.CDLL(str(path))
        except OSError as error:
            problem = f"was compiled to a library that cannot be loaded ({error})"
            continue
        loaded.everyway_source.restype = loaded.everyway_add.restype = ctypes.c_int64
        if not source.exists() or loaded.everyway_source() == zlib.crc32(source.read_bytes()):
            return loaded
        problem = "has changed since it was compiled"
    raise ImportError(f"{source.name} {problem}. Install everyway again; in a clone: pip install -e .")


library = _load_library(Path(__file__).parent)
_Start = ctypes.c_char * 0


def _as_int(value: Any) -> int:
    """Return a number as it is, None as a null pointer, and else the address of a contiguous array or a struct."""
    if value is None or type(value) is int:
        return value or 0
    return ctypes.addressof(_Start.from_buffer(value))


def struct(*fields: Any) -> Any:
    """Return a struct of numbers and pointers; it keeps alive what they point to."""
    made: Any = (ctypes.c_int64 * len(fields))(*map(_as_int, fields))
    made.fields = fields
    return made


def call(function: Any, *arguments: Any) -> Any:
    """Call a function of the kernel with integers, arrays and structs."""
    return function(*map(ctypes.c_int64, map(_as_int, arguments)))


# Sets of rows.


class HashedRows(Protocol):
    """What the kernel needs of a ``RowSet``."""

    slots: Array

    @property
    def rows(self) -> Rows:
        """All rows."""

    @property
    def words(self) -> int:
        """The number of words in a row."""

    @property
    def count(self) -> int:
        """The number of rows."""


def row_set_struct(held: HashedRows) -> Any:
    """Return the kernel's view of a set of rows."""
    return struct(held.rows, held.slots, len(held.slots) - 1, held.words, held.count)


def find(held: HashedRows, rows: Rows) -> Numbers:
    """Return the number of each row; -1 for those that are not there."""
    numbers = np.empty(len(rows), np.int64)
    call(library.everyway_find, row_set_struct(held), np.ascontiguousarray(rows), len(rows), numbers)
    return numbers


def add(held: HashedRows, rows: Rows) -> tuple[Numbers, Numbers]:
    """Add those rows that are new, for which there must be room; return all numbers, and the positions of these."""
    numbers, fresh = np.empty(len(rows), np.int64), np.empty(len(rows), np.int64)
    added = call(
        library.everyway_add, row_set_struct(held), np.ascontiguousarray(rows), len(rows), numbers, fresh
    )
    return numbers, fresh[:added]


def fill(held: HashedRows) -> None:
    """Put all rows into the slots, which are free."""
    call(library.everyway_fill, row_set_struct(held))


# What properties see.


class KeyField(NamedTuple):
    """What a property sees of one part of some rows."""

    rows: Rows
    words: int
    word: int
    shift: int
    mask: int
    column: int
    """The word of a key in which it goes."""
    left: int
    """Its shift there."""
    codes: Numbers
    """What is seen of each value; -1 if that is not known yet."""


def keys(sights: Sequence[KeyField], count: int, columns: int) -> tuple[Rows, list[int]]:
    """Return a key for each of so many rows, equal for those that look alike; and which sights lack a code."""
    found, lacks = np.zeros((count, columns), np.int64), np.zeros(len(sights), np.bool_)
    seen = np.array([(_as_int(sight.rows), *sight[1:-1], _as_int(sight.codes)) for sight in sights], np.int64)
    call(library.everyway_keys, seen, len(sights), found, count, columns, lacks)
    return found, lacks.nonzero()[0].tolist()


# Searches on several processes.


def by_owner(rows: Rows, hashes: Numbers, among: int) -> list[Numbers]:
    """Return for each of so many owners the positions of its rows, given a hash for each value of each byte."""
    owners, positions = np.empty(len(rows), np.uint16), np.empty(len(rows), np.int64)
    ends = np.zeros(among, np.int64)
    rows = np.ascontiguousarray(rows, "<i8")
    call(library.everyway_by_owner, rows, *rows.shape, hashes, among, owners, ends, positions)
    return np.split(positions, ends[:-1])


# Novelty search.


def count_pairs(facts: Array, counts: Array) -> Numbers:
    """Return for each state how often the rarest pair of its facts has been seen, and count its pairs.

    Args:
        facts: a line of ``int64`` hashes for each state; 0 stands for no fact.
        counts: ``uint8`` counters, indexed by hash. Their number is a power of 2.
    """
    rarest = np.empty(len(facts), np.int64)
    call(
        library.everyway_count_pairs,
        np.ascontiguousarray(facts),
        *facts.shape,
        counts,
        len(counts) - 1,
        rarest,
    )
    return rarest
