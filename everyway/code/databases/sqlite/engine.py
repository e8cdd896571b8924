"""Runs an adapter on SQLite, in memory."""

import asyncio
import re
import sqlite3
from collections.abc import AsyncIterator, Callable, Hashable, Iterator, Sequence
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from functools import cached_property, lru_cache, partial
from typing import Any, cast

from everyway.code.databases.adapter import call_method, construct, require_one_transaction, resolve, wrapping
from everyway.code.databases.engine import Content, DatabaseState, Engine, Observations
from everyway.code.messages import Failure, Request, Result
from everyway.inspection.references import (
    names_in,
)
from everyway.language import ModelError, UsageError
from everyway.language.purity.model_code import ModelCode

from .content import COUNTERS_TABLE, Image, dump, plain_rows
from .sandbox import COUNTER_FUNCTIONS, SQLiteSandbox

MEMORY = ":memory:"
UNLIKELY_ROWID = 1 << 40
_CONNECT = (("sqlite3", "connect"), ("sqlite3.dbapi2", "connect"))


class SQLite(Engine):
    """Runs an adapter on SQLite, in memory."""

    overlap_advice = "Connect with sqlite3, so that each call runs to its end"
    schema_affects_connection: bool | None = None
    """Whether the schema sets pragmas, creates temporary objects or the like; None until it has run."""

    @cached_property
    def counters_named(self) -> frozenset[str]:
        """The connection's counters that the adapter's code or the schema names."""
        return _counters_named(self.adapter, self.schema)

    @asynccontextmanager
    async def open(self, content: Content | None) -> AsyncIterator[SQLiteSession]:
        """Open a session on a database with this content; if that is None, with the content that the schema creates."""
        session = SQLiteSession(self)
        try:
            await session.start(cast(Image | None, content))
            yield session
        finally:
            await session.close()

    def called(self, state: DatabaseState, request: Request) -> tuple[DatabaseState, Result | Failure]:
        """Return the state after a call, and the answer.

        A connection's counters of changed rows grow without bound, so they are not part of the state. If they are read,
        the call is made again with other counters to confirm that it does not depend on them.
        """
        outcome = self._call(state, request, None)
        if not self.observed.reads_counters and self.counters_named <= {"last_insert_rowid"}:
            return outcome
        is_different = self._call(state, request, SQLiteSession.disturb_counters) != outcome
        if is_different and self._call(state, request, None) == outcome:
            raise ModelError(
                f"{request.method} depends on the value that an earlier call left in changes(), total_changes or "
                f"last_insert_rowid().\nRead these only after a statement of the same call has set them, or use "
                f"RETURNING."
            )
        return outcome

    def query(self, state: DatabaseState, sql: str, parameters: Sequence[Any]) -> list[tuple[Any, ...]]:
        """Return the rows of a query. Raises ``ModelError`` if it fails or writes."""
        image = cast(Image, state.content)
        connection, sandbox = _reader(image, self.observed)
        sandbox.ids = image.ids
        try:
            return connection.execute(sql, parameters).fetchall()
        except sqlite3.Error as error:
            sandbox.check(f"the query {sql!r}")
            raise ModelError(f"the query {sql!r} fails: {error}.") from None


@lru_cache(maxsize=256)
def _reader(image: Image, observed: Observations) -> tuple[sqlite3.Connection, SQLiteSandbox]:
    connection = image.open()
    connection.isolation_level = None
    connection.execute("PRAGMA query_only = ON")
    return connection, SQLiteSandbox(connection, observed)


class SQLiteSession:
    """A connection to a database in memory, with an adapter."""

    def __init__(self, engine: SQLite) -> None:
        self._engine = engine
        self._connection: Any = None
        """The result of ``connect``."""
        self._raw: sqlite3.Connection
        self._run: Callable[[Callable[[], Any]], Any] = lambda work: work()
        """Calls a function in the thread of the raw connection."""
        self._sandbox: SQLiteSandbox
        self._keeps_last_rowid = "last_insert_rowid" in engine.counters_named
        self.adapter: Any = None
        self.constructor_ran_sql = False

    @property
    def connections(self) -> Sequence[Any]:
        """The connection that the adapter was given, and the driver's objects behind it."""
        return self._connection, self._raw

    async def start(self, image: Image | None) -> None:
        """Connect, run the schema, load the image if there is one, and make the adapter."""
        await self._connect()
        await self._in_thread(partial(self._prepare, image))
        self.adapter = construct(self._engine.adapter, self._connection)
        await self._in_thread(self._finish_constructor)

    async def reconnect(self) -> None:
        """Replace the connection and the adapter by new ones, and keep the content."""
        image = await self.content()
        await self.close()
        await self.start(image)

    async def close(self) -> None:
        """Close the connection."""
        connection, self._connection = self._connection, None
        if hasattr(connection, "close"):
            await resolve(connection.close())

    async def call(self, request: Request) -> Result | Failure:
        """Call a method of the adapter. Raises ``ModelError`` unless it makes at most one complete transaction."""
        await self._in_thread(self._sandbox.start_trace)
        suspensions: list[None] = []
        marker = asyncio.get_running_loop().call_soon(suspensions.append, None)
        try:
            message = await call_method(self.adapter, request, _explain)
        finally:
            marker.cancel()
            self._sandbox.check(request.method)
        if suspensions:
            self._engine.observed.weak_isolation.add(
                "on one connection that other calls can use while they await"
            )
        if self._sandbox.is_compound:
            self._engine.observed.compound_methods.add(request.method)
        await self._in_thread(partial(self._finish_call, request.method, message))
        return message

    async def content(self) -> Image:
        """Return the contents of the database."""
        return await self._in_thread(lambda: Image.of(self._raw, self._sandbox.ids))

    async def settings(self) -> Hashable:
        """Return the connection state that persists between calls."""
        return await self._in_thread(self._settings)

    async def disturb_counters(self) -> None:
        """Change those of the connection's counters that are not part of the state."""

        def disturb() -> None:
            last = self._last_rowid() if self._keeps_last_rowid else UNLIKELY_ROWID
            with self._autocommit(), suppress(sqlite3.OperationalError):  # query_only, or an open cursor
                self._raw.execute(f"CREATE TEMP TABLE {COUNTERS_TABLE} (x)")
                rows = ", ".join(f"({last - back})" for back in range(6, -1, -1))
                self._raw.execute(f"INSERT INTO {COUNTERS_TABLE} (rowid) VALUES {rows}")
                self._raw.execute(f"DROP TABLE {COUNTERS_TABLE}")

        await self._in_thread(disturb)

    async def _in_thread[T](self, work: Callable[[], T]) -> T:
        return cast(T, await resolve(self._run(work)))

    async def _connect(self) -> None:
        opened: list[sqlite3.Connection] = []

        def wrap(connect: Callable[..., Any], _module: str) -> Callable[..., Any]:
            def connect_in_memory(database: Any, *arguments: Any, **named: Any) -> Any:
                if MEMORY not in str(database) and "mode=memory" not in str(database):
                    raise _file_refused(str(database))
                opened.append(connect(database, *arguments, **named))
                return opened[-1]

            return connect_in_memory

        with wrapping(_CONNECT, wrap):
            connection = self._connection = await resolve(self._engine.connect(MEMORY))
        if isinstance(connection, sqlite3.Connection):
            self._raw = connection
        elif hasattr(connection, "_execute") and hasattr(connection, "_conn"):  # aiosqlite
            self._raw, self._run = connection._conn, connection._execute
        elif len(opened) == 1:
            self._raw = opened[0]
        else:
            raise UsageError(
                f"connect= returns a {type(connection).__name__}, but sqlite() needs one connection of sqlite3 or "
                f"aiosqlite, or a wrapper around one of sqlite3."
            )

    def _prepare(self, image: Image | None) -> None:
        raw = self._raw
        for _, file in self._databases():
            if file:
                raise _file_refused(file)
        self._sandbox = SQLiteSandbox(raw, self._engine.observed)
        if self._engine.schema_affects_connection is None:
            before = self._settings()
            self._run_schema()
            self._engine.schema_affects_connection = self._settings() != before
        elif image is None or self._engine.schema_affects_connection:
            self._run_schema()
        if image is not None:
            with self._autocommit(), closing(image.open()) as source:
                # Unlike deserialize, backup keeps the connection's settings and temporary triggers intact.
                source.backup(raw)
            self._sandbox.ids = image.ids
        self._sandbox.start_trace()

    def _run_schema(self) -> None:
        try:
            self._raw.executescript(self._engine.schema)
            self._raw.commit()
        except sqlite3.Error as error:
            self._sandbox.check("the schema")
            raise UsageError(f"the schema fails: {error}.") from None

    def _finish_constructor(self) -> None:
        self._sandbox.stop_trace()
        self._sandbox.check("the constructor")
        self.constructor_ran_sql = any(self._sandbox.transactions) or len(self._sandbox.transactions) > 1
        self._raw.commit()

    def _finish_call(self, method: str, message: Result | Failure) -> None:
        self._sandbox.stop_trace()
        transactions = self._sandbox.transactions
        if self._raw.in_transaction:
            # With autocommit=False there is always an open transaction; only writes in it matter.
            is_always_open = getattr(self._raw, "autocommit", None) is False
            if not is_always_open or any(map(_may_write, transactions[-1])):
                after = f"raises {message} and " if isinstance(message, Failure) else ""
                raise ModelError(
                    f"{method} {after}leaves a transaction open, which later calls would continue.\n"
                    f"Commit it or roll it back, for example in a 'with connection:' block."
                )
        require_one_transaction(method, [statements[0] for statements in transactions if statements])

    def _settings(self) -> Hashable:
        raw = self._raw
        factories = raw.row_factory, raw.text_factory
        others = [name for name, _ in self._databases() if name != "main"]
        with plain_rows(raw):
            asked = ("foreign_keys", "collation_list")
            answers = [raw.execute(f"PRAGMA {name}").fetchall() for name in asked]
            functions = sorted(raw.execute("SELECT +name, +narg FROM pragma_function_list WHERE NOT builtin"))
            dumps = [(name, text) for name in others if (text := dump(raw, name))]
        return (
            tuple(getattr(factory, "__code__", factory) for factory in factories),
            raw.isolation_level,
            getattr(raw, "autocommit", None),
            repr((answers, functions, dumps, sorted(self._sandbox.pragmas.items()))),
            self._last_rowid() if self._keeps_last_rowid else None,
        )

    def _databases(self) -> list[tuple[str, str]]:
        """Return the name and the file of each of the connection's databases."""
        with plain_rows(self._raw):
            listed = self._raw.execute("PRAGMA database_list").fetchall()
        return [(name.decode(), (file or b"").decode(errors="replace")) for _, name, file in listed]

    def _last_rowid(self) -> int:
        with plain_rows(self._raw):
            return int(self._raw.execute("SELECT last_insert_rowid()").fetchone()[0])

    @contextmanager
    def _autocommit(self) -> Iterator[None]:
        """Return a context in which the driver opens no transactions."""
        mode: Any = getattr(self._raw, "autocommit", None)
        before = self._raw.isolation_level
        if mode is False:
            self._raw.autocommit = True  # type: ignore[attr-defined, unused-ignore]
        self._raw.isolation_level = None
        try:
            yield
        finally:
            self._raw.isolation_level = before
            if mode is False:
                self._raw.autocommit = False  # type: ignore[attr-defined, unused-ignore]


def _file_refused(file: str) -> UsageError:
    return UsageError(
        f"connect= opens the file {file}, but a check never uses a real database. It must open the path that it is "
        f"given, such as: connect=lambda path: sqlite3.connect(path, ...)."
    )


def _may_write(statement: str) -> bool:
    words = statement.upper().split()
    return words[0] not in ("SELECT", "VALUES", "WITH") or (
        words[0] == "WITH" and not {"INSERT", "UPDATE", "DELETE", "REPLACE"}.isdisjoint(words)
    )


def _explain(error: Exception) -> str | None:
    """Return "" if an error means that the SQL is wrong, else None. An in-memory database is never locked."""
    is_wrong = isinstance(error, sqlite3.OperationalError | sqlite3.ProgrammingError | sqlite3.InterfaceError)
    return "" if is_wrong else None


def _counters_named(adapter: Callable[..., Any], schema: str) -> frozenset[str]:
    code = ModelCode([adapter])
    texts = [schema, *(value for one in code.variables.values() if isinstance(value := one.get(), str))]
    texts += [name for function in code.functions for name in names_in(function.__code__, strings=True)]
    everything = "\n".join(texts).lower().replace("lastrowid", "last_insert_rowid")
    return frozenset(name for name in COUNTER_FUNCTIONS if re.search(rf"\b{name}\b", everything))
