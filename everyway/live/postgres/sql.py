"""Classifies SQL by its first words. What a statement accesses is taken from its locks, never from its text."""

from __future__ import annotations

import re
from enum import Enum, auto
from functools import lru_cache

MAX_LABEL_CHARACTERS = 100
_COMMENT_OR_LITERAL = re.compile(
    r"""(?P<name>"[^"]*")|(?P<comment>--[^\n]*|/\*.*?\*/)|\b[eE]'(?:[^'\\]|\\.|'')*'|'(?:[^']|'')*'"""
    r"|\$(?P<tag>[A-Za-z_]*)\$.*?\$(?P=tag)\$|(?<![\w$])\d+(?:\.\d+)?",
    re.S,
)


class Category(Enum):
    """How the proxy treats a statement."""

    BEGIN = auto()
    END = auto()
    LOCAL = auto()
    """It concerns only its own session, so it is no step."""
    ORDINARY = auto()
    """Its locks show what it accessed."""
    OPAQUE = auto()
    """It may have done anything, such as commit."""


_PATTERNS = {
    Category.BEGIN: r"BEGIN\b|START\b",
    Category.END: r"(COMMIT|END|ROLLBACK|ABORT)( WORK| TRANSACTION)?$",
    Category.LOCAL: r"$|(SET(?! CONSTRAINTS)|RESET|SHOW|SAVEPOINT|RELEASE|DEALLOCATE|CLOSE)\b",
    Category.ORDINARY: r"\(|(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES|TABLE|EXECUTE|NOTIFY)\b",
}


@lru_cache(maxsize=1024)
def mask(sql: str) -> str:
    """Return a statement on one line, without comments and with ``?`` for each literal."""
    masked = _COMMENT_OR_LITERAL.sub(lambda found: found["name"] or (" " if found["comment"] else "?"), sql)
    return " ".join(masked.split()).strip("; ")


@lru_cache(maxsize=1024)
def classify(sql: str) -> Category:
    """Return the category of a query, which may have several statements."""
    found = [
        next(
            (one for one, start in _PATTERNS.items() if re.match(start, part.strip(), re.I)), Category.OPAQUE
        )
        for part in mask(sql).split(";")
    ]
    if len(set(found)) == 1 and (len(found) == 1 or found[0] in (Category.LOCAL, Category.ORDINARY)):
        return found[0]
    return Category.BEGIN if set(found) == {Category.BEGIN, Category.LOCAL} else Category.OPAQUE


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
