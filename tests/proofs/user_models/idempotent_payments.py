"""Shoppers retry a payment until they get a receipt. The gateway uses an idempotency key to charge only once."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, parameter, timeout

PRICE = 5


class Charge(Message):
    key: str
    amount: int


class Receipt(Message):
    key: str


@frozen
class Shopper(Node):
    key: str
    status: str = durable("browsing")

    @choice
    def check_out(self):
        if self.status == "browsing":
            return self.become(status="paying").send("gateway", Charge(self.key, PRICE))

    @timeout
    def retry(self):
        if self.status == "paying":
            return self.send("gateway", Charge(self.key, PRICE))

    @on(Receipt)
    def finish(self, receipt):
        if receipt.key == self.key:
            return self.become(status="paid")


@frozen
class Gateway(Node):
    seen: frozenset[str] = durable(frozenset())
    collected: int = durable(0)

    @on(Charge)
    def charge(self, charge, shopper):
        if charge.key in self.seen:
            return self.send(shopper, Receipt(charge.key))
        charged = self.become(seen=self.seen | {charge.key}, collected=self.collected + charge.amount)
        return charged.send(shopper, Receipt(charge.key))


@always
def nobody_is_charged_twice(world):
    """The gateway collects at most one price for each checkout."""
    checkouts = len([shopper for shopper in world.nodes(Shopper) if shopper.status != "browsing"])
    return world["gateway"].collected <= PRICE * checkouts


@always
def a_receipt_means_a_charge(world):
    """A shopper who has a receipt was charged."""
    return all(s.key in world["gateway"].seen for s in world.nodes(Shopper) if s.status == "paid")


@frozen
class IdempotentPayments(Protocol):
    shoppers: int = parameter(2, help="how many shoppers pay", at_least=1)

    def nodes(self):
        return {"gateway": Gateway()} | {
            f"shopper{n}": Shopper(key=f"order-{n}") for n in range(self.shoppers)
        }

    def promises(self):
        return [nobody_is_charged_twice, a_receipt_means_a_charge]
