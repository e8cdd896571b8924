"""Queues that overflow only after many rounds, or after a burst of equal messages."""

from attrs import frozen

from everyway import Message, Node, Protocol, assume, durable, never, on, timeout


class Job(Message):
    number: int = 0


@frozen
class Producer(Node):
    can_crash = False
    period: str
    sent: int = durable(0)

    @timeout(after=lambda node: node.period)
    def produce(self):
        return self.become(sent=self.sent + 1).send("worker", Job(self.sent + 1))


@frozen
class Sensor(Node):
    can_crash = False

    @timeout(after="3s")
    def report(self):
        return self.send("worker", Job())


@frozen
class Worker(Node):
    can_crash = False
    capacity: int
    job: str
    backlog: int = durable(0)

    @on(Job)
    def enqueue(self):
        return self.become(backlog=min(self.backlog + 1, self.capacity + 1))

    @timeout(after=lambda node: node.job, awaiting="id")
    def finish(self):
        if self.backlog:
            return self.become(backlog=self.backlog - 1)


@never
def overflows(world):
    return world["worker"].backlog > world["worker"].capacity


@frozen
class Backlog(Protocol):
    """A job may take 3 s, so the queue overflows unless the period is longer. By default the seventh job does it."""

    period: str = "2s"
    capacity: int = 3
    assumes = (assume(losses=0, duplicates=0, partitions=0),)

    def nodes(self):
        return {"producer": Producer(self.period), "worker": Worker(self.capacity, "1..3s")}

    def promises(self):
        return [overflows]


@frozen
class Burst(Protocol):
    """Equal reports queue behind a partition. They overflow the queue if that lasts 3 s for each place, less 2 s."""

    capacity: int = 2
    assumes = (assume(losses=0, duplicates=0, partitions=1),)

    def nodes(self):
        return {"sensor": Sensor(), "worker": Worker(self.capacity, "1..2s")}

    def promises(self):
        return [overflows]
