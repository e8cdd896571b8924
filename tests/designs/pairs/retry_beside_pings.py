"""A sink must not count a resent item twice. Beside it, a prober sends numbered pings.

If only the boundary ends the numbers, the sender's timer waits forever. The report advises the cap that ``Right`` has.
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, timeout


class Item(Message): ...


class Ack(Message): ...


class Ping(Message):
    number: int


@frozen
class Sender(Node):
    acked: bool = durable(False)
    tries: int = durable(0)

    @timeout
    def flush(self):
        if not self.acked and self.tries < 2:
            return self.become(tries=self.tries + 1).send("sink", Item())

    @on(Ack)
    def settle(self):
        return self.become(acked=True)


@frozen
class Sink(Node):
    deduplicates: bool
    count: int = durable(0)

    @on(Item)
    def take(self, message, sender):
        return self.become(count=1 if self.deduplicates else self.count + 1).send(sender, Ack())


@frozen
class Prober(Node):
    is_capped: bool
    number: int = durable(0)
    waiting: bool = durable(False)

    @choice
    def ping(self):
        if not self.waiting:
            number = min(self.number + 1, 2) if self.is_capped else self.number + 1
            return self.become(number=number, waiting=True).send("target", Ping(self.number))

    @on(Ack)
    def pong(self):
        return self.become(waiting=False)


@frozen
class Target(Node):
    @on(Ping)
    def reply(self, message, sender):
        return self.send(sender, Ack())


class Right(Protocol):
    deduplicates = True
    is_capped = True

    def nodes(self):
        return {
            "sender": Sender(),
            "sink": Sink(self.deduplicates),
            "prober": Prober(self.is_capped),
            "target": Target(),
        }

    def within_boundary(self, world):
        return world["prober"].number <= 2


class Wrong(Right):
    deduplicates = False


class WrongWithoutCap(Wrong):
    is_capped = False


# Promises.


@always
def counted_once(world):
    return all(sink.count <= 1 for sink in world.nodes(Sink))


promises = [counted_once]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "counted once"}
NUMBERED = ["WrongWithoutCap"]
