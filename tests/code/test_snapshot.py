"""Two runs have equal snapshots only if no code can distinguish them."""

import asyncio
import itertools
import random
import re
from collections import Counter, deque
from datetime import date
from decimal import Decimal

import pytest
from attrs import define

from everyway.code.state.snapshot import ValueSnapshot


class Word(str):
    """A string with a ``__dict__``."""


class Shy:
    """Leaves out its state when it is pickled."""

    def __init__(self, value):
        self.value = value

    def __reduce__(self):
        return Shy, (0,)


@define
class Slotted:
    value: int


def twice(value):
    return [value, value]


def iterated(items, times):
    iterator = iter(items)
    for _ in range(times):
        next(iterator)
    return iterator


async def waiting(value, *, is_bound=True):
    if is_bound:
        other = value  # noqa: F841
    for one in [1, 2]:
        await asyncio.sleep(one, value)


def begun(*arguments, **named):
    coroutine = waiting(*arguments, **named)
    loop = asyncio.new_event_loop()
    task = loop.create_task(coroutine)
    loop.run_until_complete(asyncio.sleep(0))
    loop.close()
    task._log_destroy_pending = False
    return coroutine


def of(value):
    return ValueSnapshot({}, None).of(value)


@pytest.mark.parametrize(
    ("make", "one", "other"),
    [
        (Word, "a", "b"),
        (Shy, 1, 2),
        (Slotted, 1, 2),
        (random.Random, 1, 2),
        (re.compile, "a", "b"),
        (Decimal, "1.0", "1.00"),
        (date.fromisoformat, "2020-01-01", "2020-01-02"),
        (float, "0.0", "-0.0"),
        (Counter, "ab", "ba"),
        (deque, [1], [2]),
        (frozenset, "ab", "ac"),
        (lambda value: lambda: value, 1, 2),
        (lambda value: (one for one in [value]), 1, 2),
        (lambda value: iterated("abc", value), 1, 2),
        (lambda value: [Slotted(1), Slotted(1)] if value else twice(Slotted(1)), True, False),
        (itertools.count, 1, 2),
        (ValueError, "a", "b"),
    ],
)
def test_distinguishable_values_have_different_snapshots(make, one, other):
    assert of(make(one)) == of(make(one))
    assert of(make(one)) != of(make(other))


def test_a_coroutine_is_compared_by_its_position_and_its_variables():
    assert of(begun(1)) == of(begun(1))
    assert of(begun(1)) != of(begun(2))
    assert of(begun(None)) != of(begun(None, is_bound=False))


def test_a_snapshot_stays_when_the_value_changes():
    held = {"a": [1]}
    before = of(held)
    held["a"].append(2)
    assert before == of({"a": [1]})
    assert hash(before)
