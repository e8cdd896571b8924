"""Observer updates on tables: an observer is called once for all steps that agree on what it reads."""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.renaming import IDENTITY
from everyway.language.observer import Event, Observer, events_of
from everyway.language.reads import Read
from everyway.language.recording import Recorder

from .arrays import GrowingArray, distinct
from .kernel import Numbers, Rows
from .parts import ProtocolParts
from .symmetry.symmetry import WORDING, WORDING_FIELDS, Symmetry

UNKNOWN = -1
Reads = tuple[Read, ...]
_ACTOR = Read(0, "action", 0, "node")
"""Counts as read by every call, because it determines the class and the name of the node."""


class _Call(NamedTuple):
    """One call of an observer."""

    memory: Observer
    event: Event
    result: Observer
    fields: tuple[str, ...]
    """The observer's own fields that it read."""


class _NewReadError(Exception):
    """The observer has read something new of a step, so the kinds of steps must be numbered again."""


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
        self._reads = {_ACTOR: None}
        self._results: dict[tuple[Reads, tuple[str, ...]], dict[Hashable, Observer | None]] = {}
        """The results of all calls: by their reads of the step and of the observer's own fields, and then by the values
        read. None means that the step was ignored. Unlike ``_known``, this is not cleared by a new read, and with
        symmetry it may hold results whose orbit has not been checked."""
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
        self._representatives: dict[int, Event] = {}
        """With symmetry: one step of each kind."""
        self._renamed: dict[tuple[int, int], tuple[Event, object]] = {}
        """By ``id()`` of a step and of a permutation: the representative of the image, and both, to keep them alive."""

    @property
    def reads(self) -> Reads:
        """Everything that the observer has read of steps so far."""
        return tuple(self._reads)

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
        while (after := self._after(value << 32 | self._kind_of_step(self._events(move)))) == UNKNOWN:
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
            self._kind_of.items[new] = [self._kind_of_step(self._events(move)) for move in new]
            kinds = self._kind_of.read(moves)
        return kinds

    def _kind(self, event: Event) -> int:
        return self._kinds.setdefault(_view(event, self._reads), len(self._kinds))

    def _kind_of_step(self, events: Sequence[Event]) -> int:
        if len(events) == 1:
            return self._kind(events[0])
        return self._kinds.setdefault(("sequence", *map(self._kind, events)), len(self._kinds))

    def _events(self, move: int) -> tuple[Event, ...]:
        before = after = None
        for part, was, now in self._model.move_list[move].changes:
            if part < len(self._tables.nodes):
                values = self._model.parts[part].values
                before, after = values[was].state, values[now].state
        return events_of(self._model.actions[move], before, after, self._model.move_list[move].written)

    def _evaluate(self, seen: int) -> None:
        """Compute the observer's next value, given its previous value (upper 32 bits) and a move (lower 32 bits)."""
        before = after = seen >> 32
        events = self._events(seen & 0xFFFFFFFF)
        for event in events:
            after = self._observe(after, event)
        self._known[before << 32 | self._kind_of_step(events)] = after

    def _observe(self, value: int, event: Event) -> int:
        """Return the observer's value number after one event."""
        if (known := self._after(value << 32 | self._kind(event))) != UNKNOWN:  # an earlier query computed it
            return known
        memory = self._model.parts[self.part].values[value]
        with self._tables.time_limit:
            if (symmetry := self._symmetry()) is None:
                orbit = [call := self._call(memory, event)]
            else:
                call, orbit = self._call_on_orbit(symmetry, memory, event)
        after = self._known[value << 32 | self._kind(event)] = self._model.number(self.part, call.result)
        if all(one.result is one.memory for one in orbit):
            fields = tuple({field: None for one in orbit for field in one.fields})
            self._ignored |= {self._kind(one.event): (fields, _values(one.memory, fields)) for one in orbit}
        return after

    def _call_on_orbit(self, symmetry: Symmetry, memory: Observer, event: Event) -> tuple[_Call, list[_Call]]:
        """Return the call for a step, and the calls for its orbit unless that had been checked before."""
        orbit: list[_Call] = []

        def observe(memory: Observer, event: Event) -> Observer:
            reads = len(self._reads)
            orbit.append(self._call(memory, event))
            if len(self._reads) > reads:
                raise _NewReadError
            return orbit[-1].result

        rename = partial(self._renamed_event, symmetry)
        while True:
            try:
                is_new = symmetry.check_observation(self._name, memory, event, rename, observe)
                checked = orbit[:] if is_new else []
                observe(memory, event)
                return orbit[-1], checked
            except _NewReadError:
                orbit.clear()

    def _renamed_event(self, symmetry: Symmetry, event: Event, names: Mapping[str, str]) -> Event:
        """Return the representative of a renamed step."""
        if names is IDENTITY:
            return self._representatives.setdefault(self._kind(event), event)
        if (key := (id(event), id(names))) not in self._renamed:
            renamed = symmetry.event_in_order(symmetry.aliases.of(event, names))
            self._renamed[key] = self._renamed_event(symmetry, renamed, IDENTITY), (event, names)
        return self._renamed[key][0]

    def _call(self, memory: Observer, event: Event) -> _Call:
        """Call the observer, unless an earlier call agrees with this one on everything that it read."""
        for (reads, fields), results in self._results.items():
            if (key := (_view(event, reads), _values(memory, fields))) in results:
                result = results[key]
                return _Call(memory, event, memory if result is None else result, fields)
        reads, fields = self._record(memory, event)
        # Call again with the originals: the stored result must not contain recording copies.
        result = self._tables.system.observed(self._name, memory, event)
        fields = fields if result is memory else ("",)
        results = self._results.setdefault((reads, fields), {})
        results[_view(event, reads), _values(memory, fields)] = None if result is memory else result
        return _Call(memory, event, result, fields)

    def _record(self, memory: Observer, event: Event) -> tuple[Reads, tuple[str, ...]]:
        """Return what the observer reads of a step, and of its own fields. A new read changes the kinds of steps."""
        system, recorder = self._tables.system, Recorder()
        nodes = [
            None if node is None else recorder.copy(number, "node", 0, node)
            for number, node in enumerate((event.before, event.after))
        ]
        watched = Event(recorder.copy(0, "action", 0, event.action), *nodes)
        # Not stored, because hashing the result would count as reading all of it.
        system.observed(self._name, recorder.copy(0, "observer", 0, memory), watched, is_kept=False)
        reads = tuple(sorted({_ACTOR, *(read for read in recorder.reads if read.part != "observer")}))
        if not self._reads.keys() >= set(reads):
            self._reads |= dict.fromkeys(reads)
            self._clear()
        symmetry = self._symmetry()
        if symmetry is not None and any(
            read.part == "action" and (not read.field or read.field in WORDING_FIELDS) for read in self._reads
        ):
            symmetry.refute(f"the observer {self._name} reads {WORDING}")
        return reads, tuple(sorted(read.field for read in recorder.reads if read.part == "observer"))


def _view(event: Event, reads: Iterable[Read]) -> Hashable:
    """Return the values of some reads of a step."""
    seen: list[Any] = [event.before is None, event.after is None]
    for read in reads:
        held = event.action if read.part == "action" else event.after if read.world else event.before
        # The field may be one of another class of nodes.
        value = getattr(held, read.field, None) if read.field else held
        seen += type(value), value
    return tuple(seen)


def _values(memory: Observer, fields: Sequence[str]) -> tuple[Any, ...]:
    """Return the class and some fields of an observer; an empty field name stands for the whole observer."""
    return type(memory), *[getattr(memory, field, None) if field else memory for field in fields]
