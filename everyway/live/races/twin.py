"""The copy of PostgreSQL on which requests are raced, so that the test's own server is only ever read."""

import pickle
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NoReturn

from ..connection_log import Inherited
from ..environment.session import Session
from ..errors import UnsupportedError
from ..postgres.catalog import Catalog, schema_digest
from ..postgres.server import PostgresAddress, PostgresServer
from ..postgres.snapshot import PostgresSnapshot
from ..postgres.starting_data import Database
from ..postgres.store import PostgresStore
from ..runner import Runner
from ..scenario import Scenario
from ..shim import MILLISECOND, Guard, map_page
from ..stores import StartingData, Stores
from .capture import Capture, SchemaVersion

_TRANSACTIONS_PER_FILE = 32 * 8192 * 4
_NEXT_TRANSACTION = "SELECT split_part(next_xid, ':', 2) FROM pg_control_checkpoint()"


class Twin:
    """A server with the schemas of the test's. Its files are copied again only when these change."""

    def __init__(self, session: Session) -> None:
        self._session, self.folder = session, session.folder / "twin"
        self.versions_path = self.folder / "versions"
        """Between two races, a file with the version of each relation's content in the twin, by database and oid."""
        self.server: PostgresServer | None = None
        self.catalogs: dict[str, Catalog] = {}
        self._digests: dict[str, dict[str, str]] | None = None
        self._open_transactions = range(0)

    def has_schema(self, version: SchemaVersion) -> bool:
        """Return whether it can be used as it is."""
        return version.digests == self._digests

    def copy(self, version: SchemaVersion) -> None:
        """Give it the current schemas, which have this version."""
        original, self._digests = self._session.start_postgres(), None
        self.folder.mkdir(exist_ok=True)
        self.folder.chmod(0o711)
        self.versions_path.unlink(missing_ok=True)
        map_page(self.folder / "page").now = 0
        with ExitStack() as stack:
            stack.enter_context(self._session.guarded(Guard.SOCKETS))
            stack.callback(original.close_sessions)
            [[end]] = original.admin().query("CHECKPOINT", _NEXT_TRANSACTION)
            self._open_transactions = range(version.oldest_transaction or int(end), int(end))
            server, self.server = self.server, None
            if server is None:
                server = PostgresServer(
                    self.folder / "postgres", self.folder / "page", original, self._commit
                )
            else:
                server.revert()
            self.server = server
            stack.callback(server.close_sessions)
            sessions = {name: server.admin(name) for name in version.digests}
            self.catalogs = {name: Catalog.read(one, schema_digest(one)) for name, one in sessions.items()}
        self._digests = version.digests

    def _commit(self, data: Path) -> None:
        """Mark the open transactions as committed in the copy, since a test may create its tables in one.

        ``pg_xact`` has two bits for each transaction: 0 while it is in progress, and 1 once it has committed.
        """
        for transaction in self._open_transactions:
            number, index = divmod(transaction, _TRANSACTIONS_PER_FILE)
            with (data / "pg_xact" / f"{number:04X}").open("r+b") as file:
                file.seek(index // 4)
                [byte], shift = file.read(1), 2 * (index % 4)
                if not byte >> shift & 3:
                    file.seek(index // 4)
                    file.write(bytes([byte | 1 << shift]))

    def discard(self) -> None:
        """Stop the server. The next copy starts a new one."""
        server, self.server, self._digests = self.server, None, None
        if server is not None:
            server.stop()


class SchemaChangedError(UnsupportedError):
    """A request has changed the schema of the twin, which must be discarded."""


class _TwinStores(Stores):
    """The twin, and a Redis of their own."""

    def __init__(self, session: Session, start: StartingData, twin: Twin) -> None:
        super().__init__(session, start, twin.folder)
        server = PostgresAddress(twin.folder / "postgres")
        assert start.postgres is not None
        self._versions_path, stale = twin.versions_path, {}
        held = pickle.loads(self._versions_path.read_bytes()) if self._versions_path.exists() else {}
        self._versions_path.unlink(missing_ok=True)
        self._versions = {}
        for name, database in start.postgres.items():
            wanted: Mapping[int, object]
            relations = database.snapshot.relations
            self._versions[name] = {oid: relation.version for oid, relation in relations.items()}
            if name in held:
                wanted, found = self._versions[name], held[name]
            else:
                wanted, found = (
                    relations,
                    PostgresSnapshot.take(server.admin(name), with_extensions=False).relations,
                )
            if found.keys() != wanted.keys():
                raise UnsupportedError("it changes the schema")
            stale[name] = {oid for oid in wanted if wanted[oid] != found[oid]}
        self._postgres = PostgresStore(server, start.postgres, is_copy=True, stale=stale)

    def _fresh_postgres_copy(self) -> NoReturn:
        raise SchemaChangedError("it changes the schema")

    def close(self) -> None:
        with suppress(UnsupportedError):  # it has been reported
            self.reset()
            if self._postgres is not None:
                self._versions_path.write_bytes(pickle.dumps(self._versions))
        super().close()
        if self._redis is not None:
            self._redis.server.stop()


class TwinRunner(Runner):
    """Runs schedules on the twin, from captured data. A service that the test has not mocked is unreachable."""

    def __init__(self, session: Session, scenario: Scenario, twin: Twin, capture: Capture) -> None:
        super().__init__(session, scenario, 1)
        self._twin, self._capture = twin, capture

    def _take_over_servers(self, stack: ExitStack) -> tuple[Stores, dict[int, Inherited]]:
        capture, catalogs = self._capture, self._twin.catalogs
        if capture.postgres.keys() != catalogs.keys():
            raise UnsupportedError("it creates or drops a database")
        databases = {name: Database(one, catalogs[name]) for name, one in capture.postgres.items()}
        start = StartingData(capture.now + MILLISECOND, databases, capture.redis)
        return _TwinStores(self._session, start, self._twin), capture.inherited
