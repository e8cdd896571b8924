"""Splits SQL into tokens, parenthesised groups and clauses, and removes the noise that ORMs add."""

import re
from collections.abc import Collection, Iterator, Sequence

from attrs import evolve, frozen

from everyway.postgres import lexer

_CLAUSES = frozenset(
    {
        "SELECT",
        "INSERT",
        "UPDATE",
        "DELETE",
        "WITH",
        "FROM",
        "SET",
        "VALUES",
        "WHERE",
        "GROUP",
        "HAVING",
        "ORDER",
    }
    | {"LIMIT", "OFFSET", "FOR", "RETURNING", "CONFLICT", "UNION", "INTERSECT", "EXCEPT", "USING"}
)
_PLAIN_NAME = re.compile(r'"([^\W\d]\w*)"')
_CAST = re.compile(
    r'(?i)::((\w+|"\w+")\.)?(\w+|"\w+")( precision| varying)?(\([\d, ]+\))?( with(out)? time zone)?(?![\w\[(.])'
)
_ESCAPED_BACKSLASHES = re.compile(r"[eE]'([^\\]|\\\\)*'")
"""How drivers write a string that contains a backslash."""
_NUMBER = re.compile(r"\d+(\.\d+)?")
MAX_DEPTH = 40
"""Deeper parentheses are plain tokens, which bounds the recursion."""


@frozen
class Token:
    """A word, literal or sign, or else a group of tokens in parentheses or brackets."""

    text: str
    """For a group, its opening sign."""
    is_spaced: bool = False
    """Whether a space precedes it."""
    is_name: bool = False
    is_quoted: bool = False
    group: tuple[Token, ...] | None = None

    @property
    def keyword(self) -> str:
        """Its text in upper case, unless it is a quoted name."""
        return "" if self.is_quoted else self.text.upper()

    @property
    def name(self) -> str:
        """The identifier that it stands for."""
        return self.text.strip('"') if self.is_quoted else self.text.lower()


Tokens = Sequence[Token]


def tokenize(sql: str) -> tuple[Token, ...]:
    """Return the tokens of a statement, without needless quotes, and without the casts of literals to scalar types."""
    levels: list[list[Token]] = [[]]
    position = 0
    for kind, start, end in lexer.tokens(sql):
        if start < position:
            continue
        number = _NUMBER.match(sql, start)
        text, is_spaced = number[0] if number else sql[start:end], start > position
        position = start + len(text)
        is_literal = number or kind == "string" or text.upper() in ("NULL", "TRUE", "FALSE")
        if is_literal and (cast := _CAST.match(sql, position)):
            position = cast.end()
        if _ESCAPED_BACKSLASHES.fullmatch(text):
            text = text[1:].replace("\\\\", "\\")
        if text in (")", "]") and len(levels) > 1:
            group = tuple(levels.pop())
            levels[-1][-1] = evolve(levels[-1][-1], group=group)
            continue
        plain = _PLAIN_NAME.fullmatch(text)
        levels[-1].append(
            Token(plain[1] if plain else text, is_spaced, kind in ("word", "name"), kind == "name")
        )
        if text in ("(", "[") and len(levels) < MAX_DEPTH:
            levels.append([])
    return tuple(token for level in levels for token in level)


def render(tokens: Tokens) -> str:
    """Return tokens as text."""
    parts = [
        " " * one.is_spaced
        + one.text
        + ("" if one.group is None else render(one.group) + (")" if one.text == "(" else "]"))
        for one in tokens
    ]
    return "".join(parts).strip()


def walk(tokens: Tokens) -> Iterator[Token]:
    """Yield all tokens, including those in groups."""
    for token in tokens:
        yield token
        yield from walk(token.group or ())


def split(tokens: Tokens, separator: str = ",") -> list[list[Token]]:
    """Split at a sign or keyword outside of groups."""
    parts: list[list[Token]] = [[]]
    for token in tokens:
        if token.keyword == separator:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def clauses(tokens: Tokens) -> list[tuple[Token, list[Token]]]:
    """Return each clause's keyword with the tokens that follow it."""
    found: list[tuple[Token, list[Token]]] = []
    for index, token in enumerate(tokens):
        previous = tokens[index - 1].keyword if index else ""
        if not found or (token.keyword in _CLAUSES and previous not in (".", "FOR", "KEY", "DISTINCT", "AS")):
            found.append((token, []))
        else:
            found[-1][1].append(token)
    return found


def is_query(token: Token) -> bool:
    """Return whether a token is a subquery."""
    return bool(token.group) and next(walk(token.group or ())).keyword in ("SELECT", "WITH")


def without_qualifier(tokens: Tokens, tables: Collection[str]) -> tuple[Token, ...]:
    """Remove ``table.`` or ``schema.table.`` before the columns of some tables."""
    found: list[Token] = []
    for token in tokens:
        if token.group is not None:
            token = evolve(token, group=without_qualifier(token.group, tables))
        if len(found) > 1 and found[-1].text == "." and found[-2].is_name and found[-2].name in tables:
            has_schema = len(found) > 3 and found[-3].text == "." and found[-4].is_name
            start = -4 if has_schema else -2
            token = evolve(token, is_spaced=found[start].is_spaced)
            del found[start:]
        found.append(token)
    return tuple(found)


def table_aliases(tokens: Tokens) -> dict[str, str]:
    """Return the tables of a FROM clause, or the target of a write, by the names that qualify their columns."""
    found = {}
    for part in (one for item in split(tokens) for one in split(item, "JOIN")):
        words = [one for one in part if one.keyword not in ("INTO", "ONLY", "AS")]
        if not words or not words[0].is_name or words[0].keyword == "LATERAL":
            continue
        is_qualified = len(words) > 2 and words[1].text == "."
        schema, (table, *rest) = words[0].name, words[2:] if is_qualified else words
        if rest and rest[0].text == "(" and part[0].keyword != "INTO":  # a function
            continue
        name = f"{schema}.{table.name}" if is_qualified and schema != "public" else table.name
        joins = ("ON", "INNER", "LEFT", "RIGHT", "FULL", "CROSS", "NATURAL", "DEFAULT")
        has_alias = rest and rest[0].is_name and rest[0].keyword not in joins
        found[(rest[0] if has_alias else table).name] = name
    return found


def all_tables(tokens: Tokens) -> list[tuple[str, str]]:
    """Return each alias and table that a statement or one of its subqueries names."""
    groups = [tokens, *(one.group for one in walk(tokens) if one.group and is_query(one))]
    return [
        pair
        for group in groups
        for head, body in clauses(group)
        if head.keyword in ("FROM", "UPDATE", "INSERT", "USING")
        for pair in table_aliases(body).items()
    ]
