"""Runs the kernel loops that read the transition tables, and fills in the entries that they find missing."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from .kernel import NULL, Array, Mask, Numbers, Rows, address_of, address_of_struct, call, library, struct
from .transitions import TransitionTables

MAX_MISSES = 1 << 14
"""Number of missing entries, counting duplicates, that one kernel call can report."""
MAX_FAN_OUT = 32
"""Upper limit on the steps per state for which output buffers are allocated in advance."""
MAX_REPEATED_ROWS = 1 << 10
"""A batch with up to this many states and steps is repeated whole if it misses entries; merging would take longer."""
TRANSFER_WORDS = 5
"""The size of the kernel's ``Transfer``."""
UNCHECKED_STEPS, COPIES = 1 << 14, 4
"""With more steps than this, memory is claimed for the ``COPIES`` copies made on their way into the store."""


def _run_loop(function: Any, model: TransitionTables, rows: Rows, *arguments: Any) -> Numbers:
    """Run a kernel loop and evaluate the entries that it missed; return the positions of the rows to redo."""
    queries, is_missing = np.empty(MAX_MISSES, np.int64), np.zeros(len(rows), np.bool_)
    missing = struct(MAX_MISSES, 0, address_of(queries), address_of(is_missing))
    sparse_keys = model.sparse_keys.as_struct()
    tables = struct(
        model.lookups.address,
        model.moves.address,
        model.puts.address,
        model.entries.address,
        model.deltas.address,
        model.layout.words,
        address_of_struct(sparse_keys),
        model.sparse_entries.address,
        address_of_struct(missing),
        model.operations_address,
    )
    call(function, tables, rows, len(rows), *arguments)
    model.finish_loop([divmod(query, 1 << 32) for query in sorted(set(queries[: missing[1]].tolist()))])
    return is_missing.nonzero()[0]


class Skipped(NamedTuple):
    """Steps that are only counted because their target is known: self-loops and sleeping steps."""

    moves: Numbers
    """The number of times each move was taken."""
    busy: Mask
    """For each state, whether one of its skipped steps changes the state."""


def steps(
    model: TransitionTables,
    rows: Rows,
    lookups: Numbers,
    by: Numbers | None = None,
    sleeps: Mask | None = None,
) -> tuple[Sequence[Array], Skipped | None]:
    """Return the steps that some sources offer in some states.

    Args:
        model: the tables; missing entries are added.
        rows: the states.
        lookups: the first lookup of each source.
        by: for each state, its line in ``sleeps``, as ``uint16``; None if no step may be skipped.
        sleeps: for each line, which sources sleep.

    Returns four columns (each step's position in ``rows``, target row, move and source index), and the skipped steps.

    Raises ``RowOverflowError`` if a new value does not fit into the row layout.
    """
    if by is not None and sleeps is not None and by.max(initial=0) >= len(sleeps):
        raise IndexError(
            "a state refers to a source of steps that does not exist"
        )  # ``by`` may come from a checkpoint
    if not len(rows) and by is None:  # in most small batches, no state is ready for a late timeout
        return _empty_columns(0, model.layout.words), None
    columns, skipped, missing = _known_steps(model, np.ascontiguousarray(rows), lookups, by, sleeps)
    if not len(missing):
        return columns, skipped
    found = [columns]
    while len(missing):  # a new entry may lead to another missing one, usually in few states
        (at, *others), more, left = _known_steps(
            model, rows[missing], lookups, None if by is None else by[missing], sleeps
        )
        found.append([missing.take(at), *others])
        if skipped is not None and more is not None:
            more.moves[: len(skipped.moves)] += skipped.moves
            skipped.busy[missing] = more.busy
            skipped = Skipped(more.moves, skipped.busy)
        missing = missing[left]
    return merged(found), skipped


def merged(lists: Sequence[Sequence[Array]]) -> Sequence[Array]:
    """Merge lists of steps, each as the four columns of ``steps``. The steps out of one state keep their order."""
    *earlier, last = [columns for columns in lists if len(columns[0])] or lists[:1]
    for columns in reversed(earlier):  # the later lists are the short ones
        both = [[np.ascontiguousarray(column, np.int64) for column in some] for some in (columns, last)]
        count, words = len(columns[0]) + len(last[0]), last[1].shape[1]
        last = _empty_columns(count, words)
        call(
            library.everyway_merge,
            *[struct(0, len(some[0]), *map(address_of, some), NULL, NULL) for some in (*both, last)],
            words,
        )
    return last


def _empty_columns(count: int, words: int) -> list[Array]:
    return [np.empty(shape, np.int64) for shape in (count, (count, words), count, count)]


def _known_steps(
    model: TransitionTables, rows: Rows, lookups: Numbers, by: Numbers | None, sleeps: Mask | None
) -> tuple[list[Array], Skipped | None, Numbers]:
    """Like ``steps``, for the states that miss no entry; also return the positions of the other states."""
    room = model.fan_out * len(rows) + 64
    columns = _empty_columns(room, model.layout.words)
    addresses = list(map(address_of, columns))
    while True:
        if by is None:
            skipped, made = None, struct(room, 0, *addresses, NULL, NULL)
        else:
            skipped = Skipped(np.zeros(model.moves.count, np.int64), np.zeros(len(rows), np.bool_))
            made = struct(room, 0, *addresses, *map(address_of, skipped))
        missing = _run_loop(library.everyway_steps, model, rows, made, lookups, len(lookups), by, sleeps)
        if (count := made[1]) > UNCHECKED_STEPS:
            model.memory.claim(count * COPIES * 8 * (3 + model.layout.words))
        if count > room:
            room, model.fan_out = count, min(1 + count // len(rows), MAX_FAN_OUT)
            columns = _empty_columns(room, model.layout.words)
            addresses = list(map(address_of, columns))
        elif not len(missing) or len(rows) + count > MAX_REPEATED_ROWS:
            return [column[:count] for column in columns], skipped, missing


def sort(model: TransitionTables, rows: Rows, keys: Numbers, swaps: Numbers) -> tuple[Rows, Mask]:
    """Sort the nodes of each row by swapping their names; return the rows, and which have ties between unequal nodes.

    Args:
        model: the tables; missing entries are added.
        rows: the states.
        keys: the sort key of each state and node.
        swaps: for each node and part, the effect of swapping the node with the next one: the lookup of the new value,
            and the part that receives it. All 0 if the two are not interchangeable.

    Raises ``RowOverflowError`` if a new value does not fit into the row layout.
    """
    scratch = np.empty((*swaps.shape[:2], TRANSFER_WORDS), np.int64)
    found, keys, is_tied = rows.copy(), np.array(keys, np.int64, order="C"), np.zeros(len(rows), np.bool_)

    def run(rows: Rows, keys: Numbers, ties: Mask) -> Numbers:
        return _run_loop(
            library.everyway_sort, model, rows, keys, len(swaps), swaps, swaps.shape[1], ties, scratch
        )

    at = left = run(found, keys, is_tied)
    while len(left):
        rows, keys, ties = found.take(at, 0), keys.take(left, 0), np.zeros(len(at), np.bool_)
        left = run(rows, keys, ties)
        found[at], is_tied[at] = rows, ties
        at = at.take(left)
    return found, is_tied
