"""Turns the requests of a schedule into reads and writes of rows and keys, and notes when each became visible."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from attrs import Factory, define

from ..events import LiveEvent, RedisCall
from ..search.schedule import Move
from ..text import excerpt
from .conditions import Condition, Row, equal, fixed_values, format_row, satisfies
from .statements import table_uses

POSTGRES, REDIS = "PostgreSQL", "Redis"
VALUE = "value"
"""The column of a Redis string. The fields of a hash and the members of a set are columns, too."""
WAITS = "waits for a lock"
MAX_VALUE_CHARACTERS = 40
MAX_REMEMBERED = 50
"""How many earlier operations of an actor on a table are searched for the row that it writes."""
_POPS = re.compile(r"B?[LRZ]M?POP\w*|SPOP|B?LMOVE|GETDEL|XREADGROUP")
_CONDITIONAL = re.compile(r"[HM]?SETNX|SADD|[SHZL]REM|HDEL|SMOVE|P?EXPIRE(AT)?")
"""Commands that answer 0 if they changed nothing."""


@define(eq=False)
class Operation:
    """What one request does to one table, key or service."""

    step: int
    actor: str
    server: str
    target: str
    """The table, the key, or the path of an HTTP request."""
    verb: str
    is_write: bool
    conditions: tuple[Condition, ...] = ()
    tested: frozenset[str] = frozenset()
    """The names in its conditions."""
    selected: frozenset[str] = frozenset()
    """The names in what it returns; ``*`` for all."""
    rows: list[dict[str, str]] = Factory(list)
    """The rows that it returned, as far as they are known."""
    values: dict[str, str] = Factory(dict)
    """The values that it wrote, as SQL."""
    before: dict[str, str] = Factory(dict)
    """For a write: the row as its actor last read or wrote it."""
    request: str = ""
    """Its SQL."""
    answer: str = ""
    is_empty: bool = False
    """Whether it found, or changed, nothing."""
    locks: bool = False
    ended: int = 0
    """The step in which it was answered; 0 if it still waits for a lock."""
    snapshot: int = 0
    """It sees the writes that were committed up to this step."""
    committed: int = 0
    """The step in which a write became visible; 0 if it did not, or if that is not known."""
    closed: int = 0
    """The step in which its transaction ended; 0 if there is none."""
    all_values: Collection[str] = ()
    """The values that its schedule reads or writes, from which a shortened value must be told apart."""

    @property
    def place(self) -> tuple[str, str]:
        """The server and the target."""
        return self.server, self.target

    @property
    def has_failed(self) -> bool:
        """Whether the server answered with an error."""
        return self.answer.startswith("ERROR: ")

    @property
    def has_effect(self) -> bool:
        """Whether it is a write that changed something, at least inside its transaction."""
        return self.is_write and bool(self.ended) and not self.is_empty and not self.has_failed

    @property
    def is_pop(self) -> bool:
        """Whether it takes an item from a queue."""
        return self.server == REDIS and _POPS.fullmatch(self.verb) is not None

    @property
    def changes(self) -> dict[str, str]:
        """The ``values`` without those that only repeat what its actor had read."""
        return {
            column: value
            for column, value in self.values.items()
            if (old := self.before.get(column)) is None or not _is_repeated(old, value)
        }

    @property
    def row(self) -> str:
        """The row that it names, as ``id = 1``; empty if it names none."""
        fixed = fixed_values(self.conditions)
        kept = [name for name in fixed if name not in self.changes] or list(fixed)
        return format_row({name: brief(fixed[name], self.all_values) for name in kept})

    @property
    def subject(self) -> str:
        """The row, table or key in words. If a read returned no row, ``…`` stands for its other conditions."""
        if self.server == POSTGRES:
            is_shortened = len(self.conditions) > len(fixed_values(self.conditions))
            rest = "…" if is_shortened and self.row and not (self.is_write or self.rows) else ""
            where = ", ".join(filter(None, [self.row, rest]))
            return f"{self.target} ({where})" if where else self.target
        return f"the key {self.target}" if self.server == REDIS else f"{self.server}{self.target}"

    def selects(self, row: Row) -> bool:
        """Return whether its conditions are known to select a row of its target, or it would not say which."""
        if self.server != POSTGRES:
            return True
        known = [one for one in self.conditions if one.operator == "="]
        return (bool(known) or not self.conditions) and satisfies(row, known) is True

    def sees(self, write: Operation) -> bool:
        """Return whether another actor's write was committed in time for this read."""
        return 0 < write.committed <= self.snapshot


def brief(value: str, others: Collection[str]) -> str:
    """Return a value that is short enough for a sentence or a list of columns, and shows how ``others`` differ."""
    if len(value) <= MAX_VALUE_CHARACTERS or not re.fullmatch(r"'([^']|'')*'", value):
        return value
    return excerpt(value[:-1], (other[:-1] for other in others), MAX_VALUE_CHARACTERS - 1) + "'"


def _is_repeated(old: str, new: str) -> bool:
    is_cut = old.endswith("…'") and new.startswith(old[:-2])
    return is_cut or old == new or equal(old, new) is True


def operations_of(events: Sequence[LiveEvent]) -> list[Operation]:
    """Return the reads and writes of a schedule, in the order of their requests."""
    found: list[Operation] = []
    sessions: dict[tuple[str, int], _Session] = {}
    for number, event in enumerate(events, 1):
        actor = event.option.actor
        if event.option.move not in (Move.STEP, Move.LOSS):
            continue
        if event.server == POSTGRES:
            operations = sessions.setdefault((actor, event.option.link), _Session()).follow(number, event)
            found += (
                operation for operation in operations if operation.is_write or not _is_error_report(event)
            )
        elif event.server == REDIS:
            found += (one for call in event.calls for one in _redis_operations(number, actor, call))
        elif request := re.match(r"([A-Z]+) [^/ ]*(/\S*)", event.request):
            is_write = request[1] not in ("GET", "HEAD", "OPTIONS")
            one = Operation(
                number, actor, event.server, request[2], request[1], is_write, answer=event.answer
            )
            one.is_empty = not event.answer.startswith("2")
            found.append(_at_once(one))
    histories: dict[tuple[str, str, str], list[Operation]] = defaultdict(list)
    all_values = collect_values(found)
    for one in found:
        one.all_values = all_values
        earlier = histories[one.actor, *one.place]
        if one.is_write and one.verb != "INSERT":
            one.before = _last_known(one, earlier[-MAX_REMEMBERED:])
        earlier.append(one)
    return found


def _is_error_report(event: LiveEvent) -> bool:
    """Return whether Django sent a query only to print a queryset or the user in its report of an error."""
    return any(frame.startswith("django/views/debug.py:") for frame in event.call_site.stack)


def collect_values(operations: Sequence[Operation]) -> set[str]:
    """Return the values that some operations read, write or look for."""
    values: set[str] = set()
    for operation in operations:
        for row in (*operation.rows, operation.values, fixed_values(operation.conditions)):
            values.update(row.values())
    return values


def _at_once(one: Operation) -> Operation:
    one.ended = one.snapshot = one.closed = one.step
    one.committed = one.step if one.has_effect else 0
    return one


def _last_known(write: Operation, earlier: Sequence[Operation]) -> dict[str, str]:
    known: dict[str, str] = {}
    for one in earlier:
        rows = [one.before | fixed_values(one.conditions) | one.values] if one.has_effect else one.rows
        if len(matches := [row for row in rows if write.selects(row)]) == 1:
            known |= matches[0]
    return known


class _Session:
    """Follows the transactions of one connection to PostgreSQL."""

    def __init__(self) -> None:
        self._open: list[Operation] = []
        """The operations since the last commit or rollback."""
        self._waiting: list[tuple[Operation, tuple[str, ...] | None]] = []
        self._snapshot = 0

    def follow(self, number: int, event: LiveEvent) -> list[Operation]:
        """Take note of a step, and return its operations."""
        if event.takes_snapshot:
            self._snapshot = number
        if event.summary in ("autocommit", "disconnect", "COMMIT", "END", "ROLLBACK", "ABORT"):
            self._end(number, event)
            return []
        new: list[Operation] = []
        if event.summary != "lock":
            self._waiting = list(self._start(number, event))
            new = [one for one, _ in self._waiting]
            self._open += new
        elif not self._waiting and self._open:  # the commit waited for a deferred constraint
            self._end(number, event)
        if event.answer != WAITS:
            for index, (one, outputs) in enumerate(self._waiting):
                one.ended, one.answer = number, event.answer
                if event.result is not None:
                    _note_result(one, outputs, event, is_first=not index)
            self._waiting = []
        return new

    def _start(self, number: int, event: LiveEvent) -> Iterator[tuple[Operation, tuple[str, ...] | None]]:
        for use in table_uses(event.request):
            for values in use.values or ({},):
                one = Operation(
                    number, event.option.actor, POSTGRES, use.table, use.verb, use.verb != "SELECT"
                )
                one.conditions, one.tested, one.selected = use.conditions, use.tested, use.selected
                one.values, one.locks, one.answer = dict(values), use.locks, WAITS
                one.snapshot, one.request = self._snapshot or number, event.request
                yield one, use.outputs if len(use.values) < 2 else ()

    def _end(self, number: int, event: LiveEvent) -> None:
        if event.answer == WAITS:
            return
        is_implicit = event.summary == "autocommit" and not event.answer.startswith("ERROR")
        is_partial = (
            re.search(r"(?i)\bTO\b", event.request) is not None
        )  # to a savepoint, whose place is unknown
        for one in self._open:
            one.closed = 0 if is_partial else number
            one.committed = number if (is_implicit or event.answer == "COMMIT") and one.has_effect else 0
        self._open, self._snapshot = [], self._snapshot if is_partial else 0


def _note_result(
    one: Operation, outputs: tuple[str, ...] | None, event: LiveEvent, *, is_first: bool
) -> None:
    result = event.result
    assert result is not None
    columns = result.columns if outputs is None else outputs
    is_count = re.match(r"(?i)SELECT (count|exists)\b", event.request) is not None
    is_negative = is_count and result.rows in ((("0",),), (("false",),))
    one.is_empty = (is_first and not result.count) or (not one.is_write and is_negative)
    if any(columns):
        fixed = fixed_values(one.conditions)
        one.rows = [
            fixed | {name: value for name, value in zip(columns, row, strict=False) if name}
            for row in result.rows
        ]
    if one.verb == "INSERT" and len(one.rows) == 1:
        one.values = one.rows[0] | one.values
    if one.locks and not event.takes_snapshot:  # it returns the row as it is once it has the lock
        one.snapshot = one.ended


def _quoted(word: str) -> str:
    return word if re.fullmatch(r"-?\d+(\.\d+)?|''", word) else "'" + word.replace("'", "''") + "'"


def _redis_operations(number: int, actor: str, call: RedisCall) -> Iterator[Operation]:
    (verb, *words), reply = call.words, call.reply
    if verb == "WATCH":
        return
    did_nothing = reply in (("nil",), ()) and not (verb == "GETSET" or (verb == "SET" and "GET" in words[2:]))
    did_nothing |= reply == ("0",) and (
        bool(_CONDITIONAL.fullmatch(verb)) or verb.endswith(("EXISTS", "ISMEMBER"))
    )
    for index, key in enumerate(call.keys):
        one = Operation(number, actor, REDIS, key, verb, call.may_write, is_empty=did_nothing)
        one.answer = ", ".join(reply or ())
        one.locks = verb == "SETNX" or (verb == "SET" and "NX" in map(str.upper, words[2:]))
        arguments = words[1:]
        written = {
            "SET": zip([VALUE], arguments, strict=False),
            **dict.fromkeys(
                ("SETEX", "PSETEX", "SETNX", "GETSET"), zip([VALUE], arguments[-1:], strict=False)
            ),
            **dict.fromkeys(("HSET", "HMSET"), zip(arguments[::2], arguments[1::2], strict=False)),
            "MSET": zip([VALUE], words[2 * index + 1 :], strict=False),
        }
        one.values = {column: _quoted(value) for column, value in written.get(verb, ())}
        if verb in ("SADD", "HINCRBY", "HINCRBYFLOAT", "INCR", "INCRBY", "DECR", "DECRBY", "INCRBYFLOAT"):
            columns = arguments if verb == "SADD" else arguments[:1] if verb[0] == "H" else [VALUE]
            one.values = dict.fromkeys(columns, verb)  # no literal, since it depends on the old value
        values = reply or ()
        read = {
            "GET": zip([VALUE], values, strict=False),
            "MGET": zip([VALUE], values[index:], strict=False),
            **dict.fromkeys(("HGET", "HMGET"), zip(arguments, values, strict=False)),
            "HGETALL": zip(values[::2], values[1::2], strict=False),
        }
        if row := {name: "NULL" if value == "nil" else _quoted(value) for name, value in read.get(verb, ())}:
            one.rows = [row]
        has_fields = verb in ("HGET", "HMGET", "HEXISTS", "SISMEMBER")
        one.selected = frozenset(arguments if has_fields else "*")
        yield _at_once(one)
