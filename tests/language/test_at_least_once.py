"""At-least-once links: the ``duplicates`` budget applies to the requests of calls."""

import pytest
from attrs import frozen
from testkit.marks import slow_except
from testkit.one_search import one_search

from everyway import (
    Message,
    Network,
    Outcome,
    Process,
    Protocol,
    always,
    choice,
    durable,
    on,
    possible,
)
from everyway.code import client, process, service

ENGINES = ["auto", "reference"]


class Event(Message): ...


class Accepted(Message): ...


@frozen
class Provider(Process):
    answers: int = durable(0)

    @choice
    def notify(self):
        return None if self.answers or self.calls else self.call("shop", Event())

    @on(Accepted)
    def finish(self):
        return self.become(answers=self.answers + 1)


@frozen
class Shop(Process):
    credits: int = durable(0)

    @on(Event)
    def credit(self):
        return self.become(credits=self.credits + 1).answer(Accepted())


@frozen
class Webhook(Protocol):
    links = {("provider", "shop"): "at-least-once"}  # noqa: RUF012

    def nodes(self):
        return {"provider": Provider(), "shop": Shop()}


def outcomes(protocol, **options):
    """Return the pairs of credits and answers that can be reached."""
    asked = {
        (credits, answers): possible(
            lambda world, pair=(credits, answers): (world["shop"].credits, world["provider"].answers) == pair,
            name=f"{credits} {answers}",
        )
        for credits in range(5)
        for answers in range(3)
    }
    report = one_search(protocol, list(asked.values()), **options)
    return {pair for pair, prop in asked.items() if report[prop.name].outcome is Outcome.HOLDS}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("duplicates", [0, 1, 2])
def test_each_duplicate_is_executed_and_the_caller_gets_one_answer(duplicates, engine):
    expected = {(0, 0)} | {(credits, answers) for credits in range(1, duplicates + 2) for answers in (0, 1)}
    assert outcomes(Webhook(), duplicates=duplicates, engine=engine) == expected


@pytest.mark.parametrize("engine", ENGINES)
def test_all_copies_may_arrive_after_the_answer(engine):
    late = possible(
        lambda world: world["provider"].answers == 1 and len(world.in_flight(Event)) == 2, name="redelivered"
    )
    assert one_search(Webhook(), late, duplicates=2, engine=engine).outcome is Outcome.HOLDS


def test_other_links_do_not_duplicate_calls():
    class Plain(Webhook):
        links = {}  # noqa: RUF012

    assert outcomes(Plain(), duplicates=1) == {(0, 0), (1, 0), (1, 1)}
    assert (2, 1) in outcomes(Plain(), duplicates=1, network=Network.AT_LEAST_ONCE)


class Ledger:
    def __init__(self):
        self.credits = 0
        self.seen = set()

    def credit(self):
        self.credits += 1

    def has(self, event):
        return event in self.seen

    def claim(self, event):
        is_new = event not in self.seen
        self.seen.add(event)
        return is_new


async def without_deduplication(event, ledger):
    await ledger.credit()


async def check_then_act(event, ledger):
    if not await ledger.has(event):
        await ledger.claim(event)
        await ledger.credit()


async def atomic_claim(event, ledger):
    if await ledger.claim(event):
        await ledger.credit()


@pytest.mark.sampled(1)
@pytest.mark.parametrize("engine", slow_except(ENGINES, "auto"))
@pytest.mark.parametrize(
    ("receiver", "outcome"),
    [
        pytest.param(without_deduplication, Outcome.VIOLATED, marks=pytest.mark.slow),
        (check_then_act, Outcome.VIOLATED),
        (atomic_claim, Outcome.HOLDS),
    ],
)
def test_code_receives_duplicates_also_at_the_same_time(receiver, outcome, engine):
    method = receiver.__name__

    async def notify(api):
        await getattr(api, method)("evt_1")

    @frozen
    class Payments(Protocol):
        links = {("stripe", "api"): Network.AT_LEAST_ONCE}  # noqa: RUF012

        def nodes(self):
            return {
                "stripe": client(notify, api="api"),
                "api": process(receiver, ledger="ledger"),
                "ledger": service(Ledger),
            }

    once = always(lambda world: world["ledger"].credits <= 1, name="credited once")
    assert one_search(Payments(), once, engine=engine).outcome is Outcome.HOLDS
    report = one_search(Payments(), once, duplicates=1, engine=engine)
    assert report.outcome is outcome
    if outcome is Outcome.VIOLATED:
        steps = [step.text for step in report.trace(report["credited once"]).steps]
        assert sum(text.startswith("the network duplicates") for text in steps) == 1
