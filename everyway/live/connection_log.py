"""Follows what the test's own process sends to the servers, so that actors can inherit its open connections.

A connection pool that the test has used is part of every actor's memory. Each of its connections is replaced by one to
the proxy, which brings a new session into the same state. This works for any driver.
"""

import os
import stat
import struct
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from attrs import frozen

from . import routes
from .postgres.history import PostgresHistory
from .redis.history import RedisHistory

_HEADER = struct.Struct("qqq")


@frozen
class Inherited:
    """An open connection of the test."""

    route: int
    history: list[bytes]
    """The requests that set up its session."""


def open_sockets() -> dict[int, int]:
    """Return the inode of each descriptor of this process that is a socket."""
    found = {}
    for descriptor in map(int, os.listdir("/proc/self/fd")):
        with suppress(OSError):
            if stat.S_ISSOCK((status := os.fstat(descriptor)).st_mode):
                found[descriptor] = status.st_ino
    return found


class ConnectionLog:
    """Reads the file to which ``shim.c`` appends the traffic."""

    def __init__(self, path: Path) -> None:
        self._file = path.open("a+b", buffering=0)
        self.descriptor = self._file.fileno()
        self.scripts: dict[bytes, None] = {}
        """The Lua scripts that have been loaded into Redis."""
        self.users: set[str] = set()
        """The roles that have logged in to PostgreSQL."""
        self.on_statement: Callable[[str], None] = lambda sql: None
        """Is called by ``update`` with the SQL that was executed."""
        self._histories: dict[int, tuple[int, PostgresHistory | RedisHistory]] = {}

    @property
    def has_unread_traffic(self) -> bool:
        """Whether something was sent since the last ``update``."""
        return os.fstat(self.descriptor).st_size > 0

    def update(self) -> None:
        """Read and empty the file, and forget the connections that have been closed."""
        self._file.seek(0)
        if not (data := self._file.read()):
            return
        self._file.truncate(0)
        position = 0
        while position < len(data):
            route, inode, size = _HEADER.unpack_from(data, position)
            position += _HEADER.size + size
            if inode not in self._histories:
                route = routes.canonical(route)
                is_postgres = route == routes.POSTGRES
                history = PostgresHistory(self._note_statement) if is_postgres else RedisHistory(self.scripts)
                self._histories[inode] = route, history
            with suppress(ValueError, struct.error):  # malformed, which the server has rejected
                self._histories[inode][1].add(data[position - size : position])
        for _, history in self._histories.values():
            if isinstance(history, PostgresHistory) and history.has_new_statements:
                self.users.add(history.user)
        still_open = set(open_sockets().values())
        self._histories = {inode: one for inode, one in self._histories.items() if inode in still_open}

    def _note_statement(self, sql: str) -> None:
        self.on_statement(sql)

    def inherited(self) -> dict[int, Inherited]:
        """Return the connections to the servers by their inodes."""
        self.update()
        return {inode: Inherited(route, one.requests()) for inode, (route, one) in self._histories.items()}

    def postgres_connections(self) -> list[tuple[int, PostgresHistory]]:
        """Return the descriptor and the history of each connection to PostgreSQL."""
        self.update()
        descriptors = {inode: descriptor for descriptor, inode in open_sockets().items()}
        return [
            (descriptors[inode], history)
            for inode, (_, history) in self._histories.items()
            if isinstance(history, PostgresHistory) and inode in descriptors
        ]

    def close(self) -> None:
        """Close the file."""
        self._file.close()
