"""The loops that run for every state, ``kernel.c``, and the types of the arrays that go in and out.

They are compiled when everyway is installed (``setup.py``). It is a plain library without Python's headers, so any C
compiler will do. Every argument, and every field of a struct that is made here, has 64 bits.
"""

from __future__ import annotations

import ctypes
import zlib
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .arrays import RowSet
    from .transitions import TransitionTables

Array: TypeAlias = np.ndarray[Any, Any]
Rows: TypeAlias = Array
"""States, each a line of ``int64`` words; see ``Layout``."""
Numbers: TypeAlias = Array
"""Numbers or positions of states, steps, moves or values."""
Mask: TypeAlias = Array
"""A truth value for each of some states or steps."""

MAX_MISSES = 1 << 14
"""Number of answers that may be lacking, the same one many times, before the model is asked for them."""
MAX_FAN_OUT = 32
"""For more steps out of each state there is only room once it is known that they are there."""
UNCHECKED_STEPS, COPIES = 1 << 14, 4
"""For more steps than these, memory is claimed: for so many copies, which are made on their way into the store."""


def _load_library(folder: Path) -> ctypes.CDLL:
    """Return the compiled kernel. Raises ``ImportError`` if there is none for this machine and this source."""
    source = folder / "kernel.c"  # a wheel may not include it
    problem = "has not been compiled"
    for suffix in EXTENSION_SUFFIXES:
        if not (path := folder / f"_kernel{suffix}").exists():
            continue
        try:
            library = ctypes.CDLL(str(path))
        except OSError as error:
            problem = f"was compiled to a library that cannot be loaded ({error})"
            continue
        library.everyway_source.restype = library.everyway_add.restype = ctypes.c_int64
        if not source.exists() or library.everyway_source() == zlib.crc32(source.read_bytes()):
            return library
        problem = "has changed since it was compiled"
    raise ImportError(f"{source.name} {problem}. Install everyway again; in a clone: pip install -e .")


_library = _load_library(Path(__file__).parent)
_Start = ctypes.c_char * 0


def _plain(value: Any) -> int:
    """Return a number as it is, None as a null pointer, and else the address of a contiguous array or a struct."""
    if value is None or type(value) is int:
        return value or 0
    return ctypes.addressof(_Start.from_buffer(value))


def _struct(*fields: Any) -> Any:
    """Return a struct of numbers and pointers; it keeps alive what they point to."""
    made: Any = (ctypes.c_int64 * len(fields))(*map(_plain, fields))
    made.fields = fields
    return made


def _call(function: Any, *arguments: Any) -> Any:
    return function(*map(ctypes.c_int64, map(_plain, arguments)))


# Sets of rows.


def _set(held: RowSet) -> Any:
    return _struct(held.rows, held.slots, len(held.slots) - 1, held.words, held.count)


def find(held: RowSet, rows: Rows) -> Numbers:
    """Return the number of each row; -1 for those that are not there."""
    numbers = np.empty(len(rows), np.int64)
    _call(_library.everyway_find, _set(held), np.ascontiguousarray(rows), len(rows), numbers)
    return numbers


def add(held: RowSet, rows: Rows) -> tuple[Numbers, Numbers]:
    """Add those rows that are new, for which there must be room; return all numbers, and the positions of these."""
    numbers, fresh = np.empty(len(rows), np.int64), np.empty(len(rows), np.int64)
    added = _call(_library.everyway_add, _set(held), np.ascontiguousarray(rows), len(rows), numbers, fresh)
    return numbers, fresh[:added]


def fill(held: RowSet) -> None:
    """Put all rows into the slots, which are free."""
    _call(_library.everyway_fill, _set(held))


# What needs the model's answers.


def _tried(function: Any, model: TransitionTables, rows: Rows, *arguments: Any) -> Numbers:
    """Run a loop over some rows; return the positions of those that lacked answers, for which the model was asked."""
    questions, lacks = np.empty(MAX_MISSES, np.int64), np.zeros(len(rows), np.bool_)
    lacking = _struct(MAX_MISSES, 0, questions, lacks)
    tables = _struct(
        *(model.lookups.items, model.moves.items, model.puts.items, model.entries.items, model.deltas.items),
        *(model.layout.words, _set(model.sparse_keys), model.sparse_entries.items, lacking),
    )
    _call(function, tables, rows, len(rows), *arguments)
    del tables  # so that they can grow in place
    if count := lacking[1]:
        model.evaluate([divmod(question, 1 << 32) for question in sorted(set(questions[:count].tolist()))])
    return lacks.nonzero()[0]


class Skipped(NamedTuple):
    """Steps that are only counted, as they lead to a known state: they change nothing, or sleep."""

    moves: Numbers
    """How often each move was made."""
    busy: Mask
    """In which states one of them changes anything."""


def steps(
    model: TransitionTables, rows: Rows, looks: Numbers, by: Numbers | None = None, sleeps: Mask | None = None
) -> tuple[list[Array], Skipped | None]:
    """Return the steps that some looks lead to.

    Args:
        model: has the answers, and is asked for those that are lacking.
        rows: the states.
        looks: one for each source.
        by: for each state a line of ``sleeps``, as ``uint16``; None if no step may be skipped.
        sleeps: in each line which sources sleep.

    Returns as columns the position of the state before each step, the row after it, its move, and the position of its
    source; and the steps that are skipped.

    Raises ``OutgrownError`` if an answer that is new has no room in a row.
    """
    if by is not None and sleeps is not None and by.max(initial=0) >= len(sleeps):
        raise IndexError("a state was found by a source that there is not")  # it may come from a file
    columns, skipped, lacking = _known_steps(model, np.ascontiguousarray(rows), looks, by, sleeps)
    found = [columns]
    while len(lacking):  # one answer leads to the next question, mostly in few of the states
        (at, *others), more, left = _known_steps(
            model, rows[lacking], looks, None if by is None else by[lacking], sleeps
        )
        found.append([lacking.take(at), *others])
        if skipped is not None and more is not None:
            more.moves[: len(skipped.moves)] += skipped.moves
            skipped.busy[lacking] = more.busy
            skipped = Skipped(more.moves, skipped.busy)
        lacking = lacking[left]
    if len(found) > 1:
        columns = [np.concatenate(column) for column in zip(*found, strict=True)]
        order = np.argsort(columns[0], kind="stable")
        columns = [column.take(order, 0) for column in columns]
    return columns, skipped


def _known_steps(
    model: TransitionTables, rows: Rows, looks: Numbers, by: Numbers | None, sleeps: Mask | None
) -> tuple[list[Array], Skipped | None, Numbers]:
    """Return the same of the states that lack no answer, and the positions of the others."""
    room = model.fan_out * len(rows) + 64
    while True:
        at, moves, sources = np.empty((3, room), np.int64)
        columns, skipped = [at, np.empty((room, model.layout.words), np.int64), moves, sources], None
        if by is not None:
            skipped = Skipped(np.zeros(model.moves.count, np.int64), np.zeros(len(rows), np.bool_))
        made = _struct(room, 0, *columns, *(skipped or (None, None)))
        lacking = _tried(_library.everyway_steps, model, rows, made, looks, len(looks), by, sleeps)
        if (count := made[1]) > UNCHECKED_STEPS:
            model.memory.claim(count * COPIES * 8 * (3 + model.layout.words))
        if count <= room:
            return [column[:count] for column in columns], skipped, lacking
        room, model.fan_out = count, min(1 + count // len(rows), MAX_FAN_OUT)


def sort(model: TransitionTables, rows: Rows, keys: Numbers, swaps: Numbers) -> tuple[Rows, Mask]:
    """Return rows in which nodes have swapped names until they are sorted, and in which two with equal keys differ.

    Args:
        model: has the answers, and is asked for those that are lacking.
        rows: the states.
        keys: for each state and node what to sort by.
        swaps: for each node and part what happens if the node swaps names with the next one: the look that tells the
            part's new value, and the part that gets it. All 0 if they may not swap.

    Raises ``OutgrownError`` if an answer that is new has no room in a row.
    """
    found, is_tied = np.empty_like(rows), np.empty(len(rows), np.bool_)
    at = left = np.arange(len(rows))
    while len(left):
        at, rows, keys, ties = at[left], rows.take(left, 0), keys.take(left, 0), np.zeros(len(left), np.bool_)
        left = _tried(_library.everyway_sort, model, rows, keys, len(swaps), swaps, swaps.shape[1], ties)
        found[at], is_tied[at] = rows, ties
    return found, is_tied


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
    seen = np.array([(_plain(sight.rows), *sight[1:-1], _plain(sight.codes)) for sight in sights], np.int64)
    _call(_library.everyway_keys, seen, len(sights), found, count, columns, lacks)
    return found, lacks.nonzero()[0].tolist()


# Searches on several processes.


def by_owner(rows: Rows, hashes: Numbers, among: int) -> list[Numbers]:
    """Return for each of so many owners the positions of its rows, given a hash for each value of each byte."""
    owners, positions = np.empty(len(rows), np.uint16), np.empty(len(rows), np.int64)
    ends = np.zeros(among, np.int64)
    rows = np.ascontiguousarray(rows, "<i8")
    _call(_library.everyway_by_owner, rows, *rows.shape, hashes, among, owners, ends, positions)
    return np.split(positions, ends[:-1])


# Novelty search.


def count_pairs(facts: Array, counts: Array) -> Numbers:
    """Return for each state how often the rarest pair of its facts has been seen, and count its pairs.

    Args:
        facts: a line of ``int64`` hashes for each state; 0 stands for no fact.
        counts: ``uint8`` counters, indexed by hash. Their number is a power of 2.
    """
    rarest = np.empty(len(facts), np.int64)
    _call(
        _library.everyway_count_pairs,
        np.ascontiguousarray(facts),
        *facts.shape,
        counts,
        len(counts) - 1,
        rarest,
    )
    return rarest
