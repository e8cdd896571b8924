"""The set of servers on which one worker runs its schedules, each reset to the starting data before a schedule."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from attrs import frozen

from .errors import UnsupportedError
from .postgres.server import PostgresServer
from .postgres.snapshot import Snapshot as PostgresSnapshot
from .postgres.store import PostgresStore, take_snapshots
from .redis.server import RedisServer
from .redis.store import RedisStore
from .redis.store import Snapshot as RedisSnapshot
from .session import Session
from .shim import MILLISECOND, map_page


@frozen
class StartingData:
    """The content of the servers when ``verify`` was called, and the time at which each schedule begins."""

    now: int
    postgres: dict[str, PostgresSnapshot] | None
    redis: RedisSnapshot

    @classmethod
    def take(cls, session: Session) -> StartingData:
        """Read the session's servers."""
        return cls(
            session.page.now + MILLISECOND,  # what the test has written lies in the past
            take_snapshots(session.postgres) if session.postgres else None,
            RedisSnapshot.take(session.redis, session.log.scripts) if session.redis else RedisSnapshot(),
        )


class Stores:
    """The session's own servers or, given a ``folder``, copies of them. Each is prepared at its first use."""

    def __init__(self, session: Session, start: StartingData, folder: Path | None = None) -> None:
        self._session, self.start, self._folder = session, start, folder
        self._page_path = folder / "page" if folder else session.page_path
        self.page = map_page(self._page_path)
        self.page.now = start.now
        self._postgres: PostgresStore | None = None
        self._redis: RedisStore | None = None

    @property
    def postgres(self) -> PostgresStore:
        """The PostgreSQL server."""
        if self._postgres is None:
            if self._folder is None:
                server = self._session.start_postgres()
            else:
                server = PostgresServer(self._folder / "postgres", self._page_path, self._session.postgres)
            self._postgres = PostgresStore(server, self.start.postgres or take_snapshots(server))
        return self._postgres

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

    def reset(self) -> None:
        """Restore the clock and the starting data."""
        self.page.now = self.start.now
        for store in (self._postgres, self._redis):
            if store is not None:
                store.reset()

    def prepare_for_copies(self) -> None:
        """Write PostgreSQL's buffers to its files."""
        if self._session.postgres is not None:
            self._session.postgres.admin().query("CHECKPOINT")

    def close(self) -> None:
        """Leave the starting data in the servers, as far as that is possible."""
        if self._postgres is not None:
            self._postgres.possible_ddl.clear()
        with suppress(UnsupportedError):  # an actor has dropped a table, which has been reported
            self.reset()
        if self._postgres is not None:
            self._postgres.close()
        elif self._session.postgres is not None:
            self._session.postgres.close_sessions()
