"""Starts a private PostgreSQL server that listens on a unix socket only."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

from everyway.postgres.programs import find_programs, initdb_command, run_as_server, server_identity

from ..server_process import ServerProcess, server_environment
from ..shim import map_page
from .wire import Backend, startup_message

SOCKET_NAME = ".s.PGSQL.5432"
DEFAULT_DATABASE = "postgres"
_UNICODE_LOCALE = Path("/usr/lib/locale/C.utf8")
_SETTINGS = {
    "listen_addresses": "",
    "port": "5432",
    "max_connections": "200",
    "shared_buffers": "32MB",
    "dynamic_shared_memory_type": "mmap",  # in the data folder, so that it is removed with it
    "fsync": "off",
    "full_page_writes": "off",
    "log_min_messages": "fatal",
    # Background work and parallel plans would make schedules differ.
    "autovacuum": "off",
    "jit": "off",
    "max_parallel_workers_per_gather": "0",
    "synchronize_seqscans": "off",
}


class PostgresAddress:
    """The scheduler's access to a server that runs in a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.socket_path = folder, folder / SOCKET_NAME
        self._sessions: dict[str, Backend] = {}

    def admin(self, database: str = DEFAULT_DATABASE) -> Backend:
        """Return the scheduler's own session with a database."""
        if database not in self._sessions:
            self._sessions[database] = Backend.open(self.socket_path, startup_message(database))
        return self._sessions[database]

    def close_sessions(self) -> None:
        """End the scheduler's sessions, which would prevent the test from dropping a database."""
        while self._sessions:
            self._sessions.popitem()[1].close()


class PostgresServer(PostgresAddress):
    """A running server.

    Args:
        folder: a new folder for its data and socket.
        page: the file of the shared page with its clock.
        original: an idle server whose data is copied; without one the server is empty.
        prepare: called with the folder of the data before each start.
    """

    def __init__(
        self,
        folder: Path,
        page: Path,
        original: PostgresServer | None = None,
        prepare: Callable[[Path], None] = lambda data: None,
    ) -> None:
        super().__init__(folder)
        self._page, self._original, self._prepare = page, original, prepare
        self._start()

    def _start(self, used_data: Path | None = None) -> None:
        programs, identity, folder = find_programs(), server_identity(), self.folder
        folder.mkdir(mode=0o700)
        if identity:
            for path in (folder, self._page):
                os.chown(path, identity["user"], identity["group"])
        if self._original is None:
            command = [*initdb_command(programs), "--wal-segsize=1"]
            if map_page(self._page).redirects and _UNICODE_LOCALE.exists():
                command.append("--lc-ctype=C.UTF-8")  # existing tests expect upper() and ILIKE beyond ASCII
        else:
            if used_data is not None:
                _remove_changed_files(used_data.rename(folder / "data"), self._original.folder / "data")
            command = ["cp", "-au", str(self._original.folder / "data"), "."]
        run_as_server(command, folder, server_environment())
        (folder / "data" / "postmaster.pid").unlink(missing_ok=True)
        self._prepare(folder / "data")
        settings = [f"--{name}={value}" for name, value in _SETTINGS.items()]
        command = [str(programs / "postgres"), "-D", "data", "-k", str(folder), *settings]
        shared = map_page(self._page)
        attached = shared.attached
        self._process = ServerProcess(command, folder, self._page, "QUIT", identity)
        self._process.wait_for(self.admin, shared, attached)

    def revert(self) -> None:
        """Restart a copy with the data of its original. Only the files that differ are copied again."""
        used_data = self.folder.with_name(f"{self.folder.name}-data")
        (self.folder / "data").rename(used_data)
        try:
            self.stop()
            self._start(used_data)
        finally:
            shutil.rmtree(used_data, ignore_errors=True)

    def stop(self) -> None:
        """Stop the server and remove its data."""
        self.close_sessions()
        self._process.stop()
        shutil.rmtree(self.folder, ignore_errors=True)  # the server's user may only empty it


def _remove_changed_files(copy: Path, original: Path) -> None:
    with os.scandir(original) as entries:
        versions = {one.name: (one.stat().st_size, one.stat().st_mtime_ns) for one in entries}
    with os.scandir(copy) as entries:
        for one in entries:
            if not one.is_dir(follow_symlinks=False):
                if (one.stat().st_size, one.stat().st_mtime_ns) != versions.get(one.name):
                    os.unlink(one)
            elif one.name in versions:
                _remove_changed_files(Path(one), original / one.name)
            else:
                shutil.rmtree(one)
