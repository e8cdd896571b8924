"""Outbox: the order is saved, and the process dies.

A shop saves an order together with a note, "the warehouse must be notified". A relay reads the
notes and sends messages. The shop may crash and restart between any two steps, and the
network may lose one message.

Your turn: what does the relay do when there is a note? The warehouse confirms each message, see
`tidy_up`.
"""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, possible, recoverable


class Ship(Message):
    """Send the parcel."""


class Shipped(Message):
    """Confirms that the warehouse has stored the message."""


@frozen
class Shop(Node):
    ordered: bool = durable(False)
    note: bool = durable(False)

    @choice
    def order(self):
        if not self.ordered:
            return self.become(ordered=True, note=True)

    @choice
    def relay(self):
        if self.note:
            return self.become(note=False).send("warehouse", Ship())  # your turn

    @on(Shipped)
    def tidy_up(self):
        return self.become(note=False)


@frozen
class Warehouse(Node):
    shipped: bool = durable(False)

    @on(Ship)
    def ship(self, _, sender):
        return self.become(shipped=True).send(sender, Shipped())


@recoverable
def every_order_is_shipped(world):
    """From every state, an order can still reach the warehouse."""
    return world["warehouse"].shipped or not world["shop"].ordered


@recoverable
def notes_are_tidied_up(world):
    """From every state, the relay can still finish."""
    return not world["shop"].note


@possible
def something_is_shipped(world):
    """An order can be shipped."""
    return world["warehouse"].shipped


class Outbox(Protocol):
    def nodes(self):
        return {"shop": Shop(), "warehouse": Warehouse()}

    def promises(self):
        return [every_order_is_shipped, notes_are_tidied_up, something_is_shipped]


# For the judge.
FAULTS = {"losses": 1, "crashes": "1:shop", "restarts": 1}
HINTS = {
    "every order is shipped": "Once the note is deleted, nothing records the order. When is it safe to delete it?",
    "notes are tidied up": "Delete the note when the warehouse has confirmed the message.",
    "something is shipped": "The relay has to send the message.",
}
LESSON = (
    "Keep the note until the receiver has confirmed. A message may then arrive twice: an outbox gives "
    "at-least-once delivery, so the warehouse must be idempotent."
)
