"""Two items travel over two relays, so that one relay may crash. The receiver restores their order."""

from attrs import frozen

from everyway import LATER, Message, Node, Protocol, choice, durable, on
from everyway.invariants import delivery


class Item(Message):
    number: int


@frozen
class Sender(Node):
    can_crash = False
    relays: tuple
    sent_items: tuple = (1, 2)
    is_done: bool = durable(False)

    @choice
    def transmit(self):
        if not self.is_done:
            return self.become(is_done=True).send(self.relays, Item(1)).send(self.relays, Item(2))


@frozen
class Relay(Node):
    @on(Item)
    def forward(self, message):
        return self.send("receiver", message)


@frozen
class Receiver(Node):
    can_crash = False
    bug: str
    delivered_items: tuple = durable(())

    @on(Item)
    def deliver(self, message):
        count = len(self.delivered_items)
        if count == 2 or (message.number in self.delivered_items and self.bug != "no filter"):
            return None
        if message.number > count + 1 and self.bug != "no buffer":
            return LATER
        item = count if self.bug == "off by one" else message.number
        return self.become(delivered_items=(*self.delivered_items, item))


class Right(Protocol):
    bug, relays = "", ("east", "west")

    def nodes(self):
        return {
            "sender": Sender(self.relays),
            "east": Relay(),
            "west": Relay(),
            "receiver": Receiver(self.bug),
        }


class CountsFromZero(Right):
    bug = "off by one"


class KeepsCopies(Right):
    bug = "no filter"


class DeliversAtOnce(Right):
    bug = "no buffer"


class UsesOneRelay(Right):
    relays = ("east",)


class Hangs(Right):
    relays = ()


# Promises.

promises = [*delivery.promises]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {
    "CountsFromZero": "nothing invented",
    "KeepsCopies": "at most once",
    "DeliversAtOnce": "in order",
    "Hangs": "at least once",
    "UsesOneRelay": "at least once",
}
UNDECIDED = {"prove": "it approximates the positions of items in a tuple"}
