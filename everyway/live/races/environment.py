"""Leads a project to the private servers before it is imported, wherever its settings point."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from urllib.parse import urlsplit

from everyway.language import UsageError

from ..environment.session import Session
from ..redis.server import find_program
from ..shim import Guard

MAX_DEPTH = 3
MAX_OUTPUT_CHARACTERS = 2000
_URL = r"(postgres(?:ql)?(?:\+\w+)?)://(?:[^\s/]*/([\w-]+))?"
_ASSIGNED_URL = re.compile(rf"(?im)^[^#\n]*\bDATABASE_URL\b[^\n]*?(?:[(,]\s+)?[\"']?{_URL}")
_SETTINGS_FILE = re.compile(r"\.env.*|(conftest|config|settings|base|test|database|db|session|main|app)\.py")


def redirect_to_private_servers(session: Session, root: Path, *, starts_server: bool) -> None:
    """Make the servers of a session stand in for any other, for the rest of the process.

    Args:
        session: it has just set the environment variables.
        root: the project's folder.
        starts_server: false in the controller of pytest-xdist, whose workers have servers of their own.
    """
    session.page.redirects = True
    session.page.guard = Guard.SOCKETS_AND_PROGRAMS
    found = re.match(_URL, session.replaced_environment["DATABASE_URL"] or "") or find_database_url(root)
    if found:  # the scheme selects the driver, and tests may insist on the name
        url = urlsplit(session.database_url)
        os.environ["DATABASE_URL"] = f"{found[1]}://{url.netloc}/{found[2] or url.path[1:]}"
    if not session.replaced_environment["REDIS_URL"] and not _can_use_redis():
        del os.environ["REDIS_URL"]  # many settings switch to Redis if it is there
    if starts_server:
        session.start_postgres()


def _can_use_redis() -> bool:
    with suppress(UsageError):
        find_program()
        return any(map(find_spec, ("redis", "valkey")))
    return False


def find_database_url(root: Path) -> re.Match[str] | None:
    """Return the value that the project's own files give ``DATABASE_URL``, as its scheme and database."""
    for path in (*sorted(root.parent.glob(".env")), *_settings_files(root, MAX_DEPTH)):
        with suppress(OSError):
            if found := _ASSIGNED_URL.search(path.read_text(errors="replace")):
                return found
    return None


def _settings_files(folder: Path, depth: int) -> Iterator[Path]:
    with suppress(OSError):
        entries = sorted(folder.iterdir())
        yield from (one for one in entries if _SETTINGS_FILE.fullmatch(one.name))
        for one in entries if depth else ():
            if one.name.isidentifier() and one.name != "node_modules" and not (one / "pyvenv.cfg").exists():
                yield from _settings_files(one, depth - 1)


def run_setup(command: str, root: Path) -> None:
    """Run the shell command that creates the schema. Raises ``UsageError`` if it fails."""
    done = subprocess.run(
        command, shell=True, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False
    )
    if done.returncode:
        output = done.stdout.decode(errors="replace")[-MAX_OUTPUT_CHARACTERS:]
        raise UsageError(f"the setup command '{command}' ended with exit code {done.returncode}:\n{output}")
