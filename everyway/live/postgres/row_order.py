"""Finds statements that could deadlock because each locks several rows, perhaps in another order than the other.

A statement is one step, so the search cannot run two of them at once. But it does show which ones overlap: each waits
for the other's rows in some schedule. Such a pair is named, unless its text shows that the orders agree.
"""

from __future__ import annotations

import itertools
import re
from collections import Counter
from collections.abc import Collection
from typing import NamedTuple

from everyway.support.naming import truncate

from . import sql

MAX_COMPARED_STATEMENTS, MAX_SHOWN_CHARACTERS = 200, 100
_ORDER = re.compile(r"(?i)\bORDER BY (.*?)(?= LIMIT | OFFSET | FOR | ON CONFLICT | RETURNING |\)|$)")
_NOISE_IN_ORDER = re.compile(r'(?i)"?\w+"?\.|"| ASC\b')
_WORD = re.compile(r"[\w.:+-]+")


class LockingStatement(NamedTuple):
    """A statement of an actor whose transaction locks rows."""

    actor: str
    text: str
    """With its values."""
    tables: frozenset[str]


def describe_deadlock_risk(statements: Collection[LockingStatement]) -> str:
    """Return a warning about some ``statements`` that have both waited and locked several rows, or ""."""
    ordered = sorted(statements, key=lambda statement: (statement.actor, statement.text))
    for first, second in itertools.combinations(ordered[:MAX_COMPARED_STATEMENTS], 2):
        if first.actor == second.actor or not first.tables & second.tables:
            continue
        if not _have_same_order(first.text, second.text):
            texts = [truncate(statement.text, MAX_SHOWN_CHARACTERS) for statement in (first, second)]
            return (
                f"{first.actor} and {second.actor} each lock several rows in one statement, and wait for each other's "
                f"rows: '{texts[0]}' and '{texts[1]}'. If they lock two rows in different orders, a real server can "
                f"deadlock inside the statements, which is not explored. Sort the values, or first lock the rows with "
                f"the same ORDER BY ... FOR UPDATE in both"
            )
    return ""


def _have_same_order(first: str, second: str) -> bool:
    orders = [
        [_NOISE_IN_ORDER.sub("", order).lower() for order in _ORDER.findall(sql.mask(text))]
        for text in (first, second)
    ]
    if any(orders):
        return orders[0] == orders[1]
    if set(_WORD.findall(sql.mask(first))) != set(_WORD.findall(sql.mask(second))):
        return False  # they may have different plans
    # They differ in their values only. A value that identifies a row occurs once in each.
    values = [
        [word for word, count in Counter(_WORD.findall(text)).items() if count == 1]
        for text in (first, second)
    ]
    common = set(values[0]) & set(values[1])
    return [word for word in values[0] if word in common] == [word for word in values[1] if word in common]
