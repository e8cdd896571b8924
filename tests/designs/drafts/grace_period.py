"""After a grace period, a monitor evicts a worker unless it has heard two of its numbered heartbeats."""

from attrs import frozen

from everyway import Envelope, Message, Node, Protocol, always, assume, durable, on, timeout


class Beat(Message):
    number: int


class Ack(Message):
    number: int


class Evict(Message): ...


@frozen
class Worker(Node):
    number: int = durable(1)
    is_evicted: bool = durable(False)

    @on(Ack)
    def beat(self, ack):
        if ack.number == self.number:
            return self.become(number=self.number + 1).send("monitor", Beat(self.number + 1))

    @on(Evict)
    def leave(self):
        return self.become(is_evicted=True)


@frozen
class Monitor(Node):
    acknowledges: bool
    last: int = durable(0)
    has_decided: bool = durable(False)

    @on(Beat)
    def note(self, beat):
        step = self.become(last=beat.number)
        return step.send("worker", Ack(beat.number)) if self.acknowledges else step

    @timeout(awaiting="id")
    def decide(self):
        if not self.has_decided:
            step = self.become(has_decided=True)
            return step if self.last >= 2 else step.send("worker", Evict())


@always
def healthy_worker_stays(world):
    return not world["worker"].is_evicted


class Right(Protocol):
    acknowledges = True
    assumes = (assume(premature=0, losses=0, crashes=0, partitions=0),)

    def nodes(self):
        return {"worker": Worker(), "monitor": Monitor(self.acknowledges)}

    def in_flight(self):
        return [Envelope("worker", "monitor", Beat(1))]

    def promises(self):
        return [healthy_worker_stays]


class Wrong(Right):
    acknowledges = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"worker.number": 4}
BREAKS = "healthy worker stays"
