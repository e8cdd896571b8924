"""Lets SQLAlchemy's ``create_engine`` return an engine for PostgreSQL where the URL names SQLite."""

import functools
import re
import sys
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from ...actors import child
from ..project import Project
from .databases import StandIns
from .dialect import WITHOUT_FOREIGN_KEYS, RowIds, find_foreign_keys_pragma, translate_pragma

LOCK_TIMEOUT = "10s"
"""A test that waits this long for one of its own connections fails, as it would with "database is locked"."""
_IMPORTERS = {
    "sqlalchemy": "create_engine",
    "sqlalchemy.engine": "create_engine",
    "sqlalchemy.engine.create": "create_engine",
    "sqlalchemy.ext.asyncio.engine": "_create_engine",
}
_CHANGES_SCHEMA = re.compile(r"(?i)\s*(DROP|ALTER|CREATE (UNIQUE )?INDEX)\b")


def switch(module: Any, stand_ins: StandIns, ids: RowIds, project: Project) -> None:
    """Patch ``create_engine``, which ``module`` defines."""
    create = module.create_engine
    in_use: dict[int, Any] = {}
    pragma = find_foreign_keys_pragma(project)
    settings = "" if pragma else WITHOUT_FOREIGN_KEYS

    @functools.wraps(create)
    def create_engine(url: Any, **options: Any) -> Any:
        parsed = import_module("sqlalchemy.engine.url").make_url(url)
        is_async = parsed.drivername.endswith("aiosqlite")
        is_plain = parsed.drivername in ("sqlite", "sqlite+pysqlite", "sqlite+aiosqlite")
        if (
            not is_plain
            or options.keys() & {"creator", "pool", "module"}
            or not (driver := _find_driver(is_async))
        ):
            return create(url, **options)
        path = _find_file(parsed)
        if child.is_actor and not (path and stand_ins.for_file(path)):  # the request's own scratch database
            return create(url, **options)
        if path is None:  # all users share the one connection that holds the data
            options["poolclass"] = import_module("sqlalchemy.pool").StaticPool
            for name in ("pool_size", "max_overflow", "pool_timeout"):
                options.pop(name, None)
        options["connect_args"] = {"cursor_factory": _make_cursor_class(driver, is_async)}
        engine = create(f"postgresql+{driver}://postgres@/sqlite?host={stand_ins.socket_folder}", **options)
        _accept_on_conflict()
        _Listeners(stand_ins, ids, path, in_use, settings).attach(engine)
        stand_ins.is_used = True
        stand_ins.foreign_keys_pragma = pragma
        return engine

    for name, attribute in _IMPORTERS.items():
        if getattr(sys.modules.get(name), attribute, None) is create:
            setattr(sys.modules[name], attribute, create_engine)


def _accept_on_conflict() -> None:
    """Let PostgreSQL's compiler take SQLite's ``ON CONFLICT`` clauses, which lack only the name of a constraint."""
    with suppress(ImportError):  # before SQLAlchemy 1.4
        import_module("sqlalchemy.dialects.sqlite.dml").OnConflictClause.constraint_target = None


def _find_driver(is_async: bool) -> str:
    """Return the name of a driver, or "". Unlike asyncpg's, psycopg's connections work in any event loop."""
    if find_spec("psycopg") and not import_module("sqlalchemy").__version__.startswith("1."):
        return "psycopg"
    return "psycopg2" if find_spec("psycopg2") and not is_async else ""


def _find_file(url: Any) -> Path | None:
    """Return None for a database in memory."""
    name = (url.database or "").removeprefix("file:")
    return None if name in ("", ":memory:") or url.query.get("mode") == "memory" else Path(name).resolve()


@functools.cache
def _make_cursor_class(driver: str, is_async: bool) -> type:
    """Return a cursor that takes pragmas, which listeners send on the driver's connection."""
    if driver == "psycopg2":
        base = import_module("psycopg2.extensions").cursor
    else:
        base = getattr(import_module("psycopg"), "AsyncCursor" if is_async else "Cursor")

    def execute(cursor: Any, statement: Any, *arguments: Any, **options: Any) -> Any:
        return base.execute(cursor, translate_pragma(statement, cursor.connection), *arguments, **options)

    return type(base.__name__, (base,), {"execute": execute})


class _Listeners:
    """The event handlers of one engine. ``in_use`` has the connections that all engines have handed out."""

    def __init__(
        self, stand_ins: StandIns, ids: RowIds, path: Path | None, in_use: dict[int, Any], settings: str
    ) -> None:
        self._stand_ins, self._ids, self._path, self._in_use = stand_ins, ids, path, in_use
        self._settings = settings
        self._database = ""

    def attach(self, engine: Any) -> None:
        """Listen to an engine."""
        handlers: dict[str, Callable[..., None]] = {
            "do_connect": self._choose_database,
            "before_cursor_execute": self._before_statement,
            "after_cursor_execute": self._after_statement,
        }
        if self._path is not None:
            handlers |= {"checkout": self._check_out, "checkin": self._check_in}
        for name, handler in handlers.items():
            import_module("sqlalchemy.event").listen(engine, name, handler)

    def _choose_database(self, dialect: Any, record: Any, arguments: Any, parameters: dict[str, Any]) -> None:
        if self._path is not None:
            self._database = self._stand_ins.for_file(self._path)
        elif not child.is_actor:
            self._database = self._stand_ins.for_memory()
        timeout = "" if child.is_actor else f" -c lock_timeout={LOCK_TIMEOUT}"
        parameters.update(dbname=self._database, options=self._settings + timeout)

    def _check_out(self, connection: Any, record: Any, proxy: Any) -> None:
        self._in_use[id(record)] = self._path, connection

    def _check_in(self, connection: Any, record: Any) -> None:
        self._in_use.pop(id(record), None)

    def _before_statement(self, connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        own = connection.connection.dbapi_connection
        if _CHANGES_SCHEMA.match(statement) and not child.is_actor:
            # In SQLite a session that has only read holds no lock, so tests drop their tables with sessions open.
            for path, other in list(self._in_use.values()):
                if path == self._path and other is not own:
                    with suppress(Exception):
                        other.rollback()
        self._ids.before(statement, self._database, own.cursor)

    def _after_statement(self, connection: Any, cursor: Any, statement: str, *_: Any) -> None:
        self._ids.after(statement, connection.connection.dbapi_connection.cursor)
