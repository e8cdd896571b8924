"""The frontend/backend protocol of PostgreSQL: messages, and a session with the server."""

import socket
import struct
from collections.abc import Iterable
from pathlib import Path

from ..errors import UnsupportedError
from ..sockets import connect, receive, send

Row = list[bytes | None]
APPLICATION_NAME = "everyway.live"
"""Marks the scheduler's own sessions."""
READING_SETTINGS = {
    "client_encoding": "UTF8",
    "search_path": "pg_catalog",
    "DateStyle": "ISO",
    "IntervalStyle": "postgres",
    "TimeZone": "UTC",
    "bytea_output": "hex",
    "lc_monetary": "C",
    "quote_all_identifiers": "off",
    "extra_float_digits": "3",
    "row_security": "off",
    "statement_timeout": "0",
    "lock_timeout": "0",
}
"""With these, any session writes names and rows in a form that the scheduler's sessions read back exactly."""


def message(kind: bytes, body: bytes = b"") -> bytes:
    """Return a message with its type and length."""
    return kind + struct.pack("!I", len(body) + 4) + body


SYNC, FLUSH = message(b"S"), message(b"H")


def simple_query(sql: str) -> bytes:
    """Return a Query message."""
    return message(b"Q", sql.encode() + b"\0")


def as_extended_query(query: bytes) -> list[bytes]:
    """Return the Parse, Bind, Describe and Execute messages that do what a Query message with one statement does."""
    parse = message(b"P", b"\0" + query[5:] + bytes(2))
    return [parse, message(b"B", bytes(8)), message(b"D", b"P\0"), message(b"E", bytes(5))]


def split_messages(data: bytes) -> tuple[list[bytes], bytes]:
    """Return the complete messages at the start of a stream, and the rest."""
    found, start = [], 0
    while len(data) - start >= 5:
        end = start + 1 + max(4, int.from_bytes(data[start + 1 : start + 5]))
        if end > len(data):
            break
        found.append(data[start:end])
        start = end
    return found, data[start:]


def read_values(data: bytes, start: int) -> tuple[Row, int]:
    """Return a counted list of values, as in DataRow and Bind, and the position after it."""
    values: Row = []
    position = start + 2
    for _ in range(int.from_bytes(data[start:position])):
        size = int.from_bytes(data[position : position + 4], signed=True)
        values.append(None if size < 0 else data[position + 4 : position + 4 + size])
        position += 4 + max(size, 0)
    return values, position


def error_text(messages: Iterable[bytes]) -> str:
    """Return the text of the first ErrorResponse, or ""."""
    for one in messages:
        if one[:1] == b"E":
            return next(part[1:] for part in one[5:].split(b"\0") if part[:1] == b"M").decode(
                errors="replace"
            )
    return ""


def startup_message(database: str) -> bytes:
    """Return the StartupMessage for the scheduler's own sessions, which ignore the user's defaults."""
    settings = {
        "user": "postgres",
        "database": database,
        "application_name": APPLICATION_NAME,
        **READING_SETTINGS,
        "session_replication_role": "replica",  # no triggers and no foreign keys while rows are restored
        "track_counts": "off",  # the statistics count only what actors write
        "default_transaction_isolation": "read committed",
        "default_transaction_read_only": "off",
    }
    body = b"".join(f"{name}\0{value}\0".encode() for name, value in settings.items()) + b"\0"
    return struct.pack("!II", len(body) + 8, 3 << 16) + body


def settings_of(startup: bytes) -> dict[str, str]:
    """Return the parameters of a StartupMessage, such as ``user``."""
    words = startup[8:].decode(errors="replace").split("\0")
    return dict(zip(words[::2], words[1::2], strict=False))


def database_of(startup: bytes) -> str:
    """Return the database that a StartupMessage asks for."""
    settings = settings_of(startup)
    return settings.get("database") or settings.get("user", "")


class Backend:
    """One session with the server."""

    def __init__(self, connection: socket.socket) -> None:
        self.socket, self.startup, self.pid = connection, b"", 0
        self.greeting: list[bytes] = []
        self.status = b"I"
        """From the last ReadyForQuery: ``I`` idle, ``T`` in a transaction, ``E`` in a failed one."""
        self.notifications: list[bytes] = []
        self._rest = b""
        self._prepared: set[str] = set()

    @classmethod
    def open(cls, path: Path, startup: bytes) -> Backend:
        """Start a session. Raises ``UnsupportedError`` if the server rejects it."""
        backend = cls(connect(path))
        try:
            backend.startup, backend.greeting = startup, backend.exchange(startup, until=b"ZE")
            if error := error_text(backend.greeting):
                raise UnsupportedError(
                    f"PostgreSQL rejected a connection: {error}. Connect as PGUSER to PGDATABASE, or create the role "
                    f"and the database before verify()."
                )
        except BaseException:
            backend.close()
            raise
        backend.pid = next(int.from_bytes(one[5:9]) for one in backend.greeting if one[:1] == b"K")
        return backend

    def read(self) -> list[bytes]:
        """Wait for more messages and return them. Notifications are set aside."""
        found, self._rest = split_messages(self._rest + receive(self.socket, "PostgreSQL"))
        for one in found:
            if one[:1] == b"Z":
                self.status = one[5:6]
            elif one[:1] == b"A":
                self.notifications.append(one)
        return [one for one in found if one[:1] != b"A"]

    def exchange(self, data: bytes, *, until: bytes = b"Z", count: int = 1) -> list[bytes]:
        """Send messages, and return the answers up to the ``count``-th one of a type in ``until``."""
        send(self.socket, data)
        answers: list[bytes] = []
        while count > 0:
            found = self.read()
            count -= sum(one[:1] in until for one in found)
            answers += found
        return answers

    def query(self, *statements: str) -> list[list[str]]:
        """Run each statement as a query of its own, and return all rows as text."""
        return _rows(self.exchange(b"".join(map(simple_query, statements)), count=len(statements)))

    def query_prepared(self, sql: str, parameter: object) -> list[list[str]]:
        """Run a statement with one parameter, and keep its plan for the next call."""
        name, value = b"%x\0" % (hash(sql) % (1 << 64)), str(parameter).encode()
        parse = b"" if sql in self._prepared else message(b"P", name + sql.encode() + b"\0\0\0")
        self._prepared.add(sql)
        bind = message(b"B", b"\0" + name + struct.pack("!HHI", 0, 1, len(value)) + value + b"\0\0")
        return _rows(self.exchange(parse + bind + message(b"E", bytes(5)) + SYNC))

    def query_aside(self, sql: str) -> list[list[str]]:
        """Run a statement in an actor's session. A simple query would destroy the actor's unnamed statement."""
        name = b"everyway\0"
        request = [
            message(b"P", name + sql.encode() + b"\0\0\0"),
            message(b"B", name + name + bytes(6)),
            message(b"E", name + bytes(4)),
            message(b"C", b"P" + name),
            message(b"C", b"S" + name),
            SYNC,
        ]
        return _rows(self.exchange(b"".join(request)))

    def close(self) -> None:
        """End the session."""
        self.socket.close()


def _rows(answers: list[bytes]) -> list[list[str]]:
    if error := error_text(answers):
        raise UnsupportedError(f"PostgreSQL rejected a query of everyway.live: {error}.")
    return [
        [(value or b"").decode(errors="replace") for value in read_values(one, 5)[0]]
        for one in answers
        if one[:1] == b"D"
    ]
