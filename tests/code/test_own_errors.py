"""An exception that only a check raises stops that check, even if the code catches it."""

import asyncio
import threading
import time
from contextlib import suppress

import pytest
from shop import Nodes, Trade, ends

from everyway import ModelError, always, check
from everyway.code import client, pick, service

anything = always(lambda world: True, name="anything")

ANYWHERE = [
    (lambda: asyncio.get_running_loop().time(), "asks the event loop for the time"),
    (lambda: asyncio.get_event_loop().time(), "asks the event loop for the time"),
    (lambda: asyncio.get_running_loop().run_in_executor(None, list), "uses the event loop's run_in_executor"),
    (lambda: time.localtime(), r"calls time.localtime\(\)"),
    (lambda: pick(), r"pick\(\) needs at least one option"),
]


def in_a_process(attempt):
    async def work(shop):
        attempt()
        await shop.sell()

    return Trade((work,))


def in_a_constructor(attempt):
    class Agent:
        def __init__(self):
            attempt()

        async def sell(self): ...

    return Nodes(lambda: {"agent": client(Agent)})


def with_service(fake):
    async def buy(shop):
        with suppress(Exception):
            await shop.sell()

    return Nodes(lambda: {"customer": client(buy, shop="shop"), "shop": service(fake)})


def in_a_plain_method(attempt):
    class Fake:
        def sell(self):
            attempt()

    return with_service(Fake)


def in_an_async_method(attempt):
    class Fake:
        async def sell(self):
            attempt()

    return with_service(Fake)


@pytest.mark.parametrize("caught", [(), (BaseException,)], ids=["raised", "caught"])
@pytest.mark.parametrize("place", [in_a_process, in_a_plain_method, in_an_async_method])
@pytest.mark.parametrize(("action", "says"), ANYWHERE)
def test_an_unsupported_action_is_refused(action, says, place, caught):
    def attempt():
        with suppress(*caught):
            action()

    with pytest.raises(ModelError, match=says):
        check(place(attempt), anything)


@pytest.mark.parametrize(
    ("action", "says"),
    [
        ANYWHERE[0],
        (
            lambda: asyncio.get_running_loop().call_later(1, list),
            "the constructor of Agent starts a task or a timer",
        ),
    ],
)
def test_a_constructor_has_an_event_loop_but_may_not_use_time(action, says):
    def attempt():
        with suppress(RuntimeError):
            action()

    with pytest.raises(ModelError, match=says):
        check(in_a_constructor(attempt), anything)


@pytest.mark.parametrize(
    ("misuse", "says"),
    [
        (lambda shop: shop.note(threading.Lock()), "which cannot be sent"),
        (lambda shop: not shop.sold, "reads the attribute shop.sold, but shop is another node"),
        (lambda shop: shop.sold == 0, "reads the attribute shop.sold"),
        (lambda shop: "a" in shop.log, "reads the attribute shop.log"),
        (lambda shop: setattr(shop, "sold", 2), "sets the attribute shop.sold"),
    ],
)
def test_a_misuse_of_another_node_is_refused(misuse, says):
    async def buy(shop):
        with suppress(Exception):
            misuse(shop)

    with pytest.raises(ModelError, match=says):
        check(Trade((buy,)), anything)


def test_an_exception_that_is_returned_is_not_raised():
    async def validate():
        return LookupError("sold out")

    async def ask(agent):
        return str(await agent.validate())

    async def sell(shop): ...

    assert ends(ask, validate, sell) == {("sold out", 0)}
