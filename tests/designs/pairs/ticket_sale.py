"""A shop holds a seat for a while, and the buyer pays when she likes. The shop must check who holds the seat."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, timeout


class Hold(Message): ...


class Held(Message): ...


class Pay(Message): ...


class Sold(Message): ...


@frozen
class Buyer(Node):
    step: str = durable("new")

    @choice
    def reserve(self):
        if self.step == "new":
            return self.become(step="asked").send("shop", Hold())

    @on(Held)
    def see_form(self):
        if self.step == "asked":
            return self.become(step="holding")

    @choice
    def pay(self):
        if self.step == "holding":
            return self.become(step="paying").send("shop", Pay())

    @on(Sold)
    def get_ticket(self):
        return self.become(step="owner")


@frozen
class Shop(Node):
    checks_holder: bool
    holder: str | None = durable(None)
    is_sold: bool = durable(False)

    @on(Hold)
    def hold(self, _, sender):
        if self.holder is None and not self.is_sold:
            return self.become(holder=sender).send(sender, Held())

    @timeout(awaiting="id")
    def expire(self):
        if self.holder and not self.is_sold:
            return self.become(holder=None)

    @on(Pay)
    def sell(self, _, sender):
        if sender == self.holder or not self.checks_holder:
            return self.become(is_sold=True).send(sender, Sold())


class Right(Protocol):
    checks_holder = True
    may_be_unused = ("timeouts",)  # the hold expires only while a buyer is slow

    def nodes(self):
        return {"ann": Buyer(), "bob": Buyer(), "shop": Shop(self.checks_holder)}


class Wrong(Right):
    checks_holder = False


# Promises.


@always
def one_owner(world):
    return sum(buyer.step == "owner" for buyer in world.nodes(Buyer)) <= 1


promises = [one_owner]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "one owner"}
UNDECIDED = {"simulate": "a random walk has no slow choices"}
