"""Two runs have equal snapshots only if no code can distinguish them."""

import asyncio
import itertools
import random
import re
import types
from collections import Counter, deque
from contextlib import suppress
from datetime import date
from decimal import Decimal

import pytest
from attrs import define

from everyway.code.state.snapshot import ValueSnapshot
from everyway.inspection import frames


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
        (lambda value: frozendict(key=[value]), 1, 2),
        (lambda value: t"{[value]}", 1, 2),
        (sentinel, "A", "B"),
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


def for_loop(items):
    for _ in items:
        yield


def delegation(items):
    yield from items


def comprehension(items):
    yield from (item for item in items)


def nested_loops(items):
    for _ in items:
        for _ in items:
            yield


def loop_in_finally(items):
    try:
        raise LookupError
    except LookupError:
        pass
    finally:
        for _ in items:
            yield


def loop_in_handler(items):
    try:
        raise LookupError
    except LookupError:
        for _ in items:
            yield


def loop_over(make):
    return lambda items: for_loop(make(items))


@types.coroutine
def suspend():
    yield


async def async_comprehension(items):
    return [await suspend() for _ in items]


async def async_generator(items):
    for _ in items:
        await suspend()
        yield


async def async_loop(items):
    async for _ in async_generator(items):
        pass


LOOPS = {
    **{one.__name__: one for one in (for_loop, delegation, comprehension, nested_loops)},
    **{one.__name__: one for one in (loop_in_finally, loop_in_handler, async_comprehension, async_loop)},
    "reversed": loop_over(reversed),
    "iter": loop_over(iter),
    "zip": loop_over(lambda items: zip(items, items, strict=True)),
    "enumerate": loop_over(lambda items: (item for _, item in enumerate(items))),
    "range": loop_over(lambda items: map(bool, range(1, len(items) + 1), strict=True)),
    "values": loop_over(lambda items: dict(enumerate(items)).values()),
    "frozen values": loop_over(lambda items: frozendict(enumerate(items)).values()),
}


def snapshots_of_each_pass(running):
    found = []
    with suppress(StopIteration):
        while True:
            running.send(None)
            snapshot = ValueSnapshot({}, None)
            found.append(snapshot.of(running))
            assert snapshot.unknown == set()
    return found


@pytest.mark.parametrize("items", [(1, 1, 1), [1, 1, 1], "aaa", "ééé", b"aaa"], ids=repr)
@pytest.mark.parametrize("loop", LOOPS)
def test_the_passes_of_a_loop_over_equal_items_differ(loop, items):
    passes = snapshots_of_each_pass(LOOPS[loop](items))
    assert len(set(passes)) == len(passes) == (9 if loop == "nested_loops" else 3)
    assert passes == snapshots_of_each_pass(LOOPS[loop](items))


def test_this_interpreter_has_the_expected_frame_layout():
    assert frames.shows_loop_positions()


@pytest.mark.parametrize("is_tested", [True, False], ids=["by the self-test", "for each frame"])
@pytest.mark.parametrize(("constant", "value"), [("_STACK_POINTER_INDEX", -3), ("_TAG_MASK", 0b111_1111)])
def test_a_frame_of_another_layout_is_unknown(constant, value, is_tested, monkeypatch):
    self_test = frames.shows_loop_positions.__wrapped__
    monkeypatch.setattr(frames, "shows_loop_positions", self_test if is_tested else lambda: True)
    monkeypatch.setattr(frames, constant, value)
    running, snapshot = for_loop((1, 1)), ValueSnapshot({}, None)
    next(running)
    snapshot.of(running)
    assert snapshot.unknown == {"generator"}


def test_a_snapshot_stays_when_the_value_changes():
    held = {"a": [1]}
    before = of(held)
    held["a"].append(2)
    assert before == of({"a": [1]})
    assert hash(before)
