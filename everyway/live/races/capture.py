"""Reads the servers as a running test sees them, with the rows of the transaction that wraps it.

Before PostgreSQL 15, or while another process is connected, large tables slow down every request.
"""

import re
from collections.abc import Collection

from attrs import evolve, frozen

from ..connection_log import Inherited, open_sockets
from ..environment.session import Session
from ..postgres.catalog import schema_digest
from ..postgres.history import UNREADABLE, WRAPPING_BEGIN
from ..postgres.snapshot import PostgresSnapshot
from ..postgres.wire import split_messages
from ..redis.store import RedisSnapshot
from .tables import TableReader, table_name
from .viewing import View, viewing

SESSION_TABLES = frozenset({"django_session"})
"""Their rows are opaque and written by most requests, so they are not compared."""
_ZERO = re.compile(rb"0(\.0+)?")


@frozen
class Capture:
    """The content of the servers before a request."""

    now: int
    """The real time in nanoseconds, even if the test has frozen Python's."""
    postgres: dict[str, PostgresSnapshot]
    redis: RedisSnapshot
    inherited: dict[int, Inherited]

    def before(self, earlier: Capture, written: Collection[str]) -> Capture:
        """Return this capture with the ``written`` tables as they were in an earlier one.

        The tables of sessions get the rows of both, so that the users of both requests are logged in.
        """
        snapshots = dict(self.postgres)
        for name in snapshots.keys() & earlier.postgres.keys():
            relations, old = dict(snapshots[name].relations), earlier.postgres[name].relations
            for oid in relations.keys() & old.keys():
                table = table_name(old[oid])
                if table in SESSION_TABLES:
                    rows = split_messages(old[oid].content + relations[oid].content)[0]
                    by_key = {row[5:].partition(b"\t")[0]: row for row in rows}
                    version = f"{old[oid].version} and {relations[oid].version}"
                    relations[oid] = evolve(old[oid], content=b"".join(by_key.values()), version=version)
                elif table in written:
                    relations[oid] = old[oid]
            snapshots[name] = evolve(snapshots[name], relations=relations)
        return evolve(self, postgres=snapshots)


@frozen
class SchemaVersion:
    """Identifies the schemas of all databases, and the content of their materialized views."""

    digests: dict[str, dict[str, str]]
    oldest_transaction: int | None
    """See ``View``."""


def _find_new_zeros(before: bytes, after: bytes) -> set[int]:
    """Return the positions at which a table's new rows have a zero, and the rows that they replace have none."""
    old, new = set(split_messages(before)[0]), set(split_messages(after)[0])

    def find_zeros(rows: set[bytes]) -> set[int]:
        cells = (cell for row in rows for cell in enumerate(row[5:].rstrip(b"\n").split(b"\t")))
        return {position for position, value in cells if _ZERO.fullmatch(value)}

    replaced = old - new
    return find_zeros(new - old) - find_zeros(replaced) if replaced else set()


class ServerReader:
    """Follows the servers of a session. Each method raises ``UnsupportedError`` like ``View``."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._databases: dict[str, TableReader] = {}
        self._markers: dict[str, tuple[object, ...]] = {}
        self._strangers: set[str] = set()

    def capture(self) -> Capture:
        """Return the current content."""
        session = self._session
        with viewing(session, self._strangers) as view:
            snapshots = self._update(view)
        inherited, inodes = session.log.inherited(), open_sockets()
        for inode in (inodes[descriptor] for descriptor in view.in_transaction):
            if (history := inherited[inode].history) != UNREADABLE:
                inherited[inode] = evolve(inherited[inode], history=[*history, WRAPPING_BEGIN])
        redis = RedisSnapshot.take(session.redis, session.log.scripts) if session.redis else RedisSnapshot()
        return Capture(view.now, snapshots, redis, inherited)

    def find_written_tables(self, since: Capture) -> set[str]:
        """Return the tables that have got new rows, or lost some, since a capture."""
        with viewing(self._session, self._strangers) as view:
            snapshots = self._update(view)
        written = set()
        for name in snapshots.keys() & since.postgres.keys():
            old = since.postgres[name].relations
            for oid, relation in snapshots[name].relations.items():
                if relation.kind == "r" and oid in old and relation.version != old[oid].version:
                    written.add(table_name(relation))
        return written

    def find_exhausted_columns(self, since: Capture) -> frozenset[str]:
        """Return the columns, as a table and a position, in which a number has become zero since a capture.

        It compares the snapshots that ``find_written_tables`` has left.
        """
        columns: set[str] = set()
        for name in self._databases.keys() & since.postgres.keys():
            old = since.postgres[name].relations
            for oid, relation in self._databases[name].snapshot.relations.items():
                if relation.kind == "r" and oid in old and relation.version != old[oid].version:
                    positions = _find_new_zeros(old[oid].content, relation.content)
                    columns.update(f"{table_name(relation)}.{position}" for position in positions)
        return frozenset(columns)

    def find_used_tables(self, statements: Collection[str]) -> set[str]:
        """Return the tables that masked statements may use, by the latest schemas."""
        return {table for tables in self._databases.values() for table in tables.find_used_tables(statements)}

    def read_schema_version(self) -> SchemaVersion:
        """Return the version of the schemas."""
        digests = {}
        with viewing(self._session, self._strangers) as view:
            for name, snapshot in self._update(view).items():
                # Their rows cannot be restored, so the twin gets them only with the files.
                views = {one.name: one.version for one in snapshot.relations.values() if one.kind == "m"}
                digests[name] = schema_digest(view.reader(name)) | views
        return SchemaVersion(digests, view.oldest_transaction)

    def has_row_security(self) -> bool:
        """Return whether a table has row-level security."""
        with viewing(self._session, self._strangers) as view:
            query = "SELECT FROM pg_class WHERE relrowsecurity"
            return any(view.reader(name).query(query) for name in view.write_counts)

    def find_superusers(self) -> set[str]:
        """Return the roles that are superusers."""
        with viewing(self._session, self._strangers) as view:
            reader = view.reader(next(iter(view.write_counts)))
            return {name for [name] in reader.query("SELECT rolname FROM pg_roles WHERE rolsuper")}

    def _update(self, view: View) -> dict[str, PostgresSnapshot]:
        self._databases = {name: self._databases.get(name) or TableReader() for name in view.write_counts}
        for name, tables in self._databases.items():
            # A database is unchanged if it has the same complete counts, or if the server has logged nothing at all.
            marker: tuple[object, ...] = (view.write_counts[name],)
            if not view.is_settled(name):
                marker += (
                    object() if tables.has_unlogged_tables else view.log_position,
                    name in view.wrapping,
                )
            if self._markers.get(name) != marker:
                tables.update(view.reader(name), view.uncounted(name))
                self._markers[name] = marker
        return {name: tables.snapshot for name, tables in self._databases.items()}
