"""Leads a project to the private servers before it is imported, wherever its settings point.

``DATABASE_URL`` names the private server only

- if the project has no value (``project.py``);
- if its value names SQLite, and there is a setup command or ``everyway_live`` lists ``postgres``;
- in tests that use ``live``, unless the variable already names PostgreSQL;
- in static and Go programs, whose connections cannot be redirected.
"""

import os
import re
import subprocess
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from urllib.parse import urlsplit

from attrs import frozen

from everyway.language import UsageError

from ..environment.session import Session
from ..redis.server import find_program
from ..shim import Guard
from .project import VARIABLE, Project

MAX_OUTPUT_CHARACTERS = 2000
PRIVATE_VARIABLE = "EVERYWAY_PRIVATE_DATABASE_URL"
"""The project's URL with the private address. ``shim.c`` passes it to programs that it cannot redirect."""
_URL = re.compile(
    r"(?P<scheme>postg(?:res|resql|is)(?:\+\w+)?)://"
    r"(?:(?P<user>[\w.%-]+)(?::[^/]*)?@)?"
    r"[^/?]*?(?::(?P<port>\d+))?(?=[/?]|$)"
    r"(?:/(?P<database>[\w.%-]+))?"
)
_REQUIRES_TLS = re.compile(r"(?i)[?&]ssl(mode)?=(require|verify|true)")
_SET_WITHOUT_DEFAULT = (
    f"--races set {VARIABLE} to its private server, because it found no value or default in the project. If the "
    f"tests need their own URL, export it."
)
_SET_INSTEAD_OF_SQLITE = (
    f"--races set {VARIABLE} to its private server, because the project's value names SQLite, and the setup command "
    f"or everyway_live needs PostgreSQL. To choose the driver and the role, export a postgresql:// URL."
)
_NOT_SET = (
    f"--races did not set {VARIABLE}, because the project has a value for it in {{}}. If the tests need the "
    f"variable, export {VARIABLE}=postgresql://postgres@localhost/postgres, which leads to the private server."
)


def redirect_to_private_servers(session: Session, *, starts_server: bool) -> None:
    """Make the servers of a session stand in for any other, for the rest of the process.

    Args:
        session: it has just set the environment variables.
        starts_server: false in the controller of pytest-xdist, whose workers have servers of their own.
    """
    session.page.redirects = True
    session.page.guard = Guard.SOCKETS_AND_PROGRAMS
    if not session.replaced_environment["REDIS_URL"] and not _can_use_redis():
        del os.environ["REDIS_URL"]  # many settings switch to Redis if it is there
    if starts_server:
        session.start_postgres()


def _can_use_redis() -> bool:
    with suppress(UsageError):
        find_program()
        return any(map(find_spec, ("redis", "valkey")))
    return False


@frozen
class UrlChoice:
    """What follows from a project's ``DATABASE_URL``."""

    private_url: str
    """The private server, with the project's driver, role and database."""
    requires_tls: bool
    explanation: str
    """Whether the variable was set, and why, for a run that fails. Empty if it was exported."""

    def for_live_test(self) -> str:
        """Return the variable's value for a test with the fixture ``live``, which promises that it names PostgreSQL."""
        current = os.environ.get(VARIABLE, "")
        return current if _URL.match(current) else self.private_url


def choose_database_url(session: Session, project: Project, *, needs_postgres: bool) -> UrlChoice:
    """Leave the project's own ``DATABASE_URL`` or its default in force, and redirect its port.

    Args:
        session: it has just replaced the variable.
        project: its files may have a value or a default.
        needs_postgres: whether a default that names SQLite is of no use, as for a setup command: the switch from SQLite
            does not reach other processes.
    """
    exported = session.replaced_environment[VARIABLE]
    if exported and _names_outer_session(exported):
        exported = None
    default = None if exported else project.find_own_url()
    own = default.value if default else exported or None
    private = urlsplit(session.database_url)
    # Even an example in .env.example selects the driver, and tests may insist on the name of the database.
    example = None if own else project.find_url_in(".env*")
    found = _URL.search(example.value if example else own or "")
    parts = found.groupdict() if found else {}
    scheme = parts.get("scheme") or private.scheme
    location = f"{private.hostname}:{private.port}/{parts.get('database') or private.path[1:]}"
    os.environ[PRIVATE_VARIABLE] = f"{scheme}://{private.username}@{location}"
    private_url = f"{scheme}://{parts.get('user') or private.username}@{location}"
    session.page.project_port = int(parts.get("port") or 0)
    explanation = ""
    if own is None:
        os.environ[VARIABLE] = private_url
        explanation = _SET_WITHOUT_DEFAULT
    elif needs_postgres and "sqlite" in own and not found:
        os.environ[VARIABLE] = private_url
        explanation = _SET_INSTEAD_OF_SQLITE
    elif default:
        del os.environ[VARIABLE]
        explanation = _NOT_SET.format(default.place)
    else:
        os.environ[VARIABLE] = own
    return UrlChoice(private_url, bool(found and _REQUIRES_TLS.search(own or "")), explanation)


def _names_outer_session(url: str) -> bool:
    """Return whether a URL names the server of a parent process, such as the controller of pytest-xdist."""
    outer = os.environ.get(PRIVATE_VARIABLE)
    return outer is not None and url.partition("@")[2] == outer.partition("@")[2]


def run_setup(command: str, root: Path) -> None:
    """Run the shell command that creates the schema. Raises ``UsageError`` if it fails."""
    variables = dict(os.environ)
    if VARIABLE in command:  # the shell does not know the project's default
        variables.setdefault(VARIABLE, variables[PRIVATE_VARIABLE])
    done = subprocess.run(
        command,
        shell=True,
        cwd=root,
        env=variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        check=False,
    )
    if done.returncode:
        output = done.stdout.decode(errors="replace")[-MAX_OUTPUT_CHARACTERS:]
        raise UsageError(f"the setup command '{command}' ended with exit code {done.returncode}:\n{output}")
