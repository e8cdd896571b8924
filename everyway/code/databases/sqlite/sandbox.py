"""Makes an SQLite connection deterministic, keeps it away from files, and records its transactions."""

import hashlib
import os
import re
import sqlite3
from functools import cache, partial
from typing import Any

from everyway.code.databases.engine import FROZEN_TIME, Observations
from everyway.language import ModelError

from .content import STORED_PRAGMAS

COUNTER_FUNCTIONS = ("changes", "total_changes", "last_insert_rowid")
_KEYWORDS = {"current_timestamp": "datetime", "current_date": "date", "current_time": "time"}
_TIME_FUNCTIONS = (
    *("datetime", "date", "time", "julianday", "strftime"),
    *(("unixepoch",) if sqlite3.sqlite_version_info >= (3, 38) else ()),
    *(("timediff",) if sqlite3.sqlite_version_info >= (3, 43) else ()),
)
_REPORTING_PRAGMAS = re.compile(
    r"(table|index)_(x?info|list)|foreign_key_list|\w+_check|wal_checkpoint|optimize"
)
"""Pragmas whose argument sets nothing."""
_COMMENTS = re.compile(r"^(\s*(--.*|/\*[\s\S]*?\*/))*")
_NO_ACCESS = re.compile(r"(BEGIN|COMMIT|END|ROLLBACK|SAVEPOINT|RELEASE|PRAGMA)\b", re.IGNORECASE)
"""Statements that neither read nor write a table."""
_INTERNAL = re.compile(
    r"SELECT .* FROM '?(main|temp)'?\.'\w+_(config|stat|node)'|SELECT stat FROM '\w+'\.sqlite_stat1"
)
"""The queries that virtual table modules run while another statement is being prepared."""


class SQLiteSandbox:
    """Installs hooks on an SQLite connection. Call its methods in the connection's thread.

    Args:
        connection: the connection.
        observed: where to record the use of the clock and of random values.
    """

    def __init__(self, connection: sqlite3.Connection, observed: Observations) -> None:
        self._connection = connection
        self._observed = observed
        self.ids = 0
        """The number of random values generated so far."""
        self.pragmas: dict[str, str] = {}
        """The last value that each of the connection's pragmas was set to."""
        self.transactions: list[list[str]] = []
        """The statements of each transaction since ``start_trace`` that read or write tables."""
        self.is_compound = False
        """Whether a transaction since then had several statements, its own BEGIN, or a ROLLBACK.

        Calls that share a connection share its transaction, so they would disturb each other.
        """
        self._refusal = ""
        self._last_statement = ""
        for name in _KEYWORDS:
            connection.create_function(name, 0, partial(self._time, name), deterministic=True)
        for name in _TIME_FUNCTIONS:
            connection.create_function(name, -1, partial(self._time, name), deterministic=True)
        connection.create_function("random", 0, self._random)
        connection.create_function("randomblob", 1, self._random_blob)
        self.watch()

    def watch(self) -> None:
        """Examine the statements that are prepared from now on."""
        self._connection.set_authorizer(self._authorize)

    def check(self, who: str) -> None:
        """Raise ``ModelError`` if an SQL operation was refused since the last check."""
        refusal, self._refusal = self._refusal, ""
        if refusal:
            raise ModelError(f"{who} {refusal}") from None

    def start_trace(self) -> None:
        """Begin to record transactions."""
        self.transactions, self._last_statement, self.is_compound = [[]], "", False
        self.watch()
        self._connection.set_trace_callback(self._trace)

    def stop_trace(self) -> None:
        """Stop recording transactions and examining statements, before everyway runs its own."""
        self._connection.set_authorizer(None)
        self._connection.set_trace_callback(None)

    def _trace(self, statement: str) -> None:
        text = " ".join(_COMMENTS.sub("", statement).split())  # nested statements are reported as comments
        if not text or _INTERNAL.match(text):
            return
        self._observed.statements.add(statement)
        if not self._connection.in_transaction:
            # A statement is reported again for each trigger that it fires. Setting the authorizer makes SQLite
            # prepare the statement anew if it really runs again, and _authorize notices that.
            if text == self._last_statement:
                return
            self.watch()
            self._last_statement = text
            self.transactions.append([])
        elif re.match(r"(COMMIT|END)\b", text, re.IGNORECASE):
            self._last_statement = ""
        if not _NO_ACCESS.match(text):
            self.transactions[-1].append(text)
        # sqlite3's implicit BEGIN ends with a space, and is left out if another call has begun a transaction.
        is_control = statement != "BEGIN " and re.match(r"(BEGIN|SAVEPOINT|ROLLBACK)\b", text, re.IGNORECASE)
        self.is_compound |= bool(is_control) or len(self.transactions[-1]) > 1

    def _authorize(self, action: int, first: str | None, second: str | None, *place: str | None) -> int:
        if self._last_statement and self._may_be_last_statement(action, first):
            self._last_statement = ""
        if action == sqlite3.SQLITE_FUNCTION and second in COUNTER_FUNCTIONS:
            self._observed.reads_counters = True
        if action == sqlite3.SQLITE_ATTACH and first not in ("", ":memory:"):
            self._refusal = (
                f"opens the file {first or 'that a parameter names'} by ATTACH or VACUUM INTO, but a check uses no "
                f"files.\nAttach ':memory:' instead."
            )
            return sqlite3.SQLITE_DENY
        if action == sqlite3.SQLITE_PRAGMA and first and second is not None:
            name = first.lower()
            if name not in STORED_PRAGMAS and not _REPORTING_PRAGMAS.fullmatch(name):
                self.pragmas[name] = second.lower()
        return sqlite3.SQLITE_OK

    def _may_be_last_statement(self, action: int, table: str | None) -> bool:
        """Return whether an action may belong to the last statement, and not to one that a virtual table runs."""
        if self._last_statement[:6].upper() not in ("INSERT", "UPDATE", "DELETE", "REPLAC"):
            return True
        is_write = action in (sqlite3.SQLITE_INSERT, sqlite3.SQLITE_UPDATE, sqlite3.SQLITE_DELETE)
        return is_write and str(table).lower() in self._last_statement.lower()

    def _time(self, name: str, *arguments: Any) -> Any:
        """Evaluate a date and time function with the clock frozen."""
        given = list(arguments)
        first = 1 if name == "strftime" else 0
        if len(given) == first or (
            len(given) > first and str(given[first]).lower() in ("subsec", "subsecond")
        ):
            given.insert(first, "now")
        for place in range(first, min(len(given), 2 if name == "timediff" else first + 1)):
            if isinstance(given[place], str | bytes) and given[place].lower() in ("now", b"now"):
                given[place] = FROZEN_TIME
                self._observed.reads_clock = True
        call = f"SELECT {_KEYWORDS.get(name, name)}({', '.join('?' * len(given))})"
        return _builtin_connection(os.getpid()).execute(call, given).fetchone()[0]

    def _random(self) -> int:
        self._refusal = (
            "calls random() in SQL, which returns something else each time.\n"
            "Pass the number in as a parameter, or use randomblob() for an id."
        )
        raise ValueError(self._refusal)

    def _random_blob(self, wanted: Any) -> bytes:
        self.ids += 1
        self._observed.generates_ids = True
        size = max(1, int(wanted or 1))
        # An odd step permutes the values of this size, so none repeats before all are used. The first 256 values
        # descend, which exposes code that takes the order of random ids for the order of their creation.
        step = int.from_bytes(hashlib.shake_128().digest(size - 1)) | 1
        return (-self.ids * step % (1 << 8 * size)).to_bytes(size)


@cache
def _builtin_connection(process: int) -> sqlite3.Connection:
    """Return a connection with SQLite's built-in functions; each operating system process has one."""
    return sqlite3.Connection(":memory:", check_same_thread=False)
