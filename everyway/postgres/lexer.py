"""Lexical analysis of PostgreSQL's SQL: splits scripts into statements, and finds what reads the clock."""

import re
from collections.abc import Iterator
from functools import lru_cache

from attrs import frozen

from everyway.support.naming import truncate

_TOKEN = re.compile(
    r"""(?P<space>\s+|--[^\n]*)
      | (?P<comment>/\*)
      | (?P<string>[eE]'(?:[^'\\]|\\.|'')*'|'(?:[^']|'')*')
      | (?P<name>"(?:[^"]|"")*"|%\(\w+\)[sbt])
      | (?P<body>(?P<tag>\$(?:[^\W\d]\w*)?\$).*?(?P=tag))
      | (?P<word>[^\W\d][\w$]*)
      | (?P<meta>\\[^\n]*)
      | (?P<other>.)""",
    re.VERBOSE | re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
_END_OF_DATA = re.compile(r"^\\\.\r?$", re.MULTILINE)
CLOCK_KEYWORDS = {
    "current_timestamp": "timestamptz",
    "localtimestamp": "timestamp",
    "current_date": "date",
    "current_time": "timetz",
    "localtime": "time",
}
"""The keywords that read the clock, with their types."""
_CLOCK_KEYWORD = re.compile("|".join(CLOCK_KEYWORDS), re.IGNORECASE)
_CLOCK_LITERAL = re.compile(r"'\s*(now|today|tomorrow|yesterday)\b[\s\d:.]*'", re.IGNORECASE)
_HAS_CODE = re.compile(r"DO\b|CREATE (OR REPLACE )?(FUNCTION|PROCEDURE)\b")
"""Statements that hold SQL in a string."""


@frozen
class Statement:
    """A statement of a script, or a command of psql such as ``\\connect``."""

    text: str
    line: int
    words: str
    """Its tokens, separated by single spaces, without comments, and with keywords and plain names in upper case."""
    data: str | None = None
    """The rows that follow ``COPY ... FROM stdin``."""

    def __str__(self) -> str:
        text = " ".join(self.text.split())
        return truncate(text, 100)


def tokens(sql: str, position: int = 0) -> Iterator[tuple[str, int, int]]:
    """Yield the kind, start and end of each token, skipping white space and comments."""
    while match := _TOKEN.match(sql, position):
        kind, position = str(match.lastgroup), match.end()
        if kind == "comment":
            depth = 1
            while depth and (mark := _COMMENT_MARK.search(sql, position)):
                depth += 1 if mark[0] == "/*" else -1
                position = mark.end()
        elif kind != "space":
            yield kind, match.start(), position


def split(script: str) -> Iterator[Statement]:
    """Yield the statements of a script, as psql would send them.

    >>> [one.text for one in split("SELECT ';'; -- a comment;\\nDO $$ BEGIN NULL; END $$")]
    ["SELECT ';'", 'DO $$ BEGIN NULL; END $$']
    """
    position, line, counted = 0, 1, 0
    while position < len(script):
        words: list[str] = []
        start = end = depth = 0
        remaining, position = tokens(script, position), len(script)
        for kind, first, last in remaining:
            token = script[first:last].upper() if kind == "word" else script[first:last]
            if token == ";" and depth <= 0:
                position = last
                break
            start, end = (start if words else first), last
            opens_body = token == "ATOMIC" and words[-1:] == ["BEGIN"]
            depth += (token == "(" or opens_body or (token == "CASE" and depth > 0)) - (
                token == ")" or (token == "END" and depth > 0)
            )
            words.append(token)
            if kind == "meta" and len(words) == 1:
                position = last
                break
        if not words:
            continue
        line, counted = line + script.count("\n", counted, start), start
        text, data = " ".join(words), None
        if re.match(r"COPY .* FROM STDIN\b", text) and (mark := _END_OF_DATA.search(script, position)):
            data, position = script[script.index("\n", position) + 1 : mark.start()], mark.end()
        yield Statement(script[start:end], line, text, data)


@lru_cache(maxsize=1024)
def stop_clock(sql: str) -> str:
    """Return SQL in which keywords such as ``CURRENT_DATE`` are calls of our functions of the same names.

    >>> stop_clock("SELECT CURRENT_TIMESTAMP(3), current_date, 'CURRENT_DATE'")
    'SELECT "current_timestamp"(3), "current_date"(), \\'CURRENT_DATE\\''
    """
    if not _CLOCK_KEYWORD.search(sql):
        return sql
    has_code = any(_HAS_CODE.match(statement.words) for statement in split(sql))
    parts, position, previous = [], 0, ""
    for kind, start, end in tokens(sql):
        token = new = sql[start:end]
        if kind == "word" and token.lower() in CLOCK_KEYWORDS and previous not in (".", "AS"):
            new = f'"{token.lower()}"' + ("" if sql[end:].lstrip().startswith("(") else "()")
        elif has_code and kind == "body" and previous not in ("=", ",", "(", "DEFAULT"):
            size = token.index("$", 1) + 1
            new = token[:size] + stop_clock(token[size:-size]) + token[-size:]
        elif has_code and token.startswith("'") and previous in ("AS", "DO"):
            new = "'" + stop_clock(token[1:-1].replace("''", "'")).replace("'", "''") + "'"
        parts += [sql[position:start], new]
        position, previous = end, token.upper()
    return "".join([*parts, sql[position:]])


def clock_literals(sql: str) -> Iterator[tuple[str, str]]:
    """Yield each string literal, such as ``'now'``, that reads the real clock if it is interpreted as a time.

    Each comes with a probe: the same statement with that literal replaced by an invalid time.
    """
    if _CLOCK_LITERAL.search(sql):
        for kind, start, end in tokens(sql):
            if kind == "string" and _CLOCK_LITERAL.fullmatch(sql, start, end):
                yield sql[start:end], f"{sql[:start]}'everyway'{sql[end:]}"
