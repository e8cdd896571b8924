"""Bindings for ``kernel.c``, the loops that run for every state, and the array types that they use.

``setup.py`` compiles the kernel at installation. It is a plain shared library without Python's headers, so any C
compiler works. Every argument, and every field of a struct built here, has 64 bits.
"""

from __future__ import annotations

import ctypes
import zlib
from collections.abc import Callable, Sequence
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from struct import Struct
from typing import Any, Protocol, TypeAlias

import numpy as np

Array: TypeAlias = np.ndarray[Any, Any]
Rows: TypeAlias = Array
"""States, one row of ``int64`` words each; see ``RowLayout``."""
Numbers: TypeAlias = Array
"""Numbers or positions of states, steps, moves or values."""
Mask: TypeAlias = Array
"""One boolean for each state or step."""


def load_library(folder: Path) -> ctypes.CDLL:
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
        loaded.everyway_source.restype = ctypes.c_int64
        if not source.exists() or loaded.everyway_source() == _checksum(source):
            return loaded
        problem = "has changed since it was compiled"
    raise ImportError(f"{source.name} {problem}. Install everyway again; in a clone: pip install -e .")


def _checksum(source: Path) -> int:
    """Return the checksum of a C file and the headers beside it, as ``setup.py`` computes it."""
    return zlib.crc32(b"".join(path.read_bytes() for path in [source, *sorted(source.parent.glob("*.h"))]))


library = load_library(Path(__file__).parent)
library.everyway_add.restype = ctypes.c_int64
_view, _address = (ctypes.c_char * 0).from_buffer, ctypes.addressof
_WORD = ctypes.c_void_p if ctypes.sizeof(ctypes.c_void_p) == 8 else ctypes.c_int64
"""The type of every argument. ctypes converts an integer to a pointer faster than to any type of integer."""


def address_of(value: Any) -> int:
    """Return the address of a contiguous array, or of a struct."""
    return _address(_view(value))


def _integers(values: Sequence[Any]) -> list[int]:
    """Convert arguments: an integer stays, None becomes a null pointer, an array or struct becomes its address."""
    return [one if type(one) is int else 0 if one is None else _address(_view(one)) for one in values]


@cache
def _struct_type(fields: int) -> tuple[Any, Callable[..., bytes]]:
    """Return the type of a struct, and a function that packs its fields.

    ctypes refers to array types only weakly, and would create them again after each garbage collection.
    """
    return ctypes.c_int64 * fields, Struct(f"{fields}q").pack


def struct(*fields: Any) -> Any:
    """Return a C struct of integers and pointers. It keeps the objects that it points to alive."""
    kind, pack = _struct_type(len(fields))
    made = kind.from_buffer_copy(pack(*_integers(fields)))
    made.fields = fields
    return made


def call(function: Any, *arguments: Any) -> Any:
    """Call a function of the kernel with integers, arrays and structs."""
    if function.argtypes is None:
        function.argtypes = [_WORD] * len(arguments)
    return function(*_integers(arguments))


# Sets of rows.


class HashedRows(Protocol):
    """What the kernel needs of a ``RowSet``."""

    slots: Array

    @property
    def address(self) -> int:
        """The address of the rows."""

    @property
    def words(self) -> int:
        """The number of words in a row."""

    @property
    def count(self) -> int:
        """The number of rows."""


def row_set_struct(row_set: HashedRows) -> Any:
    """Return the kernel's view of a set of rows."""
    return struct(row_set.address, row_set.slots, len(row_set.slots) - 1, row_set.words, row_set.count)


def find(row_set: HashedRows, rows: Rows) -> Numbers:
    """Return the number of each row; -1 for rows that are not in the set."""
    numbers = np.empty(len(rows), np.int64)
    call(library.everyway_find, row_set_struct(row_set), np.ascontiguousarray(rows), len(rows), numbers)
    return numbers


def add(row_set: HashedRows, rows: Rows) -> tuple[Numbers, Numbers]:
    """Add rows to a set that has space for them; return the number of each row, and the positions of the new ones."""
    numbers, fresh = np.empty(len(rows), np.int64), np.empty(len(rows), np.int64)
    added = call(
        library.everyway_add, row_set_struct(row_set), np.ascontiguousarray(rows), len(rows), numbers, fresh
    )
    return numbers, fresh[:added]


def fill(row_set: HashedRows) -> None:
    """Insert all rows into the empty hash table."""
    call(library.everyway_fill, row_set_struct(row_set))


# Symmetry.


def signatures(
    rows: Rows, places: Sequence[tuple[int, int, int]], terms: Sequence[int], nodes: int
) -> tuple[Numbers, Numbers]:
    """Return each node's sum of terms in each row, and the positions of the rows for which terms are missing.

    Args:
        rows: the states.
        places: the word, shift and mask of each part.
        terms: for each part, the address of a table with a line for each value and a term for each node; -1 if it has
            not been computed.
        nodes: the number of nodes.
    """
    sums, is_missing = np.empty((len(rows), nodes), np.int64), np.empty(len(rows), np.bool_)
    summands = np.array([(*place, some) for place, some in zip(places, terms, strict=True)], np.int64)
    rows = np.ascontiguousarray(rows)
    call(library.everyway_signatures, summands, len(places), rows, *rows.shape, sums, is_missing, nodes)
    return sums, is_missing.nonzero()[0]


# Cache keys of properties.

KEY_FIELD_WORDS = 8


def keys(key_fields: list[int], count: int, columns: int) -> tuple[Rows, list[int]]:
    """Return the cache key of each of ``count`` rows, and the indices of the fields for which a code is missing.

    ``key_fields`` holds the words of one ``KeyField`` of the kernel after another.
    """
    fields = len(key_fields) // KEY_FIELD_WORDS
    found, is_missing = np.zeros((count, columns), np.int64), np.zeros(fields, np.bool_)
    call(library.everyway_keys, np.array(key_fields, np.int64), fields, found, count, columns, is_missing)
    return found, is_missing.nonzero()[0].tolist()


# MPI searches.


def by_owner(rows: Rows, hashes: Numbers, among: int) -> list[Numbers]:
    """Partition rows among ``among`` ranks by a tabulation hash; return the positions of each rank's rows."""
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
