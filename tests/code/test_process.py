"""Production functions as nodes: requests, and the effects of crashes, losses and timeouts on them."""

import asyncio
import itertools
import logging
import random
import re
import time
import uuid
from contextlib import asynccontextmanager

import pytest
from attrs import define, frozen
from shop import Shop, Trade, ends
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN

from everyway import (
    Faults,
    ModelError,
    Outcome,
    Protocol,
    System,
    UsageError,
    at_most,
    check,
    possible,
    recoverable,
)
from everyway.code import client, no_mistakes, process, service, worker
from everyway.explorer import Exploration
from everyway.language.action import Kind


async def order(agent):
    return await agent.sell_one()


async def sell_one(shop):
    return await shop.sell()


def test_an_answer_comes_back_through_a_process():
    assert ends(order, sell_one) == {(1, 1)}


def test_two_requests_of_one_caller_run_concurrently():
    async def again(agent):
        return await agent.sell_one()

    assert ends((order, again), sell_one) >= {(1, 2, 2), (2, 1, 2)}


def test_a_client_may_have_three_functions():
    async def again(agent):
        return await agent.sell_one()

    async def once_more(agent):
        return await agent.sell_one()

    assert ends((order, again, once_more), sell_one) >= {(1, 2, 3, 3), (3, 2, 1, 3)}


def test_an_exception_reaches_the_awaiting_caller():
    async def careless(shop):
        await shop.fail()

    async def ask(agent):
        try:
            await agent.careless()
        except LookupError as error:
            return str(error)

    assert ends(ask, careless) == {("sold out", 0)}


def test_a_programming_error_in_only_some_runs_is_found():
    async def careless(shop):
        sold = await shop.sell()
        return {1: "first"}.get(sold).upper()

    async def again(agent):
        await agent.careless()

    async def ask(agent):
        await agent.careless()

    assert check(Trade((ask,), (careless,)), [no_mistakes], deadlock=False).outcome is Outcome.HOLDS
    (verdict,) = check(Trade((ask, again), (careless,)), [no_mistakes], deadlock=False).verdicts
    assert verdict.broken.nodes == ("agent",)
    assert re.fullmatch(
        r"AttributeError in test_process.py, line \d+: 'NoneType' .* 'upper'", verdict.broken.reason
    )


def test_an_uncaught_exception_is_the_result():
    async def careless(shop):
        await shop.fail()

    assert ends(careless) == {(LookupError, 0)}


def test_a_lost_answer_makes_the_caller_try_again_and_buy_twice():
    async def patient(agent):
        for _ in range(2):
            try:
                async with asyncio.timeout(5):
                    return await agent.sell_one()
            except TimeoutError:
                pass

    assert ends(patient, sell_one) == {(1, 1)}
    assert ends(patient, sell_one, losses=1) == {(1, 1), (2, 2)}
    assert ends(patient, sell_one, premature=1) >= {(1, 1), (1, 2), (2, 2)}
    crashed = ends(patient, sell_one, crashes=at_most(1, "agent"), restarts=1)
    assert crashed == {(1, 1), (2, 2), (None, 0), (None, 1)}


@pytest.mark.parametrize(
    "faults",
    [
        {"premature": 1},
        pytest.param({"losses": 1, "partitions": 1}, marks=CAMPAIGN),
        pytest.param({"crashes": 1, "restarts": 1, "timeouts": "early"}, marks=CAMPAIGN),
    ],
)
def test_the_engines_agree_on_code(faults):
    async def patient(agent):
        try:
            return await asyncio.wait_for(agent.sell_one(), 5)
        except TimeoutError:
            return sum(await asyncio.gather(agent.sell_one(), agent.sell_one()))

    fast, plain = (
        one_search(Trade((patient,), (sell_one,)), deadlock=False, engine=engine, **faults).statistics
        for engine in ("auto", "reference")
    )
    assert (fast.states, fast.action_counts) == (plain.states, plain.action_counts)
    assert fast.states > 100


def test_an_answer_in_flight_is_not_dropped_when_its_sender_crashes():
    system = System(Trade((order,), (sell_one,)), Faults(crashes=at_most(1, "agent"), restarts=1))
    actions = [action for world in Exploration(system, []).run().states for action, _ in system.steps(world)]
    assert {action.envelope.to for action in actions if action.kind is Kind.DROP} == {"agent"}


def test_gather_makes_concurrent_calls_and_matches_their_answers():
    async def both(shop):
        return tuple(await asyncio.gather(shop.sell(), shop.sell()))

    assert ends(both) == {((1, 2), 2), ((2, 1), 2)}


def test_a_lock_keeps_requests_apart():
    async def careful(shop, lock):
        async with lock:
            await shop.note("in")
            await shop.note("out")

    async def one(agent):
        await agent.careful()
        return 1

    async def two(agent):
        await agent.careful()
        return 2

    calm = ("in", "out", "in", "out")
    assert ends((one, two), careful, shared=[("lock", asyncio.Lock())]) == {(1, 2, calm)}

    class Open:
        async def __aenter__(self): ...
        async def __aexit__(self, *_): ...

    assert len(ends((one, two), careful, shared=[("lock", Open())])) == 2


def test_shared_objects_are_part_of_the_state_and_lost_in_a_crash():
    @define(eq=False)
    class Cache:
        value: int | None = None

    async def cached(shop, cache):
        if cache.value is None:
            cache.value = await shop.sell()
        return cache.value

    async def twice(agent):
        return await agent.cached() + await agent.cached()

    assert ends(twice, cached, shared=[("cache", Cache())]) == {(2, 1)}


sold = {}
guard = asyncio.Lock()
market = None
"""In production a connection that is opened when the program starts."""


async def sell_from_memory():
    async with guard:
        if "number" not in sold:
            sold["number"] = await market.sell()
    sell_from_memory.calls = getattr(sell_from_memory, "calls", 0) + 1
    return sold["number"], sell_from_memory.calls


def test_global_variables_are_the_memory_of_a_process_and_may_be_nodes():
    async def thrice(agent):
        return [await agent.sell_from_memory() for _ in range(3)]

    @frozen
    class Markets(Protocol):
        def nodes(self):
            return {
                "customer": client(thrice, agent="agent"),
                "agent": process(sell_from_memory, market="shop"),
                "shop": service(Shop()),
            }

    states = Exploration(System(Markets(), Faults(crashes=at_most(1, "agent"), restarts=1))).run().states
    heard = {tuple(world["customer"].results["thrice"]) for world in states if world["customer"].results}
    after_a_crash = {((1, 1), (2, 1), (2, 2)), ((1, 1), (1, 2), (2, 1))}
    assert heard == {((1, 1), (1, 2), (1, 3)), *after_a_crash}
    assert not sold
    assert market is None
    assert not hasattr(sell_from_memory, "calls")


def test_the_object_of_a_method_and_default_arguments_are_memory_too():
    class Agent:
        def __init__(self):
            self.asked = 0

        async def sell_one(self, shop, seen=[]):  # noqa: B006
            self.asked += 1
            seen.append(await shop.sell())
            return self.asked, tuple(seen)

    async def twice(agent):
        return await agent.sell_one(), await agent.sell_one()

    made = Agent()
    assert ends(twice, made.sell_one) == {(((1, (1,)), (2, (1, 2))), 2)}
    assert made.asked == 0


def test_a_class_is_a_process_with_a_state_of_its_own():
    class Agent:
        def __init__(self, shop):
            self.shop = shop
            self.asked = 0

        async def sell_one(self):
            self.asked += 1
            return 10 * self.asked + await self.shop.sell()

    async def twice(agent):
        return await agent.sell_one(), await agent.sell_one()

    assert ends(twice, Agent) == {((11, 22), 2)}


def test_shorter_timers_fire_first():
    async def wait(shop):
        async with asyncio.timeout(1):
            await asyncio.sleep(2)

    async def sleep(shop):
        await asyncio.wait_for(asyncio.sleep(1), 2)
        return "awake"

    assert ends(wait) == {(TimeoutError, 0)}
    assert ends(sleep) == {("awake", 0)}


def test_cleanup_code_may_await():
    @asynccontextmanager
    async def noted(shop):
        await shop.note("begin")
        try:
            yield
        finally:
            await shop.note("end")

    async def tidy(shop):
        async with noted(shop):
            raise ValueError

    assert ends(tidy) == {(ValueError, ("begin", "end"))}


def test_a_crash_ends_all_tasks_without_cleanup():
    async def tidy(shop):
        try:
            return await shop.sell()
        finally:
            await shop.note("end")

    @possible
    def left_open(world):
        return not world.is_up("customer") and world["shop"].sold == 1 and not world["shop"].log

    found = check(Trade((tidy,)), [left_open], faults=Faults(crashes=1), deadlock=False)
    assert found.outcome is Outcome.HOLDS


def test_a_worker_begins_again_after_a_restart():
    async def relay(shop):
        while True:
            await shop.sell()
            await asyncio.sleep(60)

    class Outbox:
        sent = 0

        def sell(self):
            self.sent = min(self.sent + 1, 2)

    @frozen
    class Relay(Protocol):
        def nodes(self):
            return {"relay": worker(relay, shop="shop"), "shop": service(Outbox)}

    @recoverable
    def goes_on(world):
        return world["shop"].sent == 2 or not world.is_up("relay")

    assert check(Relay(), [goes_on], crashes=at_most(1, "relay"), restarts=1).outcome is Outcome.HOLDS


def test_histories_that_end_in_the_same_frames_are_one_state():
    async def often(shop):
        while True:
            await shop.note("")
            await asyncio.sleep(1)

    class Deaf:
        def note(self, _): ...

    @frozen
    class Loop(Protocol):
        def nodes(self):
            return {"customer": client(often, shop="shop"), "shop": service(Deaf())}

    assert check(Loop(), deadlock=False).statistics.states == 4


async def on_the_clock(shop):
    if time.time() > 0:
        await shop.sell()


async def at_random(shop):
    await shop.note(random.choice("ab"))


async def with_new_id(shop):
    await shop.note(str(uuid.uuid4()))


numbers = itertools.count()


async def counting(shop):
    await shop.note(f"{next(numbers)}")


async def measuring(shop):
    loop = asyncio.get_running_loop()
    while loop.time() < 5:
        await shop.sell()


async def in_a_transaction(shop):
    async with shop.transaction():
        await shop.sell()


async def row_by_row(shop):
    async for _ in shop.rows():
        pass


async def in_a_thread(shop):
    await asyncio.to_thread(time.sleep, 1)


@pytest.mark.parametrize(
    ("function", "says"),
    [
        (on_the_clock, r"test_process.py, line \d+, calls time.time\(\)"),
        (at_random, r"test_process.py, line \d+, calls random.choice\(\)"),
        (with_new_id, r"test_process.py, line \d+, calls uuid.uuid4\(\)"),
        (counting, r"the global variable 'numbers' of test_process.py changed"),
        (measuring, r"test_process.py, line \d+, asks the event loop for the time"),
        (in_a_thread, r"threads"),
        (in_a_transaction, r"lasts over several calls, such as a transaction \(test_process.py, line \d+\)"),
        (row_by_row, r"lasts over several calls"),
    ],
)
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_impure_code_is_detected(function, says):
    with pytest.raises(ModelError, match=says):
        check(Trade((function,)))


def test_code_may_log(caplog):
    async def talkative(shop):
        logging.getLogger("shop").warning("sells")
        return await shop.sell()

    assert ends(talkative) == {(1, 1)}
    assert not caplog.records


def test_errors_in_the_model_are_named():
    with pytest.raises(UsageError, match=r"sell_one takes no 'shpo', .* Did you mean 'shop'?"):
        process(sell_one, shpo="shop")

    async def wrong(agent):
        await agent.sel_one()

    async def too_much(agent):
        await agent.sell_one(1, 2)

    with pytest.raises(ModelError, match=r"customer calls it with wrong arguments: .*sell_one\(\) got"):
        check(Trade((too_much,), (sell_one,)))
    with pytest.raises(ModelError, match=r"customer calls agent.sel_one, .* Did you mean 'sell_one'?"):
        check(Trade((wrong,), (sell_one,)))


def test_a_string_that_names_no_node_is_refused():
    @frozen
    class Misnamed(Protocol):
        def nodes(self):
            return {"customer": client(order, agent="agnet"), "agent": process(sell_one, shop="customer")}

    with pytest.raises(ModelError, match=r"'customer' is given 'agnet', .* Did you mean 'agent'?"):
        check(Misnamed())
