"""The databases of PostgreSQL that stand in for those of SQLite. Each lives as long as its original would."""

import gc
from itertools import count
from pathlib import Path

from ...actors import child
from ...environment.session import Session
from ..isolation import without_mocks

MAX_IN_MEMORY = 3
"""With more databases in memory than this, the garbage collector is asked to close forgotten connections."""


class StandIns:
    """Creates the databases, and drops those that are no longer needed, since each makes races slower."""

    def __init__(self, session: Session) -> None:
        self._session, self._numbers = session, count(1)
        self._files: dict[Path, str] = {}
        self._in_memory: list[str] = []
        self._discarded: list[str] = []
        self.foreign_keys_pragma = ""
        """The line because of which SQLAlchemy's engines check foreign keys, if any."""
        self.is_used = False
        """Whether some configuration for SQLite has been replaced."""

    @property
    def socket_folder(self) -> str:
        """The host of the server."""
        return str(self._session.folder)

    def for_memory(self) -> str:
        """Return a new database, which is dropped after its last connection has closed."""
        name = self._create()
        self._in_memory.append(name)
        return name

    def for_file(self, path: Path) -> str:
        """Return the database of a file. The file is created too, so that a test can delete it to start anew."""
        if child.is_actor:
            return self._files.get(path, "")
        if path not in self._files or not path.exists():
            name = self._create()
            if not path.exists():
                path.touch()
            self._files[path] = name
        return self._files[path]

    def discard_folder(self, folder: Path) -> None:
        """Note that the files in the temporary folder of a test will not be used again."""
        for path in [path for path in self._files if path.is_relative_to(folder)]:
            self._discarded.append(self._files.pop(path))

    def _create(self) -> str:
        with without_mocks():
            server, name = self._session.start_postgres(), f"sqlite_{next(self._numbers)}"
            if len(self._in_memory) >= MAX_IN_MEMORY:
                gc.collect()
            try:
                connected = {row[0] for row in server.admin().query("SELECT datname FROM pg_stat_activity")}
                self._discarded += [other for other in self._in_memory if other not in connected]
                self._in_memory = [other for other in self._in_memory if other in connected]
                for path in [path for path in self._files if not path.exists()]:
                    self._discarded.append(self._files.pop(path))
                while self._discarded:
                    server.admin().query(f"DROP DATABASE {self._discarded.pop()} WITH (FORCE)")
                server.admin().query(f"CREATE DATABASE {name}")
            finally:
                server.close_sessions()
        return name
