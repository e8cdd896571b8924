"""Compares outcomes, apart from generated values.

A timestamp is recognised by its form. Any other value is generated if it changes when the same schedule runs with other
random numbers and other values of the sequences. That also finds the columns that refer to a generated key.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from everyway.support.naming import counted, enumerated, shown, truncate

from ..shim import SECOND
from .calls import MAIL
from .contents import NULL, RowChange
from .observer import Observation

MASK = "*"
MAX_SHOWN_CELLS, MAX_VALUE_CHARACTERS = 3, 30
_TIMESTAMP = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d[\d:.+Z-]*"
Tables = dict[str, Counter[RowChange]]
"""Masked changes by table."""


class Oracle:
    """Knows which values are generated.

    Args:
        now: the virtual time at the start, by which Unix times are recognised.
        ignored: columns as ``table.column``, and tables, that are masked in any case.
    """

    def __init__(self, now: int, ignored: Collection[str] = ()) -> None:
        self._time = re.compile(rf"{_TIMESTAMP}|\b{str(now // SECOND)[:5]}\d{{5}}(\d{{3}}|\.\d+)?\b")
        self._generated = set(ignored)
        self._times: set[str] = set()

    @property
    def masked(self) -> tuple[str, ...]:
        """The columns, tables and results in which something was masked so far."""
        return tuple(sorted(self._generated | self._times))

    def learn(self, first: Observation, second: Observation) -> None:
        """Mask what differs between two variations of one schedule."""
        shapes = [Counter((one.table, one.verb) for one in run.changes) for run in (first, second)]
        self._generated.update(table for (table, _), _ in shapes[0].items() ^ shapes[1].items())
        values = [Counter(self._values(one)) for one in (first, second)]
        self._generated.update(place for (place, _), _ in values[0].items() ^ values[1].items())
        self._generated.update(
            _differences(self.tables(first), self.tables(second))
        )  # a random choice of rows

    def _values(self, outcome: Observation) -> Iterator[tuple[str, str]]:
        for change in outcome.changes:
            for name, value in change.cells if change.table not in self._generated else ():
                yield f"{change.table}.{name}", self._time.sub(MASK, value)
        for place, value in _parts_of_results(outcome):
            yield place, self._time.sub(MASK, value)

    def _mask(self, place: str, value: str) -> str:
        if place in self._generated and value != NULL:
            return MASK
        if (masked := self._time.sub(MASK, value)) != value:
            self._times.add(place)
        return masked

    def tables(self, outcome: Observation) -> Tables:
        """Return the changes of an outcome, with ``MASK`` for each generated value."""
        found: Tables = defaultdict(Counter)
        for change in outcome.changes:
            if change.table not in self._generated:
                cells = tuple((name, self._mask(f"{change.table}.{name}", one)) for name, one in change.cells)
                found[change.table][change._replace(cells=cells)] += 1
        return dict(found)

    def results(self, outcome: Observation) -> list[tuple[str, str]]:
        """Return the parts of what the actors returned, with ``MASK`` for each generated value."""
        return [(place, self._mask(place, value)) for place, value in _parts_of_results(outcome)]

    def differing_tables(self, outcome: Observation, serial: Sequence[Observation]) -> list[str]:
        """Return the tables in which an outcome differs from the serial order that is closest to it."""
        return min((_differences(self.tables(outcome), self.tables(one)) for one in serial), key=len)

    def count_surplus_rows(self, table: str, outcome: Observation, serial: Sequence[Observation]) -> int:
        """Return how many more rows a table has than after any serial order, if it has new ones."""
        most = max(_growth(self.tables(one).get(table, Counter())) for one in serial)
        changes = self.tables(outcome).get(table, Counter())
        return max(0, _growth(changes) - most) if any(one.verb == "insert" for one in changes) else 0

    def describe_table(self, table: str, outcome: Observation, serial: Sequence[Observation]) -> str:
        """Return how a table differs from the closest serial order."""
        found = self.tables(outcome).get(table, Counter())
        expected = min(
            (self.tables(one).get(table, Counter()) for one in serial),
            key=lambda one: (one == found, ((one - found) + (found - one)).total()),
        )
        if (growth := _growth(found)) != (usual := _growth(expected)):
            verb = "gains" if growth > 0 or growth == 0 < usual else "loses"
            other = "" if growth * usual >= 0 else "losing " if usual < 0 else "gaining "
            return f"{table} {verb} {counted(abs(growth), 'row')} instead of {other}{abs(usual)}"
        extra, missing = sorted(found - expected), sorted(expected - found)
        change = (extra or missing)[0]
        cells = [
            next((dict(one.cells) for one in side if one.key == change.key), {}) for side in (extra, missing)
        ]
        names = [name for name in cells[0] | cells[1] if cells[0].get(name) != cells[1].get(name)]
        parts = [
            f"{name} is {_show(cells[0].get(name))} instead of {_show(cells[1].get(name))}"
            for name in names[:MAX_SHOWN_CELLS]
        ]
        known = (f"{name} = {one}" for name, one in change.cells if name not in names and MASK not in one)
        key = truncate(change.key or next(known, ""), 50)
        row = "a new row of " * (not change.key) + table + f" ({key})" * bool(key)
        return f"in {row}, {enumerated(parts)}" if parts else f"other rows of {table} are deleted"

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
            return parts

        closest: list[str] = min(map(differences, serial), key=len)
        return "; ".join(closest)


def describe_calls(name: str, count: int, usual: int) -> str:
    """Return that something was called another number of times than in a serial order."""
    if name == MAIL:
        return f"{counted(count, 'mail is', 'mails are')} sent instead of {usual}"
    return f"{name} is called {counted(count, 'time')} instead of {usual}"


def _differences(first: Tables, second: Tables) -> list[str]:
    return sorted(table for table in first | second if first.get(table) != second.get(table))


def _growth(changes: Counter[RowChange]) -> int:
    return sum({"insert": count, "delete": -count}.get(one.verb, 0) for one, count in changes.items())


def _show(value: str | None) -> str:
    special = {None: "unchanged", NULL: "NULL", MASK: "a new value", "t": "true", "f": "false", "": "empty"}
    return special.get(value) or truncate(str(value), MAX_VALUE_CHARACTERS)


def _parts_of_results(outcome: Observation) -> Iterator[tuple[str, str]]:
    """Yield each value inside the results with its place, so that a generated id masks no status beside it."""

    def parts(place: str, value: Any) -> Iterator[tuple[str, str]]:
        if isinstance(value, (dict, list, tuple)) and value:
            for key, one in value.items() if isinstance(value, dict) else enumerate(value):
                yield from parts(f"{place}[{key!r}]", one)
        else:
            yield place, re.sub(r" at 0x[0-9a-f]+", "", shown(value))

    for name, result in sorted(outcome.results.items()):
        yield from parts(f"results[{name!r}]", result)
