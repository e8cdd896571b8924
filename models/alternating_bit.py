"""The alternating-bit protocol: exactly-once, in-order delivery over channels that lose and duplicate.

The sender tags each item with one bit and retransmits it until an acknowledgement with that bit arrives. It
then flips the bit for the next item. The receiver delivers an item that has the expected bit, and
acknowledges every packet with that packet's bit. One bit is enough because channels are FIFO, so a stale
packet is at most one item behind.

Bartlett, Scantlebury & Wilkinson, "A note on reliable full-duplex transmission over half-duplex links"
(1969).
"""

from collections.abc import Iterable
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, always, broken, delivery, possible
from everyway.language import (
    Message,
    Network,
    Node,
    NodeId,
    Protocol,
    Steps,
    Timeouts,
    World,
    choice,
    durable,
    on,
    parameter,
    timeout,
)


@frozen
class Packet(Message):
    """An item with its bit."""

    item: int
    bit: bool

    def __str__(self) -> str:
        return f"item {self.item}, bit {self.bit:d}"


@frozen
class Acknowledgement(Message):
    """Acknowledges a packet by echoing its bit."""

    bit: bool

    def __str__(self) -> str:
        return f"ack {self.bit:d}"


@frozen
class Sender(Node):
    """Sends the items in order, retransmitting each until it is acknowledged."""

    receiver: NodeId
    items: int
    item: int = durable(0)
    """The item that is being sent; 0 before the first."""
    bit: bool = durable(True)
    is_acknowledged: bool = durable(True)

    @choice
    def send_next(self) -> Steps:
        if self.is_acknowledged and self.item < self.items:
            item, bit = self.item + 1, not self.bit
            sending = self.become(item=item, bit=bit, is_acknowledged=False)
            return sending.send(self.receiver, Packet(item, bit))

    @timeout(awaiting="receiver")
    def send_again(self) -> Steps:
        if not self.is_acknowledged:
            return self.send(self.receiver, Packet(self.item, self.bit))

    @on(Acknowledgement)
    def take(self, acknowledgement: Acknowledgement) -> Steps:
        if not self.is_acknowledged and self.is_for(acknowledgement):
            return self.become(is_acknowledged=True)

    def is_for(self, acknowledgement: Acknowledgement) -> bool:
        """Return whether an acknowledgement is for the item that is being sent."""
        return acknowledgement.bit == self.bit

    @property
    def sent_items(self) -> tuple[int, ...]:
        """The items that the application has handed to the sender: all of them, from the start."""
        return tuple(range(1, self.items + 1))

    def __str__(self) -> str:
        if self.is_acknowledged:
            return "READY" if self.item < self.items else "DONE"
        return f"SENDING {self.item}, bit {self.bit:d}"


@frozen
class Receiver(Node):
    """Delivers packets that have the expected bit, and acknowledges all packets."""

    delivered: tuple[int, ...] = durable((), survives_wipes=True)
    """The items that it has passed to the application."""
    expected: bool = durable(False)

    @on(Packet)
    def take(self, packet: Packet, sender: NodeId) -> Steps:
        if not self.is_new(packet):
            return self.send(sender, Acknowledgement(packet.bit)).because(
                f"it expects bit {int(self.expected)}"
            )
        taken = self.become(delivered=(*self.delivered, packet.item), expected=not packet.bit)
        return taken.send(sender, Acknowledgement(packet.bit)).named(f"deliver item {packet.item}")

    def is_new(self, packet: Packet) -> bool:
        """Return whether a packet has the next item."""
        return packet.bit == self.expected

    @property
    def delivered_items(self) -> tuple[int, ...]:
        """Connects ``delivery``."""
        return self.delivered

    def __str__(self) -> str:
        return f"HAS {', '.join(map(str, self.delivered))}" if self.delivered else "EMPTY"


# Properties.


@always
def in_order_and_once(world: World) -> Any:
    """The delivered items are a prefix of the sent items: each once and in order."""
    for receiver in world.nodes(Receiver):
        if receiver.delivered != tuple(range(1, len(receiver.delivered) + 1)):
            return broken(f"delivered {', '.join(map(str, receiver.delivered))}", receiver)
    return True


@always
def acknowledged_is_delivered(world: World) -> Any:
    """Every item that the sender considers acknowledged was delivered."""
    (sender,), (receiver,) = world.nodes(Sender), world.nodes(Receiver)
    done = sender.item if sender.is_acknowledged else sender.item - 1
    return done <= len(set(receiver.delivered)) or broken(f"item {done} was never delivered", sender)


@possible
def everything_can_be_delivered(world: World) -> bool:
    """All items can be delivered and acknowledged."""
    (sender,), (receiver,) = world.nodes(Sender), world.nodes(Receiver)
    return sender.is_acknowledged and len(set(receiver.delivered)) == sender.items


everything_is_delivered = evolve(delivery.at_least_once, name="everything is delivered")


@frozen
class AlternatingBit(Protocol):
    """The alternating-bit protocol: one bit per packet gives reliable delivery despite loss and duplication."""

    name: ClassVar[str] = "alternating-bit"
    network: ClassVar[Network] = Network.FIFO
    timeouts: ClassVar[Timeouts] = Timeouts.LATE
    tones: ClassVar[dict[str, str]] = {
        "READY": "idle",
        "SENDING": "wait",
        "DONE": "good",
        "EMPTY": "idle",
        "HAS": "good",
    }
    sender_class: ClassVar[type[Sender]] = Sender
    receiver_class: ClassVar[type[Receiver]] = Receiver
    may_be_unused = ("timeouts",)

    items: int = parameter(3, help="how many items are sent", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        return {"S": self.sender_class("R", self.items), "R": self.receiver_class()}

    def promises(self) -> Iterable[Property]:
        return [
            in_order_and_once,
            acknowledged_is_delivered,
            everything_can_be_delivered,
            everything_is_delivered,
        ]


# Variants. Each changes one thing in the protocol above.


class Gullible(Receiver):
    """Does not look at the bit."""

    def is_new(self, packet: Packet) -> bool:
        return True


class NoBit(AlternatingBit):
    """Wrong: the receiver ignores the bit, so it delivers a retransmitted item twice (1 loss)."""

    variant = "no-bit"
    receiver_class = Gullible


class Trusting(Sender):
    """Accepts any acknowledgement for the current item."""

    def is_for(self, acknowledgement: Acknowledgement) -> bool:
        return True


class NoBitInAcknowledgements(AlternatingBit):
    """Wrong: the sender ignores the bit in acknowledgements, so a duplicate makes it skip the next item."""

    variant = "no-bit-in-acknowledgements"
    sender_class = Trusting


class Reordering(AlternatingBit):
    """Wrong on a network that reorders messages: a stale packet is mistaken for a new one (1 duplicate)."""

    variant = "reordering"
    network = Network.BAG


class Impatient(Sender):
    """Sends an item once."""

    def send_again(self) -> Steps:
        return None


class NoRetransmission(AlternatingBit):
    """Wrong: nothing is retransmitted, so one lost message stops the transfer."""

    variant = "no-retransmission"
    sender_class = Impatient
