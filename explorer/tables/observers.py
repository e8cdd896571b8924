"""What observers remember, asked once for all steps that look alike to them."""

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
    """One observer of a protocol, and its answers by what it read of the steps.

    Args:
        tables: the tables of the protocol.
        number: the observer's position among all.
    """

    def __init__(self, tables: ProtocolParts, number: int, symmetry: Callable[[], Symmetry | None]) -> None:
        self._symmetry = symmetry
        self._tables, self._model, self.part = tables, tables.model, tables.observers[number]
        self._name = tables.system.roster.observers[number]
        self._reads = {Read(0, "action", 0, "node"): None}  # tells the node's class and name, too
        self._learn = tables.model.journaled(self._ask)
        self._forget()

    def _forget(self) -> None:
        self._kinds: dict[Hashable, int] = {}
        """The steps that it can tell apart, by what it reads of them."""
        self._kind_of = GrowingArray(np.int64)
        """The kind of each move."""
        self._known: dict[int, int] = {}
        """What it remembers after a step, by what it did before and in the lower half the kind of the step."""
        self._ignored: dict[int, tuple[tuple[str, ...], Hashable]] = {}
        """For each kind of step that it ignored what it read of itself for that: if that is the same, it does again."""

    def see(self, rows: Rows, moves: Numbers) -> None:
        """Write into the rows after some steps what it remembers then."""
        memory = self._model.layout.column(rows, self.part)
        while True:
            keys = memory << 32 | self._kinds_of(moves)
            which, first = distinct(keys[:, None])
            after = np.array([self._after(key) for key in keys.take(first).tolist()], np.int64)
            lacking = first[after == UNKNOWN]
            if not len(lacking):
                break
            self._learn(*(memory[lacking] << 32 | moves[lacking]).tolist())
        word, shift, _ = self._model.layout.place(self.part)
        rows[:, word] += after.take(which) - memory << shift

    def _after(self, key: int) -> int:
        """Return what it remembers after a kind of step, if that is known."""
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

    def _ask(self, seen: int) -> None:
        """Ask what it remembers after a step, given what it did before, and in the lower half the move."""
        memory, event = self._model.parts[self.part].values[seen >> 32], self._event(seen & 0xFFFFFFFF)
        if self._after(seen >> 32 << 32 | self._kind(event)) != UNKNOWN:  # by an answer just before
            return
        before, symmetry, is_asked = len(self._reads), self._symmetry(), True
        self._read_of_itself: dict[str, None] = {}
        with self._tables.time_limit:
            if symmetry is not None:
                is_asked = symmetry.check_observation(self._name, memory, event, self._observed)
            (remembered,) = self._observed([(memory, event)], is_kept=True)
        if len(self._reads) > before:
            self._forget()
        kind = self._kind(event)
        self._known[seen >> 32 << 32 | kind] = self._model.number(self.part, remembered)
        if remembered is memory and is_asked:
            fields = tuple(self._read_of_itself)
            self._ignored[kind] = fields, _values(memory, fields)

    def _observed(
        self, questions: Sequence[tuple[Observer, Event]], *, is_kept: bool = False
    ) -> list[Observer]:
        """Return what it remembers after some steps, given what it did before each, and note what it read for that."""
        system, recorder = self._tables.system, Recorder()
        for memory, event in questions:
            nodes = [
                None if node is None else recorder.copy(number, "node", 0, node)
                for number, node in enumerate((event.before, event.after))
            ]
            watched = Event(recorder.copy(0, "action", 0, event.action), *nodes)
            # What it keeps is read, for its hash.
            system.observed(self._name, recorder.copy(0, "observer", 0, memory), watched, is_kept=False)
        reads = recorder.reads
        self._read_of_itself |= {read.field: None for read in reads if read.part == "observer"}
        self._reads |= {read: None for read in reads if read.part != "observer"}
        if self._symmetry() is not None and any(
            read.part == "action" and (not read.field or read.field in WORDING_FIELDS) for read in self._reads
        ):
            raise NotSymmetricError(f"the observer {self._name} looks at {WORDING}")
        # Asked once more, as it must not keep anything of what was watched.
        return [system.observed(self._name, *question, is_kept=is_kept) for question in questions]


def _values(memory: Observer, fields: Sequence[str]) -> Hashable:
    """Return what an observer holds in some fields; without a name, all of it."""
    return tuple([getattr(memory, field) if field else memory for field in fields])
