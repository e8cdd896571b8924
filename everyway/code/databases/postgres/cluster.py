"""Access to a PostgreSQL server: creates scratch databases, connects to them and only to them, and removes them."""

import atexit
import json
import multiprocessing.util
import os
import socket
import subprocess
import sys
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any
from urllib.parse import quote, urlencode

from everyway.language import UsageError
from everyway.support.shell import install_command

from . import cleanup

_RESOLVED = ("user", "options", "sslmode", "sslcert", "sslkey", "sslrootcert", "sslcrl", "sslpassword")
"""Parameters that libpq may take from a service file or the environment; other drivers need them explicitly."""
_LEFT_OUT = (
    *(
        "dbname",
        "service",
        "target_session_attrs",
        "load_balance_hosts",
        "connect_timeout",
        "tcp_user_timeout",
    ),
    *(
        "keepalives",
        "keepalives_idle",
        "keepalives_interval",
        "keepalives_count",
        "fallback_application_name",
    ),
)
"""Parameters that choose the database or the host, or that only libpq knows and a check does not need."""


def import_psycopg() -> Any:
    """Return the module psycopg. Raises ``UsageError`` if it is not installed."""
    try:
        import psycopg
    except ImportError:
        raise UsageError(f"psycopg is not installed: {install_command('psycopg[binary]')}.") from None
    return psycopg


class Cluster:
    """A server on which everyway creates databases and roles, all named with one random prefix.

    Args:
        url: a connection string in any form that libpq accepts. Its database is used only to create and drop others.
        is_temporary: whether the whole server is removed at exit, so that nothing needs to be dropped.
    """

    def __init__(self, url: str, is_temporary: bool) -> None:
        psycopg = import_psycopg()
        self._prefix = f"everyway_{uuid.uuid4().hex[:12]}_"
        try:
            given = psycopg.conninfo.conninfo_to_dict(url)
        except psycopg.Error:  # its message may quote the password
            raise UsageError(
                "url= is not a PostgreSQL connection string. Write 'postgresql://user:password@host:5432/postgres' or "
                "'host=... user=...', without the name of a driver such as '+asyncpg'."
            ) from None
        with _as_usage_error("url= cannot be used"), cleanup.connect(url) as connection:
            info = connection.info
            if info.parameter_status("is_superuser") != "on":
                raise UsageError(
                    f"url= names the user {info.user}, who is not a superuser. Use one, or omit url= to have a "
                    f"temporary server started."
                )
            resolved = info.get_parameters()
            # If the URL lists several hosts, every connection must reach the one that has our databases.
            self._parameters = {
                **{key: resolved[key] for key in _RESOLVED if key in resolved},
                **{key: str(value) for key, value in given.items() if key not in _LEFT_OUT},
                "host": info.host,
                "hostaddr": "" if _resolves_to(info.host, info.hostaddr) else info.hostaddr,
                "port": str(info.port),
                "user": info.user,
                "password": info.password,
            }
            self._url = self.url_of(info.dbname)
        if not is_temporary:
            self._remove_at_exit()

    def new_name(self) -> str:
        """Return an unused name for a database or a role."""
        return f"{self._prefix}{uuid.uuid4().hex[:12]}"

    def url_of(self, database: str) -> str:
        """Return the URL of a database, in a form that libpq and asyncpg understand."""
        parameters = dict(self._parameters)
        user, password = (quote(parameters.pop(key), safe="") for key in ("user", "password"))
        address = ""
        if not parameters["host"].startswith(("/", "@")) and "\\" not in parameters["host"]:
            host = parameters.pop("host")
            address = f"{f'[{host}]' if ':' in host else host}:{parameters.pop('port')}"
        login = f"{user}:{password}" if password else user
        query = urlencode(parameters, quote_via=quote)
        return f"postgresql://{login}@{address}/{quote(database, safe='')}?{query}"

    @contextmanager
    def maintenance(self) -> Iterator[Any]:
        """Return a connection for creating and dropping databases and roles."""
        with (
            _as_usage_error("the PostgreSQL server cannot be used"),
            cleanup.connect(self._url, application_name=self._prefix) as connection,
        ):
            yield connection

    def drop(self, database: str) -> None:
        """Drop one of our databases."""
        with self.maintenance() as connection:
            cleanup.drop_database(connection, self._url, database)

    def connect(self, database: str) -> Any:
        """Return a superuser's connection to one of our databases."""
        with _as_usage_error("the PostgreSQL server cannot be used"):
            connection = import_psycopg().connect(self.url_of(database), autocommit=True)
            (reached,) = connection.execute("SELECT pg_catalog.current_database()").fetchone()
        if reached != database:
            connection.close()
            raise UsageError(
                f"url= leads to the database {reached} when {database} is asked for, as a connection pooler may do. "
                f"Nothing was run there. Connect to the server directly."
            )
        connection.execute(cleanup.ADMIN_SETTINGS)
        return connection

    def _remove_at_exit(self) -> None:
        """Have a watchdog remove what this process and its forks create, when this process exits or is killed."""
        watchdog = subprocess.Popen(
            [sys.executable, "-P", cleanup.__file__],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # so that Ctrl-C does not reach it
        )
        assert watchdog.stdin is not None
        watchdog.stdin.write(f"{json.dumps([self._url, self._prefix])}\n".encode())
        watchdog.stdin.flush()
        owner = os.getpid()

        def remove() -> None:
            if os.getpid() != owner or watchdog.returncode is not None:
                return
            # After tests with ``live``, this process's exit handlers may not connect to any database.
            watchdog.communicate(b"\n")
            try:
                if watchdog.returncode:
                    cleanup.remove_all(self._url, self._prefix)
            except import_psycopg().Error as error:
                print(
                    f"everyway could not drop its databases and roles {self._prefix}*: {error}",
                    file=sys.stderr,
                )

        atexit.register(remove)
        if multiprocessing.parent_process():  # workers exit without calling atexit
            multiprocessing.util.Finalize(None, remove, exitpriority=0)


@cache
def cluster_at(url: str, is_temporary: bool) -> Cluster:
    """Return the server that a connection string names."""
    return Cluster(url, is_temporary)


def _resolves_to(host: str, address: str) -> bool:
    """Return whether a host name resolves to an address, so that ``hostaddr``, which asyncpg rejects, is not needed."""
    try:
        return not address or any(found[4][0] == address for found in socket.getaddrinfo(host, None))
    except OSError, UnicodeError:
        return False


@contextmanager
def _as_usage_error(what: str) -> Iterator[None]:
    try:
        yield
    except import_psycopg().Error as error:
        raise UsageError(f"{what}: {str(error).strip()}") from None
