"""Reconstructs the transactions of a connection from the log messages that the server sends it."""

import re

from attrs import frozen

from everyway.postgres.lexer import Statement, split

LOG_SETTINGS = {
    "log_min_messages": "fatal",
    "lc_messages": "C",
    "log_statement": "all",
    "client_min_messages": "debug5",
}
"""Make the server report statements and the starts of transactions to the client, and not to its own log."""

_LOGGED = re.compile(r"(statement|execute (?!fetch from )[^:]*): (.*)", re.DOTALL)
_LEVEL = re.compile(r"SERIALIZABLE|REPEATABLE READ|READ (UN)?COMMITTED", re.IGNORECASE)
_SETS_DEFAULT = re.compile(
    r"(RE)?SET (SESSION )?(CHARACTERISTICS .*ISOLATION|DEFAULT_TRANSACTION_ISOLATION|ALL$)"
)
_SETS_LEVEL = re.compile(r"(RE)?SET (SESSION |LOCAL )?(TRANSACTION .*ISOLATION|TRANSACTION_ISOLATION)")
_ENDS = re.compile(r"(COMMIT|END|ABORT|ROLLBACK|PREPARE TRANSACTION)\b(?!( WORK| TRANSACTION)? TO )")
_NO_ACCESS = re.compile(
    r"(SET|RESET|SHOW|SAVEPOINT|RELEASE|ROLLBACK|PREPARE|DEALLOCATE|DISCARD|CLOSE|UNLISTEN)\b"
    r"|SELECT (PG_CATALOG \. )?(SET_CONFIG|CURRENT_SETTING|PG_ADVISORY_(UN)?LOCK\w*) \((?!.* FROM )"
    r"|WITH RECURSIVE TYPEINFO_TREE \(|SELECT T \. OID , T \. TYPELEM AS ELEMTYPE"  # asyncpg looks up types
)
"""Statements that neither read nor write the user's tables."""


@frozen
class Transaction:
    """A transaction that reads or writes tables."""

    statements: list[Statement]
    """Those that read or write tables."""
    isolation: str
    """Its isolation level, in upper case."""


class StatementLog:
    """The statements that a connection has run."""

    def __init__(self) -> None:
        self.statements: list[tuple[int, Statement]] = []
        """The statements with their batch numbers. Outside BEGIN and COMMIT, a batch is one transaction."""
        self.details: list[str] = []
        """The statements' parameters."""
        self.inner_commit = ""
        """The place where a procedure or a DO block ended a transaction; empty if none did."""
        self._batch = 0

    def clear(self) -> None:
        """Forget all statements."""
        self.statements, self.details, self.inner_commit = [], [], ""

    def add(self, message: str, detail: str, context: str) -> None:
        """Record a log message."""
        if message.startswith("StartTransaction("):
            self._batch += 1
            if re.search(r" at (COMMIT|ROLLBACK)$", context, re.MULTILINE):
                self.inner_commit = context.splitlines()[0]
        elif logged := _LOGGED.match(message):
            self._batch += logged[1] == "statement"  # logged before its transaction starts
            self.statements += [(self._batch, statement) for statement in split(logged[2])]
            self.details.append(detail)

    def transactions(self, default_before: str, default_after: str) -> list[Transaction]:
        """Return the transactions, given the connection's default isolation level before and after them."""
        found: list[Transaction] = []
        default = level = default_before.upper()
        is_in_block = is_counted = False
        last_batch = -1
        for batch, statement in self.statements:
            words = statement.words
            if batch != last_batch and not is_in_block:
                level, is_counted = default, False
            last_batch = batch
            named = match[0].upper() if (match := _LEVEL.search(words)) else None
            if re.match(r"(BEGIN|START)\b", words):
                is_in_block, level = True, named or level
            elif _ENDS.match(words):
                is_in_block, is_counted = words.endswith("AND CHAIN"), False
                level = level if is_in_block else default
            elif _SETS_LEVEL.match(words):
                level = named or "READ COMMITTED"
            elif _SETS_DEFAULT.match(words):
                # The change may be rolled back, so it counts only if it lasts or if it weakens the level.
                default = named if named and named != "SERIALIZABLE" else default_after.upper()
            elif not _NO_ACCESS.match(words):
                if not is_counted:
                    found.append(Transaction([], level))
                found[-1].statements.append(statement)
                is_counted = True
        return found
