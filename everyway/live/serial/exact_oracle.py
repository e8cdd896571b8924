"""The oracle of ``verify_serializable``, which masks only the parts of a value that change with the clock or the seed.

A value is divided into its JSON leaves, and the leaves at one path of a column form a place. Each place gets the
weakest mask under which two variations of a schedule agree.
"""

import json
import math
import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from enum import IntEnum
from typing import Any

from ..explanation.operations import REDIS
from ..shim import SECOND
from .contents import NULL, TTL, RowChange
from .expiries import pair_expiries, tolerance
from .observer import Observation
from .oracle import MASK, TIMESTAMP, Oracle, parts_of_results

MINUTE_SECONDS, HOUR_SECONDS, DAY_SECONDS = 60, 3600, 86_400
ROUNDING_SECONDS = 470
"""Hours are counted from this long before each full one, where the usual durations do not end."""
ROUNDING_SECONDS_OF_MINUTES = 23
LONG_RUN_SECONDS = 60
"""If an actor sleeps this long, a timestamp may depend on the order of the actors in its minutes or hours too."""
_TOKEN = re.compile(r"(?=[\w-]*[\dA-Z])[\w-]{16,}|(?<![0-9a-z])(?=[a-f]*\d)[0-9a-f]{6,}(?![0-9a-z])")
_NUMBER = re.compile(r"\d+(\.\d+)?")
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t"}


class _Mask(IntEnum):
    """What is hidden of a leaf. Each includes the ones before it."""

    NOTHING = 0
    MINUTES = 1
    """A timestamp keeps its rough distance from the start, so that a lost extension of a lease still shows."""
    TIMESTAMPS = 2
    TOKENS = 3
    NUMBERS = 4
    EVERYTHING = 5


class ExactOracle(Oracle):
    """See ``Oracle``. The second outcome that ``learn`` gets must come from a schedule that started a little later."""

    def __init__(self, now: int, ignored: Collection[str] = ()) -> None:
        super().__init__(now, ignored)
        self._start = now // SECOND
        self._time = re.compile(rf"{TIMESTAMP}|\b{str(self._start)[:2]}\d{{8}}(\d{{3}}){{0,3}}(\.\d+)?\b")
        self._masks: defaultdict[str, _Mask] = defaultdict(lambda: _Mask.NOTHING)
        self._longest_seconds = 0.0
        self._random_expiries: set[str] = set()
        """The shapes of the keys of which it only counts whether they expire."""
        self._ignored = frozenset(ignored)
        self._serial_results: list[dict[str, str]] = []
        self._compares_minutes = False

    def judge(self, outcome: Observation, serial: Sequence[Observation], *, is_random: bool) -> str:
        """Return how an outcome differs from every serial order, or "". ``is_random``: a random choice was made."""
        # Only waiting and jitter can move a timestamp by more than the ticks of the audit.
        self._compares_minutes = max(self._longest_seconds, outcome.seconds) < 1 and not is_random
        return self.describe_anomaly(outcome, serial) or self._describe_disagreement(outcome)

    def _describe_disagreement(self, outcome: Observation) -> str:
        """Return which generated results differ, although they are equal in every serial order."""
        first_of_group: dict[tuple[str, ...], tuple[str, str]] = {}
        for place, value in parts_of_results(outcome):
            usual = tuple(results.get(place, "") for results in self._serial_results)
            if place in self._ignored or not all(usual) or self._time.search(value):
                continue
            other_place, other_value = first_of_group.setdefault(usual, (place, value))
            if other_value != value:
                return f"{other_place} and {place} differ instead of being equal"
        return ""

    def learn(self, first: Observation, second: Observation) -> None:
        """See ``Oracle``."""
        super().learn(first, second)
        self._serial_results += [dict(parts_of_results(outcome)) for outcome in (first, second)]
        for pair in pair_expiries(first, second, self._mask_key):
            if pair.distance > tolerance(first, second):
                self._random_expiries.add(_shape(pair.key))
        if self._random_expiries or (first.seconds and first.expiries):
            self._partly_masked.add(TTL)

    def _describe_expiries(self, outcome: Observation, serial: Observation) -> list[str]:
        if self._generated & {REDIS, TTL}:
            return []
        differences = []
        for pair in pair_expiries(outcome, serial, self._mask_key):
            is_random = _shape(pair.key) in self._random_expiries and math.isfinite(pair.distance)
            if not is_random and pair.distance > tolerance(outcome, serial):
                differences.append(str(pair))
            elif pair.distance >= 1:  # less comes from the ticking clock of the audit
                self._partly_masked.add(TTL)
        return differences

    def _mask_key(self, key: str) -> str:
        column = f"{REDIS}.key"
        place = f"{column} {_shape(key.partition(' field ')[0])}"
        return MASK if column in self._generated else self._mask_leaf(place, key)

    def _learn_values(self, first: Observation, second: Observation) -> None:
        self._longest_seconds = max(self._longest_seconds, first.seconds)
        leaves = [self._leaves(outcome) for outcome in (first, second)]
        for place in leaves[0].keys() | leaves[1].keys():
            while self._masks[place] < _Mask.EVERYTHING:
                before, after = (
                    Counter(self._mask_leaf(place, text) for text in run[place]) for run in leaves
                )
                if before == after:
                    break
                self._masks[place] = _Mask(self._masks[place] + 1)
        super()._learn_values(first, second)  # such as a list of random length

    def _values(self, outcome: Observation) -> Iterator[tuple[str, str]]:
        for column, place, value in self._places(outcome):
            yield column, _rewrite(place, value, self._mask_leaf)

    def _places(self, outcome: Observation) -> Iterator[tuple[str, str, str]]:
        for change in outcome.changes:
            for name, value in change.cells if change.table not in self._generated else ():
                yield f"{change.table}.{name}", _place_of(change, name), value
        for place, value in parts_of_results(outcome):
            yield place, place, value

    def _leaves(self, outcome: Observation) -> defaultdict[str, list[str]]:
        found: defaultdict[str, list[str]] = defaultdict(list)

        def collect(place: str, text: str) -> str:
            found[place].append(text)
            return text

        for _, place, value in self._places(outcome):
            _rewrite(place, value, collect)
        return found

    def _mask_cell(self, change: RowChange, name: str, value: str) -> str:
        return self._mask_place(f"{change.table}.{name}", _place_of(change, name), value)

    def _mask(self, place: str, value: str) -> str:
        return self._mask_place(place, place, value)

    def _mask_place(self, column: str, place: str, value: str) -> str:
        if column in self._generated and value != NULL:
            return MASK
        masked = _rewrite(place, value, self._mask_leaf)
        if masked != _rewrite(place, value, lambda _, text: text):
            self._partly_masked.add(column)
        return masked

    def _mask_leaf(self, place: str, text: str) -> str:
        mask = self._masks[place]
        if mask is _Mask.EVERYTHING:
            return text if text == NULL else MASK
        text = self._time.sub(lambda found: self._mask_time(found[0], mask), text)
        if mask >= _Mask.TOKENS:
            text = _TOKEN.sub(MASK, text)
        return _NUMBER.sub(MASK, text) if mask >= _Mask.NUMBERS else text

    def _mask_time(self, text: str, mask: _Mask) -> str:
        is_long = self._longest_seconds >= LONG_RUN_SECONDS
        if mask is _Mask.NOTHING and not is_long:
            return text
        if (seconds := _parse_time(text)) is None:
            return MASK
        offset = seconds - self._start
        if mask is _Mask.NOTHING:  # a later start does not show in a timestamp without seconds
            return MASK if -DAY_SECONDS < offset < self._longest_seconds + DAY_SECONDS else text
        if mask is _Mask.MINUTES and self._compares_minutes:
            minutes = int((offset + ROUNDING_SECONDS_OF_MINUTES) // MINUTE_SECONDS)
            if minutes % 60:
                return f"{MASK} {minutes:+} min"
        hours = int((offset + ROUNDING_SECONDS) // HOUR_SECONDS)
        return f"{MASK} {hours:+} h" if hours and mask is _Mask.MINUTES and not is_long else MASK


def _parse_time(text: str) -> float | None:
    """Return the seconds since 1970. A Unix time has ten digits for them, whatever its unit."""
    if text[:10].isdigit():
        return int(text[:10])
    with suppress(ValueError):
        moment = datetime.fromisoformat(text.rstrip(".:-"))
        return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()
    return None


def _shape(name: str) -> str:
    """Return a key without the parts that may be generated."""
    return _NUMBER.sub(MASK, _TOKEN.sub(MASK, name))


def _place_of(change: RowChange, name: str) -> str:
    column = f"{change.table}.{name}"
    return f"{column} {_shape(change.key or change.cells[0][1])}" if change.table == REDIS else column


def _rewrite(place: str, text: str, rewrite_leaf: Callable[[str, str], str]) -> str:
    """Return a value with each leaf replaced. The keys of an object are leaves too, and are sorted."""
    is_redis = place.startswith(f"{REDIS}.")

    def visit(path: str, value: Any) -> str:
        if isinstance(value, str):  # Redis's collections hold JSON as text
            value = _parse_json(value) or value
        if isinstance(value, dict):
            entries = [
                f"{rewrite_leaf(f'{path} key {_shape(key)}', key)}: {visit(f'{path}.{_shape(key)}', item)}"
                for key, item in value.items()
            ]
            return "{" + ", ".join(sorted(entries)) + "}"
        if isinstance(value, list):
            items = [visit(f"{path}[]", item) for item in value]
            # As with the rows of a table, the order in which actors push to a list does not count.
            return "[" + ", ".join(sorted(items) if is_redis and path == place else items) + "]"
        return rewrite_leaf(path, value if isinstance(value, str) else json.dumps(value))

    if not is_redis and text.startswith(("{", "[")):
        text = re.sub(r"\\(.)", lambda found: _ESCAPES.get(found[1], found[1]), text)  # those of COPY
    return visit(place, text)


def _parse_json(text: str) -> Any:
    with suppress(ValueError, RecursionError):
        if text.startswith(("{", "[")):
            return json.loads(text, parse_float=str, parse_int=str)
    return None
