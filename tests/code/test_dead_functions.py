"""A function that never runs, never ends or always raises gets a notice, unless the model declares it."""

import asyncio
import re
from contextlib import suppress
from functools import partial

import pytest
from shop import Nodes, Shop, Trade
from testkit.one_search import one_search

from everyway import ModelError, Outcome, always, check
from everyway.code import client, pick, process, service, worker
from everyway.explorer.mistakes.vacuity import Unused, notices

anything = always(lambda world: True, name="anything")
DEAD = ("dead-part", "function-never-ran", "function-never-ended", "function-always-raises")


class Gateway(Shop):
    def charge(self):
        if pick(False, True):
            raise ConnectionError

    def look(self): ...


def dead(nodes, search=check, **faults):
    """Return the notices about dead functions. ``check`` calls them dead parts unless some fault makes them live."""
    report = search(Nodes(lambda: nodes | {"shop": service(Gateway)}), anything, deadlock=False, **faults)
    return [(one.code, one.role, one.subject) for one in notices(report.findings) if one.code in DEAD]


async def look(shop):
    await shop.look()


async def careless(shop):
    await shop.fail()


async def charge(shop):
    await shop.charge()


async def deadlock(shop):
    async with (lock := asyncio.Lock()), lock:
        await shop.look()


async def poll(shop):
    while True:
        await shop.look()
        await asyncio.sleep(1)


async def keep_charging(shop):
    while True:
        await shop.charge()
        await asyncio.sleep(1)


async def poll_and_misspell(shop):
    while pick(True, False):
        await asyncio.sleep(1)
    await shop.look()
    return {}["typo"]


async def start(function, shop):
    asyncio.create_task(function(shop))  # noqa: RUF006


async def await_task(shop):
    with suppress(LookupError):
        await asyncio.create_task(careless(shop))


@pytest.mark.parametrize(
    ("make", "function", "expected"),
    [
        (process, look, ("function-never-ran", "a", "look")),
        (client, deadlock, ("function-never-ended", "a", "deadlock")),
        (client, poll, ("function-never-ended", "a", "poll")),
        (client, careless, ("function-always-raises", "a", "careless")),
        (worker, careless, ("function-always-raises", "a", "careless")),
        (worker, poll_and_misspell, ("function-always-raises", "a", "poll_and_misspell")),
        (client, partial(start, careless), ("function-always-raises", "a", "careless")),
        (client, charge, None),
        (worker, poll, None),
        (worker, keep_charging, None),
        (client, partial(start, charge), None),
        (client, partial(start, keep_charging), None),
        (client, await_task, None),
    ],
)
def test_a_function_is_dead_unless_it_can_return_or_is_meant_to_loop(make, function, expected):
    assert dead({"a": make(function, shop="shop")}, one_search) == ([expected] if expected else [])


def test_a_compensation_is_live_under_the_fault_that_needs_it():
    async def buy(api):
        try:
            await asyncio.wait_for(api.look(), 1)
        except TimeoutError:
            await api.charge()

    def nodes():
        return {"user": client(buy, api="api"), "api": process(look, charge, shop="shop")}

    assert dead(nodes()) == [("function-never-ran", "api", "charge")]
    assert dead(nodes(), losses=1) == []


def test_equal_nodes_share_their_functions_but_each_must_run_something():
    async def buy(first, second):
        await first.look()
        with suppress(ConnectionError):
            await second.charge()

    servers = {name: process(look, charge, shop="shop") for name in "abc"}
    assert dead(servers | {"user": client(buy, first="a", second="b")}) == [
        ("dead-part", "c", "look"),
        ("dead-part", "c", "charge"),
    ]


def test_a_model_may_use_a_part_of_a_class():
    class Api:
        async def read(self): ...
        async def write(self): ...

    async def use(api):
        await api.read()

    assert dead({"user": client(use, api="api"), "api": process(Api)}) == []


async def ask(agent):
    with suppress(LookupError, TimeoutError):
        await asyncio.wait_for(agent.careless(), 1)


@pytest.mark.parametrize("faults", [{}, {"losses": 1, "premature": 1}], ids=str)
def test_the_notices_say_what_to_declare_whatever_the_faults(faults):
    report = check(Trade((ask,), (careless, look)), anything, **faults)
    assert report.outcome is Outcome.UNKNOWN
    assert [re.sub(r"\d+", "N", one.text) for one in notices(report.findings)] == [
        "agent: careless raised LookupError (test_dead_functions.py, line N)",
        "agent: careless never returned, but raised an exception. If that is intended, declare "
        'may_be_unused = ("careless",)',
        'agent: look never ran. If that is intended, declare may_be_unused = ("look",)',
    ]


def test_a_declared_function_gets_no_notice():
    class Declared(Trade):
        may_be_unused = ("careless", "look")

    findings = check(Declared((ask,), (careless, look)), anything).findings
    assert {(type(one), one.subject) for one in findings} == {(Unused, "careless"), (Unused, "look")}


def test_a_misspelt_declaration_is_refused():
    class Misspelt(Trade):
        may_be_unused = ("carless",)

    with pytest.raises(ModelError, match=r"lists 'carless', but .* Did you mean 'careless'\?"):
        check(Misspelt((ask,), (careless,)), anything)
