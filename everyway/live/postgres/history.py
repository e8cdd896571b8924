"""Extracts from the test's traffic on a connection what an actor that inherits it relies on."""

import re
from collections.abc import Callable

from .catalog import may_change_settings
from .sql import MAX_NAME_BYTES, prepared_name, split
from .statements import Statements
from .wire import SYNC, Backend, database_of, message, settings_of, simple_query, split_messages

UNREADABLE = [b""]
"""The requests of a connection whose state is not known."""
WRAPPING_BEGIN = simple_query("BEGIN /* in place of the test's transaction */")
"""Ends the requests of a connection whose driver will not commit, because the test rolls its transaction back."""
_CUSTOM_NAME = re.compile(
    r"""(?i)(?:\bSET\s+(?:SESSION\s+|LOCAL\s+)?|set_config"?\s*\(\s*')(["\w]+(?:\.["\w]+)+)"""
)
_ABOUT_PREPARED = re.compile(r"(?i)\b(PREPARE|DEALLOCATE|DISCARD)\b")
_PREPARED = "SELECT name, statement, from_sql FROM pg_catalog.pg_prepared_statements ORDER BY name"
# Custom settings are not listed anywhere. The role comes last, because it may lack the right to set the others.
_SETTINGS = """
SELECT format('SELECT pg_catalog.set_config(%L, %L, false)', name, current_setting(name, true)) FROM (
  SELECT 0, name FROM pg_catalog.pg_settings WHERE source = 'session' AND name !~ '^transaction_'
  UNION SELECT 0, unnest('{{{custom}}}'::text[]) UNION VALUES (1, 'session_authorization'), (2, 'role')
) AS settings (rank, name) WHERE current_setting(name, true) IS NOT NULL ORDER BY rank, name"""


class PostgresHistory:
    """The startup message, session settings and prepared statements of one connection."""

    def __init__(self, on_statement: Callable[[str], None] = lambda sql: None) -> None:
        self._on_statement = on_statement
        self._input = self._startup = b""
        self._statements = Statements()
        self._prepared: dict[bytes, bytes] = {}
        self._custom_names: set[str] = set()
        self._settings: list[bytes] | None = []
        self._begin: list[bytes] = []
        self.may_have_state = False
        """Whether the session may differ from a new one in its settings, prepared statements or transaction."""
        self.has_new_statements = False
        """Whether it has run a statement since ``races/viewing.py`` last found it idle."""
        self.pid = ""
        """That of its backend, once it has been asked."""

    @property
    def database(self) -> str:
        """The name of the connection's database."""
        return database_of(self._startup)

    @property
    def user(self) -> str:
        """The role that has logged in; "" before that."""
        return settings_of(self._startup).get("user", "")

    def add(self, data: bytes) -> None:
        """Follow bytes that the client sent."""
        self._input += data
        while not self._startup and len(self._input) >= (size := max(8, int.from_bytes(self._input[:4]))):
            packet, self._input = self._input[:size], self._input[size:]
            self._startup = packet if packet[4:6] == b"\0\3" else b""  # otherwise it asks for encryption
        if self._startup:
            messages, self._input = split_messages(self._input)
            for one in messages:
                self._follow(one)

    def _follow(self, one: bytes) -> None:
        kind, name, portal = one[:1], one[5:].partition(b"\0")[0], self._statements.note([one])
        if kind == b"P" and name:
            self._prepared[name[:MAX_NAME_BYTES]] = one + message(b"D", b"S" + name + b"\0") + SYNC
        elif kind == b"C" and name[:1] == b"S":
            self._prepared.pop(name[1:][:MAX_NAME_BYTES], None)
        elif kind in b"QE" and portal is not None:
            text = portal.statement.sql
            self._on_statement(text)
            self.has_new_statements = True
            if may_change_settings(text) or _ABOUT_PREPARED.search(text):
                self.may_have_state = True
                self._custom_names.update(
                    _CUSTOM_NAME.findall(portal.describe() if portal.parameters else text)
                )

    def read_state(self, session: Backend | None, functions: str) -> None:
        """Ask the connection for its settings and prepared statements, since only the server knows which remain.

        Args:
            session: the connection, or None if it cannot be asked.
            functions: the source of the database's functions that change settings.
        """
        self._settings = None
        if session is not None:
            names = ",".join({*self._custom_names, *_CUSTOM_NAME.findall(functions)}).replace('"', "")
            rows = session.query_aside(_SETTINGS.format(custom=names))
            self._settings = [simple_query(statement) for [statement] in rows]
            self._begin = [simple_query("BEGIN")] if session.status == b"T" else []
            self._read_prepared(session)

    def _read_prepared(self, session: Backend) -> None:
        sent, self._prepared = self._prepared, {}
        for text_name, query, from_sql in session.query_aside(_PREPARED):
            name = text_name.encode()
            if from_sql == "f":
                if name in sent:  # the query above lists itself too
                    self._prepared[name] = sent[name]
            elif statement := _find_preparation(query, name):
                self._prepared[name] = simple_query(statement)
            else:
                self._settings = None  # the state is not known

    def requests(self) -> list[bytes]:
        """Return the startup message, and the requests that bring a new session into the same state."""
        if self._settings is None:
            return UNREADABLE
        return (
            [self._startup, *self._settings, *self._prepared.values(), *self._begin] if self._startup else []
        )


def _find_preparation(query: str, name: bytes) -> str:
    """Return the ``PREPARE`` of a name, or "". The server keeps the whole query, whose rest must not run again."""
    statements = split(query)
    if len(statements) == 1:
        return query
    return next((text for text in reversed(statements) if prepared_name(text, "PREPARE") == name), "")
