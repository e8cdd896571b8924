"""Finds PostgreSQL's programs, and runs them as a user that they accept."""

import os
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from everyway.support.errors import UsageError


def find_programs(alternative: str = "") -> Path:
    """Return the folder of PostgreSQL's programs.

    Raises ``UsageError`` if it is not installed; ``alternative`` is a further sentence for that message.
    """
    # Debian and Red Hat have a folder for each version, and none of them on PATH.
    folders = [*Path("/usr/lib/postgresql").glob("*/bin"), *Path("/usr").glob("pgsql-*/bin")]
    newest_first = sorted(folders, key=lambda one: (len(one.parent.name), one.parent.name), reverse=True)
    candidates = ["initdb", *(str(folder / "initdb") for folder in newest_first)]
    initdb = next(filter(None, map(shutil.which, candidates)), None)
    if initdb is None:
        raise UsageError(
            "PostgreSQL is not installed: initdb is not on PATH. Install it with 'apt install postgresql', "
            f"'brew install postgresql' or 'micromamba install -c conda-forge postgresql'. {alternative}".strip()
        )
    return Path(initdb).resolve().parent


def server_identity() -> dict[str, Any]:
    """Return the arguments of ``subprocess.Popen`` that avoid root, as which PostgreSQL refuses to run."""
    if os.geteuid() != 0:
        return {}
    import pwd  # Windows has none

    nobody = pwd.getpwnam("nobody")
    return {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}


def initdb_command(programs: Path) -> list[str]:
    """Return the command that creates the data of an empty server in the folder ``data``."""
    options = "--pgdata=data --username=postgres --auth=trust --encoding=UTF8 --no-locale --no-sync"
    return [str(programs / "initdb"), *options.split()]


def run_as_server(command: Sequence[str], folder: Path, environment: Mapping[str, str] | None = None) -> None:
    """Run a command as the server's user. Raises ``UsageError`` if it fails."""
    identity = server_identity()
    try:
        done = subprocess.run(
            command, cwd=folder, env=environment, capture_output=True, text=True, check=False, **identity
        )
        problem = (done.stderr.strip() or f"exit code {done.returncode}") if done.returncode else ""
    except OSError as error:
        problem = str(error)
    if problem:
        raise UsageError(f"{command[0]} failed{', as the user nobody' if identity else ''}:\n{problem}")
