"""Reads how the servers differ from the starting data."""

import json
import pickletools
import re
from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Literal, NamedTuple

from ..explanation.operations import REDIS
from ..postgres.snapshot import FIRST_USER_OID, read_rows
from ..postgres.wire import split_messages
from ..redis.expiry import list_expiries
from ..redis.resp import Connection
from ..shim import MILLISECOND
from ..stores import Stores

NULL = "\\N"
"""How COPY writes it."""
TTL = f"{REDIS}.ttl"
"""The name under which the expiries of keys are masked or ignored."""
_PICKLE = re.compile(rb"(?s)\x80[\x02-\x05].*\.")
_PICKLE_FRAMING = frozenset({"PROTO", "FRAME", "MEMOIZE", "BINPUT", "LONG_BINPUT", "MARK", "STOP"})
_COLUMNS = f"""
SELECT attrelid, attname, coalesce(attnum = ANY (indkey), false)
FROM pg_attribute LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
WHERE attrelid >= {FIRST_USER_OID} AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY 1, attnum"""
_READ_COMMANDS: dict[bytes, tuple[str | int, ...]] = {
    b"string": ("GET",),
    b"hash": ("HGETALL",),
    b"list": ("LRANGE", 0, -1),
    b"set": ("SMEMBERS",),
    b"zset": ("ZRANGE", 0, -1, "WITHSCORES"),
    b"stream": ("XRANGE", "-", "+"),
}
_Row = tuple[str, ...]


class RowChange(NamedTuple):
    """A row that was inserted, updated or deleted."""

    table: str
    verb: Literal["insert", "update", "delete"]
    key: str
    """Identifies a row of the starting data, as ``id = 1``; empty for a new one."""
    cells: tuple[tuple[str, str], ...]
    """The new values by column; of an update, only those that have changed."""
    before: tuple[tuple[str, str], ...] = ()
    """Of an update, the row in the starting data."""


def plain_name(table: str) -> str:
    """Return the name of a table without quotes and without the default schema."""
    return table.replace('"', "").removeprefix("public.")


class ContentReader:
    """Compares committed rows with the starting data. Redis is one table of keys and values.

    Unless it ``reads_all_keys``, these are only the counters and the lengths of lists. Other values are mostly caches,
    whose content may depend on the schedule.
    """

    def __init__(self, *, reads_all_keys: bool = False) -> None:
        self._read_key = _read_value if reads_all_keys else _read_count
        self._columns: dict[str, dict[int, dict[str, bool]]] = {}
        """By database and table, whether each column is part of the primary key."""
        self._redis_start: list[_Row] | None = None

    def note_start(self, stores: Stores) -> None:
        """Call this before a schedule, while the servers hold the starting data."""
        if self._redis_start is None:
            self._redis_start = self._read_redis(stores) if stores.start.redis.commands else []

    def read(self, stores: Stores) -> tuple[RowChange, ...]:
        """Return the changes of the running schedule."""
        changes = [one for name in stores.start.postgres or () for one in self._read_database(stores, name)]
        if stores.has_changed_redis:
            rows = self._read_redis(stores)
            changes += _compare(REDIS, {"key": True, "value": False}, self._redis_start or [], rows)
        return tuple(changes)

    def list_names(self, stores: Stores) -> set[str]:
        """Return each table, and each column as ``table.column``. Call ``read`` first."""
        names = {REDIS, f"{REDIS}.key", f"{REDIS}.value", TTL}
        for database, columns in self._columns.items():
            for oid, one in stores.postgres.databases[database].snapshot.relations.items():
                table = plain_name(one.root or one.name)
                names.update([table], (f"{table}.{name}" for name in columns.get(oid, ())))
        return names

    def _read_redis(self, stores: Stores) -> list[_Row]:
        admin = stores.redis.server.admin
        rows: list[_Row] = []
        for database in re.findall(rb"^db(\d+):", admin.call("INFO", "keyspace"), re.M):
            admin.call("SELECT", database)
            for key in admin.call("KEYS", "*"):
                if (value := self._read_key(admin, key)) is not None:
                    rows.append((_name_key(key, database), value))
        return rows

    def _read_database(self, stores: Stores, database: str) -> Iterator[RowChange]:
        store = stores.postgres
        admin, relations = store.server.admin(database), store.databases[database].snapshot.relations
        if database not in self._columns:
            self._columns[database] = defaultdict(dict)
            for table, column, is_key in admin.query(_COLUMNS):
                self._columns[database][int(table)][column] = is_key == "t"
        written = relations.keys() if database in store.unknown_writes else store.written.get(database, ())
        tables = {oid: one for oid, one in relations.items() if oid in written and one.kind == "r"}
        contents = read_rows(admin, [one.name for one in tables.values()])
        for oid, one in tables.items():
            if contents[one.name] != one.content:
                old, new = (Counter(split_messages(rows)[0]) for rows in (one.content, contents[one.name]))
                columns = self._columns[database][oid]
                yield from _compare(
                    plain_name(one.root or one.name), columns, _parse(old - new), _parse(new - old)
                )


def read_expiries(stores: Stores, now: int) -> tuple[tuple[str, float], ...]:
    """Return the keys and fields of Redis that will expire, each with the seconds from the start until then."""
    if not stores.has_changed_redis and not stores.start.redis.commands:
        return ()
    found = []
    for expiry in list_expiries(stores.redis.server.admin, now) + stores.list_field_expiries(now):
        name = " field ".join([_name_key(expiry.key, expiry.database), *map(_decode, expiry.field)])
        found.append((name, (expiry.deadline // MILLISECOND - stores.start.now // MILLISECOND) / 1000))
    return tuple(found)


def _name_key(key: bytes, database: bytes) -> str:
    return _decode(key) + (f" (database {int(database)})" if int(database) else "")


def _parse(messages: Counter[bytes]) -> list[_Row]:
    return [tuple(one[5:-1].decode(errors="replace").split("\t")) for one in messages.elements()]


def _compare(table: str, columns: dict[str, bool], old: list[_Row], new: list[_Row]) -> Iterator[RowChange]:
    """Yield the changes that lead from some rows to others. Without a primary key, the whole row is the key."""
    has_key = any(columns.values())

    def key_of(row: _Row) -> str:
        cells = zip(columns, row, strict=False)
        return ", ".join(f"{name} = {value}" for name, value in cells if columns[name] or not has_key)

    remaining = defaultdict(list)
    for row in old:
        remaining[key_of(row)].append(row)
    for row in new:
        if not remaining.get(key := key_of(row)):
            yield RowChange(table, "insert", "", tuple(zip(columns, row, strict=False)))
        elif (before := remaining[key].pop()) != row:
            cells = tuple((name, b) for name, a, b in zip(columns, before, row, strict=False) if a != b)
            yield RowChange(table, "update", key, cells, tuple(zip(columns, before, strict=False)))
    yield from (RowChange(table, "delete", key, ()) for key, rows in remaining.items() for _ in rows)


def _read_count(admin: Connection, key: bytes) -> str | None:
    text, length = admin.pipeline([("GET", key), ("LLEN", key)])
    if length.raw[:1] == b":":
        return f"a list of {length.value}"
    return (
        _decode(text.value) if text.raw[:1] == b"$" and re.fullmatch(rb"-?\d+", text.value or b"") else None
    )


def _read_value(admin: Connection, key: bytes) -> str:
    """Return a string as it is, and a collection as JSON. The entries of a stream lose their ids."""
    kind = admin.call("TYPE", key)
    name, *arguments = _READ_COMMANDS.get(kind, ("DUMP",))
    reply = admin.call(name, key, *arguments)
    if isinstance(reply, bytes):
        return _decode(reply)
    content: Any
    if kind in (b"hash", b"zset"):
        content = _pairs(reply)
    elif kind == b"stream":
        content = [_pairs(fields) for _, fields in reply]
    else:
        content = list(map(_decode, sorted(reply)))
    return json.dumps(content, sort_keys=True)


def _pairs(words: list[bytes]) -> dict[str, str]:
    return dict(zip(map(_decode, words[::2]), map(_decode, words[1::2]), strict=True))


def _list_pickle(data: bytes) -> str:
    """Return the values in a pickle without loading it, so that a generated one need not mask the others."""
    words = []
    for opcode, argument, _ in pickletools.genops(data):
        if isinstance(argument, (bytes, bytearray)):
            words.append(argument.hex())
        elif opcode.name not in _PICKLE_FRAMING:
            words.append(opcode.name if argument is None else repr(argument))
    return f"pickle({' '.join(words)})"


def _decode(data: bytes) -> str:
    if _PICKLE.fullmatch(data):  # as in Django's cache
        with suppress(ValueError):
            return _list_pickle(data)
    return data.decode(errors="backslashreplace")
