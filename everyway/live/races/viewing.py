"""Finds, for each database, a session that sees what the running test sees, and collects the sessions' statistics."""

import select
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from ..environment.session import Session
from ..errors import UnsupportedError
from ..postgres.borrowing import borrow, reading_aside
from ..postgres.history import PostgresHistory
from ..postgres.snapshot import FIRST_USER_OID
from ..postgres.store import FIRST_VERSION_WITH_FLUSH
from ..postgres.wire import APPLICATION_NAME, Backend

EXIT_POLLS, EXIT_POLL_SECONDS = 20, 0.002
"""How long a backend that belongs to no connection of the test gets to exit."""
_ACTIVITY = f"""
SELECT pid, datname, state, backend_xid,
  (SELECT quote_ident(rolname) FROM pg_roles WHERE oid = usesysid AND NOT rolsuper) FROM pg_stat_activity
WHERE backend_type = 'client backend' AND application_name <> '{APPLICATION_NAME}' AND query <> ''"""
_READER = "everyway_reader"
"""A superuser that owns nothing. Its members inherit no privilege, but may read as it after ``SET ROLE``."""
_CREATE_READER = f"""
DO $$ BEGIN IF to_regrole('{_READER}') IS NULL THEN CREATE ROLE {_READER} SUPERUSER; END IF; END $$"""
_DATABASES = """
SELECT datname, concat_ws(' ', oid, pg_stat_get_db_tuples_inserted(oid), pg_stat_get_db_tuples_updated(oid),
  pg_stat_get_db_tuples_deleted(oid)) FROM pg_database WHERE datallowconn AND NOT datistemplate"""
_SERVER = """
SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint * 1000000, pg_current_wal_insert_lsn(),
  current_setting('server_version_num')"""
_UNCOUNTED = f"""
SELECT oid FROM pg_catalog.pg_class WHERE oid >= {FIRST_USER_OID} AND relkind IN ('r', 'm')
AND pg_catalog.pg_stat_get_xact_tuples_inserted(oid) + pg_catalog.pg_stat_get_xact_tuples_updated(oid)
  + pg_catalog.pg_stat_get_xact_tuples_deleted(oid) > 0"""


class _Activity(NamedTuple):
    pid: str
    database: str
    state: str
    transaction: str
    """The id of its transaction, if that has written."""
    restricted_role: str
    """The role that has logged in, as SQL, unless it is a superuser."""


class View:
    """The test's PostgreSQL at one moment. Raises ``UnsupportedError`` if the test's connections do not allow a look.

    A backend adds its counts of written rows to the shared statistics only now and then, and never inside a
    transaction. So an idle one is told to do it now, and one in a transaction is asked which tables it has counts for.

    Args:
        session: the servers.
        stack: returns the borrowed connections.
        strangers: the backends that belong to other processes. New ones are added.
    """

    def __init__(self, session: Session, stack: ExitStack, strangers: set[str]) -> None:
        self._server, self._stack = session.start_postgres(), stack
        stack.callback(self._server.close_sessions)  # they would prevent the test from dropping a database
        connections = session.log.postgres_connections()
        [[now, self.log_position, version]] = self._server.admin().query(_SERVER)
        self.now = int(now)
        """The real time in nanoseconds, even if the test has frozen Python's."""
        self._can_flush = int(version) >= FIRST_VERSION_WITH_FLUSH
        activity = self._read_activity()
        self._writers = {backend.pid: backend for backend in activity if backend.transaction}
        is_busy = any(backend.state == "active" for backend in activity)
        if self._writers and (
            is_busy or len({w.database for w in self._writers.values()}) < len(self._writers)
        ):
            raise UnsupportedError("several connections of the test are writing at the same time")
        self.oldest_transaction = min((int(w.transaction) for w in self._writers.values()), default=None)
        """The id of the oldest open transaction that has written, perhaps a part of the schema."""
        self.in_transaction: list[int] = []
        """The descriptors of the test's connections that are in a transaction."""
        self.wrapping: dict[str, Backend] = {}
        """By database, the connection whose open transaction has written."""
        self._uncounted: dict[str, set[int]] = {}
        """Has an entry for each database in which a transaction is open."""
        counted = set()
        for descriptor, history in connections:
            is_open = any(other.pid == history.pid and other.state != "idle" for other in activity)
            if history.has_new_statements or is_open:
                # Another thread that has just sent a statement must get the answer itself.
                is_available = not (is_busy or session.log.has_unread_traffic)
                if not (is_available and self._ask(descriptor, history)):
                    continue
            counted.add(history.pid)
        self._unknown = self._wait_for_exits(activity, counted, strangers)
        self.write_counts = {row[0]: row[1] for row in self._server.admin().query(_DATABASES)}
        """For each database, a value that changes with every write that the shared statistics have."""

    def _read_activity(self) -> list[_Activity]:
        return [_Activity(*row) for row in self._server.admin().query(_ACTIVITY)]

    def _ask(self, descriptor: int, history: PostgresHistory) -> bool:
        """Get the counts and settings of a connection. Returns False if it is busy."""
        with ExitStack() as stack:
            if (backend := stack.enter_context(borrow(descriptor))) is None:
                return False
            if backend.status == b"E":
                raise UnsupportedError("a transaction of the test has failed")
            history.pid = history.pid or backend.query_aside("SELECT pg_catalog.pg_backend_pid()")[0][0]
            if history.may_have_state:
                history.read_state(backend, "")
            if backend.status == b"I":
                if self._can_flush:
                    backend.query_aside("SELECT pg_catalog.pg_stat_force_next_flush()")
                history.has_new_statements = False
                return True
            self.in_transaction.append(descriptor)
            tables = self._uncounted.setdefault(history.database, set())
            tables.update(int(oid) for [oid] in backend.query_aside(_UNCOUNTED))
            if history.pid in self._writers:
                stack.enter_context(
                    reading_aside(backend, self._find_reading_role(self._writers[history.pid]))
                )
                self.wrapping[history.database] = backend
                self._stack.enter_context(stack.pop_all())
        return True

    def _find_reading_role(self, backend: _Activity) -> str:
        """Return a role that a backend may assume, and from which no policy or privilege hides a row."""
        if not backend.restricted_role:
            return "none"
        self._server.admin().query(_CREATE_READER, f"GRANT {_READER} TO {backend.restricted_role}")
        return _READER

    def _wait_for_exits(self, activity: list[_Activity], counted: set[str], strangers: set[str]) -> set[str]:
        """Return the databases that have a backend with unknown counts. One that exits hands them over first."""
        for _ in range(EXIT_POLLS):
            if {backend.pid for backend in activity} <= counted | strangers:
                break
            select.select([], [], [], EXIT_POLL_SECONDS)
            activity = self._read_activity()
        unknown = [backend for backend in activity if backend.pid not in counted]
        strangers.update(backend.pid for backend in unknown)
        return {backend.database for backend in unknown}

    def reader(self, database: str) -> Backend:
        """Return a session that sees what the test sees."""
        return self.wrapping.get(database) or self._server.admin(database)

    def uncounted(self, database: str) -> set[int] | None:
        """Return the tables with writes that the shared statistics lack; None if any table may have some."""
        return (
            None if database in self._unknown or not self._can_flush else self._uncounted.get(database, set())
        )

    def is_settled(self, database: str) -> bool:
        """Return whether the shared statistics have all writes, also those to the catalogs."""
        return self._can_flush and database not in self._unknown and database not in self._uncounted


@contextmanager
def viewing(session: Session, strangers: set[str]) -> Iterator[View]:
    """Yield a view, during which the test's connections must not be used."""
    with ExitStack() as stack:
        yield View(session, stack, strangers)
