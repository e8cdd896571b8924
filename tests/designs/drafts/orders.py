"""A client numbers its orders, and never stops. The design is right."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on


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


@always
def nothing_invented(world):
    return world["shop"].latest <= world["client"].issued


class Right(Protocol):
    def nodes(self):
        return {"client": Client(), "shop": Shop()}

    def promises(self):
        return [nothing_invented]


# Verdicts.
FAULTS = {"losses": 1}
BOUND = {"client.issued": 3}
