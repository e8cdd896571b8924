"""Removes everyway's databases and roles from a user's server.

Run as a script, it reads a connection string and a name prefix from standard input, waits for a further line or for
the end of the input, and then removes them. This works even if the program and its forks are killed. It does not import
everyway.
"""

import json
import sys
from typing import Any

ADMIN_SETTINGS = (
    "SET ROLE NONE; SET default_transaction_read_only = off; SET default_transaction_isolation = 'read committed'; "
    "SET statement_timeout = 0; SET lock_timeout = 0; SET standard_conforming_strings = on; "
    "SET client_encoding = 'UTF8'; SET DateStyle = ISO; SET extra_float_digits = 3; SET row_security = on"
)
"""Overrides what PGOPTIONS, the URL or the server's configuration may have set for our own connections."""


def connect(url: str, **overrides: Any) -> Any:
    """Return a connection for administration."""
    import psycopg

    connection = psycopg.connect(url, autocommit=True, **overrides)
    connection.execute(ADMIN_SETTINGS)
    return connection


def drop_database(server: Any, url: str, name: str) -> None:
    """Drop one of our databases, given a connection to the server and its connection string."""
    from psycopg import sql

    prepared = server.execute("SELECT gid FROM pg_catalog.pg_prepared_xacts WHERE database = %s", (name,))
    for (gid,) in prepared.fetchall():
        with connect(url, dbname=name) as inside:
            inside.execute(sql.SQL("ROLLBACK PREPARED {}").format(gid))
    server.execute(sql.SQL("DROP DATABASE IF EXISTS {} WITH (FORCE)").format(sql.Identifier(name)))


def remove_all(url: str, prefix: str) -> None:
    """Drop the databases and roles whose names start with a prefix."""
    from psycopg import sql

    with connect(url) as server:
        # A killed process may have left a CREATE DATABASE running.
        server.execute(
            "SELECT pg_catalog.pg_terminate_backend(pid) FROM pg_catalog.pg_stat_activity "
            "WHERE application_name = %s",
            (prefix,),
        )
        databases = "SELECT datname FROM pg_catalog.pg_database WHERE starts_with(datname, %s)"
        for (name,) in server.execute(databases, (prefix,)).fetchall():
            drop_database(server, url, name)
        roles = "SELECT rolname FROM pg_catalog.pg_roles WHERE starts_with(rolname, %s)"
        for (name,) in server.execute(roles, (prefix,)).fetchall():
            server.execute(sql.SQL("DROP ROLE IF EXISTS {}").format(sql.Identifier(name)))


if __name__ == "__main__":
    job = json.loads(sys.stdin.readline())
    sys.stdin.readline()
    remove_all(*job)
