"""Undoes what one test did to the default database, and keeps what fixtures of a wider scope created."""

from .borrowing import EMPTY_TRANSACTION, Connections, borrow
from .server import DEFAULT_DATABASE, PostgresServer
from .snapshot import FIRST_USER_OID, PostgresSnapshot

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
_ROLES = f"SELECT oid::regrole FROM pg_roles WHERE oid >= {FIRST_USER_OID}"
_UNFINISHED = f"""
SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
AND query <> '{EMPTY_TRANSACTION}' AND (xact_start IS NOT NULL OR pid IN (SELECT pid FROM pg_locks))"""
_UNLOCK = "SELECT pg_catalog.pg_advisory_unlock_all()"
_DROP_ROLE = """
DO $role$ BEGIN DROP OWNED BY {role}; DROP ROLE {role};
EXCEPTION WHEN dependent_objects_still_exist THEN NULL;  -- another database needs it
END $role$"""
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
        self._snapshot = PostgresSnapshot.take(server.admin()) if server and self._objects else None
        self._roles = server.admin().query(_ROLES) if server else []

    def restore(self, server: PostgresServer, connections: Connections) -> None:
        """Drop the objects and roles that are new, and restore the rows of the other tables."""
        admin = server.admin()
        if admin.query(_UNFINISHED):
            _release_locks(connections)
            admin.query(f"SELECT pg_terminate_backend(pid) FROM ({_UNFINISHED}) AS others")
        for rank, catalog, oid in _objects(server):
            if [rank, catalog, oid] not in self._objects:
                admin.query(_DROP.format(catalog=catalog, oid=oid))
        for [role] in admin.query(_ROLES):
            if [role] not in self._roles:
                admin.query(_DROP_ROLE.format(role=role))
        admin.query("CREATE SCHEMA IF NOT EXISTS public")
        if self._snapshot is not None:
            existing = {int(oid) for _, _, oid in _objects(server)}
            self._snapshot.restore(admin, existing & self._snapshot.relations.keys())


def _release_locks(connections: Connections) -> None:
    """Roll back the test's transactions. Their connections stay usable, because a wider fixture may own them."""
    for descriptor, history in connections:
        if history.database != DEFAULT_DATABASE:
            continue
        with borrow(descriptor) as session:
            if session is not None and session.status == b"I":
                session.query_aside(_UNLOCK)
            elif session is not None:  # its driver must still find a transaction
                session.query("ROLLBACK AND CHAIN", _UNLOCK, EMPTY_TRANSACTION)
                history.may_have_state = True


def _objects(server: PostgresServer) -> list[list[str]]:
    return server.admin().query(f"{_OBJECTS} ORDER BY 1, 3")
