"""PostgreSQL as a node: a real server runs the adapter in a scratch database, once for each state and call."""

from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, cast

from everyway.language import ModelError
from everyway.postgres.lexer import split, stop_clock

from .databases.database import Database, read_schema
from .databases.engine import Content, DatabaseState, Engine
from .databases.postgres.cluster import import_psycopg
from .databases.postgres.drivers import Driver, intercepting
from .databases.postgres.functions import refuse_clock_literals
from .databases.postgres.scratch import Rows, Scratch, Template, borrow_scratch, template_for
from .databases.postgres.session import PostgresSession


class Postgres(Engine):
    """Runs an adapter on PostgreSQL."""

    overlap_advice = "Check them with everyway.live (`everyway learn live`), or make all calls SERIALIZABLE"

    @asynccontextmanager
    async def open(self, content: Content | None) -> AsyncIterator[PostgresSession]:
        """Open a session on a database with this content; if that is None, with the content that the schema creates."""
        drivers: list[Driver] = []
        with borrow_scratch(self._template()) as scratch:
            scratch.load(cast(Rows | None, content) or scratch.first)
            session = PostgresSession(self, scratch, drivers)
            with intercepting(drivers):
                try:
                    await session.start()
                    yield session
                finally:
                    await session.close()

    def query(self, state: DatabaseState, sql: str, parameters: Sequence[Any]) -> list[tuple[Any, ...]]:
        """Return the rows of a query. Raises ``ModelError`` if it fails or writes."""
        rows = cast(Rows, state.content)
        with borrow_scratch(self._template(), reuse_for=rows) as scratch:
            if scratch.held != rows and rows.is_loadable:
                scratch.load(rows)
            if scratch.held == rows:
                return self._query(scratch, sql, parameters)
        self.state_after(state.base, state.replay)
        with borrow_scratch(self._template(), reuse_for=rows) as scratch:
            if scratch.held != rows:
                raise ModelError(
                    "the database stores something else when its calls are made again.", code="impure"
                )
            return self._query(scratch, sql, parameters)

    def _query(self, scratch: Scratch, sql: str, parameters: Sequence[Any]) -> list[tuple[Any, ...]]:
        psycopg, admin, template = import_psycopg(), scratch.admin, scratch.template
        who = f"the query {sql!r}"
        if len(list(split(sql))) != 1:
            raise ModelError(f"{who} must be one statement.")
        scratch.functions.clear()
        try:
            with admin.transaction(force_rollback=True):
                admin.execute(f"SET TRANSACTION READ ONLY; SET LOCAL SESSION AUTHORIZATION {template.owner}")
                if template.search_path:
                    admin.execute("SELECT set_config('search_path', %s, true)", (template.search_path,))
                rows: list[tuple[Any, ...]] = admin.execute(
                    stop_clock(sql), parameters or None, prepare=False
                ).fetchall()
        except psycopg.Error as error:
            raise ModelError(f"{who} fails: {error.diag.message_primary or error}.") from None
        finally:
            scratch.functions.report(self.observed, who)
        refuse_clock_literals(admin, sql.replace("%s", "NULL") if parameters else sql, who)
        return rows

    def _template(self) -> Template:
        template = template_for(self.url, self.schema)
        self.observed.reads_clock |= template.observed.reads_clock
        self.observed.generates_ids |= template.observed.generates_ids
        return template


def postgres(
    adapter: Callable[..., Any],
    schema: str | Path,
    *,
    url: str = "",
    connect: Callable[..., Any] | None = None,
) -> Database:
    """Return a node that runs an adapter's own SQL on PostgreSQL, in a scratch database.

    Each method call is one transaction, as for ``sqlite``; uncommitted writes are rolled back. Promises read the tables
    with ``world["db"].query("SELECT id FROM payments")``.

    Args:
        adapter: the adapter class, whose constructor takes a connection. Its methods may be ``async``.
        schema: the SQL that creates the tables, or the ``Path`` of a file with it, such as the output of ``pg_dump``.
        url: a superuser's connection string, as a URL or as keywords. everyway creates databases and a role on that
            server, removes them at exit, and touches no other database. By default it starts a temporary server from
            the installed PostgreSQL, with the locale ``C``.
        connect: the function that connects to a URL, such as ``asyncpg.connect``; by default
            ``psycopg.AsyncConnection.connect``.

    Raises ``UsageError`` if psycopg is not installed, if no server can be started or reached, or if the schema fails.
    """
    engine = Postgres(adapter, read_schema(schema), connect or import_psycopg().AsyncConnection.connect, url)
    return Database(engine=engine, state=engine.created())
