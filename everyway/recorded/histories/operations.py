"""Pairs invocations with their completions, and translates them to the operations of an object.

As in Jepsen, ``ok`` means that an operation took effect and ``fail`` that it did not. After ``info``, or without a
completion, it may take effect at any later time, or never. The order of the file is the order in real time.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, TypeGuard

from attrs import evolve, frozen

from everyway.invariants.consistency import Call, Operation
from everyway.language import UsageError
from everyway.recorded.logs.memory import while_memory_lasts
from everyway.support.errors import InputLineError

from .edn import FALSE, TRUE, Atom, to_edn
from .events import EventReader, HistoryEvent
from .specifications import OBJECTS, READS, RETURN_A_VALUE, TAKE_A_VALUE, abandoned

_ACKNOWLEDGEMENTS = (None, TRUE, Atom(":ok"), "ok", "OK")


@frozen
class RecordedHistory:
    """The operations of a file. Their times are indices into ``lines``."""

    file: str
    object_name: str
    operations: tuple[Operation, ...]
    """In order of invocation, without failed operations and incomplete reads, which have no effect."""
    lines: tuple[int, ...]
    """The line of each event."""
    counts: dict[str, int]
    """The number of operations by type of completion; ``info`` includes those without one."""
    processes: int
    nemesis_events: int
    other_lines: int
    notices: tuple[str, ...]
    reversed_lines: tuple[int, int] | None
    """The lines of two operations that the file puts in one order and their times in the other."""

    @property
    def keys(self) -> int:
        """The number of keys; 0 for a single object."""
        return len({one.call.key for one in self.operations} - {None})

    def line_at(self, time: float) -> int:
        """Return the line of the event at a time."""
        return self.lines[int(time)]


def read_history(file: str, text: str, object_name: str, has_keys: bool | None = None) -> RecordedHistory:
    """Read a history.

    Args:
        file: the name of the file, for messages.
        text: its content.
        object_name: one of ``OBJECTS``.
        has_keys: whether values are ``[key value]`` pairs; None to detect it.

    Raises:
        UsageError: if an event is not understood, or no operation succeeded.
    """
    reader = EventReader(file)
    events = list(while_memory_lasts(reader.read(text)))
    if not events:
        raise UsageError(
            f"{file} has no operations of clients. Give a Jepsen or Maelstrom history as EDN, JSON or text log."
        )
    translator = _Translator(file, object_name, events, has_keys)
    last_event = {event.process: time for time, event in enumerate(events)}
    operations, counts = [], Counter[str]()
    for start, end in _pair_events(file, events):
        kind = "info" if end is None else events[end].type
        counts[kind] += 1
        call, result = translator.translate(events[start], events[end] if end and kind == "ok" else None)
        if kind == "ok":
            operations.append(Operation(call, result, start, end))
        elif kind == "info" and call.name not in READS:
            one = Operation(call, invoked=start)
            is_reused = last_event[call.client] > (end or start)
            operations.append(evolve(one, call=abandoned(call, start)) if is_reused else one)
    if not counts["ok"]:
        raise UsageError(f"{file} has no successful operation, so there is nothing to check.")
    return RecordedHistory(
        file,
        object_name,
        tuple(operations),
        tuple(event.line for event in events),
        {kind: counts[kind] for kind in ("ok", "fail", "info")},
        len(last_event),
        reader.nemesis_events,
        reader.other_lines,
        (
            *reader.notices,
            *_check_order(file, events),
            *_ignored_lock_values(object_name, events, operations),
        ),
        _find_reversal(events),
    )


def _pair_events(file: str, events: Sequence[HistoryEvent]) -> list[tuple[int, int | None]]:
    """Return the index of each invocation with that of its completion, if any."""
    pending: dict[str, int] = {}
    ends: dict[int, int | None] = {}
    for time, event in enumerate(events):
        start = pending.pop(event.process, None)
        if start is None and event.type == "invoke":
            pending[event.process], ends[time] = time, None
        elif start is None:
            problem = f"process {event.process} completes an operation that it did not invoke"
            raise InputLineError(file, event.line, f"{problem}. Is the start of the history missing?")
        elif event.type == "invoke":
            problem = f"process {event.process} is still running the operation of line {events[start].line}"
            raise InputLineError(file, event.line, f"{problem}. Complete that with ok, fail or info first.")
        elif event.function != events[start].function:
            problem = f"'{event.function:.40}' completes the '{events[start].function}' of line {events[start].line}"
            raise InputLineError(file, event.line, f"{problem}. Both events need the same f.")
        else:
            ends[start] = time
    return list(ends.items())


def _check_order(file: str, events: Sequence[HistoryEvent]) -> tuple[str, ...]:
    """Raise ``InputLineError`` if indices decrease. Times only cause a notice, as threads race to log their events."""
    if event := _first_decrease(events, "index"):
        raise InputLineError(file, event.line, "the index decreases. Sort the events by index.")
    if event := _first_decrease(events, "time"):
        return (f"the time decreases at line {event.line}; the verdict assumes the order of the file",)
    return ()


def _first_decrease(events: Sequence[HistoryEvent], key: str) -> HistoryEvent | None:
    numbered = [event for event in events if isinstance(event.fields.get(key), int | float)]
    return next((b for a, b in pairwise(numbered) if b.fields[key] < a.fields[key]), None)


def _find_reversal(events: Sequence[HistoryEvent]) -> tuple[int, int] | None:
    """Return the lines of two successful operations that follow each other in the file, and in reverse by time.

    Threads that race to log their events cannot cause this. Indices, if present, take precedence over times.
    """
    if any(
        "index" in event.fields or not isinstance(event.fields.get("time"), int | float) for event in events
    ):
        return None
    latest: HistoryEvent | None = None  # the last invocation by time, among the operations completed so far
    pending: dict[str, tuple[HistoryEvent, HistoryEvent | None]] = {}
    for event in events:
        if event.type == "invoke":
            pending[event.process] = event, latest
        elif event.type == "ok":
            invocation, predecessor = pending[event.process]
            if predecessor is not None and event.fields["time"] < predecessor.fields["time"]:
                return predecessor.line, invocation.line
            if latest is None or latest.fields["time"] < invocation.fields["time"]:
                latest = invocation
    return None


def _ignored_lock_values(
    name: str, events: Sequence[HistoryEvent], operations: Sequence[Operation]
) -> tuple[str, ...]:
    """Return a notice if the values may be the names of several locks. They may also be tokens or client ids."""
    if name not in ("lock", "mutex") or any(one.call.key is not None for one in operations):
        return ()
    if len({event.fields.get("value") for event in events if event.type == "invoke"} - {None}) < 2:
        return ()
    return ("the values are ignored; if they name different locks, use a key field or [name nil]",)


def _is_pair(value: Any) -> TypeGuard[tuple[Any, Any]]:
    return isinstance(value, tuple) and len(value) == 2


class _Translator:
    """Translates events to calls and results."""

    def __init__(
        self, file: str, object_name: str, events: Sequence[HistoryEvent], has_keys: bool | None
    ) -> None:
        self._file = file
        self._names = OBJECTS[object_name]
        for event in events:
            if event.function not in self._names:
                known = ", ".join(dict.fromkeys(self._names.values()))
                problem = f"a {object_name} has no operation '{event.function:.40}', only {known}"
                raise InputLineError(file, event.line, f"{problem}. Choose another --object.")
        self._has_key_field = any(event.fields.get("key") is not None for event in events)
        if has_keys is None:
            has_keys = object_name == "key-value" or self._values_have_keys(events)
        self._has_pairs = has_keys and not self._has_key_field
        self._strings: dict[Any, bool] = {}
        """For each key with appends, whether it holds a string rather than a list."""
        for event in events:
            if event.type == "invoke" and event.function == "append":
                key, value = self._key_and_value(event)
                self._strings.setdefault(key, isinstance(value, str))
        if self._strings:
            for key in self._keys_read_as_lists(events) & self._strings.keys():
                self._strings[key] = False

    def _keys_read_as_lists(self, events: Sequence[HistoryEvent]) -> set[Any]:
        """Return the keys for which some read returns a list and none returns a string."""
        lists, strings = set(), set()
        for start, end in _pair_events(self._file, events):
            if end and events[end].type == "ok" and self._names[events[end].function] in READS:
                call, result = self.translate(events[start], events[end])
                if isinstance(result, tuple):
                    lists.add(call.key)
                elif isinstance(result, str):
                    strings.add(call.key)
        return lists - strings

    def _values_have_keys(self, events: Sequence[HistoryEvent]) -> bool:
        """Detect ``jepsen.independent``: a read with ``[key nil]``, or every cas with ``[key [old new]]``."""
        calls = [
            (self._names[one.function], one.fields.get("value")) for one in events if one.type == "invoke"
        ]
        if any(name not in TAKE_A_VALUE and _is_pair(value) and value[1] is None for name, value in calls):
            return True
        values = [(name, value) for name, value in calls if name not in READS or value is not None]
        pairs = [(name, *value) for name, value in values if _is_pair(value)]
        swaps = {first for name, first, second in pairs if name == "cas" and _is_pair(second)}
        if not swaps or len(pairs) < len(values) or any(isinstance(key, tuple | None) for key in swaps):
            return False
        if any(name == "cas" and not _is_pair(second) for name, _, second in pairs):
            return False
        # If reads name no key, a cas may instead replace a scalar by a list, so a write must confirm a key.
        return len(values) == len(calls) or any(name != "cas" and key in swaps for name, key, _ in pairs)

    def _error(self, event: HistoryEvent, problem: str) -> InputLineError:
        return InputLineError(self._file, event.line, problem)

    def _key_and_value(self, event: HistoryEvent) -> tuple[Any, Any]:
        key, value = event.fields.get("key"), event.fields.get("value")
        if self._has_pairs and _is_pair(value):
            key, value = value
        elif not self._has_pairs and not self._has_key_field:
            return None, value
        elif event.type != "invoke" and (
            self._has_key_field or self._names[event.function] not in RETURN_A_VALUE
        ):
            return key, value  # the invocation has the key
        if key is None:
            raise self._error(
                event, "the operation has no key. Give it a key field, or the value [key value]."
            )
        return key, value

    def translate(self, invocation: HistoryEvent, success: HistoryEvent | None) -> tuple[Call, Any]:
        """Return the call of an invocation, and the result if it succeeded."""
        name = self._names[invocation.function]
        if self._has_pairs and name in READS and invocation.fields.get("value") is None:
            # Only the completion of this read has the key.
            key, value = (None, None) if success is None else self._key_and_value(success)
        else:
            key, value = self._key_and_value(invocation)
        call = Call(invocation.process, name, self._argument(invocation, name, key, value), key)
        if success is None:
            return call, None
        echoed_key, result = self._key_and_value(success)
        if echoed_key is not None and echoed_key != key:
            raise self._error(
                success, f"the key differs from that of the invocation in line {invocation.line}."
            )
        if name in RETURN_A_VALUE:
            if "value" not in success.fields:
                raise self._error(success, f"the {name} has no value. Write nil or null if it found none.")
            return call, result
        if name in ("cas", "try") and result == FALSE:
            return call, False
        # The value of a lock operation, such as a fencing token, is not checked.
        if result not in (value, *_ACKNOWLEDGEMENTS) and (name in TAKE_A_VALUE or result == FALSE):
            problem = (
                f"the {name} of line {invocation.line} succeeds with another value, {to_edn(result):.40}"
            )
            raise self._error(success, f"{problem}. Repeat the invocation's value, or use the type fail.")
        return call, True if name in ("cas", "try") else None

    def _argument(self, event: HistoryEvent, name: str, key: Any, value: Any) -> Any:
        if name not in TAKE_A_VALUE:
            return None
        if "value" not in event.fields:
            raise self._error(event, f"the {name} has no value.")
        if name == "cas" and not _is_pair(value):
            raise self._error(event, f"a cas needs the value [old new], not {to_edn(value):.40}.")
        if key in self._strings:
            expected = str if self._strings[key] else tuple
            if name == "append" and not isinstance(value, tuple) and expected is tuple:
                return (value,)
            written = value[1] if name == "cas" else value
            if not isinstance(written, expected) and (written is not None or name == "append"):
                raise self._error(event, "a key with appends must hold only strings or only lists.")
        return value
