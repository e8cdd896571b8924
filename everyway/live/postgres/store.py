"""A PostgreSQL server as the scheduler uses it: pooled sessions, lock queries, and the reset between schedules."""

from collections import defaultdict

from ..errors import NeedsCopyError
from .catalog import Catalog, schema_digest
from .server import PostgresAddress
from .starting_data import Database
from .wire import SYNC, Backend, error_text, message

_LOCKS = """
SELECT locktype, relation, mode, (classid, objid, objsubid, granted)::text FROM pg_lock_status()
WHERE pid = $1 AND locktype IN ('relation', 'advisory', 'object', 'page', 'tuple')"""
_BLOCKERS = "SELECT unnest(pg_blocking_pids($1) || pg_safe_snapshot_blocking_pids($1))"
_BLOCKING_LOCKS = "SELECT FROM pg_locks WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock'"
"""The server would make us wait for them before it shows the definitions that belong to their tables."""
_WRITE_COUNTS = """
SELECT o, (pg_relation_filenode(o), pg_stat_get_tuples_inserted(o), pg_stat_get_tuples_updated(o),
           pg_stat_get_tuples_deleted(o))::text FROM unnest($1::oid[]) o"""
_ADVANCE_SEQUENCES = """
SELECT seqrelid, setval(seqrelid, last + step) FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid,
  LATERAL (SELECT CASE WHEN seqincrement > 0 THEN {0} ELSE -{0} END) AS direction (step),
  coalesce(CASE WHEN relpersistence <> 't' THEN pg_sequence_last_value(seqrelid) END, seqstart) AS last
WHERE relpersistence <> 't' AND last::numeric + 2 * step BETWEEN seqmin AND seqmax"""
FIRST_VERSION_WITH_FLUSH = 150000


class PostgresStore:
    """One server, and what must be undone in it before the next schedule.

    Args:
        server: it must have the schema of the starting data.
        databases: the starting data.
        is_copy: whether the server can be thrown away, which is how a change of the schema is undone.
        stale: for each database, the relations that may differ from the starting data; by default all.
    """

    def __init__(
        self,
        server: PostgresAddress,
        databases: dict[str, Database],
        *,
        is_copy: bool,
        stale: dict[str, set[int]] | None = None,
    ) -> None:
        self.server, self.databases, self.is_copy = server, databases, is_copy
        # Restoring everything gives the first schedule the same layout of rows, and the same plans, as the others.
        self.written = defaultdict(
            set, stale or {name: set(one.snapshot.relations) for name, one in databases.items()}
        )
        """For each database, the relations that steps have written."""
        self.unknown_writes: set[str] = set()
        """The databases in which a step may have written anything."""
        self.catalogs = {name: one.catalog for name, one in databases.items()}
        """The committed schema of each database, as far as it is known."""
        self.has_changed_schema = False
        self.may_have_read_ids = False
        """Whether code has run that could see the order of transaction ids."""
        self._possible_ddl: set[str] = set()
        self._idle: defaultdict[bytes, list[Backend]] = defaultdict(list)
        self._syntax: dict[str, bool] = {}
        self.version = int(server.admin().query("SHOW server_version_num")[0][0])
        self._restore_written()
        self._write_counts = {name: self._read_write_counts(name) for name in databases}

    def acquire(self, startup: bytes) -> Backend:
        """Return a session. They are reused, because a new one costs more than a whole schedule."""
        idle = self._idle[startup]
        is_current = not self.has_changed_schema  # a role may have got other defaults
        return idle.pop() if idle and is_current else Backend.open(self.server.socket_path, startup)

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
        rows = self.server.admin().query_prepared(_BLOCKERS, pid)
        return {int(blocker) for [blocker] in rows}

    def awaits_snapshot(self, pid: int) -> bool:
        """Return whether a deferrable transaction waits for serializable ones to end."""
        return bool(
            self.server.admin().query_prepared("SELECT unnest(pg_safe_snapshot_blocking_pids($1))", pid)
        )

    def is_deadlocked(self, pid: int, among: set[int]) -> bool:
        """Return whether a backend is on a cycle of waiting backends, all of which are ``among`` the given ones."""
        reached: set[int] = set()
        frontier = self.blockers(pid)
        while frontier and pid not in frontier:
            reached |= frontier
            frontier = {further for one in frontier & among for further in self.blockers(one)} - reached
        return bool(frontier)

    def is_sleeping(self, pid: int) -> bool:
        """Return whether a backend is inside ``pg_sleep``."""
        sql = "SELECT FROM pg_stat_get_activity($1) WHERE wait_event = 'PgSleep'"
        return bool(self.server.admin().query_prepared(sql, pid))

    def is_script(self, sql: str) -> bool:
        """Return whether a string consists of several statements, all of which have a valid syntax."""
        if sql not in self._syntax:
            answers = self.server.admin().exchange(message(b"P", b"\0" + sql.encode() + bytes(3)) + SYNC)
            self._syntax[sql] = error_text(answers).startswith("cannot insert multiple commands")
        return self._syntax[sql]

    # Changes of the schema.

    def allow_ddl(self, database: str) -> None:
        """Prepare for a transaction that may change the schema. Raises ``NeedsCopyError`` on the test's server."""
        if not self.is_copy:
            raise NeedsCopyError
        self._possible_ddl.add(database)

    def update_catalog(self, database: str) -> None:
        """Read a database's schema again, if such a transaction has changed it."""
        admin, known = self.server.admin(database), self.catalogs.get(database)
        digest = schema_digest(admin)
        if known is None or known.digest != digest:
            self.has_changed_schema = True
            self.catalogs.pop(database, None)
            if not admin.query(_BLOCKING_LOCKS):
                self.catalogs[database] = Catalog.read(admin, digest)

    def _differs(self, name: str) -> bool:
        if (start := self.databases.get(name)) is None:
            return True
        views = {oid for oid, one in start.snapshot.relations.items() if one.kind == "m"}
        return (
            bool(views & self.written[name]) or schema_digest(self.server.admin(name)) != start.catalog.digest
        )

    # Between schedules.

    def advance_sequences(self, distance: int) -> None:
        """Skip some values of every sequence that has room for it, until the next reset."""
        for name in self.databases:
            rows = self.server.admin(name).query(_ADVANCE_SEQUENCES.format(distance))
            self.written[name].update(int(oid) for oid, _ in rows)

    def reset(self) -> bool:
        """Restore the starting data. Returns False instead if the schema has changed, so that the server is spent."""
        for name in self.unknown_writes & self.databases.keys():
            self.written[name].update(self._find_writes(name))
        # Temporary tables have changed the catalogs only until their sessions ended.
        if any(map(self._differs, sorted(self._possible_ddl, key=self.databases.__contains__))):
            return False
        self._possible_ddl.clear()
        self.unknown_writes.clear()
        self.catalogs = {name: one.catalog for name, one in self.databases.items()}
        self.has_changed_schema = False
        self._restore_written()
        return True

    def _restore_written(self) -> None:
        while self.written:
            name, oids = self.written.popitem()
            snapshot = self.databases[name].snapshot
            snapshot.restore(self.server.admin(name), oids & snapshot.relations.keys())

    def _find_writes(self, name: str) -> list[int]:
        """Return all sequences, and the tables that were written since the last call, with or without a commit."""
        relations = self.databases[name].snapshot.relations
        if self.version < FIRST_VERSION_WITH_FLUSH:
            return [oid for oid, one in relations.items() if one.kind in "rS"]
        for backends in self._idle.values():
            for backend in backends:
                backend.query("SELECT pg_catalog.pg_stat_force_next_flush()")
        before, now = self._write_counts[name], self._read_write_counts(name)
        self._write_counts[name] = now
        return [oid for oid, one in relations.items() if one.kind == "S" or before.get(oid) != now.get(oid)]

    def _read_write_counts(self, name: str) -> dict[int, str]:
        relations = self.databases[name].snapshot.relations
        oids = ",".join(str(oid) for oid, one in relations.items() if one.kind in "rm")
        rows = self.server.admin(name).query_prepared(_WRITE_COUNTS, f"{{{oids}}}")
        return {int(oid): counts for oid, counts in rows}

    def close(self) -> None:
        """End all sessions."""
        while self._idle:
            for backend in self._idle.popitem()[1]:
                backend.close()
        self.server.close_sessions()
