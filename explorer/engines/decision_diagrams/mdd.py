"""Multi-valued decision diagrams (MDDs): sets of integer vectors, and relations between them.

This is the Python interface of ``kernel.c``, which describes the data structures. It knows nothing about models.
"""

import ctypes
import math
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from enum import IntEnum
from pathlib import Path
from typing import Any, NamedTuple, NewType

import numpy as np
from numpy.typing import NDArray

from everyway.explorer.control.unraisable import CallbackErrors

from .adapter import load_library

Relation = NewType("Relation", int)
"""The number of a relation in its ``Manager``. Relations are never freed."""
Entry = tuple[int, int, int]
"""What an event does at one level: (level, old value, new value), or (level, ``ANY``, number of an operation)."""
Vector = tuple[int, ...]
"""One element of a set: a value for each level."""
Integers = NDArray[np.int64]

ANY, PROBE = 0xFFFFFFFF, 0x80000000
WORK_PER_POLL = 1 << 15
"""Units of work between two checks of time and memory. A unit is one operation on a node, or about 0.3 µs."""
MIN_COLLECTED_BYTES = 256 << 20
"""Garbage is not collected below this size unless memory is short, since collecting also discards cached results."""
MAX_CACHE_BYTES = 1 << 30
MAX_LEVELS = 2_000
"""The kernel recurses once per level, with up to 0.5 KB of stack. Some platforms give a thread only 1 MB."""
_EVENTS, _PROBES = 0, 1
_APPLY, _EXPAND = 0, 1
_UNION, _INTERSECTION, _DIFFERENCE = 1, 2, 3


class Change(IntEnum):
    """How ``StateSet.enabling`` treats a change of the value at one level."""

    IGNORED = 0
    COUNTS = 1


class WorkLimitError(Exception):
    """An operation has used up the work that ``Manager.work_limit`` allowed."""


class _Header(ctypes.Structure):
    """The first fields of the kernel's ``Manager``, followed by those of its store of nodes."""

    _fields_ = (
        *(
            (name, ctypes.c_int64)
            for name in ("reply", "is_stopped", "is_exhausted", "work", "work_per_poll")
        ),
        *((name, ctypes.c_int64) for name in ("bytes", "max_cache_bytes")),
        ("words", ctypes.POINTER(ctypes.c_uint32)),
        *((name, ctypes.c_int64) for name in ("word_count", "word_capacity")),
        ("lists", ctypes.POINTER(ctypes.c_uint32)),
        *((name, ctypes.c_int64) for name in ("buckets", "list_count", "list_capacity", "live")),
    )


_Callback = ctypes.CFUNCTYPE(None, ctypes.c_int64, ctypes.c_int64, ctypes.c_int64)
_library = load_library(Path(__file__).parent)
_ARGUMENT_COUNTS = {
    "new": 2, "free": 1, "results": 3, "chain": 3, "add": 3, "merge": 3, "from_rows": 3, "combine": 4, "saturate": 2,
    "image": 3, "preimage": 4, "saturate_back": 4, "disabled": 5, "collect": 3, "estimate": 2,
}  # fmt: skip
_kernel: dict[str, Any] = {name: getattr(_library, f"everyway_{name}") for name in _ARGUMENT_COUNTS}
for _name, _function in _kernel.items():
    _function.argtypes, _function.restype = [ctypes.c_void_p] * _ARGUMENT_COUNTS[_name], ctypes.c_int64


def _array(numbers: Sequence[int]) -> Any:
    return (ctypes.c_uint32 * len(numbers))(*numbers)


class Manager:
    """Owns the nodes of all sets over the same levels.

    An exception in a callback stops the running operation, which then raises it.

    Args:
        depth: the number of levels.
        poll: called many times a second during long operations.
        memory: the bytes available, which determine the size of the cache and how often garbage is collected.
    """

    def __init__(self, depth: int, poll: Callable[[], object] = lambda: None, memory: int = 1 << 32) -> None:
        self.depth, self.poll = depth, poll
        self.expand: Callable[[int, int], object] = lambda probe, value: None
        """Called once for each probe and each value that saturation finds at its ``PROBE`` entry."""
        self.collections = 0
        """How often garbage was collected."""
        self._operations: list[Callable[[int], Sequence[int]]] = []
        self._modes: dict[bytes, int] = {}
        self._sets: weakref.WeakValueDictionary[int, StateSet] = weakref.WeakValueDictionary()
        self._errors = CallbackErrors()
        self._max_work = self._deadline = math.inf
        self._memory, self._collect_at = memory, min(memory // 4, MIN_COLLECTED_BYTES)
        serve = weakref.WeakMethod(self._serve)
        self._callback = _Callback(lambda *request: serve()(*request))  # type: ignore[misc]
        self._address = _kernel["new"](depth, self._callback)
        if not self._address:
            raise MemoryError
        weakref.finalize(self, _kernel["free"], self._address).atexit = False
        self._header = _Header.from_address(self._address)
        self._header.work_per_poll = WORK_PER_POLL
        self._header.max_cache_bytes = min(memory // 4, MAX_CACHE_BYTES)

    @property
    def work(self) -> int:
        """The units of work done so far. Unlike time, it is the same in every run."""
        return int(self._header.work)

    @property
    def nbytes(self) -> int:
        """The memory allocated by the kernel, in bytes."""
        return int(self._header.bytes)

    def charge(self, work: int) -> None:
        """Count work that was done in Python."""
        self._header.work += work

    @contextmanager
    def work_limit(self, work: float, deadline: float = math.inf) -> Iterator[None]:
        """Make operations raise ``WorkLimitError`` after about this much more work, or at a ``time.monotonic()``."""
        self._max_work, self._deadline = self.work + work, deadline
        try:
            yield
        finally:
            self._max_work = self._deadline = math.inf

    # Calls in both directions.

    def _call(self, name: str, *arguments: Any) -> int:
        if self._header.is_exhausted:
            raise MemoryError
        result = self._errors.call(_kernel[name], self._address, *arguments)
        if self._header.is_exhausted:
            raise MemoryError
        return result

    def _take_error(self) -> BaseException | None:
        """Return the exception that stopped the last operation, if any, and allow further operations."""
        if not (self._header.is_stopped or self._errors):  # an abort may also arrive just after a reply
            return None
        self._header.is_stopped = 0
        return self._errors.take()

    def _compute(self, name: str, *arguments: Any) -> StateSet:
        node = self._call(name, *arguments)
        if (error := self._take_error()) is not None:
            raise error
        return self._set(node)

    def _set(self, node: int) -> StateSet:
        return self._sets.setdefault(node, StateSet(self, node))

    def _serve(self, request: int, subject: int, value: int) -> None:
        try:
            reply = 0
            if request == _APPLY:
                results = self._operations[subject](value)
                if len(results) == 1:
                    reply = 2 * results[0] + 1
                elif results:
                    reply = 2 * self._call("results", _array(results), len(results))
            elif request == _EXPAND:
                self.expand(subject, value)
            else:
                self._supervise()
            self._header.reply = reply
        except BaseException as error:
            self._errors.add(error)

    def _supervise(self) -> None:
        if self._node_bytes > self._collect_at:
            self.collect_garbage()
        self.poll()
        if self.work > self._max_work or time.monotonic() > self._deadline:
            raise WorkLimitError

    @property
    def _node_bytes(self) -> int:
        return int(4 * self._header.word_count + 20 * self._header.live)

    def collect_garbage(self) -> None:
        """Free the nodes that belong neither to a ``StateSet`` nor to the running operation."""
        roots = list(self._sets)
        self._call("collect", _array(roots), len(roots))
        live = self._node_bytes
        self._collect_at = max(self._collect_at, min(2 * live, live + self._memory // 8))
        self.collections += 1

    # Sets.

    @property
    def empty(self) -> StateSet:
        """The empty set."""
        return self._set(0)

    def set_of(self, rows: Sequence[Sequence[int]] | Integers) -> StateSet:
        """Return the set of some vectors."""
        table = np.asarray(rows, np.uint32).reshape(-1, self.depth)
        table = np.ascontiguousarray(table[np.lexsort(table.T[::-1])])
        return self._compute("from_rows", table.ctypes.data, len(table))

    def union(self, sets: Iterable[StateSet]) -> StateSet:
        """Return the union of any number of sets."""
        result = self.empty
        for states in sets:
            result |= states
        return result

    # Relations.

    def operation(self, function: Callable[[int], Sequence[int]]) -> int:
        """Return the number of a new operation, which maps a value to its successors. Results are cached."""
        self._operations.append(function)
        return len(self._operations) - 1

    def chain(self, entries: Iterable[Entry]) -> Relation:
        """Return the relation of one event, which has at most one entry for each level."""
        flat = [number for entry in sorted(entries) for number in entry]
        return Relation(self._call("chain", _array(flat), len(flat) // 3))

    def merge(self, relations: Iterable[Relation]) -> Relation:
        """Return the union of relations."""
        distinct = np.array(sorted(set(relations)), np.uint32)
        return Relation(self._call("merge", distinct.ctypes.data, len(distinct)))

    def learn_event(self, chain: Relation) -> None:
        """Add a non-empty chain to the events that ``saturate`` fires."""
        self._call("add", _EVENTS, chain)

    def learn_probe(self, chain: Relation) -> None:
        """Add a chain with one entry (level, ``ANY``, ``PROBE | number``) to the probes of ``saturate``."""
        self._call("add", _PROBES, chain)

    def saturate(self, states: StateSet) -> tuple[StateSet, BaseException | None]:
        """Return the states that the learned events reach; or those found so far and the exception that stopped it."""
        return self._set(self._call("saturate", states.node)), self._take_error()

    def estimate(self, states: StateSet) -> int:
        """Return the size of a set, or of what the running operation has built if that is larger.

        It needs little memory, but is exact only up to 2**53.
        """
        return self._call("estimate", states.node)


class Edges(NamedTuple):
    """The edges of a diagram at one level, sorted by parent. Nodes are numbered from 0 at each level."""

    parents: Integers
    values: Integers
    children: Integers


class StateSet:
    """An immutable set of vectors. Equal sets of one manager are the same object."""

    __slots__ = ("__weakref__", "manager", "node")

    def __init__(self, manager: Manager, node: int) -> None:
        self.manager, self.node = manager, node

    def __bool__(self) -> bool:
        return self.node != 0

    def __or__(self, other: StateSet) -> StateSet:
        return self.manager._compute("combine", _UNION, self.node, other.node)

    def __and__(self, other: StateSet) -> StateSet:
        return self.manager._compute("combine", _INTERSECTION, self.node, other.node)

    def __sub__(self, other: StateSet) -> StateSet:
        return self.manager._compute("combine", _DIFFERENCE, self.node, other.node)

    def image(self, relation: Relation) -> StateSet:
        """Return the successors of these states."""
        return self.manager._compute("image", self.node, relation) if self else self

    def preimage(self, target: StateSet, relation: Relation) -> StateSet:
        """Return those of these states that have a successor in ``target``."""
        return self.manager._compute("preimage", self.node, target.node, relation) if self else self

    def reaching(self, target: StateSet, relation: Relation) -> StateSet:
        """Return those of these states from which a path within this set leads to ``target``."""
        target &= self
        return self.manager._compute("saturate_back", self.node, target.node, relation)

    def enabling(self, relation: Relation, changes: Sequence[Change] | None = None) -> StateSet:
        """Return those of these states that have a successor.

        With ``changes``, one for each level, the step must change a level that ``COUNTS``.
        """
        return self - self.disabling(relation, changes)

    def disabling(self, relation: Relation, changes: Sequence[Change] | None = None) -> StateSet:
        """Return those of these states that are not ``enabling``."""
        manager = self.manager
        levels = bytes(manager.depth if changes is None else changes)
        mode = 2 * manager._modes.setdefault(levels, len(manager._modes)) + (changes is not None)
        return manager._compute("disabled", self.node, relation, levels, mode) if self else self

    def first(self) -> Vector:
        """Return the lexicographically smallest vector of a non-empty set."""
        header, node, vector = self.manager._header, self.node, []
        assert node
        for _ in range(self.manager.depth):
            start = header.lists[4 * node]
            vector.append(header.words[start])
            node = header.words[start + 1]
        return tuple(vector)

    def edges(self) -> list[Edges]:
        """Return the diagram, level by level."""
        header = self.manager._header
        words = _view(header.words, header.word_count)
        lists = _view(header.lists, 4 * header.list_count).reshape(-1, 4)
        nodes, levels = np.array([self.node]), []
        for _ in range(self.manager.depth):
            starts, sizes = lists[nodes, 0].astype(np.int64), lists[nodes, 1].astype(np.int64) // 2
            parents = np.repeat(np.arange(len(nodes)), sizes)
            places = (starts - 2 * (np.cumsum(sizes) - sizes))[parents] + 2 * np.arange(len(parents))
            nodes, children = np.unique(words[places + 1], return_inverse=True)
            levels.append(Edges(parents, words[places].astype(np.int64), children))
        return levels


def _view(pointer: Any, count: int) -> NDArray[np.uint32]:
    """Return an array over the kernel's memory. It is valid until the next operation."""
    # ctypes keeps every array type forever, so the length is rounded up.
    memory: Any = (ctypes.c_uint32 * (1 << count.bit_length())).from_address(
        ctypes.addressof(pointer.contents)
    )
    return np.frombuffer(memory, np.uint32, count)


def rows_of(diagram: Sequence[Edges]) -> Integers:
    """Return all vectors of a diagram, in lexicographic order."""
    rows, nodes = np.zeros((1, len(diagram)), np.int64), np.zeros(1, np.int64)
    for level, edges in enumerate(diagram):
        firsts = np.searchsorted(edges.parents, nodes)
        sizes = np.searchsorted(edges.parents, nodes, "right") - firsts
        chosen = np.repeat(firsts - (np.cumsum(sizes) - sizes), sizes) + np.arange(sizes.sum())
        if len(chosen) != len(rows):
            rows = np.repeat(rows, sizes, 0)
        rows[:, level], nodes = edges.values[chosen], edges.children[chosen]
    return rows
