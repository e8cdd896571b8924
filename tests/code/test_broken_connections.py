"""After a fault, a call may raise a connection error wherever the code would catch one."""

import asyncio
import contextlib
import functools
from contextlib import suppress

import pytest
from shop import Nodes, Shop, Trade, ends
from testkit.faulty_models import counterexample
from testkit.one_search import one_search

from everyway import Faults, Kind, Outcome, System, always, check
from everyway.api.schedules import follow, spell
from everyway.code import client, pick, retry, service
from everyway.explorer import Exploration
from everyway.inspection.ownership import Owner
from everyway.testing import assert_holds

sold_once = always(lambda world: world["shop"].sold <= 1, name="sold once")
NETWORK_ERRORS = (TimeoutError, ConnectionError)


def states(buy, **faults):
    return Exploration(System(Trade((buy,)), Faults(**faults))).run().states


def twice(attempt):
    """Return a function that repeats an attempt unless it has returned the number of sales."""

    async def buy(shop):
        return await attempt(shop) or await shop.sell()

    return buy


async def by_name(shop):
    try:
        return await shop.sell()
    except ConnectionError:
        return None


async def bare(shop):
    try:
        return await shop.sell()
    except:  # noqa: E722
        return None


def catching(errors):
    async def attempt(shop):
        try:
            return await shop.sell()
        except errors:
            return None

    return attempt


async def suppressed(shop):
    with suppress(OSError):
        return await shop.sell()


async def in_exit_stack(shop):
    with contextlib.ExitStack() as stack:
        stack.enter_context(suppress(OSError))
        return await shop.sell()


async def plain(shop):
    return await shop.sell()


def forgiving(function):
    @functools.wraps(function)
    async def wrapper(shop):
        with suppress(*NETWORK_ERRORS):
            return await function(shop)

    return wrapper


@contextlib.asynccontextmanager
async def ignoring_errors():
    try:  # noqa: SIM105
        yield
    except ConnectionError:
        pass


async def in_generator_context(shop):
    async with ignoring_errors():
        return await shop.sell()


class Attempt:
    def __enter__(self): ...

    def __exit__(self, kind, *_):
        return kind is ConnectionError


async def in_class_context(shop):
    with Attempt():
        return await shop.sell()


async def in_async_generator(shop):
    async def pages():
        with suppress(ConnectionError):
            yield await shop.sell()

    return [page async for page in pages()]


async def in_task_group(shop):
    try:
        async with asyncio.TaskGroup() as group:
            group.create_task(shop.sell())
        return 1
    except* ConnectionError:
        pass


async def around_gather(shop):
    with suppress(ConnectionError):
        return await asyncio.gather(shop.sell())


async def around_shield(shop):
    with suppress(ConnectionError):
        return await asyncio.shield(shop.sell())


async def returned_by_gather(shop):
    return await asyncio.gather(shop.sell(), return_exceptions=True) == [1]


async def after_wait(shop):
    await asyncio.wait([task := asyncio.create_task(shop.sell())])
    return not task.exception()


async def as_completed(shop):
    for result in asyncio.as_completed([shop.sell()]):
        with suppress(ConnectionError):
            return await result


def without_source(errors):
    variables = {"__name__": __name__}
    exec(f"async def attempt(shop):\n try: return await shop.sell()\n except{errors}: pass", variables)
    return variables["attempt"]


@pytest.mark.parametrize(
    "attempt",
    [
        *(by_name, bare, suppressed, forgiving(plain)),
        *map(without_source, ("", " (KeyError, OSError)", "* OSError", " tuple([OSError])")),
        *map(catching, (Exception, OSError, NETWORK_ERRORS, ConnectionResetError, BrokenPipeError)),
        *(in_exit_stack, in_generator_context, in_class_context, in_async_generator, in_task_group),
        *(around_gather, around_shield, returned_by_gather, after_wait, as_completed),
    ],
)
def test_a_lost_request_or_answer_reaches_whatever_would_catch_the_error(attempt):
    assert {world["shop"].sold for world in states(twice(attempt))} == {0, 1}
    assert {world["shop"].sold for world in states(twice(attempt), losses=1)} == {0, 1, 2}


async def catches_elsewhere(shop):
    with suppress(Exception):
        await asyncio.sleep(0)
    await asyncio.gather(shop.sell())


async def only_cleans_up(shop):
    async with asyncio.Lock():
        try:
            await shop.sell()
        finally:
            await shop.note("done")


async def only_retries(shop):
    await retry(shop.sell, attempts=2)


@pytest.mark.parametrize(
    "buy",
    [
        plain,
        catching(TimeoutError),
        without_source(" TimeoutError"),
        catches_elsewhere,
        only_cleans_up,
        only_retries,
    ],
)
def test_other_code_gets_no_further_steps(buy):
    system = System(Trade((buy,)), Faults(losses=1, crashes=1))
    kinds = {action.kind for world in Exploration(system).run().states for action, _ in system.steps(world)}
    assert Kind.LOSS in kinds
    assert Kind.DISCONNECT not in kinds


async def report(shop):
    try:
        async with asyncio.timeout(1):
            await shop.sell()
    except TimeoutError:
        return "silent"
    except ConnectionRefusedError:
        return "refused"
    except ConnectionError:
        return "broken"
    return "sold"


FAILED = {(result, sold) for result in ("silent", "broken") for sold in (0, 1)}


@pytest.mark.parametrize(
    ("faults", "failures"),
    [
        ({}, set()),
        ({"duplicates": 1}, set()),
        ({"premature": 1}, {("silent", 0), ("silent", 1)}),
        ({"losses": 1}, FAILED),
        ({"crashes": 1}, {*FAILED, ("refused", 0)}),
        ({"crashes": 1, "restarts": 1}, {*FAILED, ("refused", 0)}),
        ({"partitions": 1}, {*FAILED, ("refused", 0)}),
        ({"cuts": 1}, {*FAILED, ("refused", 0)}),
    ],
    ids=lambda value: str(value) if isinstance(value, dict) else f"{len(value)} failures",
)
def test_a_failed_call_may_raise_or_time_out_and_a_refused_one_has_no_effect(faults, failures):
    assert ends(report, **faults) == {("sold", 1), *failures}


def test_one_partition_can_break_every_attempt():
    async def buy(shop):
        for _ in range(3):
            with suppress(ConnectionError):
                return await shop.sell()

    assert (None, 3) in ends(buy, partitions=1)
    assert ends(buy, losses=1) == {(1, 1), (2, 2)}


def test_a_clause_in_a_process_between_two_nodes_counts():
    async def order(agent):
        return await agent.buy()

    assert ends(order, twice(by_name), losses=1) == {(1, 1), (2, 2)}


def test_each_of_two_open_calls_fails_by_itself():
    async def buy(shop):
        results = await asyncio.gather(shop.note("a"), shop.sell(), return_exceptions=True)
        return tuple(isinstance(result, ConnectionError) for result in results)

    assert {result for result, _ in ends(buy, losses=1)} == {(False, False), (False, True), (True, False)}


def test_retry_raises_the_error_of_its_last_attempt():
    async def buy(shop):
        try:
            return await retry(shop.sell, attempts=2)
        except ConnectionError:
            return "broken"

    assert ends(buy, losses=1) == {(1, 1), (2, 2)}
    assert {result for result, _ in ends(buy, losses=2)} == {1, 2, "broken", TimeoutError}


@pytest.mark.parametrize(
    "faults", [{"losses": 1}, {"crashes": 1, "restarts": 1}, {"partitions": 1}, {"cuts": 1}]
)
def test_the_tables_have_the_states_of_the_reference(faults):
    async def buy(shop):
        await by_name(shop)
        await report(shop)

    found = one_search(Trade((buy,)), deadlock=False, **faults)
    assert found.statistics.states == len(states(buy, **faults))


def test_the_run_names_the_error_and_can_be_replayed():
    protocol = Trade((twice(by_name),))
    trace = counterexample(protocol, sold_once, losses=1)
    assert [step.text for step in trace.steps if step.kind is Kind.DISCONNECT] == [
        "customer loses its connection to shop: the call of sell raises ConnectionError; call sell"
    ]
    assert [step.kind for step in trace.steps if step.is_fault] == [Kind.LOSS]
    *_, run = follow(System(protocol, Faults(losses=1)), [spell(step.action) for step in trace.steps])
    assert (run.is_exact, run.path[-1].state["shop"].sold) == (True, 2)


class TransportError(Exception):
    """Like the errors of httpx and redis, it is not derived from ``ConnectionError``."""


class SoldOutError(Exception): ...


class FlakyShop(Shop):
    def sell(self):
        if pick(False, True):
            raise TransportError
        return super().sell()


def outcome(errors, fake):
    nodes = Nodes(lambda: {"customer": client(twice(catching(errors)), shop="shop"), "shop": service(fake)})
    found = check(nodes, always(lambda world: world["shop"].sold <= 2, name="few"), losses=1)
    return found.verdicts[0].outcome, [one.text for one in found.findings if one.withholds_pass]


@pytest.mark.parametrize(
    ("errors", "fake"),
    [(TransportError, FlakyShop), ((TransportError, ConnectionError), Shop), (SoldOutError, Shop)],
)
def test_a_clause_that_ran_or_is_for_a_business_error_allows_a_pass(errors, fake):
    assert outcome(errors, fake) == (Outcome.HOLDS, [])


@pytest.mark.parametrize(("library", "name"), [("httpx", "ConnectError"), ("redis", "ConnectionError")])
def test_a_clause_for_an_error_of_a_library_that_nothing_raises_withholds_the_pass(library, name):
    result, [text] = outcome(getattr(pytest.importorskip(library), name), Shop)
    assert result is Outcome.UNKNOWN
    assert text.startswith(
        f"customer: nothing raises the {library}.{name} that test_broken_connections.py, line"
    )


class ClientError(Exception):
    """Like ``httpx.HTTPError``, it is the base of both refusals and network errors."""


class RefusalError(ClientError): ...


class ClientConnectError(ClientError): ...


class RefusingShop(Shop):
    def sell(self):
        if pick(False, True):
            raise RefusalError
        return super().sell()


class LimitedShop(Shop):
    def sell(self):
        if self.sold > 9:
            raise SoldOutError
        return super().sell()


def retrying(errors):
    async def buy(shop):
        try:
            return await shop.sell()
        except errors:
            await asyncio.sleep(1)
            return await shop.sell()

    return buy


async def classifying(shop):
    try:
        return await shop.sell()
    except Exception as error:
        if isinstance(error, TransportError):
            return await shop.sell()
        raise


@pytest.mark.parametrize(
    ("buy", "fake", "expected"),
    [
        (retrying(TimeoutError), Shop, Outcome.UNKNOWN),
        (retrying(SoldOutError), Shop, Outcome.UNKNOWN),
        (retrying(SoldOutError), LimitedShop, Outcome.HOLDS),
        (classifying, Shop, Outcome.UNKNOWN),
        (classifying, FlakyShop, Outcome.HOLDS),
    ],
    ids=["no time limit", "own error", "own error of the fake", "isinstance", "isinstance of a raised error"],
)
def test_a_retry_that_no_error_can_reach_withholds_the_pass(buy, fake, expected):
    nodes = Nodes(lambda: {"customer": client(buy, shop="shop"), "shop": service(fake)})
    assert check(nodes, sold_once, losses=1).verdicts[0].outcome is expected


def test_a_refusal_does_not_stand_for_the_network_errors_of_its_base_class(monkeypatch):
    monkeypatch.setattr("everyway.code.library_errors.owner_of_class", lambda _: Owner.LIBRARY)
    assert outcome(ClientError, RefusingShop)[0] is Outcome.UNKNOWN
    assert outcome(RefusalError, RefusingShop) == (Outcome.HOLDS, [])


def test_a_model_may_declare_that_an_error_is_never_raised():
    class Declared(Trade):
        may_be_unused = ("TransportError",)

    protocol = Declared((catching(TransportError),))
    assert check(protocol, sold_once, losses=1).verdicts[0].outcome is Outcome.HOLDS


class StrictShop(Shop):
    def sell(self):
        if self.sold:
            raise TransportError
        return super().sell()


@pytest.mark.slow
def test_an_error_that_only_a_fault_leads_to_counts_as_raised():
    async def buy(shop):
        with suppress(TransportError):
            await retry(shop.sell, attempts=2)

    assert_holds(
        Nodes(lambda: {"customer": client(buy, shop="shop"), "shop": service(StrictShop)}), sold_once
    )


@pytest.mark.slow
def test_a_clause_that_only_a_fault_leads_to_withholds_the_pass():
    async def buy(shop):
        try:
            await shop.note("hello")
        except ConnectionError:
            await twice(catching(TransportError))(shop)

    with pytest.raises(AssertionError, match="nothing raises the TransportError"):
        assert_holds(Trade((buy,)), sold_once)
