"""Undoes what one test did to the default database, and keeps what fixtures of a wider scope created."""

from __future__ import annotations

from .server import PostgresServer
from .snapshot import FIRST_USER_OID, Snapshot

_CATALOGS = {
    "pg_extension": "true",
    "pg_namespace": r"nspname NOT LIKE 'pg\_%'",
    "pg_class": "relkind IN ('r', 'p', 'v', 'm', 'S', 'f', 'i') AND relpersistence <> 't'",
    "pg_proc": "true",
    "pg_type": "typtype IN ('d', 'e', 'r') OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c')",
    "pg_trigger": "NOT tgisinternal",
    "pg_constraint": "conrelid <> 0",
}
"""The catalogs of the objects that are dropped, with a condition on their rows. Owners come before their parts."""
_OBJECTS = " UNION ALL ".join(
    f"SELECT {rank}, '{catalog}', oid FROM {catalog} WHERE oid >= {FIRST_USER_OID} AND ({condition})"
    for rank, (catalog, condition) in enumerate(_CATALOGS.items())
)
_DROP = """
DO $$ DECLARE object record; BEGIN
  IF EXISTS (SELECT FROM {catalog} WHERE oid = {oid}) THEN
    SELECT * INTO object FROM pg_identify_object('{catalog}'::regclass, {oid}, 0);
    IF object.type = 'table constraint' THEN
      EXECUTE (SELECT format('ALTER TABLE %s DROP CONSTRAINT %I CASCADE', conrelid::regclass, conname)
               FROM pg_constraint WHERE oid = {oid});
    ELSE
      EXECUTE format('DROP %s %s CASCADE', object.type, object.identity);
    END IF;
  END IF;
EXCEPTION WHEN dependent_objects_still_exist THEN NULL;  -- it goes with its owner
END $$"""


class Baseline:
    """The default database as it was before a test; empty if no server was running."""

    def __init__(self, server: PostgresServer | None) -> None:
        self._objects = _objects(server) if server else []
        self._snapshot = Snapshot.take(server.admin()) if server and self._objects else None

    def restore(self, server: PostgresServer) -> None:
        """Drop the objects that are new, and restore the rows of the other tables."""
        admin = server.admin()
        admin.query(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND "
            "pid <> pg_backend_pid() AND (xact_start IS NOT NULL OR pid IN (SELECT pid FROM pg_locks))"
        )
        for rank, catalog, oid in _objects(server):
            if [rank, catalog, oid] not in self._objects:
                admin.query(_DROP.format(catalog=catalog, oid=oid))
        admin.query("CREATE SCHEMA IF NOT EXISTS public")
        if self._snapshot is not None:
            existing = {int(oid) for _, _, oid in _objects(server)}
            self._snapshot.restore(admin, existing & self._snapshot.relations.keys())


def _objects(server: PostgresServer) -> list[list[str]]:
    return server.admin().query(f"{_OBJECTS} ORDER BY 1, 3")
