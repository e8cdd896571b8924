from attrs import frozen

from everyway import (
    Message,
    Node,
    NodeId,
    Protocol,
    always,
    assume,
    choice,
    durable,
    on,
    possible,
    recoverable,
    timeout,
)


class Reserve(Message): ...


class Reserved(Message): ...


class Pay(Message): ...


class Ticket(Message): ...


class Refund(Message): ...


@frozen
class Buyer(Node):
    state: str = durable("looking")

    @choice  # may happen at any time
    def ask(self):
        if self.state == "looking":
            return self.become(state="asking").send("shop", Reserve())

    @on(Reserved)
    def pay(self):
        return self.become(state="paid").send("shop", Pay())

    @on(Ticket)
    def take_the_seat(self):
        return self.become(state="has the seat")

    @on(Refund)
    def take_the_money(self):
        return self.become(state="has the money back")


@frozen
class Shop(Node):
    held_for: NodeId | None = durable(None)
    sold: bool = durable(False)

    @on(Reserve)
    def hold(self, _, buyer):
        if self.held_for is None and not self.sold:
            return self.become(held_for=buyer).send(buyer, Reserved())

    @on(Pay)
    def sell(self, _, buyer):
        if self.held_for == buyer:
            return self.become(sold=True).send(buyer, Ticket())
        return self.send(buyer, Refund())

    @timeout
    def release(self):
        """The ten minutes are over."""
        if self.held_for is not None and not self.sold:
            return self.become(held_for=None)


@always
def sold_once(world):
    """The seat is sold to one person."""
    owners = [buyer.id for buyer in world.nodes(Buyer) if buyer.state == "has the seat"]
    return len(owners) <= 1


@possible
def sold(world):
    """Somebody can get the seat."""
    return any(buyer.state == "has the seat" for buyer in world.nodes(Buyer))


class Tickets(Protocol):
    """One seat, and two people who want it."""

    assumes = (assume("nobody pays for nothing", losses=0, crashes=0),)

    def nodes(self):
        return {"ann": Buyer(), "shop": Shop(), "bob": Buyer()}

    def promises(self):
        return [sold_once, sold, nobody_pays_for_nothing]


@recoverable  # from every state, it can still become true
def nobody_pays_for_nothing(world):
    """A buyer who has paid can still get the seat or a refund."""
    return all(buyer.state != "paid" for buyer in world.nodes(Buyer))
