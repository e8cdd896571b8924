"""Links with many values and nodes with long logs count as work, so that a limit on work also limits the time."""

import math

import pytest
from attrs import frozen

from everyway import Faults, Message, Network, Node, Protocol, System, always, choice, durable, on
from everyway.explorer import Check
from everyway.explorer.automatic import link_work
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.shared_tables import SharedTableSearch
from everyway.explorer.automatic.novelty.search import NoveltySearch
from everyway.explorer.control import prices
from everyway.explorer.control.limits import Limits
from everyway.explorer.engines.reduction.search import ReducedSearch
from everyway.explorer.engines.tables.links.values import MAX_SHORT_LENGTH
from everyway.models.two_phase_commit import TwoPhaseCommit


class Order(Message):
    number: int


@frozen
class Client(Node):
    issued: int = durable(0)

    @choice
    def order(self):
        return self.become(issued=self.issued + 1).send("shop", Order(self.issued + 1))


@frozen
class Shop(Node):
    latest: int = durable(0)

    @on(Order)
    def note(self, order):
        return self.become(latest=max(self.latest, order.number))


class Orders(Protocol):
    def nodes(self):
        return {"client": Client(), "shop": Shop()}

    def promises(self):
        return [always(lambda world: world["shop"].latest <= world["client"].issued, name="nothing invented")]


class OrdersInOrder(Orders):
    network = Network.FIFO


def messages_in_tables(tables):
    return sum(link.count for part in tables.channels.values() for link in tables.model.parts[part].values)


def search_of(model, faults, max_states, width, known=None):
    system = System(model, faults)
    limits = Limits(max_states=max_states)
    return SharedTableSearch(faults, system, model.promises(), width=width, limits=limits, known=known).run()


@pytest.mark.parametrize(("width", "free"), [(7, 0), (1_000, 0), (1_000, 40)])
@pytest.mark.parametrize("model", [Orders(), OrdersInOrder(), TwoPhaseCommit()], ids=["bag", "fifo", "2pc"])
def test_the_work_is_that_of_the_distinct_links_in_the_states(monkeypatch, model, width, free):
    monkeypatch.setattr(prices, "FREE_LINK_MESSAGES", free)
    faults = Faults(duplicates=2)
    earlier = search_of(model, faults, 1_500, width=50)
    for known in (None, earlier.worker):
        search = search_of(model, faults, 400, width, known)
        links = {}
        for number in range(search.store.count):
            for receiver, mailbox in enumerate(search.world(number).mailboxes):
                for sender, link in mailbox.links:
                    links.setdefault((sender, receiver), set()).add(link)
        expected = 0
        for values in links.values():
            short = sum(link.count for link in values if link.count <= MAX_SHORT_LENGTH)
            long = sum(link.count for link in values) - short
            expected += prices.LINK_MESSAGE * max(0, short - free) + prices.LINK_KERNEL_MESSAGE * long
        assert expected > 0 or free
        assert search.effort.extra_work == pytest.approx(expected)


def test_a_long_value_costs_as_much_as_a_short_one_where_python_computes_its_steps(monkeypatch):
    monkeypatch.setattr(prices, "FREE_LINK_MESSAGES", 0)
    faults = Faults()
    search = search_of(Orders(), faults, 400, width=1_000)
    rows = search.store.read("rows", slice(0, search.store.count))
    symmetric = link_work.LinkWork(search.model, search.tables.channels, rows.__getitem__, is_symmetric=True)
    monkeypatch.setattr("everyway.explorer.engines.tables.parts.CONTAINERS", ())
    without_kernel = search_of(Orders(), faults, 400, width=1_000)
    assert symmetric.up_to(len(rows)) == without_kernel.effort.extra_work > search.effort.extra_work


@pytest.mark.parametrize("model", [Orders(), OrdersInOrder()], ids=["bag", "fifo"])
def test_a_limit_on_work_limits_the_links_in_the_tables(model):
    checker = CachedChecker(Check.of(model), tests_purity=False)
    result = checker.run(Faults(), max_work=0.3, limits=Limits(max_states=30_000))
    assert result.is_cut
    assert messages_in_tables(checker._worker.tables) < 200_000


def test_a_novelty_search_counts_the_links_too():
    search = NoveltySearch(System(Orders()), Orders().promises()).advance(4.0)
    counted = messages_in_tables(search.worker.tables) - prices.FREE_LINK_MESSAGES
    assert 0 < prices.LINK_KERNEL_MESSAGE * counted < search.work


def test_a_small_finite_model_has_no_work_for_links():
    result = CachedChecker(Check.of(TwoPhaseCommit())).run(Faults(losses=1, duplicates=1), max_work=math.inf)
    assert (result.is_complete, result.effort.extra_work) == (True, 0)


@frozen
class Logger(Node):
    log: tuple = durable(())

    @choice
    def append(self):
        return self.become(log=(*self.log, len(self.log)))


class Logging(Protocol):
    def nodes(self):
        return {"A": Logger()}


def test_the_reduced_search_counts_the_elements_of_a_growing_log():
    promise = always(lambda world: world["A"].log[:1] in ((), (0,)), name="starts at 0")
    search = ReducedSearch(System(Logging()), [promise], max_work=1_000_000).run()
    assert search.is_out_of_work
    assert 500 < max(len(local.state.log) for local in search._tables.locals.values) < 1_500
