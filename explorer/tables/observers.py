"""Observer updates on tables: an observer is called once for all steps that agree on what it reads."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Any

import numpy as np

from everyway.explorer.reads import Read
from everyway.explorer.recording import Recorder
from everyway.language.observer import Event, Observer

from .arrays import GrowingArray, distinct
from .kernel import Numbers, Rows
from .parts import ProtocolParts
from .symmetry import WORDING, WORDING_FIELDS, NotSymmetricError, Symmetry

UNKNOWN = -1


class ObserverTable:
    """The cached updates of one observer.

    Args:
        tables: the parts of the protocol.
        number: the observer's position in the roster.
        symmetry: returns the symmetry reduction in use, if any.
    """

    def __init__(self, tables: ProtocolParts, number: int, symmetry: Callable[[], Symmetry | None]) -> None:
        self._symmetry = symmetry
        self._tables, self._model, self.part = tables, tables.model, tables.observers[number]
        self._name = tables.system.roster.observers[number]
        self._reads = {Read(0, "action", 0, "node"): None}  # also determines the node's class and name
        self._learn = tables.model.journaled(self._evaluate)
        self._clear()

    def _clear(self) -> None:
        self._kinds: dict[Hashable, int] = {}
        """Numbers the kinds of steps, which are distinguished by the values that the observer reads."""
        self._kind_of = GrowingArray(np.int64)
        """The kind of each move."""
        self._known: dict[int, int] = {}
        """The observer's next value, by its previous value (upper 32 bits) and the kind of step (lower 32 bits)."""
        self._ignored: dict[int, tuple[tuple[str, ...], Hashable]] = {}
        """For each kind of step that the observer ignored, its own fields that it read and their values. It ignores
        that kind again whenever these values are the same."""

    def see(self, rows: Rows, moves: Numbers) -> None:
        """Update the observer's part in the target rows of some steps, in place."""
        memory = self._model.layout.column(rows, self.part)
        while True:
            keys = memory << 32 | self._kinds_of(moves)
            which, first = distinct(keys[:, None])
            after = np.array([self._after(key) for key in keys.take(first).tolist()], np.int64)
            missing = first[after == UNKNOWN]
            if not len(missing):
                break
            self._learn(*(memory[missing] << 32 | moves[missing]).tolist())
        word, shift, _ = self._model.layout.place(self.part)
        rows[:, word] += after.take(which) - memory << shift

    def next_value(self, value: int, move: int) -> int:
        """Return the observer's value number after one move."""
        while (after := self._after(value << 32 | self._kind(self._event(move)))) == UNKNOWN:
            self._learn(value << 32 | move)
        return after

    def _after(self, key: int) -> int:
        """Return the observer's next value for a key of ``_known``, or ``UNKNOWN``."""
        if key not in self._known:
            fields, values = self._ignored.get(key & 0xFFFFFFFF, ((), None))
            if values != _values(self._model.parts[self.part].values[key >> 32], fields):
                return UNKNOWN
            self._known[key] = key >> 32
        return self._known[key]

    def _kinds_of(self, moves: Numbers) -> Numbers:
        self._kind_of.add(np.full(self._model.moves.count - self._kind_of.count, UNKNOWN))
        kinds = self._kind_of.read(moves)
        if kinds.min(initial=0) < 0:
            new = list(set(moves[kinds < 0].tolist()))
            self._kind_of.items[new] = [self._kind(self._event(move)) for move in new]
            kinds = self._kind_of.read(moves)
        return kinds

    def _kind(self, event: Event) -> int:
        seen: list[Any] = [event.before is None, event.after is None]
        for read in self._reads:
            held = event.action if read.part == "action" else event.after if read.world else event.before
            # The field may be one of another class of nodes.
            value = getattr(held, read.field, None) if read.field else held
            seen.append((type(value), value))
        return self._kinds.setdefault(tuple(seen), len(self._kinds))

    def _event(self, move: int) -> Event:
        before = after = None
        for part, was, now in self._model.move_list[move].changes:
            if part < len(self._tables.nodes):
                values = self._model.parts[part].values
                before, after = values[was].state, values[now].state
        return Event(self._model.actions[move], before, after)

    def _evaluate(self, seen: int) -> None:
        """Compute the observer's next value, given its previous value (upper 32 bits) and a move (lower 32 bits)."""
        memory, event = self._model.parts[self.part].values[seen >> 32], self._event(seen & 0xFFFFFFFF)
        if self._after(seen >> 32 << 32 | self._kind(event)) != UNKNOWN:  # an earlier query computed it
            return
        before, symmetry, is_asked = len(self._reads), self._symmetry(), True
        self._own_reads: dict[str, None] = {}
        with self._tables.time_limit:
            if symmetry is not None:
                is_asked = symmetry.check_observation(self._name, memory, event, self._observed)
            (remembered,) = self._observed([(memory, event)], is_kept=True)
        if len(self._reads) > before:
            self._clear()
        kind = self._kind(event)
        self._known[seen >> 32 << 32 | kind] = self._model.number(self.part, remembered)
        if remembered is memory and is_asked:
            fields = tuple(self._own_reads)
            self._ignored[kind] = fields, _values(memory, fields)

    def _observed(self, calls: Sequence[tuple[Observer, Event]], *, is_kept: bool = False) -> list[Observer]:
        """Return the observer's next values for pairs of a previous value and an event, and record its reads."""
        system, recorder = self._tables.system, Recorder()
        for memory, event in calls:
            nodes = [
                None if node is None else recorder.copy(number, "node", 0, node)
                for number, node in enumerate((event.before, event.after))
            ]
            watched = Event(recorder.copy(0, "action", 0, event.action), *nodes)
            # Not stored, because hashing the result would count as reading all of it.
            system.observed(self._name, recorder.copy(0, "observer", 0, memory), watched, is_kept=False)
        reads = recorder.reads
        self._own_reads |= {read.field: None for read in reads if read.part == "observer"}
        self._reads |= {read: None for read in reads if read.part != "observer"}
        if self._symmetry() is not None and any(
            read.part == "action" and (not read.field or read.field in WORDING_FIELDS) for read in self._reads
        ):
            raise NotSymmetricError(f"the observer {self._name} reads {WORDING}")
        # Call again with the originals: the stored result must not contain recording copies.
        return [system.observed(self._name, *one_call, is_kept=is_kept) for one_call in calls]


def _values(memory: Observer, fields: Sequence[str]) -> Hashable:
    """Return some fields of an observer; an empty field name stands for the whole observer."""
    return tuple([getattr(memory, field) if field else memory for field in fields])
