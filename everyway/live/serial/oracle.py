"""Compares outcomes, apart from generated values.

A timestamp is recognised by its form. Any other value is generated if it changes when the same schedule runs with other
random numbers and other values of the sequences. That also finds the columns that refer to a generated key.

Masking whole columns suits ``--races``, which must not blame correct code. ``exact_oracle.py`` masks less.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from everyway.support.naming import counted, enumerated, shown, truncate

from ..shim import SECOND
from ..text import common_length
from .calls import MAIL
from .contents import NULL, RowChange
from .observer import Observation

MASK = "*"
MAX_SHOWN_CELLS, MAX_VALUE_CHARACTERS = 3, 30
TIMESTAMP = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d[\d:.+Z-]*"
Tables = dict[str, Counter[RowChange]]
"""Masked changes by table."""


class Oracle:
    """Knows which values are generated.

    Args:
        now: the virtual time at the start, by which Unix times are recognised.
        ignored: columns as ``table.column``, and tables, that are masked in any case.
    """

    def __init__(self, now: int, ignored: Collection[str] = ()) -> None:
        self._time = re.compile(rf"{TIMESTAMP}|\b{str(now // SECOND)[:5]}\d{{5}}(\d{{3}}|\.\d+)?\b")
        self._generated = set(ignored)
        self._partly_masked: set[str] = set()

    @property
    def masked(self) -> tuple[str, ...]:
        """The columns, tables and results in which something was masked so far."""
        return tuple(sorted(self._generated | self._partly_masked))

    def learn(self, first: Observation, second: Observation) -> None:
        """Mask what differs between two variations of one schedule."""
        shapes = [Counter((one.table, one.verb) for one in run.changes) for run in (first, second)]
        self._generated.update(table for (table, _), _ in shapes[0].items() ^ shapes[1].items())
        self._learn_values(first, second)
        self._generated.update(
            _differences(self.tables(first), self.tables(second))
        )  # a random choice of rows

    def _learn_values(self, first: Observation, second: Observation) -> None:
        values = [Counter(self._values(outcome)) for outcome in (first, second)]
        self._generated.update(place for (place, _), _ in values[0].items() ^ values[1].items())

    def _values(self, outcome: Observation) -> Iterator[tuple[str, str]]:
        for change in outcome.changes:
            for name, value in change.cells if change.table not in self._generated else ():
                yield f"{change.table}.{name}", self._time.sub(MASK, value)
        for place, value in parts_of_results(outcome):
            yield place, self._time.sub(MASK, value)

    def _mask_cell(self, change: RowChange, name: str, value: str) -> str:
        return self._mask(f"{change.table}.{name}", value)

    def _mask(self, place: str, value: str) -> str:
        if place in self._generated and value != NULL:
            return MASK
        if (masked := self._time.sub(MASK, value)) != value:
            self._partly_masked.add(place)
        return masked

    def tables(self, outcome: Observation) -> Tables:
        """Return the changes of an outcome, with ``MASK`` for each generated value."""
        found: Tables = defaultdict(Counter)
        for change in outcome.changes:
            if change.table not in self._generated:
                cells = tuple((name, self._mask_cell(change, name, one)) for name, one in change.cells)
                found[change.table][change._replace(cells=cells)] += 1
        return dict(found)

    def results(self, outcome: Observation) -> list[tuple[str, str]]:
        """Return the parts of what the actors returned, with ``MASK`` for each generated value."""
        return [(place, self._mask(place, value)) for place, value in parts_of_results(outcome)]

    def differing_tables(self, outcome: Observation, serial: Sequence[Observation]) -> list[str]:
        """Return the tables in which an outcome differs from the serial order that is closest to it."""
        return min((_differences(self.tables(outcome), self.tables(one)) for one in serial), key=len)

    def count_surplus_rows(self, table: str, outcome: Observation, serial: Sequence[Observation]) -> int:
        """Return how many more rows a table has than after any serial order, if it has new ones."""
        most = max(_growth(self.tables(one).get(table, Counter())) for one in serial)
        changes = self.tables(outcome).get(table, Counter())
        return max(0, _growth(changes) - most) if any(one.verb == "insert" for one in changes) else 0

    def _compare_table(
        self, table: str, outcome: Observation, serial: Sequence[Observation]
    ) -> tuple[int, int, list[RowChange], list[RowChange]]:
        """Return a table's growth, that in the closest serial order, and the extra and the missing changes.

        If the growth differs, it accounts for the inserted and deleted rows, and only updates are returned.
        """
        found = self.tables(outcome).get(table, Counter())
        expected = min(
            (self.tables(one).get(table, Counter()) for one in serial),
            key=lambda one: (one == found, ((one - found) + (found - one)).total()),
        )
        growth, usual = _growth(found), _growth(expected)
        extra, missing = (
            sorted(one for one in side.elements() if growth == usual or one.verb == "update")
            for side in (found - expected, expected - found)
        )
        return growth, usual, extra, missing

    def name_damage(self, table: str, outcome: Observation, serial: Sequence[Observation]) -> set[str]:
        """Return a name, without any value, for each way in which a table differs from the closest serial order."""
        growth, usual, *sides = self._compare_table(table, outcome, serial)
        extra, missing = (Counter((one.key, *cell) for one in side for cell in one.cells) for side in sides)
        names = {f"wrong {table}.{name}" for (_, name, _), _ in extra.items() ^ missing.items()}
        if growth != usual:
            names.add(f"{'more' if growth > usual else 'fewer'} rows in {table}")
        return names or {f"other rows in {table}"}

    def describe_table(self, table: str, outcome: Observation, serial: Sequence[Observation]) -> str:
        """Return how a table differs from the closest serial order."""
        growth, usual, extra, missing = self._compare_table(table, outcome, serial)
        parts = [_describe_row(extra, missing)] if extra or missing else []
        if growth != usual:
            verb = "gains" if growth > 0 or growth == 0 < usual else "loses"
            other = "" if growth * usual >= 0 else "losing " if usual < 0 else "gaining "
            parts.append(f"{table} {verb} {counted(abs(growth), 'row')} instead of {other}{abs(usual)}")
        return "; ".join(parts)

    def describe_anomaly(self, outcome: Observation, serial: Sequence[Observation]) -> str:
        """Return how an outcome differs from the closest serial order; "" if it does not."""

        def differences(other: Observation) -> list[str]:
            parts = [
                self.describe_table(one, outcome, [other]) for one in self.differing_tables(outcome, [other])
            ]
            calls, usual = outcome.total_calls, other.total_calls
            parts += [
                describe_calls(name, calls[name], usual[name])
                for name in sorted(calls | usual)
                if calls[name] != usual[name]
            ]
            if self.results(outcome) != self.results(other):
                parts.append(f"the actors return {shown(outcome.results)} instead of {shown(other.results)}")
            return parts or self._describe_expiries(outcome, other)

        closest: list[str] = min(map(differences, serial), key=len)
        return "; ".join(closest)

    def _describe_expiries(self, outcome: Observation, serial: Observation) -> list[str]:
        """Return how the expiries of keys differ between two outcomes that are otherwise equal."""
        return []


def describe_calls(name: str, count: int, usual: int) -> str:
    """Return that something was called another number of times than in a serial order."""
    if name == MAIL:
        return f"{counted(count, 'mail is', 'mails are')} sent instead of {usual}"
    return f"{name} is called {counted(count, 'time')} instead of {usual}"


def _describe_row(extra: Sequence[RowChange], missing: Sequence[RowChange]) -> str:
    """Return how the first of the differing rows of a table differs."""
    change = min(extra or missing, key=lambda one: not one.cells)
    found, expected = (
        dict(change.before) | next((dict(one.cells) for one in side if one.key == change.key), {})
        for side in (extra, missing)
    )
    names = [name for name in found | expected if found.get(name) != expected.get(name)]
    parts = [f"{name} is {_contrast(found.get(name), expected.get(name))}" for name in names]
    known = (
        f"{name} = {one}"
        for name, one in change.cells
        if name not in names and MASK not in one and one not in (NULL, "")
    )
    key = truncate(change.key or next(known, ""), 50)
    row = "a row of " * (not change.key) + change.table + f" ({key})" * bool(key)
    return (
        f"in {row}, {enumerated(parts[:MAX_SHOWN_CELLS])}"
        if parts
        else f"other rows of {change.table} are deleted"
    )


def _differences(first: Tables, second: Tables) -> list[str]:
    return sorted(table for table in first | second if first.get(table) != second.get(table))


def _growth(changes: Counter[RowChange]) -> int:
    return sum({"insert": count, "delete": -count}.get(one.verb, 0) for one, count in changes.items())


def _contrast(found: str | None, expected: str | None) -> str:
    """Return "x instead of y". Long values that begin alike are shown from shortly before their difference."""
    if found and expected and _show(found) == _show(expected):
        start = max(0, common_length(found, expected) - MAX_VALUE_CHARACTERS // 2)
        found, expected = f"…{found[start:]}", f"…{expected[start:]}"
    return f"{_show(found)} instead of {_show(expected)}"


def _show(value: str | None) -> str:
    special = {None: "unchanged", NULL: "NULL", MASK: "a new value", "t": "true", "f": "false", "": "empty"}
    return special.get(value) or truncate(str(value), MAX_VALUE_CHARACTERS)


def parts_of_results(outcome: Observation) -> Iterator[tuple[str, str]]:
    """Yield each value inside the results with its place, so that a generated id masks no status beside it."""

    def parts(place: str, value: Any) -> Iterator[tuple[str, str]]:
        if isinstance(value, (dict, list, tuple)) and value:
            for key, one in value.items() if isinstance(value, dict) else enumerate(value):
                yield from parts(f"{place}[{key!r}]", one)
        else:
            yield place, re.sub(r" at 0x[0-9a-f]+", "", shown(value))

    for name, result in sorted(outcome.results.items()):
        yield from parts(f"results[{name!r}]", result)
