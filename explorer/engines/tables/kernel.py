"""Bindings for ``kernel.c``, the loops that run for every state, and the array types that they use.

``setup.py`` compiles the kernel at installation. It is a plain shared library without Python's headers, so any C
compiler works. Every argument, and every field of a struct built here, has 64 bits.
"""

import ctypes
import zlib
from array import array
from collections.abc import Callable, Sequence
from importlib.machinery import EXTENSION_SUFFIXES
from itertools import compress
from pathlib import Path
from typing import Any

import numpy as np

from everyway.support.errors import InstallationError

type Array = np.ndarray[Any, Any]
type Rows = Array
"""States, one row of ``int64`` words each; see ``RowLayout``."""
type Numbers = Array
"""Numbers or positions of states, steps, moves or values."""
type Mask = Array
"""One boolean for each state or step."""


def load_library(folder: Path) -> ctypes.CDLL:
    """Return the compiled kernel. Raises ``ImportError`` if there is none for this machine and this source."""
    if ctypes.sizeof(ctypes.c_void_p) != 8:  # the kernels' structs hold addresses and integers alike
        raise InstallationError("everyway needs a 64-bit Python.")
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
    raise InstallationError(
        f"{folder.name}/{source.name} {problem}. Install everyway again; in a clone: pip install -e ."
    )


def _checksum(source: Path) -> int:
    """Return the checksum of a C file and the headers beside it, as ``setup.py`` computes it."""
    return zlib.crc32(b"".join(path.read_bytes() for path in [source, *sorted(source.parent.glob("*.h"))]))


library = load_library(Path(__file__).parent)
library.everyway_add.restype = ctypes.c_int64
_view: Callable[..., ctypes.Array[ctypes.c_char]] = (ctypes.c_char * 0).from_buffer
NULL = 0
_WORD = ctypes.c_void_p
"""The type of every argument. ctypes converts an integer to a pointer faster than to any type of integer."""


def address_of(values: Array) -> int:
    """Return the address of a contiguous array. This takes about as long as a kernel loop over a small batch."""
    return ctypes.addressof(_view(values))


def struct(*fields: int) -> array[int]:
    """Return a C struct of integers and addresses. The caller keeps it alive, and also all that it points to."""
    return array("q", fields)


def address_of_struct(fields: array[int]) -> int:
    """Return the address of a result of ``struct``."""
    return fields.buffer_info()[0]


def call(function: Any, *arguments: int | Array | array[int] | None) -> Any:
    """Call a function of the kernel. Arrays and structs become pointers, and None becomes a null pointer."""
    if function.argtypes is None:
        function.argtypes = [_WORD] * len(arguments)
    words = []
    for argument in arguments:
        if isinstance(argument, int):
            words.append(argument)
        elif argument is None:
            words.append(NULL)
        elif isinstance(argument, array):
            words.append(address_of_struct(argument))
        else:
            words.append(address_of(argument))
    return function(*words)


# Sets of rows.


def find(row_set: array[int], rows: Rows) -> Numbers:
    """Return the number of each row; -1 for rows that are not in the set. ``row_set`` is from ``RowSet.as_struct``."""
    numbers = np.empty(len(rows), np.int64)
    call(library.everyway_find, row_set, np.ascontiguousarray(rows), len(rows), numbers)
    return numbers


def add(row_set: array[int], rows: Rows) -> tuple[Numbers, Numbers]:
    """Add rows to a set that has space for them; return the number of each row, and the positions of the new ones."""
    numbers, fresh = np.empty(len(rows), np.int64), np.empty(len(rows), np.int64)
    added = call(library.everyway_add, row_set, np.ascontiguousarray(rows), len(rows), numbers, fresh)
    return numbers, fresh[:added]


def fill(row_set: array[int]) -> None:
    """Insert all rows into the empty hash table."""
    call(library.everyway_fill, row_set)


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
    found, is_missing = np.zeros((count, columns), np.int64), array("b", bytes(fields))
    call(library.everyway_keys, struct(*key_fields), fields, found, count, columns, is_missing)
    return found, list(compress(range(fields), is_missing))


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
        facts: a column of ``int64`` hashes for each state; 0 stands for no fact.
        counts: ``uint8`` counters, indexed by hash. Their number is a power of 2.
    """
    rarest = np.empty(facts.shape[1], np.int64)
    call(
        library.everyway_count_pairs,
        np.ascontiguousarray(facts),
        *facts.shape,
        counts,
        len(counts) - 1,
        rarest,
    )
    return rarest
