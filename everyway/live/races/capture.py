"""Reads the servers as a running test sees them, with the rows of the transaction that wraps it."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager

from attrs import evolve, frozen

from ..connection_log import Inherited, open_sockets
from ..environment.session import Session
from ..errors import UnsupportedError
from ..postgres.borrowing import borrow, reading_aside
from ..postgres.catalog import schema_digest
from ..postgres.history import UNREADABLE
from ..postgres.snapshot import PostgresSnapshot
from ..postgres.wire import Backend, split_messages
from ..redis.store import RedisSnapshot
from ..serial.contents import plain_name

SESSION_TABLES = frozenset({"django_session"})
"""Their rows are opaque and written by most requests, so they are not compared."""
_ACTIVITY = """
SELECT datname, state, backend_xid, pid FROM pg_stat_activity
WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() AND state <> 'idle'"""
_DATABASES = """
SELECT datname, (extract(epoch FROM clock_timestamp()) * 1000)::bigint * 1000000 FROM pg_database
WHERE datallowconn AND NOT datistemplate"""


@frozen
class Capture:
    """The content of the servers before a request."""

    now: int
    """The real time in nanoseconds, even if the test has frozen Python's."""
    postgres: dict[str, PostgresSnapshot]
    redis: RedisSnapshot
    inherited: dict[int, Inherited]

    def before(self, earlier: Capture, written: Collection[str]) -> Capture:
        """Return this content with the ``written`` tables as they were earlier, but with all logins."""
        snapshots = dict(self.postgres)
        for name in snapshots.keys() & earlier.postgres.keys():
            relations, old = dict(snapshots[name].relations), earlier.postgres[name].relations
            for oid in relations.keys() & old.keys():
                table = plain_name(old[oid].name).rpartition(".")[2]
                if table in SESSION_TABLES:
                    rows = split_messages(old[oid].content + relations[oid].content)[0]
                    by_key = {one[5:].partition(b"\t")[0]: one for one in rows}
                    relations[oid] = evolve(old[oid], content=b"".join(by_key.values()))
                elif table in written:
                    relations[oid] = old[oid]
            snapshots[name] = evolve(snapshots[name], relations=relations)
        return evolve(self, postgres=snapshots)


@frozen
class SchemaVersion:
    """Identifies the schemas of all databases."""

    digests: dict[str, dict[str, str]]
    oldest_transaction: int | None
    """The id of the oldest open transaction that has written, perhaps a part of the schema."""


@frozen
class _View:
    now: int
    readers: dict[str, Backend]
    """For each database, a session that sees what the test sees."""
    in_transaction: list[int]
    """The descriptors of the test's connections that are in a transaction."""
    oldest_transaction: int | None


def take_capture(session: Session) -> Capture:
    """Read the servers. Raises ``UnsupportedError`` if the test's connections do not allow it."""
    with _viewing(session) as view:
        snapshots = {
            name: PostgresSnapshot.take(reader, with_extensions=False)
            for name, reader in view.readers.items()
        }
    inherited, inodes = session.log.inherited(), open_sockets()
    for descriptor in view.in_transaction:  # in an actor, its driver would neither begin nor commit
        inherited[inodes[descriptor]] = evolve(inherited[inodes[descriptor]], history=UNREADABLE)
    redis = RedisSnapshot.take(session.redis, session.log.scripts) if session.redis else RedisSnapshot()
    return Capture(view.now, snapshots, redis, inherited)


def read_schema_version(session: Session) -> SchemaVersion:
    """Return the version of the schemas. Raises ``UnsupportedError`` like ``take_capture``."""
    with _viewing(session) as view:
        digests = {name: schema_digest(reader) for name, reader in view.readers.items()}
    return SchemaVersion(digests, view.oldest_transaction)


@contextmanager
def _viewing(session: Session) -> Iterator[_View]:
    server = session.start_postgres()
    with ExitStack() as stack:
        stack.callback(server.close_sessions)  # they would prevent the test from dropping a database
        activity, databases = server.admin().query(_ACTIVITY), server.admin().query(_DATABASES)
        writers = {pid: (name, int(xid)) for name, _, xid, pid in activity if xid}
        is_busy = any(state == "active" for _, state, _, _ in activity)
        if writers and (is_busy or len({name for name, _ in writers.values()}) < len(writers)):
            raise UnsupportedError("several connections of the test are writing at the same time")
        readers, in_transaction = {}, []
        for descriptor, history in [] if is_busy else session.log.postgres_connections():
            if not history.may_have_state and all(name != history.database for name, *_ in activity):
                continue
            if (backend := stack.enter_context(borrow(descriptor))) is None:
                continue
            if backend.status == b"E":
                raise UnsupportedError("a transaction of the test has failed")
            if backend.status == b"I":
                if history.may_have_state:
                    history.read_settings(backend, "")
                continue
            in_transaction.append(descriptor)
            if writers and backend.query_aside("SELECT pg_catalog.pg_backend_pid()")[0][0] in writers:
                stack.enter_context(reading_aside(backend))
                readers[history.database] = backend
        readers |= {name: server.admin(name) for name, _ in databases if name not in readers}
        oldest = min((xid for _, xid in writers.values()), default=None)
        yield _View(int(databases[0][1]), readers, in_transaction, oldest)
