"""Finds statements that could deadlock because each locks several rows, perhaps in another order than the other.

A statement is one step, so the search cannot run two of them at once. But it does show which ones overlap: each waits
for the other's rows in some schedule. Such a pair is named, unless its text shows that the orders agree.

Statements that lock rows inside a function or a ``WITH`` clause are named only if they differ just in the order of
their values.
"""

import itertools
import re
from collections import Counter
from collections.abc import Collection

from attrs import field, frozen

from ..text import excerpt
from . import sql

MAX_COMPARED_STATEMENTS, MAX_SHOWN_CHARACTERS = 200, 100
_ORDER = re.compile(r"(?i)\bORDER BY (.*?)(?= LIMIT | OFFSET | FOR | ON CONFLICT | RETURNING |\)|$)")
_NOISE_IN_ORDER = re.compile(r'(?i)"?\w+"?\.|"| ASC\b')
_WORD = re.compile(r"[\w.:+-]+")


@frozen
class LockingStatement:
    """A statement of an actor whose transaction locks rows."""

    actor: str
    text: str
    """With its values."""
    tables: frozenset[str]
    is_counted: bool = field(eq=False)
    """Whether its answer shows several rows. Otherwise a function or a WITH clause may have locked any number."""


def describe_deadlock_risk(statements: Collection[LockingStatement]) -> str:
    """Return a warning about some ``statements`` that have both waited and locked several rows, or ""."""
    ordered = sorted(statements, key=lambda statement: (statement.actor, statement.text))
    for first, second in itertools.combinations(ordered[:MAX_COMPARED_STATEMENTS], 2):
        if first.actor == second.actor or not first.tables & second.tables:
            continue
        if _may_differ_in_order(first, second):
            pair = first.text, second.text
            texts = [excerpt(text, pair, MAX_SHOWN_CHARACTERS) for text in pair]
            return (
                f"{first.actor} and {second.actor} each lock several rows in one statement, and wait for each other's "
                f"rows: '{texts[0]}' and '{texts[1]}'. If they lock two rows in different orders, a real server can "
                f"deadlock inside the statements, which is not explored. Sort the values, or first lock the rows with "
                f"the same ORDER BY ... FOR UPDATE in both"
            )
    return ""


def _may_differ_in_order(first: LockingStatement, second: LockingStatement) -> bool:
    texts, are_counted = (first.text, second.text), first.is_counted and second.is_counted
    orders = [
        [_NOISE_IN_ORDER.sub("", order).lower() for order in _ORDER.findall(sql.mask(text))] for text in texts
    ]
    if any(orders):
        return are_counted and orders[0] != orders[1]
    if set(_WORD.findall(sql.mask(first.text))) != set(_WORD.findall(sql.mask(second.text))):
        return are_counted  # they may have different plans
    # They differ in their values only.
    left, right = map(_WORD.findall, texts)
    changed = [(before, after) for before, after in zip(left, right, strict=False) if before != after]
    return _has_inversion(left, right) or _has_inversion(
        [before for before, _ in changed], [after for _, after in changed]
    )


def _has_inversion(first: list[str], second: list[str]) -> bool:
    """Return whether two lists have values in opposite orders. A value that identifies a row occurs once in each."""
    left, right = (
        [word for word, count in Counter(words).items() if count == 1] for words in (first, second)
    )
    common = set(left) & set(right)
    return [word for word in left if word in common] != [word for word in right if word in common]
