"""The adapter's connection to a scratch database: confined to it, unprivileged, and checked after each call."""

import inspect
import json
import re
from collections.abc import Callable, Hashable, Sequence
from typing import Any

from everyway.code.databases.adapter import (
    CONNECT_FUNCTIONS,
    call_method,
    construct,
    require_one_transaction,
    resolve,
    wrapping,
)
from everyway.code.databases.engine import Engine
from everyway.code.messages import Failure, Request, Result
from everyway.language import EverywayError, ModelError, UsageError
from everyway.postgres.lexer import stop_clock

from .atomic import plain_name
from .drivers import Driver, driver_for
from .functions import real_clock_error, refuse_clock_literals
from .schema import INSUFFICIENT_PRIVILEGE
from .scratch import Rows, Scratch
from .transactions import LOG_SETTINGS, Transaction

_CURRENT_DATABASE = "SELECT pg_catalog.current_database()::text"
_DEFAULT_ISOLATION = "SELECT pg_catalog.current_setting('default_transaction_isolation')"
_ROLE = "SELECT pg_catalog.current_setting('role')"
_SETS_ROLE = re.compile(r"SET (LOCAL |SESSION )?ROLE\b|SELECT SET_CONFIG \( 'role'")
_CUSTOM_SETTING = re.compile(r"""(?:\bSET\s+(?:SESSION\s+)?"?|')([a-z_]\w*(?:\.\w+)+)""", re.IGNORECASE)
"""Finds candidates for names of settings such as ``app.tenant``, which the server does not list."""
_LEFTOVERS = """SELECT concat_ws(', ',
    (SELECT 'the temporary table ' || min(relname) FROM pg_catalog.pg_class
        WHERE relnamespace = pg_my_temp_schema() AND relkind <> 'i'),
    (SELECT 'an advisory lock' FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid() LIMIT 1),
    (SELECT 'the cursor ' || min(name) FROM pg_catalog.pg_cursors WHERE is_holdable),
    (SELECT 'LISTEN ' || min(channel) FROM pg_listening_channels() channel),
    (SELECT 'the prepared transaction ' || min(gid) FROM pg_catalog.pg_prepared_xacts
        WHERE database = current_database()),
    (SELECT 'another session authorization' WHERE session_user <> '{owner}'))"""
_SETTINGS = """SELECT json_build_array(
    (SELECT json_object_agg(name, setting ORDER BY name) FROM pg_catalog.pg_settings
        WHERE source = 'session' AND setting <> reset_val AND name NOT LIKE 'transaction\\_%'),
    (SELECT json_object_agg(name, current_setting(name, true) ORDER BY name)
        FROM json_array_elements_text('{names}') name WHERE current_setting(name, true) <> ''),
    (SELECT json_object_agg(name, statement ORDER BY name) FROM pg_catalog.pg_prepared_statements WHERE from_sql),
    current_setting('role'))::text"""


class PostgresSession:
    """A connection to a scratch database, with an adapter.

    Args:
        engine: the engine.
        scratch: the database.
        drivers: an empty list, which gets the connections that ``connect`` opens: one, or several for a pool.
    """

    def __init__(self, engine: Engine, scratch: Scratch, drivers: list[Driver]) -> None:
        self._engine = engine
        self._scratch = scratch
        self._drivers = drivers
        self._connection: Any = None
        """The result of ``connect``."""
        self._setting_names = set(
            _CUSTOM_SETTING.findall(engine.schema) if "set_config" in engine.schema.lower() else ()
        )
        self.adapter: Any = None
        self.constructor_ran_sql = False

    @property
    def connections(self) -> Sequence[Any]:
        """The connection that the adapter was given, and the driver's objects behind it."""
        return [self._connection, *(driver.connection for driver in self._drivers)]

    async def start(self) -> None:
        """Connect and make the adapter."""
        try:
            with wrapping([one for one in CONNECT_FUNCTIONS if "sqlite" not in one[0]], self._guard_connect):
                self._connection = await resolve(self._engine.connect(self._scratch.url))
        except EverywayError:
            raise
        except Exception as error:
            raise UsageError(f"connect= raises {type(error).__name__}: {error}") from None
        await resolve(self._guard(self._connection))
        if not self._drivers:
            raise UsageError(
                f"connect= returns a {type(self._connection).__name__} without having opened a connection of psycopg, "
                f"psycopg2 or asyncpg. Only with these can everyway confirm which database is used."
            )
        connect_ran_sql = any(driver.log.transactions("", "") for driver in self._drivers)
        for driver in self._drivers:
            driver.log.clear()
        self.adapter = construct(self._engine.adapter, self._connection)
        self.constructor_ran_sql = any(driver.log.statements for driver in self._drivers)
        for driver in self._drivers:
            driver.functions.report(self._engine.observed, "the constructor")
            if driver.is_in_transaction:
                await resolve(driver.run("COMMIT"))
            await resolve(driver.run(f"SET client_min_messages = {LOG_SETTINGS['client_min_messages']}"))
        if self.constructor_ran_sql or connect_ran_sql:
            before = self._scratch.held
            self.constructor_ran_sql |= self._scratch.save() != before

    async def reconnect(self) -> None:
        """Replace the connection and the adapter by new ones, and keep the content."""
        await self.close()
        await self.start()

    async def close(self) -> None:
        """Close the connections."""
        connection, self._connection = self._connection, None
        drivers, self._drivers[:] = list(self._drivers), []
        if hasattr(connection, "close"):
            await resolve(connection.close())
        for driver in drivers:
            if not driver.is_closed:
                await resolve(driver.connection.close())

    async def call(self, request: Request) -> Result | Failure:
        """Call a method of the adapter. Raises ``ModelError`` unless it makes at most one transaction."""
        defaults = [await resolve(driver.fetch(_DEFAULT_ISOLATION)) for driver in self._drivers]
        for driver in self._drivers:
            driver.log.clear()
        try:
            message = await call_method(self.adapter, request, _explain)
        finally:
            for driver in self._drivers:
                driver.functions.report(self._engine.observed, request.method)
        transactions = []
        for driver, default in zip(self._drivers, defaults, strict=True):
            transactions += await self._finish_call(driver, request.method, default)
        require_one_transaction(request.method, [str(one.statements[0]) for one in transactions])
        for transaction in transactions:
            self._note_isolation(request.method, transaction)
        self._scratch.save()
        self._note_row_counts()
        return message

    def _note_isolation(self, method: str, transaction: Transaction) -> None:
        observed = self._engine.observed
        if transaction.isolation != "SERIALIZABLE":
            observed.weak_isolation.add(f"under {transaction.isolation}")
        tables = self._scratch.template.atomic_statements.tables_without_key(transaction.statements)
        if tables is None:
            observed.compound_methods.add(method)
        else:
            observed.changes_without_key.update((method, table) for table in tables)

    def _note_row_counts(self) -> None:
        for name, rows in (*self._scratch.first.tables, *self._scratch.held.tables):
            if rows.count(b"\n") > 1:
                self._engine.observed.tables_with_several_rows.add(plain_name(name.partition(".")[2]))

    async def content(self) -> Rows:
        """Return the contents of the database."""
        return self._scratch.held

    async def settings(self) -> Hashable:
        """Return the connection state that persists between calls."""
        query = _SETTINGS.format(names=json.dumps(sorted({name.lower() for name in self._setting_names})))
        return frozenset([(driver.options(), await resolve(driver.fetch(query))) for driver in self._drivers])

    def _guard_connect(self, connect: Callable[..., Any], _module: str) -> Callable[..., Any]:
        """Wrap a driver's function, so that the user's ``connect`` gets no connection to any other database."""

        async def guard_later(connecting: Any) -> Any:
            connection = await connecting
            await resolve(self._guard(connection))
            return connection

        def guarded(*arguments: Any, **named: Any) -> Any:
            connection = connect(*arguments, **named)
            if inspect.isawaitable(connection):
                return guard_later(connection)
            self._guard(connection)
            return connection

        return guarded

    def _guard(self, connection: Any) -> Any:
        """Confirm that a connection leads to the scratch database, and confine it; may return an awaitable."""
        if any(driver.connection is connection for driver in self._drivers):
            return None
        driver = driver_for(connection)
        if driver is None:
            return None
        self._drivers.append(driver)
        reached = driver.fetch(_CURRENT_DATABASE)
        if not inspect.isawaitable(reached):
            return self._confine(driver, reached)

        async def confine_later() -> None:
            await self._confine(driver, await reached)

        return confine_later()

    def _confine(self, driver: Driver, reached: str) -> Any:
        if reached != self._scratch.name:
            raise UsageError(
                f"connect= opens the database {reached}, but a check uses only its own scratch database.\n"
                f"Connect to the URL that the function is given, without a dbname of your own."
            )
        settings = "".join(f"SET {name} = '{value}'; " for name, value in LOG_SETTINGS.items())
        return driver.run(f"{settings}SET SESSION AUTHORIZATION {self._scratch.template.owner}")

    async def _finish_call(self, driver: Driver, method: str, default: str) -> list[Transaction]:
        """Roll back any open transaction, refuse unrestorable state, and return the call's transactions."""
        if driver.is_closed:
            raise ModelError(f"{method} closes the connection, which later calls need.")
        log = driver.log
        count = len(log.statements)
        if driver.is_in_transaction:
            if await _has_written(driver):
                self._engine.observed.uncommitted.add(method)
            await driver.rollback()
        default_after = await resolve(driver.fetch(_DEFAULT_ISOLATION))
        is_logged = len(log.statements) > count
        leftovers = await resolve(driver.fetch(_LEFTOVERS.format(owner=self._scratch.template.owner)))
        is_owner = (
            self._scratch.template.observed.has_row_security and await resolve(driver.fetch(_ROLE)) == "none"
        )
        del log.statements[count:]
        if leftovers:
            raise ModelError(
                f"{method} leaves {leftovers} on its connection, but a check has one connection for all callers.\n"
                f"Use a form that ends with the transaction, such as ON COMMIT DROP or pg_advisory_xact_lock()."
            )
        if not is_logged or any("client_min_messages" in one.text.lower() for _, one in log.statements):
            raise ModelError(
                f"{method} hides the server's messages, from which everyway learns the transactions of a call.\n"
                f"Set client_min_messages in connect=, not in a method."
            )
        if log.inner_commit:
            raise ModelError(
                f"{method} makes several transactions, which other calls could interleave with: {log.inner_commit}.\n"
                f"A call must be atomic: remove that statement."
            )
        for _, statement in log.statements:
            if stop_clock(statement.text) != statement.text:
                raise real_clock_error(method, f"a keyword such as CURRENT_TIMESTAMP in {statement}")
            refuse_clock_literals(self._scratch.admin, statement.text, method)
            if re.search(r"^SET |SET_CONFIG", statement.words):
                self._setting_names.update(_CUSTOM_SETTING.findall(" ".join([statement.text, *log.details])))
            self._engine.observed.statements.add(statement.text)
        transactions = log.transactions(default, default_after)
        if transactions and is_owner and not any(_SETS_ROLE.match(one.words) for _, one in log.statements):
            self._engine.observed.bypasses_row_security.add(method)
        return transactions


async def _has_written(driver: Driver) -> bool:
    try:
        return bool(await resolve(driver.fetch("SELECT pg_catalog.txid_current_if_assigned()::text")))
    except Exception:  # the transaction has failed, so nothing of it could be committed
        return False


def _explain(error: Exception) -> str | None:
    """Return advice if an error means that the SQL is wrong or unsupported; None if it depends on the data."""
    code = str(getattr(error, "sqlstate", None) or getattr(error, "pgcode", None))
    if code == INSUFFICIENT_PRIVILEGE:
        if re.search(r"row-level security|permission denied for (table|view|sequence)", str(error)):
            return None
        return "\nA call has no privileges outside its scratch database."
    if code == "55000" and "is not yet defined in this session" in str(error):
        return "\nThe value of an earlier call is not kept. Use RETURNING."
    return "" if code.startswith("42") else None
