"""Detects and describes changes of a PostgreSQL catalog, independently of OIDs and of physical storage."""

import json
import re
from typing import Any

FIRST_USER_OID = 16384
_PHYSICAL = (
    "{relfilenode,relpages,reltuples,relallvisible,relallfrozen,relfrozenxid,relminmxid,reltoastrelid,"
    "relhassubclass,relhastriggers,relhasrules,relhasindex,indcheckxmin}"
)
"""Columns that TRUNCATE, VACUUM and the like change, and hints that the server resets lazily."""
_OID = re.compile(r"(?<!\d)\d{5,10}(?!\d)")
_TEXTS = ("prosrc", "description", "enumlabel", "seqstart", "seqmax", "seqmin", "seqincrement")
"""Columns in which a number is never an OID."""
_EXPRESSIONS = {
    "pg_attrdef": {"adbin": "pg_get_expr(adbin, adrelid)"},
    "pg_constraint": {"conbin": "pg_get_constraintdef(t.oid)"},
    "pg_index": {"indexprs": "pg_get_expr(indexprs, indrelid)", "indpred": "pg_get_expr(indpred, indrelid)"},
    "pg_class": {"relpartbound": "pg_get_expr(relpartbound, t.oid)"},
    "pg_policy": {
        "polqual": "pg_get_expr(polqual, polrelid)",
        "polwithcheck": "pg_get_expr(polwithcheck, polrelid)",
    },
    "pg_rewrite": {"ev_action": "pg_get_ruledef(t.oid)", "ev_qual": "NULL"},
    "pg_trigger": {"tgqual": "pg_get_triggerdef(t.oid)"},
}
"""The columns that hold parse trees with binary OIDs, each with the expression that gives its SQL instead."""
LARGE_OBJECTS = "pg_largeobject"


class Catalog:
    """The catalog of a template database, with which that of its copies is compared."""

    def __init__(self, admin: Any) -> None:
        tables = admin.execute(
            "SELECT DISTINCT ON (relname) relname, attname FROM pg_class c JOIN pg_attribute ON attrelid = c.oid "
            "WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r' AND NOT relisshared AND attnum > 0 "
            "AND atttypid = 'oid'::regtype AND relname NOT IN ('pg_statistic', 'pg_statistic_ext_data') "
            "ORDER BY relname, attname NOT IN ('oid', 'objid', 'objoid'), attnum"
        ).fetchall()
        sources = {name: f"pg_catalog.{name} t WHERE {key} >= {FIRST_USER_OID}" for name, key in tables} | {
            "pg_namespace": "pg_catalog.pg_namespace t WHERE nspname !~ '^pg_(toast_)?temp_'",
            **{name: f"pg_catalog.{name} t" for name, _ in tables if name.startswith(LARGE_OBJECTS)},
        }
        versions = " UNION ALL ".join(f"SELECT xmin FROM {source}" for source in sources.values())
        self._stamp = f"SELECT count(*), sum(xmin::text::bigint) FROM ({versions}) versions"
        keys = dict(tables)
        self._rows = " UNION ALL ".join(
            f"SELECT '{name}', {keys[name]}::bigint, {_as_json(name)} FROM {source}"
            for name, source in sources.items()
        )
        self._numbers: dict[str, str] = {}
        self._first, self._numbers = self._describe(admin)

    def stamp(self, admin: Any) -> Any:
        """Return a value that changes whenever the catalog is written. This is much cheaper than ``changes``."""
        return admin.execute(self._stamp, prepare=True).fetchone()

    def changes(self, admin: Any) -> tuple[tuple[str, str], ...]:
        """Return the rows that were added or removed, each with the name of its catalog table."""
        return tuple(sorted(self._describe(admin)[0] ^ self._first))

    def _describe(self, admin: Any) -> tuple[set[tuple[str, str]], dict[str, str]]:
        """Return the rows with their OIDs renumbered in the order of creation, and the new numbers."""
        rows = admin.execute(self._rows).fetchall()
        toast = {key for name, key, row in rows if name == "pg_class" and int(row["relnamespace"]) == 99}
        rows = [(name, key, row) for name, key, row in rows if key not in toast]
        numbers = dict(self._numbers)
        for oid in sorted({key for _, key, row in rows if "oid" in row and key >= FIRST_USER_OID}):
            numbers.setdefault(str(oid), f"#{len(numbers)}")

        def renumber(column: str, value: Any) -> Any:
            text = json.dumps(value)
            return text if column in _TEXTS else _OID.sub(lambda oid: numbers.get(oid[0], oid[0]), text)

        described = {
            (name, " ".join(renumber(*item) for item in sorted(row.items()))) for name, _, row in rows
        }
        return described, numbers


def _as_json(table: str) -> str:
    """Return the expression that describes a row ``t`` of a catalog table."""
    replaced = ", ".join(f"'{column}', {sql}" for column, sql in _EXPRESSIONS.get(table, {}).items())
    return f"to_jsonb(t) - '{_PHYSICAL}'::text[] || jsonb_build_object({replaced})"
