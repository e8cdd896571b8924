"""Programming errors are violations, and code that cannot be checked is refused."""

import asyncio
import os
import re
import socket
import subprocess
import threading
import time
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime

import pytest
from shop import Nodes, Shop, Trade, ends

from everyway import ModelError, Outcome, UsageError, always, check
from everyway.code import client, process, service, worker
from everyway.explorer.mistakes.vacuity import assumptions

anything = always(lambda world: True, name="anything")


def lower(name):
    return name.lowr()


async def directly(shop):
    await shop.note(lower("A"))


async def in_a_forgotten_task(shop):
    asyncio.create_task(directly(shop))  # noqa: RUF006


async def in_a_callback(shop):
    asyncio.get_running_loop().call_later(1, lower, "A")


async def in_a_task_group(shop):
    async with asyncio.TaskGroup() as group:
        group.create_task(directly(shop))


async def returned_by_gather(shop):
    await asyncio.gather(directly(shop), return_exceptions=True)


async def logged_and_ignored(shop):
    try:
        await directly(shop)
    except Exception:
        return "sorry"


async def suppressed(shop):
    with suppress(Exception):
        await directly(shop)


@pytest.mark.parametrize(
    "function",
    [
        *(directly, in_a_forgotten_task, in_a_callback, in_a_task_group),
        *(returned_by_gather, logged_and_ignored, suppressed),
    ],
)
@pytest.mark.parametrize("node", [client, worker])
def test_a_programming_error_is_a_violation_by_default(function, node):
    report = check(Nodes(lambda: {"a": node(function, shop="shop"), "shop": service(Shop)}), anything)
    assert report.outcome is Outcome.VIOLATED
    broken = report["no mistakes"].broken
    assert broken.nodes == ("a",)
    assert broken.reason.startswith(
        f"AttributeError in test_programming_errors.py, line {lower.__code__.co_firstlineno + 1}: "
        "'str' object has no attribute"
    )
    assert report.trace(report["no mistakes"]).steps


def test_the_violation_has_the_traceback():
    reason = check(Trade((directly,)), anything)["no mistakes"].broken.reason
    assert re.search(
        r"Traceback: directly \(test_programming_errors.py:\d+\) > lower \(test_programming_errors.py:\d+\)$",
        reason,
    )


def test_a_programming_error_in_a_fake_is_a_violation():
    class Typo:
        def sell(self):
            return self.sodl

    async def buy(shop):
        with suppress(Exception):
            await shop.sell()

    report = check(Nodes(lambda: {"a": client(buy, shop="shop"), "shop": service(Typo)}), anything)
    assert report["no mistakes"].broken.nodes == ("shop",)


def test_errors_that_are_handled_by_name_or_declared_are_not_violations():
    async def handled(shop):
        try:
            try:
                lower("A")
            except Exception:
                await shop.note("rolled back")
                raise
        except KeyError, AttributeError:
            return hasattr("A", "lowr")

    assert check(Trade((handled,)), anything).outcome is Outcome.HOLDS

    class Declared(Nodes):
        may_be_unused = ("directly",)  # it never returns

    declared = Declared(
        lambda: {"a": client(directly, shop="shop").may_raise(AttributeError), "shop": service(Shop)}
    )
    assert check(declared, anything).outcome is Outcome.HOLDS
    with pytest.raises(UsageError, match="may_raise takes classes of exceptions"):
        client(directly).may_raise("AttributeError")


def synchronous(shop):
    if shop.sell():
        shop.note("sold")


async def forgets_await(shop):
    shop.sell()


async def forgets_local_await(shop):
    directly(shop)


async def returns_coroutine(shop):
    return shop.sell()


def runs_a_loop(shop):
    asyncio.run(shop.sell())


async def generates(shop):
    yield await shop.sell()


async def opens_a_socket(shop):
    with suppress(Exception):
        socket.socket().close()


async def starts_a_program(shop):
    subprocess.run(["true"], check=False)


async def starts_a_thread(shop):
    threading.Thread(target=print).start()


async def writes_a_file(shop):
    with open(os.devnull, "w"):
        pass


async def changes_the_environment(shop):
    os.environ["EVERYWAY_TEST"] = "1"


async def reads_the_date(shop):
    with suppress(Exception):
        datetime.now()


async def blocks(shop):
    time.sleep(1)


@pytest.mark.parametrize(
    ("function", "line", "says"),
    [
        (synchronous, 1, r"calls shop.sell\(\) but never awaits it"),
        (forgets_await, 1, r"calls shop.sell\(\) but never awaits it"),
        (forgets_local_await, 1, r"calls directly\(\) but never awaits it"),
        (returns_coroutine, None, r"returns the coroutine of shop.sell\(\), which is never awaited"),
        (runs_a_loop, 1, "starts an event loop of its own"),
        (generates, None, r"generates \(line \d+\) is a generator"),
        (opens_a_socket, 2, "opens a socket"),
        (starts_a_program, 1, "starts another program"),
        (starts_a_thread, 1, "starts a thread"),
        (writes_a_file, 1, "writes to a file"),
        (changes_the_environment, 1, "changes os.environ"),
        (reads_the_date, 2, r"calls datetime.now\(\)"),
        (blocks, 1, r"calls time.sleep\(\)"),
    ],
)
@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_what_cannot_be_checked_is_an_error_that_names_the_line(function, line, says):
    place = (
        ""
        if line is None
        else f"test_programming_errors.py, line {function.__code__.co_firstlineno + line}, "
    )
    with pytest.raises(ModelError, match=place + says):
        check(Trade((function,)), anything)
    assert "EVERYWAY_TEST" not in os.environ


def test_plain_methods_of_a_process_are_named():
    class Agent:
        async def other(self): ...

        def sell_one(self): ...

    async def order(agent):
        await agent.sell_one()

    with pytest.raises(
        ModelError, match=r"calls agent.sell_one, which is a plain def \(test_programming_errors.py, line"
    ):
        check(Nodes(lambda: {"user": client(order, agent="agent"), "agent": process(Agent)}), anything)
    with pytest.raises(UsageError, match="Shop has no public async def method"):
        process(Shop)


def test_equal_results_of_different_types_stay_apart():
    class Answers:
        def get(self, value):
            return value

    async def ask(shop):
        return repr([await shop.get(value) for value in (1, True, 1.0, (0,), (False,))])

    async def true_or_one(shop):
        from everyway.code import pick

        return pick(1, True)

    protocol = Nodes(lambda: {"a": client(ask, shop="shop"), "shop": service(Answers)})
    exact = always(
        lambda world: world["a"].results["ask"] in (..., "[1, True, 1.0, (0,), (False,)]"), name="exact"
    )
    assert check(protocol, exact).outcome is Outcome.HOLDS
    assert len(ends(true_or_one)) == 1
    no_bool = always(lambda world: world["customer"].results["true_or_one"] is not True, name="no bool")
    assert check(Trade((true_or_one,)), no_bool).outcome is Outcome.VIOLATED


def test_messages_that_differ_only_in_a_field_that_is_not_compared_stay_apart():
    @dataclass(frozen=True)
    class Job:
        attempt: int = field(compare=False)

    class Queue:
        def fetch(self, attempt):
            return Job(attempt)

    async def work(queue):
        return [(await queue.fetch(attempt)).attempt for attempt in range(2)]

    protocol = Nodes(lambda: {"a": client(work, queue="queue"), "queue": service(Queue)})
    counted = always(lambda world: world["a"].results["work"] in (..., [0, 1]), name="counted")
    assert check(protocol, counted).outcome is Outcome.HOLDS


async def dies_in_the_background(shop):
    asyncio.create_task(shop.fail())  # noqa: RUF006


async def awaits_a_failed_task(shop):
    task = asyncio.create_task(shop.fail())
    await shop.sell()
    with suppress(LookupError):
        await task


async def deadlocks(shop):
    async with (lock := asyncio.Lock()), lock:
        await shop.sell()


@pytest.mark.parametrize(
    ("function", "codes"),
    [
        (dies_in_the_background, ["exception-never-retrieved"]),
        (awaits_a_failed_task, []),
        (deadlocks, ["dead-part"]),
    ],
)
def test_work_that_is_never_finished_gets_a_notice(function, codes):
    findings = check(Trade((function,)), anything).findings
    assert [one.code for one in findings if one.code != "message-never-sent"] == codes


def test_a_fake_that_sleeps_is_an_assumption():
    class Slow:
        async def sell(self):
            await asyncio.sleep(5)

    async def buy(shop):
        await asyncio.wait_for(shop.sell(), 0.1)

    report = check(Nodes(lambda: {"a": client(buy, shop="shop"), "shop": service(Slow)}), anything)
    assert [one.code for one in assumptions(report.findings)] == ["service-sleep-skipped"]


def test_code_that_depends_on_set_order_gets_the_advice_to_sort():
    async def notes(shop):
        for name in set("ab"):
            await shop.note(name)

    with pytest.raises(ModelError, match=r"Iterate over sorted"):
        check(Trade((notes,)), anything)


class Order:
    """It has no ``__repr__``."""


def test_objects_without_a_repr_can_be_sent():
    async def order(shop):
        return await shop.note(Order())

    class Deaf:
        def note(self, what): ...

    protocol = Nodes(lambda: {"a": client(order, shop="shop"), "shop": service(Deaf)})
    assert check(protocol, anything).outcome is Outcome.HOLDS
