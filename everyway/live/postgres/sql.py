"""Classifies SQL by its first words. The tables that a statement accesses are taken from its locks, never its text."""

import re
from enum import Enum, auto
from functools import lru_cache

from everyway.postgres import lexer

MAX_LABEL_CHARACTERS = 100
MAX_NAME_BYTES = 63
"""The server truncates longer names."""
_NAME_OR_NUMBER = re.compile(r'(?P<name>"[^"]*")|(?<![\w$])\d+(?:\.\d+)?')


class Category(Enum):
    """How the proxy treats a statement."""

    BEGIN = auto()
    END = auto()
    LOCAL = auto()
    """It concerns only its own session, so it is no step."""
    ORDINARY = auto()
    """Its locks show what it accessed."""
    OPAQUE = auto()
    """Its locks do not show what it accessed, but it leaves the schema alone."""
    UNKNOWN = auto()
    """It may do anything, such as change the schema."""


_PATTERNS = {
    Category.BEGIN: r"BEGIN\b|START\b",
    Category.END: r"(COMMIT|END|ROLLBACK|ABORT)( WORK| TRANSACTION)?$",
    Category.LOCAL: r"$|(SET(?! CONSTRAINTS)|RESET|SHOW|SAVEPOINT|RELEASE|DEALLOCATE|CLOSE)\b",
    Category.ORDINARY: (
        r"\(|(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES|TABLE|NOTIFY|TRUNCATE|LOCK|PREPARE(?! TRANSACTION))\b"
    ),
    Category.OPAQUE: r"(COMMIT|END|ROLLBACK|ABORT|SET|LISTEN|UNLISTEN|DISCARD|DECLARE|FETCH|MOVE)\b",
}
_SELECT_INTO = re.compile(r"(?i)(?<!INSERT )(?<!MERGE )\bINTO\b")
_RANDOM_CHOICE = re.compile(
    r"(?i)\brandom(_normal)? ?\((?!\) ?:: ?text)|\bTABLESAMPLE\b"
    r"|ORDER BY [\w(]*(random|uuid_generate_v4)"
)
_SIGNALS_SESSION = re.compile(r'(?i)\bpg_(cancel|terminate)_backend"?\s*\(')
_LOCKS_ROWS = re.compile(r"(?i)\b(INSERT|UPDATE|DELETE|MERGE|FOR (KEY )?SHARE)\b")
_TAKES_NO_SNAPSHOT = re.compile(r"(?i)(LOCK|NOTIFY)\b")
_WITH = re.compile(r"(?i)\bWITH\b")
_NEEDS_BLOCK = re.compile(r"(?i)(SAVEPOINT|RELEASE|ROLLBACK( \w+)? TO|\w+( \w+)? AND CHAIN)\b")


@lru_cache(maxsize=1024)
def mask(sql: str) -> str:
    """Return a statement on one line, without comments and with ``?`` for each literal."""
    parts, position = [], 0
    for kind, start, end in lexer.tokens(sql):
        parts += [" " * (start > position), "?" if kind in ("string", "body") else sql[start:end]]
        position = end
    return _NAME_OR_NUMBER.sub(lambda found: found["name"] or "?", "".join(parts)).strip("; ")


@lru_cache(maxsize=1024)
def split(sql: str) -> tuple[str, ...]:
    """Return the statements of a query string, or the string itself if it has fewer than two."""
    statements = tuple(one.text for one in lexer.split(sql)) if ";" in sql else ()
    return statements if len(statements) > 1 else (sql,)


@lru_cache(maxsize=1024)
def classify(sql: str) -> Category:
    """Return the category of one statement, as far as it does not depend on the functions that it calls."""
    masked = mask(sql)
    found = next((one for one, start in _PATTERNS.items() if re.match(start, masked, re.I)), Category.UNKNOWN)
    return Category.UNKNOWN if found is Category.ORDINARY and selects_into(sql) else found


def selects_into(sql: str) -> bool:
    """Return whether SQL has a ``SELECT ... INTO``, which outside of PL/pgSQL creates a table."""
    return bool(_SELECT_INTO.search(mask(sql)))


def takes_no_snapshot(sql: str) -> bool:
    """Return whether an ordinary statement leaves it to the next one to take the transaction's snapshot."""
    return bool(_TAKES_NO_SNAPSHOT.match(mask(sql)))


@lru_cache(maxsize=1024)
def prepared_name(sql: str, verb: str) -> bytes | None:
    """Return the name in a ``PREPARE`` or an ``EXECUTE``; None for another verb, or an unusual spelling."""
    found = re.match(rf'(?ai:{verb}) (?:([A-Za-z_][A-Za-z_0-9]*)|"([^"]+)")(?= |\(|$)', mask(sql))
    if found is None:
        return None
    name = (found[2] or found[1].lower()).encode(errors="replace")
    return name if len(name) < MAX_NAME_BYTES else None


def needs_block(sql: str) -> bool:
    """Return whether a statement is an error unless BEGIN has opened the transaction."""
    return bool(_NEEDS_BLOCK.match(mask(sql)))


@lru_cache(maxsize=1024)
def makes_random_choice(sql: str) -> bool:
    """Return whether a statement draws a random number, other than as the text of a token."""
    return bool(_RANDOM_CHOICE.search(mask(sql)))


def signals_session(sql: str) -> bool:
    """Return whether SQL cancels or ends a session. Literals count too, since DO and EXECUTE run them."""
    return bool(_SIGNALS_SESSION.search(sql))


def mentions_any(sql: str, names: frozenset[str]) -> bool:
    """Return whether a statement contains one of some names, which are in lower case."""
    return bool(names) and not names.isdisjoint(re.findall(r"\w+", mask(sql).lower()))


def hides_row_count(sql: str) -> bool:
    """Return whether a statement may lock more rows than its answer counts, in a WITH clause or a function."""
    return not locks_rows(sql) or bool(_WITH.search(mask(sql)))


def locks_rows(sql: str) -> bool:
    """Return whether the text of a statement shows that it writes or locks rows."""
    return bool(_LOCKS_ROWS.search(mask(sql)))


def label(sql: str) -> str:
    """Return the name of a statement in saved schedules."""
    masked = re.sub(r"(?i)(SAVEPOINT) \S+", r"\1 ?", mask(sql))  # Django's names contain a thread's id
    return _without_column_list(masked)[:MAX_LABEL_CHARACTERS].rstrip()


def summarize(sql: str) -> str:
    """Return the verb and the first table of a statement."""
    masked = mask(sql)
    table = re.search(r'(?i)\b(?:FROM|INTO|^UPDATE) ([\w".]+)', masked)
    verb = masked.lstrip("( ").partition(" ")[0].upper()
    return f"{verb} {table[1].replace(chr(34), '')}" if table else verb


def _without_column_list(sql: str) -> str:
    return re.sub(r"(?i)^SELECT (?:(?! FROM ).){40,}? FROM ", "SELECT ... FROM ", sql)
