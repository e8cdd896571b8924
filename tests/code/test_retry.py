"""``retry`` repeats a call that times out or loses its connection, and refuses wrong arguments."""

import asyncio
import re
from functools import partial

import pytest
from shop import Nodes, Shop, Trade, ends
from testkit.faulty_models import counterexample

from everyway import Faults, ModelError, System, UsageError, always, check
from everyway.code import client, process, queue, retry, service, worker
from everyway.explorer import Exploration


def test_a_call_is_repeated_as_often_as_allowed():
    async def buy(shop):
        return await retry(shop.sell, attempts=2)

    assert ends(buy) == {(1, 1)}
    assert ends(buy, losses=3) == {
        (1, 1),
        (2, 2),
        *((TimeoutError, sold) for sold in range(3)),
    }


def test_unlimited_attempts_give_a_finite_state_space():
    async def buy(shop):
        try:
            await retry(shop.fail)
        except LookupError:
            return "sold out"

    assert ends(buy, losses="any") == {("sold out", 0)}


@pytest.mark.parametrize(("within", "outcome"), [(2.9, (TimeoutError, 0)), (3.1, (None, ("late",)))])
def test_each_attempt_has_a_time_limit(within, outcome):
    async def note(shop, what):
        await asyncio.sleep(3)
        await shop.note(what)

    async def buy(shop):
        await retry(partial(note, shop), "late", attempts=2, within=within)

    assert ends(buy) == {outcome}


def test_it_runs_outside_a_check():
    calls = []

    async def flaky(name):
        calls.append(name)
        if len(calls) < 3:
            raise (TimeoutError, ConnectionResetError)[len(calls) - 1]
        return name

    assert asyncio.run(retry(flaky, "ann")) == "ann"
    assert calls == ["ann"] * 3


@pytest.mark.parametrize(
    ("start", "problem"),
    [
        (lambda shop: retry(shop.sell()), r"a call of shop.sell, .*\nWrite retry\(shop.sell, "),
        (lambda shop: retry("sell"), "'sell', which is no function"),
        (lambda shop: retry(shop.sell, attempts=0), "attempts=0"),
        (lambda shop: retry(shop.sell, attempts=None), "attempts=None"),
        (lambda shop: retry(shop.sell, within="5s"), "within='5s'"),
        (lambda shop: retry(shop.sell, within=0), "within=0"),
    ],
)
def test_wrong_arguments_are_refused_even_if_the_code_catches_everything(start, problem):
    async def buy(shop):
        try:
            await start(shop)
        except Exception:
            await shop.sell()

    with pytest.raises(ModelError, match=rf"test_retry.py, line \d+, gives retry {problem}"):
        check(Trade((buy,)), always(lambda world: world["shop"].sold < 2, name="p"))


def test_only_a_timer_that_is_not_due_is_called_early():
    async def write(shop, what, delay):
        await asyncio.sleep(delay)
        await shop.note(what)

    def causes(delay, **faults):
        async def first(shop):
            await write(shop, "first", 30)

        async def second(shop):
            await write(shop, "second", delay)

        model = Nodes(lambda: {"job": worker(first, second, shop="shop"), "shop": service(Shop())})
        promise = always(lambda world: world["shop"].log != ("second", "first"), name="p")
        return " ".join(cause.text for cause in counterexample(model, promise, **faults).root_causes)

    assert "the simultaneous timeout of job" in causes(30)
    assert "early" not in causes(30)
    assert "the early timeout of job" in causes(31, premature=1)


def worlds_of(nodes, **faults):
    return Exploration(System(Nodes(lambda: nodes), Faults(**faults))).run().states


async def sell(shop):
    return await shop.sell()


@pytest.mark.parametrize("limits", [{}, {"attempts": 2}, {"attempts": 1, "within": 1}])
def test_a_retrying_client_has_the_outcomes_of_a_retry_around_each_call(limits):
    async def buy(shop):
        return await retry(shop.sell, **limits)

    worlds = worlds_of(
        {"ann": client(sell, shop="shop").retrying(**limits), "shop": service(Shop())}, losses=2
    )
    outcomes = {
        (world["ann"].results["sell"], world["shop"].sold) for world in worlds if world["ann"].results
    }
    assert outcomes == ends(buy, losses=2)


def test_a_retrying_process_gives_up_before_a_queue_delivers_again():
    nodes = {
        "ann": client(sell, shop="broker"),
        "broker": queue("agent", repeats=0),
        "agent": process(sell, shop="shop").retrying(),
        "shop": service(Shop()),
    }
    labels = {
        re.sub(r" at line \d+", "", str(world["agent"])) for world in worlds_of(nodes, crashes="1:shop")
    }
    assert labels == {"-", "sell"}  # never "sell (2 tasks)"


def test_a_retrying_process_outlasts_one_loss():
    nodes = {
        "ann": client(sell, shop="agent"),
        "agent": process(sell, shop="shop").retrying(),
        "shop": service(Shop()),
    }
    assert {world["ann"].results["sell"] for world in worlds_of(nodes, losses="1:shop")} == {..., 1, 2}
    assert TimeoutError in {world["ann"].results["sell"] for world in worlds_of(nodes, losses="2:shop")}


def test_a_clause_for_the_timeout_of_a_retrying_node_is_not_reported_as_unreachable():
    async def buy(shop):
        try:
            await shop.sell()
        except TimeoutError:
            return "later"

    def codes(customer):
        model = Nodes(lambda: {"ann": customer, "shop": service(Shop())})
        report = check(model, always(lambda world: world["shop"].sold < 2, name="p"), crashes=0)
        return [finding.code for finding in report.findings]

    assert codes(client(buy, shop="shop")) == ["error-never-raised"]
    assert codes(client(buy, shop="shop").retrying(attempts=2)) == []


@pytest.mark.parametrize("limits", [{"attempts": 0}, {"attempts": True}, {"within": "5s"}, {"within": 0}])
def test_retrying_refuses_invalid_limits(limits):
    [(name, value)] = limits.items()
    with pytest.raises(UsageError, match=rf"^test_retry.py, line \d+: retrying cannot take {name}={value!r}"):
        process(sell, shop="shop").retrying(**limits)


def test_retrying_without_parentheses_is_refused():
    with pytest.raises(
        ModelError, match=r"'shop' ends in .retrying, which is not called. Write .retrying\(\)"
    ):
        System(Nodes(lambda: {"shop": process(sell).retrying}))
