"""Saves the rows and sequences of a database, and restores them between schedules."""

from __future__ import annotations

from collections.abc import Collection

from attrs import frozen

from ..errors import UnsupportedError
from .wire import Backend, error_text, message, simple_query

FIRST_USER_OID = 16384
_RELATIONS = f"""
SELECT c.oid, c.oid::regclass, c.relkind FROM pg_class c
WHERE c.oid >= {FIRST_USER_OID} AND c.relpersistence <> 't' ORDER BY 1"""
# Everything that an actor could change and that restoring rows would not undo.
_SCHEMA = f"""
WITH lasting AS (SELECT oid, relname, relkind, relfilenode FROM pg_class
                 WHERE oid >= {FIRST_USER_OID} AND relpersistence <> 't'
                 AND relnamespace::regnamespace::text NOT LIKE 'pg_toast%')
SELECT md5(string_agg(item, ',' ORDER BY item)) FROM (
  SELECT oid || relname || CASE relkind WHEN 'm' THEN relfilenode ELSE 0 END FROM lasting
  UNION ALL SELECT attrelid || '.' || a.xmin FROM pg_attribute a JOIN lasting ON attrelid = oid
  UNION ALL SELECT oid || '.' || xmin FROM pg_constraint WHERE conrelid IN (SELECT oid FROM lasting)
  UNION ALL SELECT oid || '.' || xmin FROM pg_proc WHERE oid >= {FIRST_USER_OID}
  UNION ALL SELECT oid || '.' || xmin FROM pg_trigger
  UNION ALL SELECT oid || '.' || xmin FROM pg_policy
  UNION ALL SELECT oid::text FROM pg_enum
  UNION ALL SELECT oid::text FROM pg_type WHERE typtype IN ('d', 'e') AND oid >= {FIRST_USER_OID}
  UNION ALL SELECT nspname::text FROM pg_namespace WHERE nspname NOT LIKE 'pg\\_%'
  UNION ALL SELECT datname::text FROM pg_database
  UNION ALL SELECT rolname::text FROM pg_authid
  UNION ALL SELECT setconfig::text FROM pg_db_role_setting
  UNION ALL SELECT oid::text FROM pg_largeobject_metadata
  UNION ALL SELECT loid || md5(data) FROM pg_largeobject
) AS items (item)"""


@frozen
class Relation:
    """A table, sequence, view or index of the user's."""

    name: str
    kind: str
    """``pg_class.relkind``."""
    content: bytes = b""
    """A table's rows as CopyData messages, or the arguments of ``setval`` for a sequence."""


@frozen
class Snapshot:
    """The starting data of one database, and the facts about its schema that footprints depend on."""

    relations: dict[int, Relation]
    schema_digest: str
    deferred: frozenset[str]
    """The tables with deferrable triggers, which run inside COMMIT."""
    hides_locks: bool
    """Whether some function handles exceptions. That rolls back a subtransaction and drops its locks unseen."""
    has_timeouts: bool
    """Whether a role or database has a default for some timeout."""

    @classmethod
    def take(cls, admin: Backend) -> Snapshot:
        """Read the snapshot of the database that a session is connected to."""
        relations = {}
        for oid, name, kind in admin.query(_RELATIONS):
            content = b""
            if kind == "r":
                answers = admin.exchange(simple_query(f"COPY {name} TO STDOUT"))
                _raise_on_error(answers, name)
                content = b"".join(one for one in answers if one[:1] == b"d")
            elif kind == "S":
                [[value, is_called]] = admin.query(f"SELECT last_value, is_called FROM {name}")
                content = f"{oid}, {value}, '{is_called}'".encode()
            relations[int(oid)] = Relation(name, kind, content)
        deferred = admin.query("SELECT tgrelid::regclass FROM pg_trigger WHERE tgdeferrable")
        handlers = (
            rf"SELECT FROM pg_proc WHERE oid >= {FIRST_USER_OID} AND prosrc ~* '\mexception\M.*\mwhen\M'"
        )
        timeouts = "SELECT FROM pg_db_role_setting WHERE setconfig::text ~ '_timeout'"
        return cls(
            relations,
            schema_digest(admin),
            frozenset(name for [name] in deferred),
            bool(admin.query(handlers)),
            bool(admin.query(timeouts)),
        )

    def possibly_changed(self, admin: Backend) -> list[int]:
        """Return the tables and sequences that may differ from the snapshot, when no footprint says which."""
        empty = [oid for oid, one in self.relations.items() if one.kind == "r" and not one.content]
        grown = admin.query(f"SELECT o FROM unnest(ARRAY{empty}::oid[]) o WHERE pg_relation_size(o) > 0")
        return [int(oid) for [oid] in grown] + [oid for oid, one in self.relations.items() if one.content]

    def restore(self, admin: Backend, oids: Collection[int]) -> None:
        """Restore some tables and sequences. No other session may be in a transaction."""
        relations = [self.relations[oid] for oid in sorted(oids)]
        tables = [one for one in relations if one.kind == "r"]
        if values := [f"({one.content.decode()})" for one in relations if one.kind == "S"]:
            admin.query(f"SELECT setval(o::oid, v, c::bool) FROM (VALUES {', '.join(values)}) AS s (o, v, c)")
        if tables:
            # Without VACUUM the rows would land in other places each time, and queries without ORDER BY would differ.
            admin.query(
                "; ".join(f"DELETE FROM ONLY {one.name}" for one in tables),
                f"VACUUM (INDEX_CLEANUP ON) {', '.join(one.name for one in tables)}",
            )
        for one in tables:
            if one.content:
                copy = simple_query(f"COPY {one.name} FROM STDIN") + one.content + message(b"c")
                _raise_on_error(admin.exchange(copy), one.name)


def schema_digest(admin: Backend) -> str:
    """Return a value that changes when the schema of a database does."""
    return admin.query(_SCHEMA)[0][0]


def _raise_on_error(answers: list[bytes], table: str) -> None:
    if error := error_text(answers):
        raise UnsupportedError(f"the rows of {table} cannot be saved and restored: {error}.")
