"""A temporary PostgreSQL server, started from the installed programs and removed when this process exits."""

from __future__ import annotations

import atexit
import os
import subprocess
import tempfile
from functools import cache

from everyway.language import UsageError
from everyway.postgres.programs import find_programs, server_identity

_SERVE = """
programs=$1 folder=$2
{
    "$programs/initdb" --pgdata=data --username=postgres --auth=trust --encoding=UTF8 --no-locale --no-sync &&
    "$programs/pg_ctl" start --pgdata=data --log=log --options="-h '' -k $folder -p 5432 -F \
        -c full_page_writes=off -c synchronous_commit=off -c log_min_messages=fatal"
} >out 2>&1 || cat out log 2>/dev/null
exec >&- 2>&-
read -r _
"$programs/pg_ctl" stop --pgdata=data --mode=immediate
rm -r "$folder"
"""
"""A shell script that starts a server, prints the log on failure, and removes the server when its input closes.

The input closes even if the parent is killed. The parent's forks hold it open too, so they can use the server as long
as they live.
"""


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
    folder = tempfile.mkdtemp(prefix="everyway-", dir="/tmp")
    if identity:
        os.chown(folder, identity["user"], identity["group"])
    server = subprocess.Popen(
        ["sh", "-c", _SERVE, "sh", programs, folder],
        cwd=folder,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,  # so that Ctrl-C does not reach it
        **identity,
    )
    atexit.register(server.communicate)
    assert server.stdout is not None
    if error_output := server.stdout.read().strip():
        raise UsageError(
            f"PostgreSQL in {programs} does not start{', as the user nobody' if identity else ''}:\n{error_output}"
        )
    # The empty hostaddr overrides PGHOSTADDR and service files, which would lead to another server.
    return f"postgresql://postgres@/postgres?host={folder}&port=5432&hostaddr="
