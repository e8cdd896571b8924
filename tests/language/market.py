"""A desk that sends orders to shops, on any network and under any faults; shared by many tests."""

from attrs import frozen

from everyway import (
    Faults,
    Message,
    Node,
    NodeId,
    Protocol,
    System,
    choice,
    durable,
    on,
    volatile,
)


class Order(Message):
    pass


class Bill(Message):
    pass


@frozen
class Number(Message):
    value: int


@frozen
class Desk(Node):
    """Sends an order to every shop once. It has durable and volatile fields."""

    to: tuple[NodeId, ...] | frozenset[NodeId] = ()
    has_ordered: bool = durable(False)
    tired: bool = volatile(False)
    sends_first: bool = False

    @choice
    def tell(self):
        if not self.has_ordered:
            step = self.become(has_ordered=True, tired=True).send(self.to, Order())
            return step.sending_first() if self.sends_first else step


@frozen
class Shop(Node):
    orders: int = durable(0)
    mood: int = volatile(0)

    @on(Order)
    def take(self):
        return self.become(orders=self.orders + 1, mood=1)


@frozen
class Market(Protocol):
    """A desk A and shops."""

    desk: Node = Desk(("B", "C"))
    shop: type = Shop
    shops: tuple[NodeId, ...] = ("B", "C")

    def nodes(self):
        return {"A": self.desk} | {name: self.shop() for name in self.shops}


def market(desk=None, network="bag", shop=Shop, shops=("B", "C"), timeouts="never", **faults):
    return System(
        Market(desk or Desk(("B", "C")), shop, shops), Faults(**faults), network=network, timeouts=timeouts
    )


def only(system, world, *kinds):
    """Return the descriptions of the enabled actions of these kinds."""
    return [str(action) for action, _ in system.steps(world) if action.kind in kinds]
