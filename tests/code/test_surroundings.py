"""A check works inside a running task, and beside other threads."""

import asyncio
import logging
import threading
import time
import warnings
from concurrent.futures import ThreadPoolExecutor

import pytest
from shop import Nodes, Shop, Trade

from everyway import ModelError, Outcome, always, check
from everyway.code import client, process, service, sqlite
from everyway.code.runtime.sandbox import run_sandboxed
from everyway.code.state.memory import Memory


class Orders:
    def __init__(self, connection):
        self.connection = connection

    async def add(self):
        with self.connection:
            self.connection.execute("INSERT INTO orders VALUES (1)")


class AsyncShop(Shop):
    async def sell(self):
        return super().sell()


async def order(db, shop):
    await db.add()
    await shop.sell()


async def click(api):
    await api.order()


def nodes():
    return {
        "user": client(click, api="api"),
        "api": process(order, db="db", shop="shop"),
        "db": sqlite(Orders, "CREATE TABLE orders (id INTEGER)"),
        "shop": service(AsyncShop),
    }


def in_task(function):
    """Return the result of a function that is called in a task, which must be able to go on afterwards."""

    async def cell():
        before = asyncio.get_running_loop(), asyncio.current_task()
        try:
            return function()
        finally:
            assert (asyncio.get_running_loop(), asyncio.current_task()) == before
            await asyncio.sleep(0)

    return asyncio.run(cell())


@pytest.mark.parametrize(("most", "outcome"), [(1, Outcome.HOLDS), (0, Outcome.VIOLATED)])
def test_a_check_works_inside_a_running_task(most, outcome):
    promise = always(lambda world: world["shop"].sold <= most, name="few")
    report = in_task(lambda: check(Nodes(nodes), promise, crashes=0))
    assert report.verdicts[0].outcome is outcome


def test_a_refusal_leaves_the_running_task_intact():
    async def buy(shop):
        await asyncio.to_thread(print)

    with pytest.raises(ModelError, match="threads"):
        in_task(lambda: check(Trade((buy,)), always(lambda world: True, name="anything"), crashes=0))


def during_a_run(function):
    """Call a function in another thread while this one is in a sandbox."""
    has_begun, has_ended = threading.Event(), threading.Event()

    def other():
        has_begun.wait()
        try:
            function()
        finally:
            has_ended.set()

    def run(sandbox):
        logging.getLogger("shop").warning("under test")
        has_begun.set()
        has_ended.wait()
        sandbox.check_awaited()

    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(other)
        run_sandboxed(Memory(), run)
        done.result()


def test_other_threads_still_log(caplog):
    during_a_run(lambda: logging.getLogger("shop").warning("elsewhere"))
    assert caplog.messages == ["elsewhere"]


def test_a_coroutine_that_another_thread_drops_is_not_blamed_on_the_code():
    with warnings.catch_warnings(record=True, action="always") as caught:
        during_a_run(lambda: click(None) and None)
    assert [str(one.message) for one in caught] == ["coroutine 'click' was never awaited"]


def test_runs_in_two_threads_do_not_see_each_others_memory():
    sold, is_enabled_for = [], logging.Logger.isEnabledFor

    def sell(_):
        for number in range(20):
            sold.append(number)
            time.sleep(0)  # lets another thread run
        return len(sold)

    def run(_):
        memory = Memory()
        memory.add(sold, "sold")
        return run_sandboxed(memory, sell)

    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(run, range(40))) == {20}
    assert (sold, logging.Logger.isEnabledFor) == ([], is_enabled_for)
