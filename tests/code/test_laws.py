"""Laws on generated programs: neither merging states nor renaming a fake's attribute changes a verdict."""

import asyncio
import random
from textwrap import indent

import pytest
from shop import Nodes
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN

from everyway import Outcome, always, possible
from everyway.code import client, pick, service
from everyway.code.runtime.execution import ProcessRun
from everyway.code.service import Service
from everyway.inspection import frames

ITEMS = ["(1, 1)", "[1, 1]", "(1, 1, 2)", "'aa'", "b'aa'", "[None] * 2", "[0 for _ in 'ab']", "range(2)"]
ITERABLES = [
    *["{}"] * 4,
    "reversed({})",
    "enumerate({})",
    "zip({0}, {0})",
    "iter({})",
    "delegate({})",
    "(None for _ in {})",
]
CALLS = [
    "await db.add()",
    "await db.look()",
    "await asyncio.sleep(1)",
    "if await db.toss():\n    await db.add()",
]
BLOCKS = [
    "for _ in {items}:\n{body}",
    "for _ in {items}:\n{body}",
    "async for _ in stream({items}):\n{body}",
    "for _ in {items}:\n    if await db.toss():\n        break\nelse:\n{body}",
    "try:\n    await db.look()\nfinally:\n    for _ in {items}:\n    {nested}",
    "try:\n    raise LookupError\nexcept LookupError:\n    for _ in {items}:\n    {nested}",
    "[await db.look() for _ in {items}]\nif True:\n{body}",
]
MAX_TOTAL = 10


def delegate(items):
    yield from items


async def stream(items):
    for item in items:
        yield item


def statement(generator, depth):
    if not depth:
        return generator.choice(CALLS)
    items = generator.choice(ITERABLES).format(generator.choice(ITEMS))
    body = statement(generator, generator.randrange(depth))
    nested = indent(body, " " * 8).removeprefix(" " * 4)
    return generator.choice(BLOCKS).format(items=items, body=indent(body, " " * 4), nested=nested)


def generated_function(seed):
    body = f"{statement(random.Random(seed), 2)}\nawait db.add()"
    variables = {"__name__": "generated", "asyncio": asyncio, "delegate": delegate, "stream": stream}
    exec(f"async def run(db):\n{indent(body, ' ' * 4)}", variables)
    return variables["run"]


def verdicts(function, attribute="total", engine="auto"):
    """Return, for each total, whether the function can end with it, and the length of a shortest run to it."""

    class Counter:
        def __init__(self):
            vars(self)[attribute] = 0

        def add(self):
            vars(self)[attribute] += 1

        def look(self): ...

        def toss(self):
            return pick(False, True)

    def promises_about(total):
        def has_total(world):
            return getattr(world["db"], attribute) == total

        yield always(lambda world: not has_total(world), name=f"never {total}")
        yield possible(
            lambda world: has_total(world) and bool(world["user"].results), name=f"ends with {total}"
        )

    model = Nodes(lambda: {"user": client(function, db="db"), "db": service(Counter)})
    promises = [promise for total in range(1, MAX_TOTAL) for promise in promises_about(total)]
    report = one_search(model, promises, crashes=0, max_states=20_000, engine=engine)
    assert Outcome.UNKNOWN not in [verdict.outcome for verdict in report.verdicts]
    return [(verdict.outcome, verdict.length) for verdict in report.verdicts]


def seeds(few, many):
    return [*range(few), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(few, many))]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", seeds(8, 80))
def test_merging_states_changes_no_verdict(seed, monkeypatch):
    merged = verdicts(generated_function(seed))
    monkeypatch.setattr(ProcessRun, "snapshot", lambda run: ((), frozenset({"anything"})))
    assert merged == verdicts(generated_function(seed))


def test_an_unexpected_frame_layout_changes_no_verdict(monkeypatch):
    merged = verdicts(generated_function(1))
    monkeypatch.setattr(frames, "shows_loop_positions", lambda: False)
    assert merged == verdicts(generated_function(1))


MEMBERS = [
    *(name for name in dir(Service) if not name.startswith(("__", "_attrs_"))),
    "mistakes",
    "results",
    "workers",
]


async def add_once_or_twice(db):
    for _ in (1, 1):
        await db.add()
        if await db.toss():
            break


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", seeds(6, len(MEMBERS)))
def test_renaming_an_attribute_of_a_fake_changes_no_verdict(seed):
    name = random.Random(0).sample(MEMBERS, len(MEMBERS))[seed]
    engine = random.Random(seed).choice(["auto", "reference"])
    assert verdicts(add_once_or_twice, name, engine) == verdicts(add_once_or_twice, engine=engine), name
