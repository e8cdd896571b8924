"""A temporary PostgreSQL server, started from the installed programs and removed when this process exits."""

import atexit
import os
import shutil
import tempfile
from contextlib import suppress
from functools import cache
from pathlib import Path

from everyway.language import UsageError
from everyway.postgres.programs import find_programs, initdb_command, run_as_server, server_identity
from everyway.support.supervisor import Supervisor

_SETTINGS = (
    "--listen_addresses=",
    "--port=5432",
    "--fsync=off",
    "--full_page_writes=off",
    "--synchronous_commit=off",
    "--log_min_messages=fatal",
)


@cache
def own_server() -> str:
    """Return the URL of the server that this program and its forks share; the first call starts it."""
    return start_server()


def start_server() -> str:
    """Start a server that only this program and its forks use, and return its URL.

    Raises ``UsageError`` if PostgreSQL is not installed, or does not start.
    """
    if not hasattr(os, "geteuid"):  # Windows, which also lacks /tmp and sh
        raise UsageError(
            "everyway cannot start a PostgreSQL server on Windows. Start one yourself and pass url=, such as "
            "postgres(..., url='postgresql://postgres:password@localhost/postgres')."
        )
    programs, identity = find_programs("Or use a running server: postgres(..., url=...)."), server_identity()
    # Ignore TMPDIR: a socket path is limited to 103 characters, and another user must be able to reach it.
    folder = Path(tempfile.mkdtemp(prefix="everyway-", dir="/tmp"))
    if identity:
        os.chown(folder, identity["user"], identity["group"])
    try:
        run_as_server(initdb_command(programs), folder)
    except BaseException:
        shutil.rmtree(folder, ignore_errors=True)
        raise
    command = [str(programs / "postgres"), "-D", "data", "-k", str(folder), *_SETTINGS]
    server = Supervisor(command, folder, "QUIT", identity=identity)
    atexit.register(server.release)
    for _ in server.while_starting():
        if _is_ready(folder):
            # The empty hostaddr overrides PGHOSTADDR and service files, which would lead to another server.
            return f"postgresql://postgres@/postgres?host={folder}&port=5432&hostaddr="
    user = ", as the user nobody" if identity else ""
    raise UsageError(f"PostgreSQL in {programs} does not start{user}:\n{server.read_log()}")


def _is_ready(folder: Path) -> bool:
    """Return whether the server accepts connections, which it notes in the last line of its lock file."""
    with suppress(FileNotFoundError):
        return (folder / "data" / "postmaster.pid").read_text().rstrip().endswith("ready")
    return False
