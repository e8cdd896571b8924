"""The contents of an SQLite database: its serialisation, compared by a canonical dump."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any

from everyway.code.databases.engine import format_tables

COUNTERS_TABLE = "everyway_counters"
"""A temporary table of everyway's, which is not part of the state."""
STORED_PRAGMAS = ("user_version", "application_id", "auto_vacuum", "page_size")
"""The settings that are stored in the database, not in the connection."""


class Image:
    """A serialised database.

    Equal contents can have different bytes (the change counter, free pages), so images are compared by their dumps.

    Args:
        data: the serialisation; empty for a database without pages.
        dump: the result of ``dump``.
        ids: the number of random values generated so far.
    """

    __slots__ = ("_text", "data", "dump", "ids")
    is_loadable = True

    def __init__(self, data: bytes, dump: str, ids: int) -> None:
        self.data, self.dump, self.ids = data, dump, ids
        self._text = ""

    @classmethod
    def of(cls, connection: sqlite3.Connection, ids: int) -> Image:
        """Return the image of a connection's main database."""
        with plain_rows(connection):
            (pages,) = connection.execute("PRAGMA page_count").fetchone()
            return cls(connection.serialize() if pages else b"", dump(connection, "main"), ids)

    def open(self) -> sqlite3.Connection:
        """Return a new connection to a copy."""
        connection = sqlite3.Connection(":memory:", check_same_thread=False)
        if self.data:
            connection.deserialize(self.data)
        return connection

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Image) and (self.dump, self.ids) == (other.dump, other.ids)

    def __hash__(self) -> int:
        return hash((self.dump, self.ids))

    def __reduce__(self) -> Any:
        return Image, (self.data, self.dump, self.ids)

    def __str__(self) -> str:
        self._text = self._text or format_tables(self.rows())
        return self._text

    def rows(self) -> dict[str, list[Any]]:
        """Return the rows of the user's tables, without those that SQLite keeps for itself and for virtual tables."""
        with closing(self.open()) as connection:
            connection.text_factory = lambda data: data.decode(errors="replace")
            listed = connection.execute(
                "SELECT name, rootpage FROM sqlite_master WHERE type = 'table' ORDER BY rowid"
            ).fetchall()
            internal = ("sqlite_", *(f"{name}_" for name, page in listed if not page))
            tables = {}
            for name, _ in listed:
                if not name.startswith(internal):
                    # a generated column needs a function of the adapter's connection
                    with suppress(sqlite3.OperationalError):
                        tables[name] = connection.execute(f"SELECT * FROM {quote(name)}").fetchall()
            return tables


def dump(connection: sqlite3.Connection, database: str) -> str:
    """Return the definitions, the rows with their rowids, and the stored settings of a database, as canonical text.

    Virtual tables are covered by the ordinary tables in which they keep their data. Call it within ``plain_rows``.
    """
    prefix = quote(database)
    objects = connection.execute(
        f"SELECT +type, +name, +sql, rootpage > 0 FROM {prefix}.sqlite_master WHERE name <> '{COUNTERS_TABLE}' "
        f"ORDER BY rowid"
    ).fetchall()
    if database == "temp" and not objects:
        return ""
    parts = [objects, [connection.execute(f"PRAGMA {prefix}.{name}").fetchone() for name in STORED_PRAGMAS]]
    for kind, name, _, is_stored in objects:
        if kind == b"table" and is_stored:
            parts.append(_rows(connection, prefix, quote(name.decode())))
    return repr(parts)


def _rows(connection: sqlite3.Connection, database: str, table: str) -> list[Any]:
    described = connection.execute(f"PRAGMA {database}.table_info({table})").fetchall()
    names = [column[1].decode() for column in described]
    # The unary plus prevents the connection's converters from being applied to the values.
    columns = ", ".join(f"+{quote(name)} AS c" for name in names)
    taken = {name.lower() for name in names}
    rowid = next((name for name in ("rowid", "_rowid_", "oid") if name not in taken), "NULL")
    source = f"FROM {database}.{table} NOT INDEXED"
    try:
        return connection.execute(f"SELECT +{rowid}, {columns} {source}").fetchall()
    except sqlite3.OperationalError:  # WITHOUT ROWID
        return connection.execute(f"SELECT {columns} {source}").fetchall()


@contextmanager
def plain_rows(connection: sqlite3.Connection) -> Iterator[None]:
    """Make a connection return tuples, with text as ``bytearray``: any text can be read, and differs from a blob."""
    factories = connection.row_factory, connection.text_factory
    connection.row_factory, connection.text_factory = None, bytearray
    try:
        yield
    finally:
        connection.row_factory, connection.text_factory = factories


def quote(name: str) -> str:
    """Return a name as an SQL identifier."""
    return '"' + name.replace('"', '""') + '"'
