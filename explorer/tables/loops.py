"""Doc."""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from .kernel import Array, Mask, Numbers, Rows, call, library, row_set_struct, struct
from .transitions import TransitionTables

MAX_MISSES = 1 << 14
"""Number of answers that may be lacking, the same one many times, before the model is asked for them."""
MAX_FAN_OUT = 32
"""For more steps out of each state there is only room once it is known that they are there."""
UNCHECKED_STEPS, COPIES = 1 << 14, 4
"""For more steps than these, memory is claimed: for so many copies, which are made on their way into the store."""


def _tried(function: Any, model: TransitionTables, rows: Rows, *arguments: Any) -> Numbers:
    """Run a loop over some rows; return the positions of those that lacked answers, for which the model was asked."""
    questions, lacks = np.empty(MAX_MISSES, np.int64), np.zeros(len(rows), np.bool_)
    lacking = struct(MAX_MISSES, 0, questions, lacks)
    tables = struct(
        *(model.lookups.items, model.moves.items, model.puts.items, model.entries.items, model.deltas.items),
        *(model.layout.words, row_set_struct(model.sparse_keys), model.sparse_entries.items, lacking),
    )
    call(function, tables, rows, len(rows), *arguments)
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
        made = struct(room, 0, *columns, *(skipped or (None, None)))
        lacking = _tried(library.everyway_steps, model, rows, made, looks, len(looks), by, sleeps)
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
        left = _tried(library.everyway_sort, model, rows, keys, len(swaps), swaps, swaps.shape[1], ties)
        found[at], is_tied[at] = rows, ties
    return found, is_tied
