"""The ABD register with a writer, a reader and three replicas. The values 1, 2, 3, ... are their own stamps."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, volatile

REPLICAS = ("r1", "r2", "r3")
MAJORITY = 2


class Query(Message):
    op: int


class Value(Message):
    op: int
    stamp: int


class Store(Message):
    op: int
    stamp: int


class Stored(Message):
    op: int


@frozen
class Replica(Node):
    stamp: int = durable(0)

    @on(Query)
    def query(self, m, sender):
        return self.send(sender, Value(m.op, self.stamp))

    @on(Store)
    def store(self, m, sender):
        return self.become(stamp=max(self.stamp, m.stamp)).send(sender, Stored(m.op))


@frozen
class Writer(Node):
    op: int = durable(0)
    busy: bool = volatile(False)
    acks: frozenset = volatile(frozenset())

    @choice
    def write(self):
        if not self.busy:
            return self.become(op=self.op + 1, busy=True).send(REPLICAS, Store(self.op + 1, self.op + 1))

    @on(Stored)
    def stored(self, m, sender):
        if self.busy and m.op == self.op:
            acks = self.acks | {sender}
            if len(acks) < MAJORITY:
                return self.become(acks=acks)
            return self.become(busy=False, acks=frozenset())


@frozen
class Reader(Node):
    op: int = durable(0)
    previous: int = durable(0)
    result: int = durable(0)
    phase: str = volatile("idle")
    best: int = volatile(0)
    acks: frozenset = volatile(frozenset())

    def finish(self, best):
        return self.become(phase="idle", acks=frozenset(), best=0, previous=self.result, result=best)

    @choice
    def read(self):
        if self.phase == "idle":
            return self.become(op=self.op + 1, phase="query").send(REPLICAS, Query(self.op + 1))

    @on(Value)
    def value(self, m, sender):
        if self.phase == "query" and m.op == self.op:
            acks, best = self.acks | {sender}, max(self.best, m.stamp)
            if len(acks) < MAJORITY:
                return self.become(acks=acks, best=best)
            return self.become(phase="store", acks=frozenset(), best=best).send(
                REPLICAS, Store(self.op, best)
            )

    @on(Stored)
    def stored(self, m, sender):
        if self.phase == "store" and m.op == self.op:
            acks = self.acks | {sender}
            if len(acks) < MAJORITY:
                return self.become(acks=acks)
            return self.finish(self.best)


@always
def reads_never_go_back(world):
    """A read returns nothing older than the read before it."""
    return world["reader"].result >= world["reader"].previous


class Abd(Protocol):
    def nodes(self):
        return {"writer": Writer(), "reader": Reader()} | {name: Replica() for name in REPLICAS}

    def promises(self):
        return [reads_never_go_back]
