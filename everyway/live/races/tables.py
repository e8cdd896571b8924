"""Keeps a snapshot of one database up to date, at a cost that does not depend on the tables that nobody has written.

A table is looked at in three stages, each of which spares the next:

1. The server's statistics count the rows that were written to it, with or without a commit. If the counts are as they
   were, and no session holds back counts for it, it is unchanged.
2. Otherwise the server computes a version from the places and transaction ids of its visible rows.
3. Only if that has changed are the rows read. All snapshots share the rows of the other tables.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from attrs import evolve

from everyway.support.components import reachable_from

from ..postgres.snapshot import (
    FIRST_USER_OID,
    IS_NOT_IN_EXTENSION,
    ROOT_NAME,
    SEARCH_PATH,
    SUSPENDED_CHECKS,
    PostgresSnapshot,
    Relation,
    read_rows,
    read_sequences,
)
from ..postgres.wire import Backend
from ..serial.contents import plain_name

# The layout covers what changes the text of rows without writing any: TRUNCATE, ALTER TABLE and ALTER TYPE.
_LISTING = f"""
SELECT c.oid, c.oid::regclass, relkind, {SUSPENDED_CHECKS}, {ROOT_NAME},
  CASE WHEN relkind IN ('r', 'm') THEN concat_ws(' ', pg_relation_filenode(c.oid),
    (SELECT sum(hashtid(ctid)) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0),
    (SELECT sum(hashtid(ctid)) FROM pg_enum)) END,
  CASE WHEN relkind IN ('r', 'm') THEN pg_relation_size(c.oid) END,
  concat_ws(' ', pg_stat_get_tuples_inserted(c.oid), pg_stat_get_tuples_updated(c.oid),
    pg_stat_get_tuples_deleted(c.oid)),
  relpersistence = 'u'
FROM pg_class c WHERE c.oid >= {FIRST_USER_OID} AND relpersistence <> 't' AND {IS_NOT_IN_EXTENSION} ORDER BY 1"""
_ROWS_VERSION = "SELECT {}, count(*) || ' ' || sum(hashtidextended(ctid, xmin::text::bigint)) FROM ONLY {}"
_DEFINITIONS_VERSION = f"""
SELECT (SELECT sum(hashtid(ctid)) FROM pg_rewrite WHERE oid >= {FIRST_USER_OID}),
  (SELECT sum(hashtid(ctid)) FROM pg_proc WHERE oid >= {FIRST_USER_OID}),
  (SELECT sum(hashtid(ctid)) FROM pg_inherits)"""
_DEFINITIONS = f"""
SELECT c.relname, used.relname FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class AND c.relkind = 'v'
  JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid AND refclassid = 'pg_class'::regclass
  JOIN pg_class used ON used.oid = refobjid WHERE r.oid >= {FIRST_USER_OID}
UNION SELECT parent.relname, child.relname FROM pg_inherits, pg_class parent, pg_class child
  WHERE (parent.oid, child.oid) = (inhparent, inhrelid)"""
_FUNCTIONS = f"""
SELECT proname, CASE prosrc WHEN '' THEN pg_get_functiondef(p.oid) ELSE prosrc END FROM pg_proc p
JOIN pg_language l ON l.oid = prolang AND lanname IN ('sql', 'plpgsql') WHERE p.oid >= {FIRST_USER_OID}"""
_WORD = re.compile(r'"([^"]+)"|([^\W\d]\w*)')


class _Listed(NamedTuple):
    """A row of ``_LISTING``."""

    oid: str
    name: str
    kind: str
    suspended_checks: str
    root: str
    layout: str
    size: str
    write_counts: str
    is_unlogged: str


def table_name(relation: Relation) -> str:
    """Return the name under which a relation's changes count: that of a partition's root, without the schema."""
    return plain_name(relation.root or relation.name).rpartition(".")[2]


class TableReader:
    """Follows one database."""

    def __init__(self) -> None:
        self.snapshot = PostgresSnapshot({}, "")
        self._listing: dict[int, _Listed] = {}
        self._uncounted: Collection[int] | None = ()
        self._definitions_version: list[list[str]] = []
        self._definitions: dict[str, set[str]] = {}

    @property
    def has_unlogged_tables(self) -> bool:
        """Whether a table can change without a record in the write-ahead log."""
        return any(listed.is_unlogged == "t" for listed in self._listing.values())

    def update(self, session: Backend, uncounted: Collection[int] | None) -> None:
        """Bring ``snapshot`` up to date.

        Args:
            session: sees the rows as the test does, and has the ``READING_SETTINGS``.
            uncounted: the tables with writes that the shared statistics lack so far; None if that is not known.
        """
        rows = session.query("DO $$ BEGIN PERFORM pg_stat_clear_snapshot(); END $$", _LISTING)
        listing = {int(row[0]): _Listed(*row) for row in rows}
        known = self.snapshot.relations
        tables = {oid: listed for oid, listed in listing.items() if listed.kind in "rm"}
        # A table that was uncounted last time may have been rolled back or truncated since.
        is_counted = uncounted is not None and self._uncounted is not None
        held_back = {*(uncounted or ()), *(self._uncounted or ())}
        suspects = {
            oid: listed
            for oid, listed in tables.items()
            if not is_counted or oid in held_back or listed != self._listing.get(oid)
        }
        versions = _read_versions(session, suspects)
        changed = {oid for oid in suspects if oid not in known or known[oid].version != versions[oid]}
        copied = [tables[oid].name for oid in changed if tables[oid].kind == "r" and versions[oid]]
        contents = read_rows(session, copied)
        sequences = {oid: listed.name for oid, listed in listing.items() if listed.kind == "S"}
        values, relations = read_sequences(session, sequences), {}
        for oid, listed in listing.items():
            relation = Relation(listed.name, listed.kind, b"", int(listed.suspended_checks), listed.root)
            if oid in changed:
                relation = evolve(relation, content=contents.get(listed.name, b""), version=versions[oid])
            elif oid in tables:
                relation = evolve(relation, content=known[oid].content, version=known[oid].version)
            elif oid in values:
                relation = evolve(relation, content=values[oid], version=values[oid].decode())
            relations[oid] = relation
        [[search_path], *definitions_version] = session.query(SEARCH_PATH, _DEFINITIONS_VERSION)
        if definitions_version != self._definitions_version:
            self._definitions, self._definitions_version = _read_definitions(session), definitions_version
        self.snapshot = PostgresSnapshot(relations, search_path)
        self._listing, self._uncounted = listing, uncounted

    def find_used_tables(self, statements: Iterable[str]) -> set[str]:
        """Return the tables that masked statements may use: by name, or through views, functions and partitions."""
        words = _find_words(" ".join(statements))
        names = reachable_from(words, lambda name: self._definitions.get(name, ()))
        return {
            table_name(relation)
            for relation in self.snapshot.relations.values()
            if relation.kind in "rm" and plain_name(relation.name).rpartition(".")[2] in names
        }


def _read_versions(session: Backend, tables: dict[int, _Listed]) -> dict[int, str]:
    """Return for each table a value that changes when its visible rows do; "" if it has none."""
    versions = dict.fromkeys(tables, "")
    if queries := [
        _ROWS_VERSION.format(oid, listed.name) for oid, listed in tables.items() if int(listed.size)
    ]:
        for oid, rows in session.query("; ".join(queries)):
            versions[int(oid)] = rows and f"{tables[int(oid)].layout} {rows}"
    return versions


def _read_definitions(session: Backend) -> dict[str, set[str]]:
    """Return for each view, function and parent table the names that it may lead to."""
    definitions = defaultdict(set)
    for name, used in session.query(_DEFINITIONS):
        definitions[name].add(used)
    for name, source in session.query(_FUNCTIONS):
        definitions[name] |= _find_words(source)
    return dict(definitions)


def _find_words(sql: str) -> set[str]:
    return {quoted or plain.lower() for quoted, plain in _WORD.findall(sql)}
