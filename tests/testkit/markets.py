"""A desk that sends orders to shops, with promises of every kind; shared by many tests of the table engine."""

from attrs import frozen

from everyway import (
    Faults,
    Message,
    Node,
    NodeId,
    Protocol,
    System,
    always,
    choice,
    durable,
    every_step,
    on,
    possible,
    recoverable,
    restart,
    suspect,
    volatile,
)
from everyway.invariants import no_deadlock


class Order(Message):
    pass


class Bill(Message):
    pass


@frozen
class Desk(Node):
    """Sends an order to every shop once. It has durable and volatile fields."""

    to: tuple[NodeId, ...] | frozenset[NodeId] = ("B", "C")
    has_ordered: bool = durable(False)
    tired: bool = volatile(False)
    sends_first: bool = False

    @choice
    def tell(self):
        if not self.has_ordered:
            step = self.become(has_ordered=True, tired=True).send(self.to, Order())
            return step.sending_first() if self.sends_first else step

    @on(Bill)
    def pay(self):
        return self.become(tired=False)


@frozen
class Shop(Node):
    orders: int = durable(0)
    mood: int = volatile(0)

    @on(Order)
    def take(self):
        return self.become(orders=min(self.orders + 1, 3), mood=1).send("A", Bill())


@frozen
class Market(Protocol):
    """A desk A and shops B and C."""

    desk: Node = Desk()
    shop: type = Shop

    def nodes(self):
        return {"A": self.desk, "B": self.shop(), "C": self.shop()}


def market(desk=None, shop=Shop, network="bag", timeouts="never", kind=Market, **faults):
    """Return a function that creates a new market system."""
    return lambda: System(kind(desk or Desk(), shop), Faults(**faults), network=network, timeouts=timeouts)


in_debt = recoverable(lambda world: not world["A"].tired and world["B"].orders > 0, name="is paid")


calm = always(lambda world: not all(shop.mood for shop in world.nodes(Shop)), name="calm")


orderly = every_step(lambda before, action, after: before["B"].orders <= after["B"].orders, name="orderly")


busy = possible(lambda world: len(world.in_flight(Bill)) == 2, name="busy")


served = no_deadlock(lambda world: all(shop.orders for shop in world.nodes(Shop)))


PROMISES = (in_debt, calm, orderly, busy, served)


@frozen
class Returning(Shop):
    """Sends a bill when it restarts, and chooses one of two moods."""

    @restart
    def rise(self):
        yield self.become(mood=2).send("A", Bill())
        yield self.become(mood=3)


@frozen
class Wary(Shop):
    @suspect
    def give_up_on(self, node):
        if self.mood == 0 and node != "A":
            return self.become(mood=ord(node)).send("A", Bill())


@frozen
class Starting(Protocol):
    """A market with several initial states, two of them equal."""

    desk: Node = Desk()
    shop: type = Shop

    def nodes(self):
        for mood in (0, 1, 1, 2):
            yield {"A": self.desk, "B": self.shop(mood=mood), "C": self.shop()}


CRASHING = Faults(crashes=1, losses=1)
