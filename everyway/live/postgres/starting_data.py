"""Reads what a search starts from: the rows and catalogs of each database, and the state of the test's sessions."""

from collections.abc import Collection

from attrs import frozen

from everyway.language import UsageError

from ..errors import UnsupportedError
from .borrowing import EMPTY_TRANSACTION, Connections, borrow, reading_aside
from .catalog import Catalog, schema_digest
from .server import PostgresServer
from .snapshot import PostgresSnapshot
from .wire import Backend

_OPEN_TRANSACTIONS = f"""
SELECT pid, query FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
AND query <> '{EMPTY_TRANSACTION}'
AND (xact_start IS NOT NULL OR pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory'))"""
_DATABASES = "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate"


@frozen
class Database:
    """The starting data of one database."""

    snapshot: PostgresSnapshot
    catalog: Catalog
    is_committed: bool = True
    """If not, the test's transaction is still open, and schedules can run only on a copy of the server."""


def read_databases(
    server: PostgresServer, connections: Connections = (), test_transactions: Collection[int] = ()
) -> dict[str, Database]:
    """Return the starting data of every database, and bring the histories of the test's connections up to date.

    Args:
        server: the test's server.
        connections: the test's connections.
        test_transactions: the descriptors of those whose open transaction wraps the test; its rows count.

    Raises:
        UsageError: if the test has left another transaction open, which the actors could neither see nor wait for.
    """
    databases, wrapping = {}, []
    for descriptor, history in connections:
        if descriptor in test_transactions:
            with borrow(descriptor) as session:
                if session is None or session.status == b"E" or history.database in databases:
                    raise UsageError(
                        f"the rows of {history.database} cannot be read: the transaction that wraps the test has "
                        f"failed or is busy, or there are two. Use a TransactionTestCase."
                    )
                if session.status == b"T":
                    databases[history.database] = _read_uncommitted(session, server.admin(history.database))
                    wrapping += session.query("SELECT pg_backend_pid()")[0]
    _refuse_open_transactions(server.admin(), wrapping)
    for [name] in server.admin().query(_DATABASES):
        if name not in databases:
            admin = server.admin(name)
            databases[name] = Database(
                PostgresSnapshot.take(admin), Catalog.read(admin, schema_digest(admin))
            )
    for descriptor, history in connections:
        functions = databases[history.database].catalog.setting_code if history.database in databases else ""
        if (history.may_have_state or functions) and descriptor not in test_transactions:
            with borrow(descriptor) as session:
                history.read_state(session, functions)
                if session is not None and session.status == b"T":
                    session.query(EMPTY_TRANSACTION)
    return databases


def _refuse_open_transactions(admin: Backend, allowed: Collection[str]) -> None:
    for _ in range(100):  # a connection that was just closed needs a moment to end
        if not (queries := [query for pid, query in admin.query(_OPEN_TRANSACTIONS) if pid not in allowed]):
            return
    raise UsageError(
        f"a connection of the test is still in a transaction or holds an advisory lock, after "
        f"'{' '.join(queries[0].split())[:100]}'. Commit or close it before verify()."
    )


def _read_uncommitted(session: Backend, admin: Backend) -> Database:
    digest = schema_digest(admin)
    with reading_aside(session):
        if not schema_digest(session).items() <= digest.items():
            raise UnsupportedError(
                "the test has changed the schema in the transaction that wraps it. Only its rows can be handed to "
                "the actors. Change the schema in a migration, or use a TransactionTestCase."
            )
        return Database(PostgresSnapshot.take(session), Catalog.read(session, digest), is_committed=False)
