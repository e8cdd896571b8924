"""Driver-specific access to the adapter's connection: runs our own statements, and gets the server's messages."""

import functools
import inspect
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from types import SimpleNamespace
from typing import Any

from everyway.code.databases.adapter import resolve, wrapping
from everyway.language import ModelError
from everyway.postgres.lexer import stop_clock

from .functions import FunctionUse
from .transactions import StatementLog

_QUERY_METHODS = [
    *(
        ("psycopg", f"{cursor}.{method}")
        for cursor in ("Cursor", "AsyncCursor", "ServerCursor", "AsyncServerCursor")
        for method in ("execute", "executemany", "stream", "copy")
    ),
    *(
        ("asyncpg", f"Connection.{method}")
        for method in (
            *("execute", "executemany", "fetch", "fetchrow", "fetchval", "fetchmany"),
            *("prepare", "cursor", "copy_from_query"),
        )
    ),
]
"""The methods whose first argument is SQL."""


class Driver(ABC):
    """A connection of one of the supported drivers."""

    def __init__(self, connection: Any) -> None:
        self.connection = connection
        self.log = StatementLog()
        self.functions = FunctionUse()

    @abstractmethod
    def run(self, sql: str) -> Any:
        """Run statements without the driver's transaction handling; may return an awaitable."""

    @abstractmethod
    def fetch(self, sql: str) -> Any:
        """Return the one value that a query selects, as text; may return an awaitable."""

    @property
    @abstractmethod
    def is_in_transaction(self) -> bool:
        """Whether a transaction is open, even a failed one."""

    @property
    def is_closed(self) -> bool:
        """Whether the connection is closed."""
        return bool(self.connection.closed)

    def options(self) -> Hashable:
        """Return the settings that the driver keeps on the client."""
        names = ("autocommit", "isolation_level", "read_only", "readonly", "deferrable", "row_factory")
        values = [getattr(self.connection, name, None) for name in (*names, "cursor_factory")]
        return tuple(getattr(value, "__code__", value) for value in values)

    async def rollback(self) -> None:
        """End the open transaction."""
        await resolve(self.connection.rollback())

    def receive(self, message: str | None, detail: str | None, context: str | None) -> None:
        """Record a message of the server."""
        self.log.add(message or "", detail or "", context or "")
        self.functions.add(message or "")


class _Psycopg(Driver):
    """Serves both Connection and AsyncConnection, through libpq's blocking interface."""

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        connection.add_notice_handler(
            lambda one: self.receive(one.message_primary, one.message_detail, one.context)
        )

    def run(self, sql: str) -> Any:
        result = self.connection.pgconn.exec_(sql.encode())
        if result.error_message:
            raise ModelError(
                f"the adapter's connection fails: {result.error_message.decode(errors='replace')}"
            )
        return result

    def fetch(self, sql: str) -> str:
        return bytes(self.run(sql).get_value(0, 0) or b"").decode(errors="replace")

    @property
    def is_in_transaction(self) -> bool:
        return bool(self.connection.pgconn.transaction_status)


class _Psycopg2(Driver):
    _NOTICE = re.compile(r"\w+:  (.*?)(?:\nDETAIL:  (.*?))?(?:\nCONTEXT:  (.*?))?\n?", re.DOTALL)

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        connection.notices = SimpleNamespace(append=self._parse)

    def _parse(self, text: str) -> None:
        if notice := self._NOTICE.fullmatch(text):
            self.receive(notice[1], notice[2], notice[3])

    def run(self, sql: str) -> Any:
        import psycopg2.extensions  # type: ignore[import-untyped, import-not-found, unused-ignore]

        opens_transaction = not self.connection.autocommit and not self.is_in_transaction
        with psycopg2.extensions.cursor(self.connection) as cursor:
            cursor.execute(sql)
            row = cursor.fetchone() if cursor.description else None
        if opens_transaction:
            self.connection.commit()
        return row

    def fetch(self, sql: str) -> str:
        return str(self.run(sql)[0] or "")

    @property
    def is_in_transaction(self) -> bool:
        return bool(self.connection.info.transaction_status)


class _Asyncpg(Driver):
    """Receives server messages through ``intercepting``, because a pool removes a connection's listeners."""

    def run(self, sql: str) -> Any:
        return self.connection.execute(sql)

    async def fetch(self, sql: str) -> str:
        return str(await self.connection.fetchval(sql) or "")

    @property
    def is_in_transaction(self) -> bool:
        return bool(self.connection.is_in_transaction())

    @property
    def is_closed(self) -> bool:
        return bool(self.connection.is_closed())

    async def rollback(self) -> None:
        await self.run("ROLLBACK")


def driver_for(connection: Any) -> Driver | None:
    """Return the driver of a connection; None for any other object, such as a pool or a wrapper."""
    kinds: dict[str, type[Driver]] = {"psycopg": _Psycopg, "psycopg2": _Psycopg2, "asyncpg": _Asyncpg}
    for base in type(connection).__mro__:
        kind = kinds.get(base.__module__.partition(".")[0])
        if kind and base.__name__ in ("Connection", "AsyncConnection", "connection"):
            return kind(connection)
    return None


@contextmanager
def intercepting(drivers: list[Driver]) -> Iterator[None]:
    """Freeze the clock in the SQL that drivers send, and pass asyncpg's server messages to ``drivers``."""

    def wrap_query(method: Callable[..., Any], _module: str) -> Callable[..., Any]:
        @functools.wraps(method)
        def send(self: Any, *arguments: Any, **named: Any) -> Any:
            if arguments:
                arguments = (_with_stopped_clock(arguments[0], self), *arguments[1:])
            elif "query" in named:
                named["query"] = _with_stopped_clock(named["query"], self)
            return method(self, *arguments, **named)

        return send

    def wrap_messages(method: Callable[..., Any], _module: str) -> Callable[..., Any]:
        def receive(self: Any, fields: dict[str, str], *arguments: Any) -> Any:
            for driver in drivers:
                if driver.connection is self:
                    driver.receive(fields.get("M"), fields.get("D"), fields.get("W"))
            return method(self, fields, *arguments)

        return receive

    with (
        wrapping(_QUERY_METHODS, wrap_query),
        wrapping([("asyncpg", "Connection._process_log_message")], wrap_messages),
    ):
        yield


def _with_stopped_clock(query: Any, context: Any) -> Any:
    if isinstance(query, str):
        return stop_clock(query)
    if isinstance(query, bytes):
        return stop_clock(query.decode(errors="surrogateescape")).encode(errors="surrogateescape")
    if inspect.ismethod(getattr(query, "as_string", None)):  # psycopg.sql.Composable
        return stop_clock(query.as_string(context))
    return query
