"""Ricart-Agrawala mutual exclusion with Lamport clocks, on reliable links without crashes."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, assume, choice, durable, leads_to, on

NAMES = frozenset({"p1", "p2", "p3"})


class Request(Message):
    time: int


class Reply(Message):
    time: int


@frozen
class Peer(Node):
    clock: int = durable(0)
    state: str = durable("released")
    stamp: int | None = durable(None)
    replies: frozenset = durable(frozenset())
    deferred: frozenset = durable(frozenset())

    @choice
    def request(self):
        if self.state == "released":
            clock = self.clock + 1
            return self.become(clock=clock, state="wanted", stamp=clock).send(
                NAMES - {self.id}, Request(clock)
            )

    @on(Request)
    def requested(self, m, sender):
        clock = max(self.clock, m.time) + 1
        if self.state == "held" or (self.state == "wanted" and (self.stamp, self.id) < (m.time, sender)):
            return self.become(clock=clock, deferred=self.deferred | {sender})
        return self.become(clock=clock).send(sender, Reply(clock))

    @on(Reply)
    def replied(self, m, sender):
        clock = max(self.clock, m.time) + 1
        replies = self.replies | {sender}
        return self.become(
            clock=clock, replies=replies, state="held" if len(replies) == len(NAMES) - 1 else self.state
        )

    @choice
    def release(self):
        if self.state == "held":
            clock = self.clock + 1
            step = self.become(
                clock=clock, state="released", stamp=None, replies=frozenset(), deferred=frozenset()
            )
            return step.send(self.deferred, Reply(clock))


@always
def mutual_exclusion(world):
    """At most one process is in its critical section."""
    return sum(p.state == "held" for p in world) <= 1


@leads_to(lambda world: world["p3"].state == "wanted")
def no_starvation(world):
    """The process that loses all ties gets in whenever it asks."""
    return world["p3"].state == "held"


class RicartAgrawala(Protocol):
    assumes = (assume(duplicates=0), assume("no starvation", losses=0, crashes=0, partitions=0))

    def nodes(self):
        return {name: Peer() for name in sorted(NAMES)}

    def promises(self):
        return [mutual_exclusion, no_starvation]
