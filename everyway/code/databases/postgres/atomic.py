"""Recognizes the transactions that are atomic even under READ COMMITTED.

Each has one statement, of one of these kinds:

- A query without locks. It takes effect at its snapshot.
- An ``INSERT`` of given values; with ``ON CONFLICT``, of one row.
- An ``UPDATE`` or ``DELETE`` without a subquery or a join, whose condition fixes a unique key. It waits for that row's
  lock, and then evaluates its condition and its values again on the latest version.

What such a write has read stays locked, so it takes effect at its commit. If all transactions are of these kinds, each
concurrent run therefore equals a serial one. As under SERIALIZABLE, that excludes aborts and the order of sequence
values.

A table that has at most one row in every serial run needs no key.
"""

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from everyway.postgres.lexer import Statement, tokens

from .catalog import FIRST_USER_OID
from .functions import REPLACED_FUNCTIONS

_ANY_NAME = "*"
_OPAQUE_NAMES = f"""
WITH code AS (
  SELECT oid, proname FROM pg_proc p WHERE proname <> ALL (%s) AND (provolatile = 'v' OR oid >= {FIRST_USER_OID}
    AND pronamespace <> 'pg_catalog'::regnamespace
    AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = p.oid AND deptype = 'e')))
SELECT proname::text FROM code
UNION SELECT '{_ANY_NAME}' FROM pg_depend JOIN code ON refobjid = code.oid  -- a default, check, operator or cast
  WHERE objid >= {FIRST_USER_OID} AND classid::regclass::text !~ '^pg_(trigger|proc|rewrite|policy)$'
UNION SELECT relname FROM pg_class c WHERE oid >= {FIRST_USER_OID} AND (relhassubclass OR relhasrules OR relrowsecurity
  OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid
    AND tgfoid::regproc::text !~ 'RI_FKey_(check|noaction|restrict)')
  OR EXISTS (SELECT FROM pg_class WHERE oid >= {FIRST_USER_OID} AND oid <> c.oid
    AND upper(relname) = upper(c.relname)))"""
"""The functions and relations with which a statement may read or write more than its text shows."""
_UNIQUE_KEYS = f"""
SELECT relname::text, ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey))
FROM pg_class c LEFT JOIN pg_index
  ON indrelid = c.oid AND indisunique AND indimmediate AND indpred IS NULL AND indexprs IS NULL
WHERE c.oid >= {FIRST_USER_OID} AND relkind = 'r'"""
"""Each table with the columns of each of its keys, or with no columns if it has no key."""
_QUERY = re.compile(r"(SELECT|WITH) (?!.*\b(INSERT|UPDATE|DELETE|MERGE|SHARE|INTO)\b)")
_INSERT = re.compile(r"INSERT (?!.*\b(SELECT|TABLE)\b|.*\) , \(.* ON CONFLICT )")
_CHANGE = re.compile(r"(?:UPDATE|DELETE FROM) (?:\w+ \. )?(\w+)\b(?!.*\b(?:SELECT|TABLE|FROM|USING)\b)")
_PARENTHESES = re.compile(r"\([^()]*\)")
_EQUALITY = re.compile(r"(?:\w+ \. )?(\w+) = (?:\?|[$-]?[\d ]+)(?: : : \w+)?")


class AtomicStatements:
    """The statements that are atomic in the schema of the database to which ``admin`` is connected."""

    def __init__(self, admin: Any) -> None:
        harmless = ["nextval", *REPLACED_FUNCTIONS]
        opaque = {name for (name,) in admin.execute(_OPAQUE_NAMES, [harmless])}
        self._is_all_opaque, self._opaque = _ANY_NAME in opaque, set(map(plain_name, opaque))
        self._keys = defaultdict(list)
        for table, columns in admin.execute(_UNIQUE_KEYS):
            self._keys[plain_name(table)].append(set(map(plain_name, columns)))

    def tables_without_key(self, transaction: Sequence[Statement]) -> set[str] | None:
        """Return the tables that must have at most one row for a transaction to be atomic; None if it may never be."""
        text = _normalize(transaction[0].text)
        if len(transaction) > 1 or self._is_all_opaque or not self._opaque.isdisjoint(text.split()):
            return None
        if _QUERY.match(text) or _INSERT.match(text):
            return set()
        if (change := _CHANGE.match(text)) is None or change[1] not in self._keys:
            return None
        fixed = _fixed_columns(text)
        return set() if any(key and key <= fixed for key in self._keys[change[1]]) else {change[1]}


def plain_name(name: str) -> str:
    """Return a name as one word in upper case, without quotes."""
    return re.sub(r"\W", "_", name.strip('"')).upper()


def _normalize(sql: str) -> str:
    """Return the tokens of a statement, with plain names, and with ``?`` for each string."""
    words = []
    for kind, start, end in tokens(sql):
        word = plain_name(sql[start:end]) if kind in ("word", "name") else sql[start:end]
        words.append("?" if kind in ("string", "body") else word)
    return " ".join(words)


def _fixed_columns(statement: str) -> set[str]:
    """Return the columns that the condition of a normalized statement compares with a constant."""
    while _PARENTHESES.search(statement):
        statement = _PARENTHESES.sub("_", statement)
    condition = statement.partition(" WHERE ")[2].partition(" RETURNING ")[0]
    if re.search(r"\b(OR|CASE)\b", condition):
        return set()
    return {found[1] for part in condition.split(" AND ") if (found := _EQUALITY.fullmatch(part))}
