"""The set of servers on which one worker runs its schedules, each reset to the starting data before a schedule."""

from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

from attrs import frozen

from .environment.session import Session
from .errors import UnsupportedError
from .postgres.server import PostgresServer
from .postgres.starting_data import Database, read_databases
from .postgres.store import PostgresStore
from .redis.expiry import Expiry, list_field_expiries, remove_expired_fields
from .redis.server import RedisServer
from .redis.store import RedisSnapshot, RedisStore
from .shim import MILLISECOND, copy_addresses, map_page


@frozen
class StartingData:
    """The content of the servers when ``verify`` was called, and the time at which each schedule begins."""

    now: int
    postgres: dict[str, Database] | None
    redis: RedisSnapshot
    orders_writes: bool = False
    """Whether all writes to PostgreSQL conflict, because some code could see the order of their transaction ids."""

    @classmethod
    def take(cls, session: Session, test_transactions: Collection[int]) -> StartingData:
        """Read the session's servers; ``test_transactions`` is as for ``read_databases``."""
        connections = session.log.postgres_connections()
        now = session.page.now + MILLISECOND  # what the test has written lies in the past
        if session.redis:
            remove_expired_fields(session.redis.admin, session.page, now)
        return cls(
            now,
            read_databases(session.postgres, connections, test_transactions) if session.postgres else None,
            RedisSnapshot.take(session.redis, session.log.scripts) if session.redis else RedisSnapshot(),
        )


class Stores:
    """The session's own servers or, given a ``folder``, copies of them. Each is prepared at its first use."""

    def __init__(self, session: Session, start: StartingData, folder: Path | None = None) -> None:
        self._session, self.start, self._folder = session, start, folder
        self._page_path = folder / "page" if folder else session.page_path
        self.page = map_page(self._page_path)
        self.page.now = start.now
        copy_addresses(session.page, self.page)
        self._postgres: PostgresStore | None = None
        self._redis: RedisStore | None = None
        self.may_have_read_ids = False
        """See ``PostgresStore``; it covers all schedules so far."""
        self._postgres_copy: PostgresServer | None = None
        databases = (start.postgres or {}).values()
        self._copies_postgres = folder is not None or not all(one.is_committed for one in databases)

    @property
    def postgres(self) -> PostgresStore:
        """The PostgreSQL server."""
        if self._postgres is None:
            server = self._fresh_postgres_copy() if self._copies_postgres else self._session.start_postgres()
            databases = self.start.postgres or read_databases(server)
            self._postgres = PostgresStore(server, databases, is_copy=self._copies_postgres)
        return self._postgres

    def _fresh_postgres_copy(self) -> PostgresServer:
        if self._postgres_copy is not None:
            self._postgres_copy.revert()
            return self._postgres_copy
        if self._folder is None:
            self.prepare_for_copies()
        folder = self._folder / "postgres" if self._folder else self._session.folder / "postgres-copy"
        self._postgres_copy = PostgresServer(folder, self._page_path, self._session.postgres)
        return self._postgres_copy

    def switch_to_postgres_copy(self) -> None:
        """Run all further schedules on a copy of PostgreSQL, in which they may change the schema."""
        self._copies_postgres = True
        self._close_postgres()

    def _close_postgres(self) -> None:
        store, self._postgres = self._postgres, None
        if store is not None:
            store.close()

    @property
    def redis(self) -> RedisStore:
        """The Redis server."""
        if self._redis is None:
            if self._folder is None:
                server = self._session.start_redis()
            else:
                server = RedisServer(self._folder / "redis", self._page_path)
            self._redis = RedisStore(server, self.start.redis)
        return self._redis

    @property
    def has_changed_redis(self) -> bool:
        """Whether the running schedule may have written to Redis."""
        return self._redis is not None and self._redis.is_changed

    def list_field_expiries(self, now: int) -> list[Expiry]:
        """Return the fields of Redis's hashes that will expire."""
        if (self._redis is None and not self.start.redis.commands) or not self.redis.has_command(b"hpttl"):
            return []
        return list_field_expiries(self.redis.server.admin, now)

    def reset(self) -> None:
        """Restore the clock and the starting data."""
        self.page.now = self.start.now
        if self._postgres is not None:
            self.may_have_read_ids |= self._postgres.may_have_read_ids
            if not self._postgres.reset():
                self._close_postgres()
        if self._redis is not None:
            self._redis.reset()

    def prepare_for_copies(self) -> None:
        """Write PostgreSQL's buffers to its files."""
        if self._session.postgres is not None:
            self._session.postgres.admin().query("CHECKPOINT")

    def close(self) -> None:
        """Leave the starting data in the servers, as far as that is possible."""
        with suppress(UnsupportedError):  # it has been reported
            self.reset()
        self._close_postgres()
        if self._postgres_copy is not None:
            self._postgres_copy.stop()
        if self._session.postgres is not None:
            self._session.postgres.close_sessions()
