"""Scratch databases: a template holds the schema, and each process loads and saves states in a copy of it."""

import os
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import cache
from typing import Any

from attrs import frozen

from everyway.code.databases.engine import Observations, format_tables
from everyway.language import ModelError, UsageError
from everyway.support.naming import enumerated

from . import functions as postgres_functions
from .atomic import AtomicStatements
from .catalog import LARGE_OBJECTS, Catalog
from .cleanup import ADMIN_SETTINGS
from .cluster import Cluster, cluster_at, import_psycopg
from .schema import NeedsOwnServerError, run_schema
from .server import own_server, start_server
from .transactions import LOG_SETTINGS

MAX_OPEN_COPIES = 8
"""Number of scratch databases that a process keeps, each with a connection; the least recently used is dropped."""
_RELATIONS = (
    "SELECT format('%I.%I', nspname, relname), relkind::text, relispopulated, relrowsecurity "
    "FROM pg_catalog.pg_class JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace "
    "WHERE relkind IN ('r', 'm', 'S', 'f') AND nspname !~ '^pg_' AND nspname <> 'information_schema' "
    "ORDER BY format('%I.%I', nspname, relname) COLLATE \"C\""
)


@frozen(cache_hash=True)
class Rows:
    """The contents of a PostgreSQL database."""

    tables: tuple[tuple[str, bytes], ...]
    """The rows of each table and materialized view as COPY writes them, in their physical order."""
    sequences: tuple[tuple[str, int, bool], ...]
    catalog: tuple[tuple[str, str], ...] = ()
    """How the catalog differs from that of the schema."""
    is_loadable: bool = True
    """False if the catalog or a materialized view differs from that of the schema."""

    def rows(self) -> dict[str, list[list[str | None]]]:
        """Return the rows of each table."""

        def cells(row: str) -> list[str | None]:
            return [None if text == "\\N" else text for text in row.split("\t")]

        return {
            name.removeprefix("public."): list(map(cells, data.decode().split("\n")[:-1]))
            for name, data in self.tables
        }

    def __str__(self) -> str:
        return format_tables(self.rows())


class Template:
    """A database in which a schema has run, and the role that owns its objects. Forks share it.

    Args:
        cluster: the server.
        schema: the SQL.
        has_own_server: whether nothing else uses the server.
    """

    def __init__(self, cluster: Cluster, schema: str, has_own_server: bool = False) -> None:
        self.cluster = cluster
        self.name = self.owner = self.cluster.new_name()
        self.observed = Observations()
        with self.cluster.maintenance() as server:
            server.execute(f"CREATE ROLE {self.owner} NOLOGIN BYPASSRLS")
            server.execute(f"CREATE DATABASE {self.name}")
            server.execute(f"GRANT ALL ON DATABASE {self.name} TO {self.owner}")
        with closing(self.cluster.connect(self.name)) as admin:
            functions = postgres_functions.FunctionUse()
            admin.add_notice_handler(lambda notice: functions.add(notice.message_primary))
            postgres_functions.install(admin)
            try:
                run_schema(admin, schema, self.owner, has_own_server)
            finally:
                functions.report(self.observed, "the schema")
            (path,) = admin.execute("SHOW search_path").fetchone()
            self.search_path: str = "" if path == '""' else path
            """The search path that the schema has set, for the queries of promises."""
            admin.execute(
                f"RESET ALL; DISCARD TEMP; {ADMIN_SETTINGS}; SET session_replication_role = replica"
            )
            self._make_deterministic(admin)
            self.catalog = Catalog(admin)
            self.atomic_statements = AtomicStatements(admin)

    def _make_deterministic(self, admin: Any) -> None:
        """Disable features that would make a call depend on the connection or on background work."""
        for name, kind, _, has_row_security in admin.execute(_RELATIONS).fetchall():
            self.observed.has_row_security |= has_row_security
            if kind == "f":
                raise UsageError(f"{name} is a foreign table, whose rows are outside the scratch database.")
            if kind == "S":
                admin.execute(f"ALTER SEQUENCE {name} CACHE 1")
            else:
                admin.execute(f"ALTER TABLE {name} SET (autovacuum_enabled = off)")


class Scratch:
    """A copy of a template."""

    def __init__(self, template: Template) -> None:
        self.template = template
        self.name = template.cluster.new_name()
        self.url = template.cluster.url_of(self.name)
        settings = {"synchronous_commit": "off", "jit": "off", **LOG_SETTINGS}
        with template.cluster.maintenance() as server:
            server.execute(f"CREATE DATABASE {self.name} TEMPLATE {template.name}")
            server.execute(
                f"GRANT ALL ON DATABASE {self.name} TO {template.owner};"
                + "".join(
                    f"ALTER DATABASE {self.name} SET {key} = '{value}';" for key, value in settings.items()
                )
            )
        self.admin = template.cluster.connect(self.name)
        # Tables are loaded one by one, so triggers and foreign keys must be disabled.
        self.admin.execute(
            "SET log_statement = none; SET client_min_messages = error; SET session_replication_role = replica"
        )
        self.functions = postgres_functions.FunctionUse()
        """The use of the clock by the queries of promises."""
        self.admin.add_notice_handler(lambda notice: self.functions.add(notice.message_primary))
        self._kinds: dict[str, str] = {}
        """The kind of each table, populated materialized view and sequence: r, m or S."""
        self._catalog_stamp = None
        self._catalog_changes: tuple[tuple[str, str], ...] = ()
        self._stamps: dict[str, str] = {}
        self._data: dict[str, bytes] = {}
        self._written: set[str] = set()
        """The tables that were written since they were loaded."""
        self._first_views: dict[str, bytes] | None = None
        self.held = self.first = self.save()
        """The current contents, and the contents that the schema created."""

    def save(self) -> Rows:
        """Return the contents of the database; call it after every transaction that may have written."""
        stamp = self.template.catalog.stamp(self.admin)
        if stamp != self._catalog_stamp:
            if self._catalog_stamp is not None:
                self._catalog_changes = self.template.catalog.changes(self.admin)
            relations = self.admin.execute(_RELATIONS).fetchall()
            self._kinds = {name: kind for name, kind, is_populated, _ in relations if is_populated}
            self._catalog_stamp, self._stamps, self._data = stamp, {}, {}
        if any(table.startswith(LARGE_OBJECTS) for table, _ in self._catalog_changes):
            raise ModelError(
                "a call writes a large object, whose OID differs from run to run. Use a bytea column."
            )
        return self._read()

    def _read(self) -> Rows:
        parts = [
            f"SELECT last_value || ' ' || is_called FROM {name}"
            if kind == "S"
            else f"SELECT concat_ws(' ', pg_relation_size({_literal(name)}), md5(string_agg(concat(xmin, ctid), ''))) "
            f"FROM ONLY {name}"
            for name, kind in self._kinds.items()
        ]
        (stamps,) = self.admin.execute(f"SELECT ARRAY[({'), ('.join(parts)})]").fetchone()
        sequences = []
        for (name, kind), stamp in zip(self._kinds.items(), stamps, strict=True):
            if kind == "S":
                value, is_called = stamp.split()
                sequences.append((name, int(value), is_called == "true"))
            elif self._stamps.get(name) != stamp:
                source = name if kind == "r" else f"(SELECT * FROM {name})"
                with self.admin.cursor().copy(f"COPY {source} TO STDOUT") as copy:
                    self._data[name] = b"".join(copy)
                self._stamps[name] = stamp
                self._written.add(name)
        views = {name: data for name, data in self._data.items() if self._kinds[name] == "m"}
        if self._first_views is None:
            self._first_views = views
        is_loadable = not self._catalog_changes and views == self._first_views
        self.held = Rows(
            tuple(sorted(self._data.items())), tuple(sequences), self._catalog_changes, is_loadable
        )
        return self.held

    def load(self, rows: Rows) -> None:
        """Load these rows into the database. Raises ``ModelError`` unless a dump then gives exactly the same rows."""
        wanted = {name: data for name, data in rows.tables if self._kinds[name] == "r"}
        # The position of new rows depends on dead rows, so a written table is rebuilt even if its rows match.
        stale = {name for name in wanted if name in self._written or wanted[name] != self._data[name]}
        if not stale and rows == self.held:
            return
        stale = self._with_referencing(stale)
        name = ""
        try:
            with self.admin.transaction():
                if stale:
                    self.admin.execute(
                        f"TRUNCATE {', '.join(f'ONLY {name}' for name in sorted(stale))} CASCADE"
                    )
                for name in sorted(stale):
                    if wanted[name]:
                        with self.admin.cursor().copy(f"COPY {name} FROM STDIN") as copy:
                            copy.write(wanted[name])
                for name, value, is_called in set(rows.sequences) - set(self.held.sequences):
                    self.admin.execute("SELECT pg_catalog.setval(%s, %s, %s)", (name, value, is_called))
        except import_psycopg().Error as error:
            raise _not_restorable([name], f": {error.diag.message_primary or error}") from None
        self._catalog_stamp = self.template.catalog.stamp(self.admin)
        self._stamps = {name: stamp for name, stamp in self._stamps.items() if name not in stale}
        found = self._read()
        self._written.clear()
        if found != rows:
            differing = {*found.tables, *found.sequences} ^ {*rows.tables, *rows.sequences}
            raise _not_restorable(sorted({str(one[0]) for one in differing}), "")

    def _with_referencing(self, tables: set[str]) -> set[str]:
        """Return these tables and all others that TRUNCATE CASCADE empties with them."""
        if not tables:
            return tables
        found = self.admin.execute(
            "WITH RECURSIVE edges (source, target) AS ("
            "  SELECT confrelid, conrelid FROM pg_catalog.pg_constraint WHERE contype = 'f'), "
            "reached (oid) AS ("
            "  SELECT unnest(%s::text[])::regclass::oid UNION SELECT target FROM edges JOIN reached ON source = oid) "
            "SELECT format('%%I.%%I', nspname, relname) FROM reached JOIN pg_catalog.pg_class c USING (oid) "
            "JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r'",
            (sorted(tables),),
        )
        return {name for (name,) in found}

    def drop(self) -> None:
        """Close the connection and drop the database."""
        self.admin.close()
        self.template.cluster.drop(self.name)


def _literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _not_restorable(names: list[str], reason: str) -> ModelError:
    return ModelError(
        f"the rows of {enumerated(names)} cannot be restored as they were saved{reason}.\n"
        f"A trigger with ENABLE ALWAYS or ENABLE REPLICA, or a NOT VALID constraint, can cause that; take it out of "
        f"the schema."
    )


@cache
def template_for(url: str, schema: str) -> Template:
    """Return the template with this schema, on the user's server or, without a URL, on a temporary one."""
    if url:
        return Template(cluster_at(url, is_temporary=False), schema)
    try:
        return Template(cluster_at(own_server(), is_temporary=True), schema)
    except NeedsOwnServerError:
        return Template(cluster_at(start_server(), is_temporary=True), schema, has_own_server=True)


@cache
def _copies(process: int) -> dict[Template, Scratch]:
    """Return the scratch databases of an operating system process, the most recently used last."""
    return {}


@contextmanager
def borrow_scratch(template: Template, reuse_for: Rows | None = None) -> Iterator[Scratch]:
    """Lend this process's copy of a template: one that can load rows, or one that already holds ``reuse_for``."""
    copies = _copies(os.getpid())
    scratch = copies.pop(template, None)
    if scratch is not None and not scratch.held.is_loadable and scratch.held != reuse_for:
        scratch.drop()
        scratch = None
    if len(copies) >= MAX_OPEN_COPIES:
        copies.pop(next(iter(copies))).drop()
    scratch = scratch or Scratch(template)
    try:
        yield scratch
    except BaseException:  # its contents are unknown
        scratch.drop()
        raise
    copies[template] = scratch
