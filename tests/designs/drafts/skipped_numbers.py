"""A sender skips a block of numbers when it restarts. Wrong: the block exceeds the window that its peer accepts."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    choice,
    durable,
    on,
    recoverable,
    restart,
    timeout,
    volatile,
)

BLOCK = 8


class Data(Message):
    number: int


class Ack(Message):
    number: int


@frozen
class Sender(Node):
    number: int = durable(0)
    is_waiting: bool = volatile(False)

    def emit(self):
        return self.become(number=self.number + 1, is_waiting=True).send("peer", Data(self.number + 1))

    @choice
    def publish(self):
        if not self.is_waiting:
            return self.emit()

    @timeout
    def resend(self):
        if self.is_waiting:
            return self.emit()

    @restart
    def skip(self):
        return self.become(number=self.number + BLOCK)

    @on(Ack)
    def finish(self, ack):
        if ack.number == self.number:
            return self.become(is_waiting=False)


@frozen
class Peer(Node):
    can_crash = False
    window: int
    highest: int = durable(0)

    @on(Data)
    def accept(self, data, sender):
        if data.number <= self.highest + self.window:
            return self.become(highest=max(self.highest, data.number)).send(sender, Ack(data.number))


@recoverable
def data_is_accepted(world):
    return not world["sender"].is_waiting


class Right(Protocol):
    window = 10**9
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"sender": Sender(), "peer": Peer(self.window)}

    def promises(self):
        return [data_is_accepted]


class Wrong(Right):
    window = BLOCK


# Verdicts.
FAULTS = {"crashes": 1, "restarts": 1}
BOUND = {"sender.number": 11}
STALLS = "data is accepted"
