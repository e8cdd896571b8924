"""Bindings for ``kernel.c``, which documents the records and the functions."""

import ctypes
import weakref
from array import array
from enum import IntEnum
from pathlib import Path

import numpy as np

from everyway.explorer.engines.tables.kernel import Array, Numbers, address_of, call, load_library

from ..stores import Merging

library = load_library(Path(__file__).parent)
library.everyway_start.restype = library.everyway_expand.restype = ctypes.c_int64
NONE, UNLIMITED = -1, 2**31 - 1
_STATE_FIELDS = ("location", "parent", "edge", "depth", "previous", "before_block")
_VECTORS: dict[str, np.dtype[np.generic]] = {
    "states": np.dtype(
        [*((name, np.int32) for name in _STATE_FIELDS), ("zone", np.uint32), ("hull", np.uint32)]
    ),
    "waiting": np.dtype(np.int64),
    "words": np.dtype(np.int64),
    "slots": np.dtype(np.uint32),
    "visits": np.dtype([("count", np.int32), ("first", np.int32), ("last", np.int32)]),
    "uses": np.dtype(np.uint32),
    "first_states": np.dtype(np.int32),
    "first_uses": np.dtype([("source", np.int32), ("edge", np.int32)]),
    "links": np.dtype([("source", np.int32), ("edge", np.int32), ("target", np.int32)]),
    "requests": np.dtype(np.int32),
}
"""The vectors of a search in their order, with the types of their items."""
_OPTIONS = ("merging", "simulates", "max_states", "max_depth", "priorities", "in_region", "known_locations")
_COUNTERS = ("transitions", "comparisons", "cut", "depth", "scanned", "zone_count")


class Status(IntEnum):
    """How a call of the kernel has ended."""

    RUNNING = 0
    TOO_MANY_STATES = 1
    OUT_OF_MEMORY = 2


class _Vector(ctypes.Structure):
    _fields_ = tuple((name, ctypes.c_int64) for name in ("items", "count", "capacity"))


class _Search(ctypes.Structure):
    _fields_ = (
        *((name, ctypes.c_int64) for name in (*_OPTIONS, *_COUNTERS)),
        *((name, _Vector) for name in _VECTORS),
    )


class ZoneKernel:
    """The zones of one search. Each ``table`` is a result of ``RowTable.as_struct``.

    Args:
        merging: the rule for the zones of a location.
        simulates: whether a zone is also known if an earlier one only simulates it.
        max_states: the limit on zones.
        max_depth: the limit on the steps of a run.
    """

    def __init__(
        self, merging: Merging, *, simulates: bool, max_states: int | None, max_depth: int | None
    ) -> None:
        limits = [
            UNLIMITED if limit is None else int(min(limit, UNLIMITED)) for limit in (max_states, max_depth)
        ]
        self.record = _Search(merging, simulates, *limits)
        self._address = ctypes.addressof(self.record)
        self._arrays: list[Array] = []
        weakref.finalize(self, library.everyway_release, ctypes.byref(self.record)).atexit = False

    def set_by_location(self, option: str, values: Array) -> None:
        """Set the ``priorities`` or ``in_region``."""
        self._arrays.append(values)  # the kernel keeps only the address
        setattr(self.record, option, address_of(values))
        self.record.known_locations = len(values)

    def __getitem__(self, name: str) -> Array:
        """Return a view of a vector. It is valid only until the search continues, and while this object lives."""
        vector, dtype = getattr(self.record, name), _VECTORS[name]
        if not vector.count:
            return np.zeros(0, dtype)
        return np.frombuffer(
            (ctypes.c_char * (vector.count * dtype.itemsize)).from_address(vector.items), dtype
        )

    @property
    def nbytes(self) -> int:
        """The memory in use, in bytes."""
        return sum(self[name].nbytes for name in _VECTORS)

    def matrix(self, state: int) -> Array:
        """Return a copy of a state's zone. Its clocks are in the order of their bits."""
        words, position = self["words"], int(self["states"]["zone"][state])
        size = words[position - 1]
        return words[position : position + size * size].reshape(size, size).copy()

    def addresses_of(self, states: Numbers) -> Numbers:
        """Return where the zones of some states are stored."""
        positions = self["states"]["zone"][states].astype(np.int64)
        addresses: Numbers = self.record.words.items + _VECTORS["words"].itemsize * positions
        return addresses

    def start(self, table: array[int], locations: Numbers, addresses: Numbers) -> Status:
        """Add initial states, given where their zones are stored. Raises ``MemoryError``."""
        return _checked(
            call(library.everyway_start, self._address, table, locations, addresses, len(locations))
        )

    def expand(self, table: array[int], batch: int) -> Status:
        """Expand some states, or stop earlier with ``requests``. Raises ``MemoryError``."""
        return _checked(call(library.everyway_expand, self._address, table, batch))

    def greatest_ages(self, table: array[int], clocks: int) -> Numbers:
        """Return for each location the greatest value of one of some clocks; ``NONE`` if it has none of them."""
        ages = np.full(len(self["visits"]), NONE, np.int64)
        call(library.everyway_ages, self._address, table, clocks, ages)
        return ages


def _checked(status: int) -> Status:
    if status == Status.OUT_OF_MEMORY:
        raise MemoryError
    return Status(status)
