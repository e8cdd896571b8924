"""A temporary PostgreSQL server, started from the installed programs and removed when this process exits."""

from __future__ import annotations

import atexit
import os
import shutil
import subprocess
import tempfile
from functools import cache
from pathlib import Path
from typing import Any

from everyway.language import UsageError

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
    programs = _programs()
    # Ignore TMPDIR: a socket path is limited to 103 characters, and another user must be able to reach it.
    folder = tempfile.mkdtemp(prefix="everyway-", dir="/tmp")
    identity: dict[str, Any] = {}
    if os.geteuid() == 0:  # PostgreSQL refuses to run as root
        import pwd  # not available on Windows

        nobody = pwd.getpwnam("nobody")
        os.chown(folder, nobody.pw_uid, nobody.pw_gid)
        identity = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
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


def _programs() -> Path:
    """Return the folder of PostgreSQL's programs. Debian has one for each version, and none of them on PATH."""
    versions = Path("/usr/lib/postgresql").glob("*/bin")
    newest_first = sorted(versions, key=lambda folder: float(folder.parent.name), reverse=True)
    places = [os.environ.get("PATH", os.defpath), *map(str, newest_first)]
    initdb = shutil.which("initdb", path=os.pathsep.join(places))
    if initdb is None:
        raise UsageError(
            "there is no PostgreSQL server, as initdb is not on PATH. Install one with 'apt install postgresql', "
            "'brew install postgresql' or 'micromamba install -c conda-forge postgresql', or use a running one: "
            "postgres(..., url=...)."
        )
    return Path(initdb).resolve().parent
