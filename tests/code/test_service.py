"""Fakes from unit tests as nodes."""

import asyncio
import copyreg
import threading
from contextlib import suppress

import pytest
from attrs import frozen
from shop import Nodes

from everyway import Faults, ModelError, Outcome, Protocol, UsageError, always, check, possible
from everyway.code import client, pick, service


class Bank:
    """Accepts or declines a card, and records its charges."""

    def __init__(self):
        self.charged = {}

    def charge(self, key):
        return self.charged.setdefault(key, pick("accepted", "declined"))

    async def refund(self, key):
        await asyncio.sleep(0.1)
        del self.charged[key]

    async def wait(self):
        await asyncio.get_running_loop().create_future()

    def _secret(self): ...


@frozen
class Payment(Protocol):
    customer: object

    def nodes(self):
        return {"customer": client(self.customer, bank="bank"), "bank": service(Bank)}


def results(customer, **faults):
    """Return which results are possible."""

    def of(result):
        return possible(
            lambda world: world["customer"].results == {customer.__name__: result}, name=str(result)
        )

    wanted = [
        "accepted",
        "declined",
        KeyError,
        ("accepted", "accepted"),
        ("declined", "declined"),
        ("accepted", "declined"),
    ]
    report = check(Payment(customer), [of(one) for one in wanted], faults=Faults(**faults), deadlock=False)
    return [
        one for one, verdict in zip(wanted, report.verdicts, strict=True) if verdict.outcome is Outcome.HOLDS
    ]


def test_every_option_of_pick_is_explored_and_recorded():
    async def pay(bank):
        return await bank.charge("p1")

    async def pay_twice(bank):
        return await bank.charge("p1"), await bank.charge("p1")

    assert results(pay) == ["accepted", "declined"]
    assert results(pay_twice) == [("accepted", "accepted"), ("declined", "declined")]


def test_an_exception_reaches_the_caller():
    async def refund(bank):
        await bank.refund("p1")

    assert results(refund) == [KeyError]


def test_an_exception_reaches_the_caller_after_dask_has_changed_how_it_is_pickled(monkeypatch):
    support = pytest.importorskip("tblib.pickling_support")
    monkeypatch.setitem(copyreg.dispatch_table, KeyError, support.pickle_exception)
    test_an_exception_reaches_the_caller()


def test_service_state_survives_a_crash_and_can_be_read():
    async def pay(bank):
        return await bank.charge("p1")

    @always
    def remembers(world):
        return not world["customer"].results or "p1" in world["bank"].charged

    assert (
        check(Payment(pay), [remembers], faults=Faults(crashes=1, restarts=1), deadlock=False).outcome
        is Outcome.HOLDS
    )


async def misspelt(bank):
    await bank.chrage("p1")


async def private(bank):
    await bank._secret()


async def waits(bank):
    await bank.wait()


@pytest.mark.parametrize(
    ("customer", "says"),
    [
        (misspelt, "Bank has no method 'chrage'. Did you mean 'charge'?"),
        (private, "Bank has no method '_secret'"),
        (waits, "a service answers at once"),
    ],
)
def test_model_errors_are_named(customer, says):
    with pytest.raises(ModelError, match=says):
        check(Payment(customer))


async def later():
    await asyncio.sleep(30)


class Queue:
    """Its methods use the event loop in different ways."""

    size = 0

    async def takes_a_free_lock(self):
        async with asyncio.Lock():
            self.size += 1

    async def yields_first(self):
        await asyncio.sleep(0)
        self.size += 1

    async def sleeps_first(self):
        await asyncio.sleep(1)
        self.size += 1

    async def yields_after_reading(self):
        if not self.size:
            await asyncio.sleep(0)
            self.size += 1

    async def sleeps_twice(self):
        await asyncio.sleep(1)
        size = self.size
        await asyncio.sleep(1)
        self.size = size + 1

    async def leaves_a_task(self):
        asyncio.create_task(later())  # noqa: RUF006

    def leaves_a_task_without_async(self):
        asyncio.create_task(later())  # noqa: RUF006

    def leaves_a_timer(self):
        asyncio.get_running_loop().call_later(30, list)

    def leaves_a_callback_and_raises(self):
        asyncio.get_running_loop().call_soon(list)
        raise LookupError


def check_queue(method, timeout=None):
    async def use(queue):
        with suppress(LookupError, TimeoutError):
            await asyncio.wait_for(getattr(queue, method)(), timeout)

    model = Nodes(lambda: {"a": client(use, queue="queue"), "queue": service(Queue)})
    return check(model, always(lambda world: world["queue"].size <= 1, name="small"))


@pytest.mark.parametrize(
    ("method", "timeout", "codes"),
    [
        ("takes_a_free_lock", 5, []),
        ("yields_first", 5, []),
        ("sleeps_first", None, []),
        ("sleeps_first", 5, ["service-sleep-skipped"]),
        ("yields_after_reading", None, ["service-not-atomic"]),
        ("sleeps_twice", None, ["service-not-atomic"]),
        ("leaves_a_task", None, ["service-task-dropped"]),
        ("leaves_a_task_without_async", None, ["service-task-dropped"]),
        ("leaves_a_timer", None, ["service-task-dropped"]),
        ("leaves_a_callback_and_raises", None, ["service-task-dropped"]),
    ],
)
def test_a_service_that_would_not_answer_at_once_gives_no_pass(method, timeout, codes):
    report = check_queue(method, timeout)
    assert [one.code for one in report.findings] == codes
    assert report.outcome is (Outcome.UNKNOWN if codes else Outcome.HOLDS)


def test_a_dropped_timer_comes_with_advice():
    assert check_queue("leaves_a_timer")["small"].why == (
        "Queue.leaves_a_timer leaves a task or a timer behind, which a service never runs; make it a `process`"
    )


OPEN = object()


class Aliasing:
    def __init__(self):
        self.charges = []
        self._record = self.charges.append

    def charge(self):
        self._record(1)


class Closing:
    def __init__(self):
        self.charges = 0
        self._is_first = lambda: self.charges == 0

    def charge(self):
        self.charges += self._is_first()


class Marking:
    def __init__(self):
        self.status = OPEN

    def charge(self):
        return self.status is OPEN


@pytest.mark.parametrize(
    ("fake", "says"),
    [
        (Aliasing, "differs from its deep copy, or shares something with it"),
        (Closing, "differs from its deep copy, or shares something with it"),
        (Marking, "holds a global object that is compared by identity"),
    ],
)
def test_an_object_whose_copy_behaves_differently_is_refused(fake, says):
    async def pay(bank):
        await bank.charge()

    with pytest.raises(ModelError, match=says):
        check(Nodes(lambda: {"customer": client(pay, bank="bank"), "bank": service(fake)}))


def test_outside_of_a_check_it_picks_at_random():
    assert {pick(1, 2) for _ in range(100)} == {1, 2}


def test_an_object_that_cannot_be_copied_is_refused():
    class Bank:
        def __init__(self):
            self.lock = threading.Lock()

    with pytest.raises(UsageError, match="cannot be copied"):
        service(Bank)
