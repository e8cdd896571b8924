"""Saves the rows and sequences of a database, and restores them between schedules."""

from collections.abc import Collection, Mapping, Sequence

from attrs import field, frozen

from ..errors import UnsupportedError
from .wire import Backend, error_text, message, simple_query

FIRST_USER_OID = 16384
RELATIONS = f"""
SELECT c.oid, c.oid::regclass, c.relkind FROM pg_class c
WHERE c.oid >= {FIRST_USER_OID} AND c.relpersistence <> 't' ORDER BY 1"""
ROOT_NAME = "CASE WHEN c.relispartition AND c.relkind = 'r' THEN pg_partition_root(c.oid) END"
SUSPENDED_CHECKS = """CASE WHEN c.oid IN (SELECT conrelid FROM pg_constraint WHERE contype = 'c' AND NOT convalidated)
  THEN c.relchecks ELSE 0 END"""
_SIZES = f"""
SELECT c.oid, c.oid::regclass, c.relkind, c.relkind = 'r' AND pg_relation_size(c.oid) > 0, {SUSPENDED_CHECKS},
  {ROOT_NAME} FROM pg_class c
WHERE c.oid >= {FIRST_USER_OID} AND c.relpersistence <> 't' AND {{}} ORDER BY 1"""
IS_NOT_IN_EXTENSION = "c.oid NOT IN (SELECT objid FROM pg_depend WHERE classid = 1259 AND deptype = 'e')"
_SET_CHECKS = "UPDATE pg_class SET relchecks = {} WHERE oid = {}"
_SEQUENCE = "SELECT {}, last_value, is_called FROM {}"
SEARCH_PATH = """
SELECT concat_ws(', ', 'pg_catalog', string_agg(quote_ident(nspname), ', ' ORDER BY nspname <> 'public', oid))
FROM pg_namespace WHERE nspname !~ '^pg_|^information_schema$'"""


@frozen
class Relation:
    """A table, sequence, view or index of the user's."""

    name: str
    kind: str
    """``pg_class.relkind``."""
    content: bytes = b""
    """A table's rows as CopyData messages, or the arguments of ``setval`` for a sequence."""
    suspended_checks: int = 0
    """The number of a table's CHECK constraints if one is NOT VALID, so that its rows may violate it."""
    root: str = ""
    """For a partition, the name of the table at the top."""
    version: str = field(default="", eq=False)
    """Under ``--races``, identifies the content; see ``races/tables.py``."""


@frozen
class PostgresSnapshot:
    """The rows and sequences of one database."""

    relations: dict[int, Relation]
    search_path: str
    """All schemas, because the functions in constraints and indexes may rely on the application's path."""

    @classmethod
    def take(cls, admin: Backend, *, with_extensions: bool = True) -> PostgresSnapshot:
        """Read the snapshot of the database that a session is connected to, perhaps without extensions' tables."""
        rows = admin.query(_SIZES.format("true" if with_extensions else IS_NOT_IN_EXTENSION))
        contents = read_rows(admin, [name for _, name, _, has_pages, *_ in rows if has_pages == "t"])
        values = read_sequences(admin, {int(oid): name for oid, name, kind, *_ in rows if kind == "S"})
        relations = {
            int(oid): Relation(name, kind, values.get(int(oid)) or contents.get(name, b""), int(checks), root)
            for oid, name, kind, _, checks, root in rows
        }
        return cls(relations, admin.query(SEARCH_PATH)[0][0])

    def restore(self, admin: Backend, oids: Collection[int]) -> None:
        """Restore some tables and sequences. No other session may hold a lock on them."""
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
        for oid in sorted(oids):
            table = self.relations[oid]
            if table.kind == "r" and table.content:
                statements = [f"SET LOCAL search_path = {self.search_path}", f"COPY {table.name} FROM STDIN"]
                if table.suspended_checks:
                    # They are one transaction. Dropping a constraint and adding it again would change the schema.
                    statements.insert(1, _SET_CHECKS.format(0, oid))
                    statements.append(_SET_CHECKS.format(table.suspended_checks, oid))
                copy = simple_query("; ".join(statements))
                _raise_on_error(admin.exchange(copy + table.content + message(b"c")), table.name)


def read_sequences(admin: Backend, sequences: Mapping[int, str]) -> dict[int, bytes]:
    """Return the content of some sequences, given their names by their oids."""
    if not sequences:
        return {}
    rows = admin.query("; ".join(_SEQUENCE.format(oid, name) for oid, name in sequences.items()))
    return {int(oid): f"{oid}, {value}, '{is_called}'".encode() for oid, value, is_called in rows}


def read_rows(admin: Backend, tables: Sequence[str]) -> dict[str, bytes]:
    """Return the rows of some tables as CopyData messages."""
    if not tables:
        return {}
    answers = admin.exchange(simple_query("; ".join(f"COPY {name} TO STDOUT" for name in tables)))
    rows: list[list[bytes]] = [[]]
    for one in answers:
        if one[:1] == b"d":
            rows[-1].append(one)
        elif one[:1] == b"C":
            rows.append([])
    _raise_on_error(answers, tables[min(len(rows), len(tables)) - 1])
    return dict(zip(tables, map(b"".join, rows), strict=False))


def _raise_on_error(answers: list[bytes], table: str) -> None:
    if error := error_text(answers):
        raise UnsupportedError(f"the rows of {table} cannot be saved and restored: {error}.")
