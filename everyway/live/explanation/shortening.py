"""Shortens statements and answers to the columns that matter. Conditions are never shortened."""

from collections.abc import Collection, Sequence
from itertools import pairwise

from attrs import evolve

from everyway.support.naming import counted

from ..events import QueryResult
from .operations import brief
from .statements import column_of, merge_target
from .syntax import (
    Token,
    Tokens,
    all_tables,
    clauses,
    is_query,
    render,
    split,
    tokenize,
    walk,
    without_qualifier,
)

MAX_COLUMNS = 4
"""Longer lists are shortened to about this length."""
MAX_ROWS = 3
_ELLIPSIS = [Token("…", is_spaced=True)]


def shorten_statement(sql: str, important: Collection[str], others: Collection[str] = ()) -> str:
    """Return a statement without needless quotes and qualifiers, and with ``…`` in long lists of columns.

    Args:
        sql: the statement with its values.
        important: the columns that must remain.
        others: the values from which its long values must be told apart.

    >>> shorten_statement('SELECT "t"."a", "t"."b", "t"."c", "t"."d", "t"."e" FROM "t" WHERE "t"."a" = 1', ["d"])
    'SELECT d, … FROM t WHERE a = 1'
    >>> shorten_statement("SELECT shop.t.a FROM shop.t WHERE shop.t.b = 1", [])
    'SELECT a FROM shop.t WHERE b = 1'
    """
    tokens = tokenize(sql)
    if merge_target(tokens):  # its conditions stand between its lists
        return render(tokens)
    return render(_shorten(_without_needless_qualifier(tokens), important, others))


def _without_needless_qualifier(tokens: Tokens) -> Tokens:
    """Remove the qualifier of the only table, unless a column has another one, such as that of a subquery."""
    if len(tables := all_tables(tokens)) != 1:
        return tokens
    [(alias, table)] = tables
    bare = without_qualifier(tokens, [alias])
    qualifiers = {name.name for name, sign in pairwise(walk(bare)) if name.is_name and sign.text == "."}
    schemas = {"public", "pg_catalog", table.partition(".")[0]}
    return bare if qualifiers <= schemas else tokens


def _shorten(tokens: Tokens, important: Collection[str], others: Collection[str]) -> list[Token]:
    found: list[Token] = []
    inserted: list[int] | None = None
    nested = [
        evolve(one, group=tuple(_shorten(one.group or (), important, others))) if is_query(one) else one
        for one in tokens
    ]
    parts = clauses(nested)
    has_values = any(head.keyword == "VALUES" for head, _ in parts)
    for head, body in parts:
        if head.keyword in ("SELECT", "RETURNING", "SET"):
            items = [_without_alias(one) for one in split(body)]
            names = [_name_of(one) for one in items]
            body = _join(items, _kept(names, important), others)
        elif head.keyword == "INSERT" and has_values and body and body[-1].group:
            items = split(body[-1].group)
            inserted = _kept([column_of(one) for one in items], important, fill=MAX_COLUMNS - 1)
            body = [*body[:-1], evolve(body[-1], group=tuple(_join(items, inserted, others)))]
        elif head.keyword == "VALUES":
            rows = [[_shorten_row(token, inserted, others) for token in row] for row in split(body)]
            body = _join(rows, range(min(MAX_ROWS, len(rows))), others)
        found += [head, *body]
    return found


def _shorten_row(token: Token, kept: Sequence[int] | None, others: Collection[str]) -> Token:
    if not token.group or kept is None or len(values := split(token.group)) <= max(kept, default=0):
        return token
    return evolve(token, group=tuple(_join(values, kept, others)))


def _without_alias(item: list[Token]) -> list[Token]:
    """Remove an alias that only repeats the column, as in ``name AS doctors_name``."""
    is_repeated = len(item) > 2 and item[-2].keyword == "AS" and item[-3].is_name
    return item[:-2] if is_repeated and item[-1].name.endswith(item[-3].name) else item


def _name_of(item: Tokens) -> str:
    """Return the column of an assignment or of a plain item of a select list; "" for an expression."""
    if len(item) > 2 and item[1].text == "=":
        return item[0].name
    if item and item[0].keyword == "DISTINCT":
        return ""
    return column_of(item[2:] if len(item) > 2 and item[1].text == "." else item)


def _kept(names: Sequence[str], important: Collection[str], fill: int = 1) -> list[int]:
    """Return the positions of the columns that remain: expressions, the important ones, and at least ``fill``."""
    if len(names) <= MAX_COLUMNS:
        return list(range(len(names)))
    kept = [index for index, name in enumerate(names) if not name or name in important]
    others = [index for index in range(len(names)) if index not in kept]
    return sorted(kept + others[: max(0, fill - len(kept))])


def _join(items: Sequence[Tokens], kept: Sequence[int], others: Collection[str]) -> list[Token]:
    shown = [
        [evolve(one, text=brief(one.text, others)) for one in items[index]] for index in kept if items[index]
    ]
    shown += [_ELLIPSIS] * (len(kept) < len(items))
    found = [token for item in shown for token in (Token(","), *item)][1:]
    return [evolve(found[0], is_spaced=items[0][0].is_spaced), *found[1:]] if found and items[0] else found


def shorten_rows(
    result: QueryResult, names: Sequence[str], important: Collection[str], others: Collection[str]
) -> str:
    """Return the rows of an answer; of wide ones only the important columns, by their ``names``."""
    kept = _kept(names, important)

    def format_row(row: Sequence[str]) -> str:
        if len(row) == 1 or len(row) != len(names):
            return f"({', '.join(brief(value, others) for value in row)})"
        values = [f"{names[index]} = {brief(row[index], others)}" for index in kept]
        return f"({', '.join(values + ['…'] * (len(kept) < len(row)))})"

    shown = [format_row(row) for row in result.rows[:MAX_ROWS]]
    return ", ".join(shown + [f"… ({counted(result.count, 'row')})"] * (result.count > len(shown)))
