"""A broker must not acknowledge a resent message whose first write is pending. A boundary limits the attempts."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    on,
    volatile,
)


class Send(Message):
    attempt: int


class Receipt(Message): ...


@frozen
class Producer(Node):
    attempt: int = durable(0)
    has_receipt: bool = durable(False)

    @choice
    def publish(self):
        if not self.has_receipt:
            return self.become(attempt=self.attempt + 1).send("broker", Send(self.attempt))

    @on(Receipt)
    def confirm(self):
        return self.become(has_receipt=True)


@frozen
class Broker(Node):
    trusts_buffer: bool
    is_buffered: bool = volatile(False)
    is_stored: bool = durable(False)

    @on(Send)
    def receive(self):
        if self.is_stored or (self.trusts_buffer and self.is_buffered):
            return self.send("producer", Receipt())
        return self.become(is_buffered=True)

    @choice
    def flush(self):
        if self.is_buffered and not self.is_stored:
            return self.become(is_stored=True).send("producer", Receipt())


class Right(Protocol):
    trusts_buffer = False

    def nodes(self):
        return {"producer": Producer(), "broker": Broker(self.trusts_buffer)}

    def within_boundary(self, world):
        return world["producer"].attempt <= 2


class Wrong(Right):
    trusts_buffer = True


# Promises.


@always
def acknowledged_is_stored(world):
    return not world["producer"].has_receipt or all(broker.is_stored for broker in world.nodes(Broker))


promises = [acknowledged_is_stored]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "acknowledged is stored"}
