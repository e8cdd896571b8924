"""The inner loops of the engine, ``kernel.c``: sets of rows, and the steps out of states.

They are compiled when everyway is installed (``setup.py``). It is a plain library without Python's headers, so any C
compiler will do.
"""

from __future__ import annotations

import ctypes
import zlib
from importlib.machinery import EXTENSION_SUFFIXES
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .model import Model
    from .promises import Cases
    from .states import RowSet

MOST_LACKING = 1 << 14
"""Number of answers that may be lacking, the same one many times, before the model is asked for them."""


class _Rows(ctypes.Structure):
    _fields_ = [(name, ctypes.c_int64) for name in ("rows", "slots", "last", "words")]

    @classmethod
    def of(cls, rows: RowSet) -> _Rows:
        return cls(_place(rows.rows), _place(rows._slots), len(rows._slots) - 1, rows.words)


class _Steps(ctypes.Structure):
    _fields_ = [
        *((name, ctypes.c_int64) for name in ("looks", "moves", "puts", "answers", "deltas", "words")),
        ("pairs", _Rows),
        *((name, ctypes.c_int64) for name in ("of_pairs", "room", "count", "at", "rows", "move", "source")),
        *((name, ctypes.c_int64) for name in ("room_lacking", "lacking", "lacks", "slept", "busy")),
    ]


def _loaded() -> Any:
    """Return the library. Raises ``ImportError`` if it was not built from this version of its source."""
    here = Path(__file__).parent
    found = [place for suffix in EXTENSION_SUFFIXES if (place := here / f"_kernel{suffix}").exists()]
    library = ctypes.CDLL(str(found[0])) if found else None
    source = here / "kernel.c"  # not there where a wheel was installed
    if library is None or (source.exists() and library.everyway_source() != _digest(source)):
        raise ImportError(
            f"{source.name} was not compiled yet, or has changed since: run 'pip install -e .' again."
        )
    library.everyway_add.restype = library.everyway_keys.restype = ctypes.c_int64
    return library


def _digest(source: Path) -> int:
    return ctypes.c_int(zlib.crc32(source.read_bytes())).value


def _place(array: Any) -> int:
    """Return where an array lies in memory."""
    return int(array.ctypes.data)


def _call(function: Any, *arguments: Any) -> Any:
    return function(
        *(
            ctypes.byref(one) if isinstance(one, ctypes.Structure) else ctypes.c_int64(one)
            for one in arguments
        )
    )


_library: Any = _loaded()


def find(held: RowSet, rows: Any) -> Any:
    """Return the number of each row; -1 for those that are not there."""
    rows, found = np.ascontiguousarray(rows), np.empty(len(rows), np.int64)
    _call(_library.everyway_find, _Rows.of(held), _place(rows), len(rows), _place(found))
    return found


def add(held: RowSet, rows: Any) -> Any:
    """Add those rows that are new, where there is room; return their positions among the given ones."""
    rows, fresh = np.ascontiguousarray(rows), np.empty(len(rows), np.int64)
    places = _place(rows), len(rows), _place(fresh)
    return fresh[: _call(_library.everyway_add, _Rows.of(held), held.count, *places)]


def fill(held: RowSet) -> None:
    """Put all rows into slots, which are free."""
    _call(_library.everyway_fill, _Rows.of(held), held.count)


def shares(rows: Any, among: int) -> Any:
    """Return the share of each row, one of so many (up to 65,536), by its hash."""
    rows, found = np.ascontiguousarray(rows), np.empty(len(rows), np.uint16)
    _call(_library.everyway_shares, _place(rows), *rows.shape, among, _place(found))
    return found


def steps(model: Model, rows: Any, looks: Any, by: Any = None, sleeps: Any = None) -> tuple[Any, ...]:
    """Return all steps that some looks lead to, except those that sleep.

    Args:
        model: has the answers, and is asked for those that are lacking.
        rows: the states.
        looks: one for each source.
        by: for each state a line of ``sleeps``; None if no step sleeps.
        sleeps: which sources sleep.

    Returns as columns the position of the state before each step, the row after it, its move, and the position of its
    source; then how often each move was made by steps that sleep, and in which states one of them changes anything.

    Raises ``OutgrownError`` if an answer that is new has no room in a row.
    """
    rows, room = np.ascontiguousarray(rows), model.fan_out * len(rows) + 64
    lacks = np.empty(MOST_LACKING, np.int64)
    while True:
        found, after = np.empty((3, room), np.int64), np.empty((room, model.words), np.int64)
        slept, busy = np.zeros(model.moves.count, np.int64), np.zeros(len(rows), np.bool_)
        tables = (model.looks.items, model.moves.items, model.puts.items, model._answers, model.deltas)
        made = _Steps(
            *(*map(_place, tables), model.words, _Rows.of(model._pairs), _place(model._of_pairs.items)),
            *(room, 0, *map(_place, (found[0], after, found[1], found[2]))),
            *(MOST_LACKING, 0, *map(_place, (lacks, slept, busy))),
        )
        sleeping = (0, 0) if by is None else (_place(by), _place(sleeps))
        _call(_library.everyway_steps, made, _place(rows), len(rows), _place(looks), len(looks), *sleeping)
        if made.lacking:
            model.ask_all(lacks[: made.lacking])
        elif made.count > room:
            room, model.fan_out = made.count, 1 + made.count // len(rows)
        else:
            at, moves, sources = found[:, : made.count]
            return at, after[: made.count], moves, sources, slept, busy


SIGHT = np.dtype(
    [
        ("side", np.int32),  # the state before, or the one after it, or the move
        ("word", np.int32),
        ("shift", np.int32),
        ("mask", np.int64),
        ("column", np.int32),  # where it goes in a key
        ("left", np.int32),
        ("codes", np.int64),  # where they lie in memory
    ],
    align=True,
)
"""What a property sees of a part; see ``promises.py``."""


def keys(sights: Sequence[Sequence[Any]], columns: int, cases: Cases) -> tuple[Any, Any]:
    """Return a row for each state or step, equal for those that look alike; and what could not be told.

    Args:
        sights: what is seen, each with the fields of ``SIGHT``, the last one as an array.
        columns: how many integers a row has.
        cases: the states or steps.

    What could not be told is a list of sights, each with a value in the lower half.
    """
    found, lacks = np.zeros((len(cases), columns), np.int64), np.empty(MOST_LACKING, np.int64)
    seen = np.array([(*sight[:-1], _place(sight[-1])) for sight in sights], SIGHT)
    given = [cases.before, cases.at, cases.after, cases.moves]
    held = [None if column is None else np.ascontiguousarray(column) for column in given]
    lacking = _call(
        _library.everyway_keys,
        *(_place(seen), len(seen), *(0 if column is None else _place(column) for column in held)),
        *(cases.before.shape[1], *found.shape, _place(found), len(lacks), _place(lacks)),
    )
    return found, lacks[:lacking]
