"""Retry: the answer was lost, not the order.

A client pays for a coffee and a cake. If no answer comes, it asks again. The request may have
been lost, or the answer; the client cannot tell, and the network may also deliver a request
twice.

Your turn: charge each order exactly once.
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, eventually, on, timeout

ORDERS = ("coffee", "cake")


@frozen
class Charge(Message):
    order: str


@frozen
class Charged(Message):
    order: str


@frozen
class Client(Node):
    left: tuple[str, ...] = durable(ORDERS)
    asked: bool = durable(False)

    @choice
    def pay(self):
        if self.left and not self.asked:
            return self.become(asked=True).send("bank", Charge(self.left[0]))

    @on(Charged)
    def go_on(self, charged):
        if charged.order in self.left[:1]:
            return self.become(left=self.left[1:], asked=False)

    @timeout
    def ask_again(self):
        if self.asked:
            return self.send("bank", Charge(self.left[0]))


@frozen
class Bank(Node):
    bill: tuple[str, ...] = durable(())

    @on(Charge)
    def charge(self, request, sender):
        return self.become(bill=(*self.bill, request.order)).send(sender, Charged(request.order))  # your turn


@always
def nothing_is_charged_twice(world):
    """Each order appears on the bill at most once."""
    return len(set(world["bank"].bill)) == len(world["bank"].bill)


@eventually
def everything_is_paid(world):
    """Both orders are eventually charged, and the client learns of it."""
    return not world["client"].left and set(world["bank"].bill) == set(ORDERS)


class Retry(Protocol):
    def nodes(self):
        return {"client": Client(), "bank": Bank()}

    def promises(self):
        return [nothing_is_charged_twice, everything_is_paid]


# For the judge.
FAULTS = {"losses": 1, "duplicates": 1}
HINTS = {
    "nothing is charged twice": "The order is in the request. The bill says whether it was charged before.",
    "everything is paid": ("A repeated request still needs a reply, and each order must be charged once."),
}
LESSON = (
    "A retry is safe only if the receiver recognises it. In an HTTP API the order's identifier is called an "
    "idempotency key, and a retry must get the same response."
)
