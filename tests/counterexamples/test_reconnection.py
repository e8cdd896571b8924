"""A run says why a message arrives on a connection after an earlier one was lost."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Protocol, always, choice, durable, on


class Item(Message):
    number: int


@frozen
class Producer(Node):
    sent: int = durable(0)

    @choice
    def publish(self):
        if self.sent < 2:
            return self.become(sent=self.sent + 1).send("Q", Item(self.sent + 1))


@frozen
class Queue(Node):
    items: tuple = durable(())

    @on(Item)
    def store(self, item):
        return self.become(items=(*self.items, item.number))


class Stream(Protocol):
    def nodes(self):
        return {"P": Producer(), "Q": Queue()}


@always
def no_gap(world):
    return world["Q"].items != (2,)


@pytest.mark.parametrize(
    ("network", "note"), [("connection", "the connection breaks; the next send reconnects"), ("fifo", "")]
)
def test_a_loss_breaks_only_a_connection(network, note):
    report = one_search(Stream(), no_gap, losses=1, network=network)
    assert [step.note for step in report.trace(report["no gap"]).steps if step.is_fault] == [note]
