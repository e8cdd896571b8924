"""A PostgreSQL server as the scheduler uses it: pooled sessions, lock queries, and the reset between schedules."""

from __future__ import annotations

from collections import defaultdict

from everyway.language import UsageError

from ..errors import UnsupportedError
from .server import PostgresServer
from .snapshot import Snapshot, schema_digest
from .wire import Backend

_LOCKS = """
SELECT locktype, relation, mode, (classid, objid, objsubid, granted)::text FROM pg_lock_status()
WHERE pid = $1 AND locktype IN ('relation', 'advisory', 'object', 'page', 'tuple')"""
_OPEN_TRANSACTIONS = """
SELECT query FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
AND (xact_start IS NOT NULL OR pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory'))"""


def take_snapshots(server: PostgresServer) -> dict[str, Snapshot]:
    """Return the starting data of every database.

    Raises ``UsageError`` if the test has left a transaction open, which the actors could neither see nor wait for.
    """
    admin = server.admin()
    for _ in range(100):  # a connection that was just closed needs a moment to end
        if not (open_transactions := admin.query(_OPEN_TRANSACTIONS)):
            names = admin.query("SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate")
            return {name: Snapshot.take(server.admin(name)) for [name] in names}
    raise UsageError(
        f"a connection of the test is still in a transaction or holds an advisory lock, after "
        f"'{' '.join(open_transactions[0][0].split())[:100]}'. Commit or close it before verify()."
    )


class PostgresStore:
    """One server, and what must be undone in it before the next schedule."""

    def __init__(self, server: PostgresServer, snapshots: dict[str, Snapshot]) -> None:
        self.server, self.snapshots = server, snapshots
        self.written: defaultdict[str, set[int]] = defaultdict(set)
        """For each database, the relations that steps have written."""
        self.unknown_writes: set[str] = set()
        """The databases in which a step may have written anything."""
        self.possible_ddl: set[str] = set()
        self._idle: defaultdict[bytes, list[Backend]] = defaultdict(list)
        for name, snapshot in snapshots.items():  # the first schedule must find the same layout as the others
            self.written[name].update(snapshot.possibly_changed(server.admin(name)))
        self.reset()

    def acquire(self, startup: bytes) -> Backend:
        """Return a session. They are reused, because a new one costs more than a whole schedule."""
        idle = self._idle[startup]
        return idle.pop() if idle else Backend(self.server.socket_path, startup)

    def release(self, backend: Backend) -> None:
        """Take back a session that is not in the middle of a statement."""
        backend.query("ROLLBACK", "DISCARD ALL")
        backend.notifications.clear()
        self._idle[backend.startup].append(backend)

    def locks(self, pid: int) -> list[list[str]]:
        """Return the locks that a backend holds or waits for: type, relation, mode, and the key of advisory locks."""
        return self.server.admin().query_prepared(_LOCKS, pid)

    def blockers(self, pid: int) -> set[int]:
        """Return the backends that a backend waits for."""
        rows = self.server.admin().query_prepared("SELECT unnest(pg_blocking_pids($1))", pid)
        return {int(blocker) for [blocker] in rows}

    def is_deadlocked(self, pid: int) -> bool:
        """Return whether a backend is on a cycle of waiting backends."""
        reached: set[int] = set()
        frontier = self.blockers(pid)
        while frontier and pid not in frontier:
            reached |= frontier
            frontier = {further for one in frontier for further in self.blockers(one)} - reached
        return bool(frontier)

    def is_sleeping(self, pid: int) -> bool:
        """Return whether a backend is inside ``pg_sleep``."""
        sql = "SELECT FROM pg_stat_get_activity($1) WHERE wait_event = 'PgSleep'"
        return bool(self.server.admin().query_prepared(sql, pid))

    def reset(self) -> None:
        """Restore the starting data. Raises ``UnsupportedError`` if an actor has changed the schema."""
        while self.possible_ddl:
            name = self.possible_ddl.pop()
            if schema_digest(self.server.admin(name)) != self.snapshots[name].schema_digest:
                raise UnsupportedError(
                    "an actor changed the schema, a materialized view or a large object, which cannot be undone "
                    "between schedules. Run migrations before verify()."
                )
        while self.unknown_writes:
            name = self.unknown_writes.pop()
            self.written[name].update(self.snapshots[name].possibly_changed(self.server.admin(name)))
        while self.written:
            name, oids = self.written.popitem()
            self.snapshots[name].restore(self.server.admin(name), oids)

    def close(self) -> None:
        """End all sessions."""
        while self._idle:
            for backend in self._idle.popitem()[1]:
                backend.close()
        self.server.close_sessions()
