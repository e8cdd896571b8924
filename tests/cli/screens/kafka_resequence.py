"""An idempotent producer renumbers a batch that is still being retried, because a later batch has failed for good.

https://github.com/apache/kafka/pull/13796
"""

from attrs import evolve, frozen

from everyway import (
    Message,
    Network,
    Node,
    Protocol,
    always,
    choice,
    durable,
    on,
    possible,
    timeout,
)


class Produce(Message):
    epoch: int
    seq: int
    record: int


class Result(Message):
    epoch: int
    seq: int
    code: str


@frozen
class Broker(Node):
    epoch: int = durable(0)
    expected: int = durable(0)
    refused: frozenset = durable(frozenset())
    log: tuple = durable(())

    @on(Produce)
    def append(self, m, sender):
        expected = self.expected if m.epoch == self.epoch else 0
        if m.epoch < self.epoch or m.seq > expected:
            yield self.send(sender, Result(m.epoch, m.seq, "out of order"))
        elif m.seq < expected:
            yield self.send(sender, Result(m.epoch, m.seq, "ok"))
        else:
            yield self.become(refused=self.refused | {m.record}).send(
                sender, Result(m.epoch, m.seq, "invalid")
            )
            if m.record not in self.refused:
                step = self.become(epoch=m.epoch, expected=m.seq + 1, log=(*self.log, m.record))
                yield step.send(sender, Result(m.epoch, m.seq, "ok"))


@frozen
class Producer(Node):
    can_crash = False  # a new process gets a new producer id
    fixed: bool
    records: int = durable(0)
    epoch: int = durable(0)
    seq: int = durable(0)
    pending: tuple = durable(())  # (seq, record)
    gap: int | None = durable(None)

    def transmit(self):
        step = self.stay()
        for seq, record in self.pending:
            step = step.send("broker", Produce(self.epoch, seq, record))
        return step

    @choice
    def produce(self):
        if len(self.pending) < 2 and self.gap is None:
            step = self.become(
                records=self.records + 1, seq=self.seq + 1, pending=(*self.pending, (self.seq, self.records))
            )
            return step.send("broker", Produce(self.epoch, self.seq, self.records))

    @on(Result)
    def complete(self, m):
        if m.epoch != self.epoch or m.code == "out of order" or m.seq not in dict(self.pending):
            return None
        node = evolve(
            self,
            pending=tuple(p for p in self.pending if p[0] != m.seq),
            gap=m.seq if m.code == "invalid" else self.gap,
        )
        if node.gap is None or (self.fixed and any(seq < node.gap for seq, _ in node.pending)):  # FIX
            return node.stay()
        pending = tuple(enumerate(record for _, record in node.pending))
        return evolve(node, epoch=self.epoch + 1, seq=len(pending), pending=pending, gap=None).transmit()

    @timeout
    def retry(self):
        if self.pending:
            return self.transmit()


@always
def no_duplicates(world):
    log = world["broker"].log
    return len(log) == len(set(log))


@possible
def written_in_a_new_epoch(world):
    return world["broker"].epoch > 0


class Wrong(Protocol):
    fixed = False
    network = Network.FIFO

    def nodes(self):
        return {"producer": Producer(self.fixed), "broker": Broker()}

    def promises(self):
        return [no_duplicates, written_in_a_new_epoch]


class Right(Wrong):
    fixed = True
