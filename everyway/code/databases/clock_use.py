"""Tells SQL that only stores the time from SQL whose result may change as time passes.

The clock of a database stands still. That hides no run if the time is only written to a column such as ``created_at``.
Any other use may hide an expiry, including each one that this module does not recognize.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from everyway.postgres.lexer import CLOCK_KEYWORDS, split, tokens

_CLOCK = re.compile(
    rf"""(?<!\S)(?: "?(?:{"|".join(CLOCK_KEYWORDS).upper()})"? | '(?:NOW|SUBSEC|SUBSECOND)'
        | (?:NOW|TIMEOFDAY|(?:CLOCK|STATEMENT|TRANSACTION)_TIMESTAMP|AGE)(?=\ \()
        | (?:DATE|TIME|DATETIME|JULIANDAY|UNIXEPOCH)(?=\ \(\ \)) | STRFTIME(?=\ \(\ \S+\ \)) )(?!\S)""",
    re.VERBOSE,
)
_CLOCK_WORD = "NOW()"
_VIEW_OR_FUNCTION = re.compile(
    r'CREATE (OR REPLACE )?(VIEW|FUNCTION|PROCEDURE) (IF NOT EXISTS )?(\S+ \. )?(?P<name>\w+|"\w+") '
)
_ONLY_MENTIONS = re.compile(r"(ALTER (VIEW|FUNCTION|PROCEDURE)|COMMENT|GRANT|REVOKE|DROP) ")
_TRIGGER_ASSIGNMENT = re.compile(r"(;|BEGIN|THEN|ELSE) NEW \.")
_STORING = frozenset({"DEFAULT", "SET", "VALUES"})
_CLAUSES = _STORING | {
    *(";", "BEGIN", "CASE", "CHECK", "HAVING", "IF", "ON", "ORDER"),
    *("RETURN", "RETURNING", "SELECT", "USING", "WHEN", "WHERE"),
}
_COMPARISONS = frozenset({"<", ">", "-", "BETWEEN", "TIMEDIFF"})


def depends_on_clock(schema: str, statements: Iterable[str]) -> bool:
    """Return whether some statements, or the parts of the schema that they may use, do more than store the time.

    >>> depends_on_clock("", ["UPDATE jobs SET tries = tries - 1, at = now()"])
    False
    >>> depends_on_clock("CREATE VIEW due AS SELECT * FROM jobs WHERE at < now()", ["SELECT * FROM due"])
    True
    """
    waiting = list(statements)
    definitions: defaultdict[str, list[str]] = defaultdict(list)
    for statement in split(schema):
        if named := _VIEW_OR_FUNCTION.match(statement.words):
            definitions[named["name"].strip('"').upper()].append(statement.text)
        elif not _ONLY_MENTIONS.match(statement.words):
            waiting.append(statement.text)
    while waiting:
        words = list(_words(waiting.pop()))
        if _does_more_than_store(words):
            return True
        waiting += [text for word in words for text in definitions.pop(word.strip('"'), ())]
    return False


def _does_more_than_store(statement: list[str]) -> bool:
    text = _TRIGGER_ASSIGNMENT.sub(r"\1 SET", " ".join(statement))
    words = _CLOCK.sub(_CLOCK_WORD, text).split()
    # For each open parenthesis: the clause, and the words of the expression so far.
    levels: list[tuple[str, set[str]]] = [("", set())]
    for word in words:
        clause, expression = levels[-1]
        if word == "(":
            levels.append((clause, set()))
        elif word == ")" and len(levels) > 1:
            levels.pop()
        elif word == "," or word in _CLAUSES:
            levels[-1] = (clause if word == "," else word, set())
        elif word == _CLOCK_WORD:
            if clause not in _STORING:
                return True
            for _, enclosing in levels:
                enclosing.add(word)
        else:
            expression.add(word)
        if any(outer != "DEFAULT" and _CLOCK_WORD in one and one & _COMPARISONS for outer, one in levels):
            return True
    return False


def _words(sql: str) -> Iterator[str]:
    """Yield the tokens in upper case and without spaces, including those in the bodies of functions."""
    previous = ""
    for kind, start, end in tokens(sql):
        token = sql[start:end].upper()
        if kind == "body":
            size = token.index("$", 1) + 1
            yield from (";", *_words(token[size:-size]))
        elif kind == "string" and previous in ("AS", "DO"):
            yield from (";", *_words(token[1:-1].replace("''", "'")))
        else:
            yield "".join(token.split())
        previous = token
