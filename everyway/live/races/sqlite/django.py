"""Replaces SQLite in Django's ``DATABASES``."""

import functools
import re
from collections import defaultdict
from collections.abc import Callable
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from .databases import StandIns
from .dialect import RowIds

_FIRST_VERSION_WITH_PSYCOPG = (4, 2)
_FOREIGN_KEY = re.compile(r'ALTER TABLE \S+ ADD CONSTRAINT \S+ FOREIGN KEY \(\S+\) REFERENCES ("[^"]+")')


def switch(module: Any, stand_ins: StandIns, ids: RowIds) -> None:
    """Patch ``ConnectionHandler``, which ``module`` defines. A project that also names PostgreSQL is left alone."""
    configure = module.ConnectionHandler.configure_settings
    aliases: set[str] = set()
    postponed: dict[str, list[str]] = defaultdict(list)

    @functools.wraps(configure)
    def configure_settings(handler: Any, databases: Any) -> Any:
        databases = configure(handler, databases)
        engines = {alias: settings["ENGINE"] for alias, settings in databases.items()}
        if any("postg" in engine for engine in engines.values()) or not _has_driver():
            return databases
        for alias in (alias for alias, engine in engines.items() if engine.endswith(".sqlite3")):
            databases[alias].update(
                ENGINE="django.db.backends.postgresql",
                NAME=f"sqlite_{alias}",
                USER="postgres",
                HOST=stand_ins.socket_folder,
                PORT="",
                OPTIONS={},
            )
            databases[alias].setdefault("TEST", {})["NAME"] = None
            aliases.add(alias)
            stand_ins.is_used = True
            import_module("django.db.backends.signals").connection_created.connect(prepare, weak=False)
        return databases

    def prepare(connection: Any, **_: Any) -> None:
        if connection.alias in aliases and execute not in connection.execute_wrappers:
            connection.execute_wrappers.insert(
                0, execute
            )  # Django's own context manager removes the last one
            connection.data_types = connection.data_types | {
                "CharField": "varchar"
            }  # SQLite ignores the length
            import_module("django.db.models.signals").post_migrate.connect(add_foreign_keys, weak=False)

    def add_foreign_keys(using: str, **_: Any) -> None:
        for statement in postponed.pop(using, ()):
            with import_module("django.db").connections[using].cursor() as cursor:
                cursor.execute(statement)

    def execute(run: Callable[..., Any], statement: Any, values: Any, is_many: bool, context: Any) -> Any:
        connection = context["connection"]
        if _refers_to_missing_table(statement, connection):
            postponed[connection.alias].append(statement)
            return None
        ids.before(statement, connection.alias, connection.connection.cursor)
        result = run(statement, values, is_many, context)
        ids.after(statement, connection.connection.cursor)
        return result

    module.ConnectionHandler.configure_settings = configure_settings


def _refers_to_missing_table(statement: Any, connection: Any) -> bool:
    """SQLite allows such a foreign key. Django makes one from an app without migrations to an app with them."""
    if not (isinstance(statement, str) and (found := _FOREIGN_KEY.match(statement))):
        return False
    with connection.connection.cursor() as cursor:
        cursor.execute("SELECT to_regclass(%s) IS NULL", [found[1]])
        return bool(cursor.fetchone()[0])


def _has_driver() -> bool:
    takes_psycopg = import_module("django").VERSION >= _FIRST_VERSION_WITH_PSYCOPG
    return bool(find_spec("psycopg2") or (takes_psycopg and find_spec("psycopg")))
