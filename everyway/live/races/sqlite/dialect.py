"""Imitates on PostgreSQL what tests on SQLite most often rely on: its ids, and its pragmas.

Ids continue from the largest in the table, so they start at 1 again after a rollback. With SQLAlchemy, foreign keys are
checked on all engines if a module of the project has ``PRAGMA foreign_keys = ON``, and otherwise only after a
connection has sent that pragma. Other pragmas are ignored. In Django, ``max_length`` is not enforced.
"""

import ast
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any
from weakref import WeakSet

from ...actors import child
from ..project import Project

OWN_STATEMENT = "/* by everyway */"
"""Marks a statement that is no part of the request during which it is sent."""
_CHANGE = re.compile(r'(?i)\s*(INSERT) INTO ("[^"\']+"|\w+)|\s*DELETE FROM ("[^"\']+"|\w+)')
_ALIGN = f"""DO {OWN_STATEMENT} $$ DECLARE name text; sequence text; top bigint; BEGIN
FOR name, sequence IN SELECT attname, pg_get_serial_sequence(attrelid::regclass::text, attname) FROM pg_attribute
WHERE attrelid = to_regclass('{{table}}') AND NOT attisdropped AND (atthasdef OR attidentity <> '') LOOP
  CONTINUE WHEN sequence IS NULL;
  EXECUTE format('SELECT max(%I) FROM %s', name, '{{table}}') INTO top;
  top := greatest(top, {{least}}, 0);
  PERFORM setval(sequence, greatest(top, 1), top > 0);
END LOOP; END $$"""
_PRAGMA = re.compile(r"(?i)\s*PRAGMA\b")
_SETS_FOREIGN_KEYS = re.compile(r"(?i)PRAGMA\s+(\w+\.)?foreign_keys\s*[=(]")
_ON = r"""['"]?(ON|1|TRUE|YES)\b['"]?"""
_ENABLES_FOREIGN_KEYS = re.compile(
    rf"(?i)(^|;)\s*(PRAGMA\s+(\w+\.)?)?foreign_keys\s*[=(]\s*{_ON}\s*\)?\s*($|;|--)"
)
"""A whole statement, or an item of a list of pragmas. A sentence that quotes one does not match."""
_IDLE = 0
"""The transaction status of libpq."""
WITHOUT_FOREIGN_KEYS = "-c session_replication_role=replica"
"""SQLite checks them only after a pragma."""
_only_pragmas: WeakSet[Any] = WeakSet()
"""The connections whose transaction has run nothing but pragmas. SQLite would not have begun one."""


class RowIds:
    """Keeps sequences at the largest id of their table, as in SQLite, where a rollback also takes back the ids.

    Actors leave the sequences alone: there two transactions insert at the same time.

    Args:
        reuses_deleted: whether the id of a deleted row can come again, as without ``AUTOINCREMENT``.
    """

    def __init__(self, *, reuses_deleted: bool) -> None:
        self._reuses_deleted = reuses_deleted
        self._aligned: set[tuple[object, str]] = set()

    def forget(self) -> None:
        """Note that a test has ended, and that its rows may have been rolled back."""
        self._aligned.clear()

    def before(self, statement: object, database: object, make_cursor: Callable[[], Any]) -> None:
        """Call this before a statement."""
        if (change := _match_change(statement)) is None:
            return
        table = change[2] or change[3]
        if self._reuses_deleted and not change[1]:
            self._aligned.discard((database, table))
        elif (database, table) not in self._aligned:
            self._aligned.add((database, table))
            _execute(make_cursor, _ALIGN.format(table=table, least="0"))

    def after(self, statement: object, make_cursor: Callable[[], Any]) -> None:
        """Call this after a statement that has succeeded. It may have inserted ids of its own."""
        if (change := _match_change(statement)) is not None and change[1]:
            least = "pg_sequence_last_value(sequence::regclass)"
            _execute(make_cursor, _ALIGN.format(table=change[2], least=least))


def _match_change(statement: object) -> re.Match[str] | None:
    return _CHANGE.match(statement) if isinstance(statement, str) and not child.is_actor else None


def _execute(make_cursor: Callable[[], Any], statement: str) -> None:
    with suppress(Exception):  # the transaction has failed, which the test's own statement will report
        cursor = make_cursor()
        cursor.execute(statement)
        cursor.close()


def translate_pragma(statement: Any, connection: Any) -> Any:
    """Return what a connection of psycopg or psycopg2 runs in place of a statement."""
    if not isinstance(statement, str) or not _PRAGMA.match(statement):
        _only_pragmas.discard(connection)
        return statement
    if connection.info.transaction_status == _IDLE:
        _only_pragmas.add(connection)
    # In a transaction, SQLite ignores this pragma too.
    if (setting := _SETS_FOREIGN_KEYS.search(statement)) and connection in _only_pragmas:
        role = "origin" if re.match(rf"(?i)\s*{_ON}", statement[setting.end() :]) else "replica"
        return f"SET session_replication_role = {role}; COMMIT"
    return "SELECT 1"


def find_foreign_keys_pragma(project: Project) -> str:
    """Return the file and the line at which a project turns foreign keys on, or "".

    After the switch that code may never run: projects send pragmas only to SQLite, and rely on any other database to
    check foreign keys.
    """
    for name, module in project.parse_modules(re.compile("(?i)foreign_keys")):
        docstrings = {node.value for node in ast.walk(module) if isinstance(node, ast.Expr)}
        for node in ast.walk(module):
            for source, pragma in _read_as_pragmas(node):
                if source not in docstrings and _ENABLES_FOREIGN_KEYS.search(pragma):
                    return f"{name}:{source.lineno}"
    return ""


def _read_as_pragmas(node: ast.AST) -> Iterator[tuple[ast.expr, str]]:
    """Yield a string, or the entries of a table such as ``{"foreign_keys": "ON"}``, each with its expression."""
    match node:
        case ast.Constant(str(text)):
            yield node, text
        case ast.keyword(str(name), value):
            yield value, f"{name}={ast.unparse(value)}"
        case ast.Tuple([ast.Constant(str(name)), value]) | ast.Call(args=[ast.Constant(str(name)), value]):
            yield value, f"{name}={ast.unparse(value)}"
        case ast.Dict(keys, values):
            for key, value in zip(keys, values, strict=True):
                if isinstance(key, ast.Constant):
                    yield value, f"{key.value!s}={ast.unparse(value)}"
