"""A bound on ``messages`` tests each link alone, and prunes the same states as a count of all messages in flight."""

from collections import Counter

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Protocol, choice, durable, on, recoverable
from everyway.explorer.engines.tables.search import TableSearch


class Order(Message):
    number: int


@frozen
class Client(Node):
    number: int = durable(0)

    @choice
    def order(self):
        return self.become(number=(self.number + 1) % 3).send("shop", Order(self.number))


class Shop(Node):
    @on(Order)
    def accept(self):
        return self.stay()


class Orders(Protocol):
    def nodes(self):
        return {"a": Client(), "b": Client(), "shop": Shop()}

    def interchangeable(self):
        return [["a", "b"]]


class Counted(Orders):
    def within_boundary(self, world):
        return all(count <= 2 for count in Counter(envelope.ends for envelope in world.in_flight()).values())


@pytest.mark.parametrize(
    "options",
    [{"symmetry": False}, {"symmetry": True}, {"reduce": True}, {"network": "fifo", "engine": "reference"}],
    ids=str,
)
def test_it_prunes_the_states_with_a_longer_link(options):
    bounded = one_search(Orders(), [], bound={"messages": 2}, **options).statistics
    counted = one_search(Counted(), [], **options).statistics
    assert (bounded.states, bounded.pruned) == (counted.states, counted.pruned)


def test_it_is_evaluated_for_the_links_that_exceed_it_and_not_for_their_contents():
    goal = recoverable(lambda world: world["a"].number < 3, name="goal")
    bounded = one_search(Orders(), goal, bound={"messages": 2}, max_states=1).check
    search = TableSearch(bounded.system, bounded.properties, symmetry=False).run()
    search.verdicts()
    assert search.statistics.states == 819
    assert search.worker.property_tables.evaluations < 30
