"""A scheduler that may pick any queue can starve one. Round robin serves both infinitely often."""

from attrs import frozen

from everyway import (
    Envelope,
    Message,
    Node,
    Protocol,
    always_eventually,
    on,
    volatile,
)


class Task(Message):
    queue: str


class Ready(Message): ...


@frozen
class Scheduler(Node):
    alternates: bool
    last: str = volatile("bulk")

    @on(Ready)
    def assign(self):
        for queue in ("urgent", "bulk"):
            if queue != self.last or not self.alternates:
                yield self.become(last=queue).send("worker", Task(queue))


@frozen
class Worker(Node):
    served: str = volatile("")

    @on(Task)
    def work(self, task):
        return self.become(served=task.queue).send("scheduler", Ready())


class Right(Protocol):
    alternates = True

    def nodes(self):
        return {"scheduler": Scheduler(self.alternates), "worker": Worker()}

    def in_flight(self):
        return [Envelope("worker", "scheduler", Ready())]


class Wrong(Right):
    alternates = False


# Promises.


@always_eventually
def bulk_is_served(world):
    return all(worker.served == "bulk" for worker in world.nodes(Worker))


promises = [bulk_is_served]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "bulk is served"}
