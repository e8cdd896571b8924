"""A check explores the schedules of a real event loop: task switches, sets of tasks, and timers across nodes."""

import asyncio
from contextlib import suppress

import anyio
import pytest
from shop import Nodes, Shop, Trade, ends
from testkit.one_search import one_search

from everyway import Faults, Outcome, System, always, at_most, check, eventually
from everyway.code import client, process, service, worker
from everyway.explorer import Exploration


async def one(agent):
    return await agent.once()


async def other(agent):
    return await agent.once()


async def nothing(): ...


@pytest.mark.parametrize(
    ("switch", "sales"),
    [
        (nothing, {1}),
        (lambda: asyncio.sleep(0), {1, 2}),
        (lambda: asyncio.gather(nothing(), nothing()), {1, 2}),
        (lambda: asyncio.create_task(nothing()), {1, 2}),
        (lambda: anyio.sleep(0), {1, 2}),
    ],
)
def test_requests_interleave_exactly_where_a_real_loop_can_switch(switch, sales):
    async def once(shop, known):
        if not known:
            await switch()
            known.append("ann")
            await shop.sell()

    assert {sold for *_, sold in ends((one, other), once, shared=[("known", [])])} == sales


def test_a_task_may_spin_until_another_event_comes():
    async def spin(shop):
        selling = asyncio.create_task(shop.sell())
        while not selling.done():
            await asyncio.sleep(0)
        return selling.result()

    assert ends(spin) == {(1, 1)}


async def task_group(shop):
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(shop.sell()) for _ in range(2)]
    return sum(task.result() for task in tasks)


async def as_completed(shop):
    return sum([await one for one in asyncio.as_completed([shop.sell(), shop.sell()])])


async def wait(shop):
    done, _ = await asyncio.wait([asyncio.create_task(shop.sell()) for _ in range(2)])
    return sum(task.result() for task in done)


async def background(shop):
    tasks = set()
    for _ in range(2):
        task = asyncio.create_task(shop.sell())
        tasks.add(task)
        task.add_done_callback(tasks.discard)
    return sum(await asyncio.gather(*tasks))


async def anyio_task_group(shop):
    sold = []

    async def sell():
        sold.append(await shop.sell())

    async with anyio.create_task_group() as group:
        group.start_soon(sell)
        group.start_soon(sell)
    return sum(sold)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("function", [task_group, as_completed, wait, background, anyio_task_group])
def test_tasks_that_refer_to_each_other_are_compared(function):
    assert ends(function) == {(3, 2)}
    report = check(Trade((function,)), always(lambda world: True, name="anything"))
    codes = [finding.code for finding in report.findings]
    assert codes == (["task-order-assumed"] if function is background else [])


def test_a_task_group_cancels_its_tasks_in_any_order():
    async def group_fails(shop):
        order = []

        async def wait(name):
            try:
                await asyncio.Event().wait()
            finally:
                order.append(name)

        with suppress(ExceptionGroup):
            async with asyncio.TaskGroup() as group:
                for name in "ab":
                    group.create_task(wait(name))
                await shop.fail()
        return "".join(order)

    assert ends(group_fails) == {("ab", 0), ("ba", 0)}


def test_anyio_deadlines_expire():
    async def patient(shop):
        with anyio.fail_after(5):
            await anyio.sleep(1)
            return await shop.sell()

    async def hasty(shop):
        with anyio.move_on_after(1) as scope:
            await anyio.sleep(5)
        return scope.cancelled_caught

    assert ends(patient) == {(1, 1)}
    assert ends(patient, losses=1) == {(1, 1), (TimeoutError, 0), (TimeoutError, 1)}
    assert ends(hasty) == {(True, 0)}


def test_a_client_may_begin_after_a_timer_has_fired():
    async def once(shop, recent):
        if not recent:
            recent.append("ann")
            asyncio.get_running_loop().call_later(0.01, recent.clear)
            await shop.sell()

    assert {sold for *_, sold in ends((one, other), once, shared=[("recent", [])])} == {1, 2}


@pytest.mark.parametrize(
    ("naps", "seconds", "results"),
    [
        (2, 0.001, {"awake"}),
        (60, 1, {"awake"}),
        (3, 1200, {"awake", TimeoutError}),
        (2, 1801, {TimeoutError}),
    ],
)
def test_sleeps_add_up_against_a_timeout(naps, seconds, results):
    async def nap(shop):
        async with asyncio.timeout(3600):
            for _ in range(naps):
                await asyncio.sleep(seconds)
        return "awake"

    assert {result for result, _ in ends(nap)} == results


@pytest.mark.parametrize(
    ("patience", "faults", "results"),
    [
        (0.1, {}, {TimeoutError}),
        (5, {}, {TimeoutError, 1}),
        (6, {}, {1}),
        (6, {"premature": 1}, {TimeoutError, 1}),
    ],
)
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_timers_keep_their_lengths_across_nodes(patience, faults, results, engine):
    async def slow(shop):
        await asyncio.sleep(5)
        return await shop.sell()

    async def ask(agent):
        return await asyncio.wait_for(agent.slow(), patience)

    seen = always(lambda world: world["customer"].results["ask"] in (..., *results), name="seen")
    report = one_search(Trade((ask,), (slow,)), seen, engine=engine, **faults)
    assert report.outcome is Outcome.HOLDS
    assert {result for result, _ in ends(ask, slow, **faults)} == results


def test_timers_that_expire_together_race():
    async def once(shop):
        await asyncio.sleep(1)
        await shop.note("in")
        await shop.note("out")

    assert {log for *_, log in ends((one, other), once)} == {
        ("in", "out", "in", "out"),
        ("in", "in", "out", "out"),
    }


def test_a_fast_poll_under_a_long_timeout_has_few_states_and_keeps_the_order_of_long_timers():
    async def work(done):
        await asyncio.sleep(60)
        done.append(True)

    async def poll(shop, done):
        async with asyncio.timeout(3600):
            task = asyncio.create_task(work(done))
            while not done:
                await asyncio.sleep(0.001)
        return task.done()

    protocol = Nodes(lambda: {"user": client(poll, shop="shop", done=[]), "shop": service(Shop)})
    worlds = Exploration(System(protocol)).run().states
    assert {world["user"].results["poll"] for world in worlds} == {..., True}
    assert len(worlds) < 400


def test_the_timers_of_a_crashed_process_do_not_stop_time():
    async def tick(shop):
        await asyncio.sleep(1)

    async def late(shop):
        await asyncio.sleep(2)
        await shop.sell()

    protocol = Nodes(
        lambda: {"a": worker(tick, shop="shop"), "b": worker(late, shop="shop"), "shop": service(Shop)}
    )
    worlds = Exploration(System(protocol, Faults(crashes=at_most(1, "a")))).run().states
    assert any(world["shop"].sold and not world["a"].results for world in worlds)


def noting_after(seconds):
    async def note(shop):
        await asyncio.sleep(seconds)
        await shop.note(str(seconds))

    return note


def test_several_workers_start_at_any_time():
    workers = {f"w{seconds}": worker(noting_after(seconds), shop="shop") for seconds in (1, 2)}
    protocol = Nodes(lambda: workers | {"shop": service(Shop)})
    logs = {world["shop"].log for world in Exploration(System(protocol)).run().states}
    assert logs == {(), ("1",), ("2",), ("1", "2"), ("2", "1")}
    both_note = eventually(lambda world: len(world["shop"].log) == 2, name="both note")
    assert check(protocol, both_note).outcome is Outcome.HOLDS


def test_the_only_worker_starts_no_later_than_any_client():
    protocol = Nodes(
        lambda: {
            "worker": worker(noting_after(1), shop="shop"),
            "user": client(noting_after(2), shop="shop"),
            "shop": service(Shop),
        }
    )
    assert {world["shop"].log for world in Exploration(System(protocol)).run().states} == {
        (),
        ("1",),
        ("1", "2"),
    }


def test_a_counterexample_is_replayed_although_each_system_makes_its_own_objects():
    def nodes():
        async def once(shop, lock):
            async with lock:
                await shop.sell()

        agent = process(once, shop="shop", lock=asyncio.Lock())
        return {"user": client(one, other, agent="agent"), "agent": agent, "shop": service(Shop)}

    report = check(Nodes(nodes), always(lambda world: world["shop"].sold < 2, name="once"))
    assert len(report.trace(report["once"]).steps) == report["once"].length


def test_interchangeable_clients_with_timers_count_once():
    async def buy(shop):
        await asyncio.sleep(1)
        await shop.sell()

    class Buyers(Nodes):
        def interchangeable(self):
            return [["a", "b"]]

    protocol = Buyers(
        lambda: {"a": client(buy, shop="shop"), "b": client(buy, shop="shop"), "shop": service(Shop)}
    )
    one_sale = always(lambda world: world["shop"].sold < 2, name="one sale")
    reduced, whole = (one_search(protocol, one_sale, symmetry=symmetry) for symmetry in (True, False))
    assert reduced.statistics.alike == "a and b"
    assert reduced.statistics.states < whole.statistics.states
    assert len(reduced.trace(reduced["one sale"]).steps) == whole["one sale"].length


def test_the_calls_of_an_at_least_once_client_may_be_duplicated():
    async def webhook(shop):
        await shop.sell()

    protocol = Nodes(lambda: {"stripe": client(webhook, shop="shop").at_least_once(), "shop": service(Shop)})
    one_sale = always(lambda world: world["shop"].sold < 2, name="one sale")
    assert check(protocol, one_sale).outcome is Outcome.HOLDS
    assert check(protocol, one_sale, duplicates=1).outcome is Outcome.VIOLATED
