"""What grows without end in a design of functions is named, and a bound can limit it."""

import asyncio

import pytest
from shop import Nodes, Shop

from everyway import Faults, Outcome, System, always, check
from everyway.code import process, retry, service, worker
from everyway.explorer.growth.probe import probe_growth

PARTITION = Faults(partitions=1)


class Ledger:
    credits = 0

    def credit_once(self):
        self.credits = 1

    def credit(self):
        self.credits += 1


async def receive(ledger):
    await ledger.credit_once()


async def notify(hook):
    await retry(hook.receive)


async def fire_and_forget(ledger):
    while True:
        asyncio.create_task(ledger.credit_once())  # noqa: RUF006
        await asyncio.sleep(1)


async def credit_until(last, ledger):
    while last is None or (last := last - 1) >= 0:
        await ledger.credit()
        await asyncio.sleep(1)


def webhook(*hooks):
    hook = process(receive, ledger="ledger")
    others = {"provider": worker(notify, hook=hooks[0]), "ledger": service(Ledger)}
    return Nodes(lambda: dict.fromkeys(hooks, hook) | others)


def job(function, **given):
    job = worker(function, ledger="ledger", **given)
    return Nodes(lambda: {"job": job, "ledger": service(Ledger), "shop": service(Shop)})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "faults", "bound"),
    [
        (webhook("hook"), PARTITION, "hook.tasks=3"),
        (webhook("hook", "spare"), PARTITION, "process.tasks=3"),
        (webhook("hook"), Faults(), None),
        (job(fire_and_forget), PARTITION, "job.tasks=4"),
        (job(credit_until, last=None), Faults(), "ledger.credits=3"),
        (job(credit_until, last=20), Faults(), None),
    ],
)
def test_the_probe_bounds_blocked_tasks_and_counters_without_an_end(model, faults, bound):
    growth = probe_growth(System(model, faults))
    assert (growth and growth.bound.argument) == bound


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["auto", pytest.param("reference", marks=pytest.mark.campaign)])
def test_a_search_ends_within_a_bound_on_tasks(engine):
    once = always(lambda world: world["ledger"].credits <= 1, name="once")
    report = check(webhook("hook"), once, partitions="1:ledger", bound="hook.tasks=2", engine=engine)
    assert (report.outcome, report.is_complete, report.statistics.pruned > 0) == (Outcome.HOLDS, True, True)
