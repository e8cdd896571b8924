"""Compares SQL literals, and evaluates simple conditions in three-valued logic, in which None means unknown."""

import json
import operator
import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime, time
from decimal import Decimal
from functools import lru_cache
from typing import Any

from attrs import frozen

Row = Mapping[str, str]
"""Values by column, as SQL text."""
_NUMBER = re.compile(r"-?\d+(\.\d+)?([eE][+-]\d{1,3})?")
_UUID = re.compile(r"(?i)'[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}'")
_LITERAL = re.compile(rf"(?i)'([^']|'')*'|{_NUMBER.pattern}|true|false|null")
_ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def is_literal(text: str) -> bool:
    """Return whether SQL text is a constant, as opposed to an expression such as ``stock - 1``."""
    return _LITERAL.fullmatch(text) is not None


def is_number(text: str) -> bool:
    """Return whether SQL text is a number, with or without quotes."""
    return _NUMBER.fullmatch(text.strip("'")) is not None


def _parse(literal: str) -> Any:
    """Return a value that is the same for the notations of the drivers and that of the server."""
    text = literal[1:-1] if literal.startswith("'") else literal.lower()
    if _UUID.fullmatch(literal):
        return text.replace("-", "").lower()
    if _NUMBER.fullmatch(text):
        return Decimal(text)
    with suppress(ValueError):
        if re.match(r"\d{4}-\d\d-\d\d", text):
            moment = datetime.fromisoformat(text)
            return moment if moment.tzinfo else moment.replace(tzinfo=UTC)
        if clock := re.fullmatch(r"(\d\d?)(:\d\d[\d:.]*)", text):  # also an interval of less than a day
            return time.fromisoformat(clock[1].zfill(2) + clock[2])
        if text.startswith(("{", "[")):
            return json.loads(text)
    return {"t": "true", "f": "false"}.get(text, text)


@lru_cache(maxsize=4096)
def equal(first: str | None, second: str | None) -> bool | None:
    """Return whether two values are the same. That is unknown for expressions, and for values that were cut off."""
    if first is None or second is None or not (is_literal(first) and is_literal(second)):
        return None
    if any(one.endswith(("…'", " bytes>'")) for one in (first, second)):
        return None
    a, b = _parse(first), _parse(second)
    if type(a) is not type(b) and "null" not in (a, b) and first != second:
        return None  # such as a date in two notations
    return bool(a == b)


def all_of(answers: Iterable[bool | None]) -> bool | None:
    """Return the conjunction."""
    found = set(answers)
    return False if False in found else None if None in found else True


@frozen
class Condition:
    """One conjunct of a WHERE clause. Without a ``column`` it is one that is not understood."""

    column: str = ""
    operator: str = ""
    """``=``, ``<>``, ``<``, ``<=``, ``>`` or ``>=``. ``IN`` and ``IS`` count as ``=``."""
    values: tuple[str, ...] = ()

    def holds_for(self, row: Row) -> bool | None:
        """Return whether a row satisfies it."""
        if (value := row.get(self.column)) is None or not is_literal(value):
            return None
        if self.operator in _ORDERS:
            a, b = _parse(value), _parse(self.values[0])
            is_ordered = type(a) is type(b) and isinstance(a, (Decimal, datetime, time))
            return bool(_ORDERS[self.operator](a, b)) if is_ordered else None
        answers = {equal(value, one) for one in self.values}
        is_among = True if True in answers else None if None in answers else False
        return is_among if is_among is None or self.operator == "=" else not is_among


def satisfies(row: Row, conditions: Iterable[Condition]) -> bool | None:
    """Return whether a row satisfies all conditions."""
    return all_of(one.holds_for(row) for one in conditions)


def fixed_values(conditions: Iterable[Condition]) -> dict[str, str]:
    """Return the columns for which conditions allow one value only."""
    return {one.column: one.values[0] for one in conditions if one.operator == "=" and len(one.values) == 1}


def format_row(row: Row) -> str:
    """Return values as ``id = 1, stock = 5``."""
    return ", ".join(f"{column} = {value}" for column, value in row.items())
