"""Finds the tables, columns, conditions and values of a SELECT, INSERT, UPDATE, DELETE or MERGE."""

import re
from collections.abc import Iterator
from itertools import pairwise

from attrs import evolve, field, frozen

from .conditions import Condition, is_literal
from .syntax import (
    Token,
    Tokens,
    all_tables,
    clauses,
    is_query,
    render,
    split,
    table_aliases,
    tokenize,
    walk,
    without_qualifier,
)

_COMPARISON = re.compile(r"(?i)(<>|!=|<=|>=|<|>|=|IS NOT\b|IS\b) ?(.+)")
_OPERATORS = {"!=": "<>", "IS NOT": "<>", "IS": "="}
_WRITES = ("INSERT", "UPDATE", "DELETE", "MERGE")


@frozen
class TableUse:
    """What a statement does to one table."""

    verb: str
    table: str
    conditions: tuple[Condition, ...] = ()
    tested: frozenset[str] = frozenset()
    """The names that occur in its conditions."""
    selected: frozenset[str] = frozenset()
    """The names that occur in what it returns; ``*`` for all."""
    outputs: tuple[str, ...] | None = ()
    """For each value of a row of the answer its column, or ""; None if the server's names are the columns."""
    values: tuple[dict[str, str], ...] = field(default=())
    """The assignments of an UPDATE, or each row of an INSERT."""
    locks: bool = False
    """Whether a SELECT locks its rows."""


def table_uses(sql: str) -> list[TableUse]:
    """Return what a statement does to each table that it names. The list is empty for other kinds of statements."""
    return list(_uses(tokenize(sql)))


def _uses(tokens: Tokens) -> Iterator[TableUse]:
    found = clauses(tokens)
    parts = {head.keyword: body for head, body in reversed(found)}
    verb = next((head.keyword for head, _ in found if head.keyword != "WITH"), "")
    if target := merge_target(tokens):
        yield from _opaque_uses(tokens, "MERGE", parts | {"MERGE": target})
        return
    if verb not in ("SELECT", "INSERT", "UPDATE", "DELETE"):
        return
    if not parts.keys().isdisjoint(("WITH", "UNION", "INTERSECT", "EXCEPT")):
        yield from _opaque_uses(tokens, verb, parts)
        return
    aliases = table_aliases(parts.get(verb if verb in ("INSERT", "UPDATE") else "FROM", ()))
    is_join = len(aliases) > 1 or "USING" in parts or (verb == "UPDATE" and "FROM" in parts)
    for alias, table in aliases.items():
        own = {name: without_qualifier(body, [alias]) for name, body in parts.items()}
        where = own.get("WHERE", ()) if verb != "INSERT" else ()
        listed = own.get("SELECT" if verb == "SELECT" else "RETURNING", ())
        has_star = any(render(item) == "*" for item in split(listed))
        yield TableUse(
            "UPSERT" if verb == "INSERT" and "SET" in parts else verb,
            table,
            (*_conditions(where), *[Condition()] * is_join),
            _names(where),
            _names(listed) | ({"*"} if has_star else set()),
            (() if is_join else None) if has_star else tuple(map(column_of, split(listed))),
            tuple(_inserted(own)) if verb == "INSERT" else (dict(_assigned(own.get("SET", ()))),),
            "FOR" in parts,
        )
    for query in _subqueries(tokens):  # the answer is not theirs
        yield from (evolve(one, outputs=()) for one in _uses(query))


def merge_target(tokens: Tokens) -> list[Token]:
    """Return the ``INTO table`` of a MERGE; empty for another statement. ``merge`` alone may be a column."""
    for index, (first, second) in enumerate(pairwise(tokens)):
        if (first.keyword, second.keyword) == ("MERGE", "INTO") and tokens[0].keyword in ("MERGE", "WITH"):
            return split(tokens[index + 1 :], "USING")[0]
    return []


def _opaque_uses(tokens: Tokens, verb: str, parts: dict[str, list[Token]]) -> Iterator[TableUse]:
    """Yield the tables of a compound statement, with unknown rows and values."""
    named_queries = [token for token in parts.get("WITH", ()) if token.keyword != "RECURSIVE"]
    defined = {item[0].name for item in split(named_queries) if item}
    written = table_aliases(parts.get("FROM" if verb == "DELETE" else verb, ())) if verb != "SELECT" else {}
    names = _names(tokens)
    tables = [*written.values(), *(table for _, table in all_tables(tokens))]
    for table in dict.fromkeys(table for table in tables if table not in defined):
        yield TableUse(verb if table in written.values() else "SELECT", table, (Condition(),), names, names)
    for query in named_queries:
        if query.group and query.group[0].keyword in _WRITES:
            for use in _uses(query.group):
                if use.verb != "SELECT":
                    yield TableUse(use.verb, use.table, (Condition(),), names, names)


def _subqueries(tokens: Tokens) -> Iterator[Tokens]:
    for token in tokens:
        if token.group:
            yield from [token.group] if is_query(token) else _subqueries(token.group)


def _names(tokens: Tokens) -> frozenset[str]:
    return frozenset(one.name for one in walk(tokens) if one.is_name)


def column_of(item: Tokens) -> str:
    """Return the column that an item of a select list returns unchanged, or ""."""
    words = [one for one in split(item, "AS")[0] if one.keyword != "DISTINCT"]
    return words[0].name if len(words) == 1 and words[0].is_name and not is_literal(words[0].text) else ""


def _conditions(tokens: Tokens) -> Iterator[Condition]:
    if any(one.keyword in ("OR", "BETWEEN", "CASE") for one in tokens):
        yield Condition()
        return
    for first, *rest in filter(None, split(tokens, "AND")):
        if first.group and not rest and not is_query(first):
            yield from _conditions(first.group)
        elif first.keyword == "NOT" and len(rest) == 1 and rest[0].is_name:
            yield Condition(rest[0].name, "=", ("false",))
        else:
            yield _comparison(first.name, rest) if first.is_name else Condition()


def _comparison(column: str, rest: Tokens) -> Condition:
    if not rest:
        return Condition(column, "=", ("true",))
    if len(rest) == 2 and rest[0].keyword == "IN" and rest[1].group:
        operator, values = "=", tuple(map(render, split(rest[1].group)))
    elif match := _COMPARISON.fullmatch(render(rest)):
        operator, values = _OPERATORS.get(match[1].upper(), match[1]), (match[2],)
    else:
        return Condition()
    return Condition(column, operator, values) if all(map(is_literal, values)) else Condition()


def _assigned(tokens: Tokens) -> Iterator[tuple[str, str]]:
    for item in split(tokens):
        if len(item) > 2 and item[0].is_name and item[1].text == "=":
            yield item[0].name, render(item[2:])


def _inserted(parts: dict[str, tuple[Token, ...]]) -> Iterator[dict[str, str]]:
    columns = next((one.group for one in parts["INSERT"] if one.group), ())
    for row in split(parts.get("VALUES", ())):
        values = split(row[0].group) if row and row[0].group else []
        yield {column_of(name): render(value) for name, value in zip(split(columns), values, strict=False)}
