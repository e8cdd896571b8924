"""A master evicts silent workers. Its detector must outlast its own pause of 3 s, or it evicts a healthy one too."""

from attrs import frozen

from everyway import Node, Protocol, Timing, durable, never, suspect


class HealthyWorker(Node):
    can_fail = False


class FailingWorker(Node): ...


@frozen
class Master(Node):
    patience: str
    evicted: frozenset = durable(frozenset())

    @suspect(after=lambda master: master.patience)
    def evict(self, node):
        if node in {"V", "W"} - self.evicted:
            return self.become(evicted=self.evicted | {node})


class Right(Protocol):
    patience = "4..5s"
    timing = Timing("0s", lasting={"pauses": "3s"})

    def nodes(self):
        return {"M": Master(self.patience), "V": FailingWorker(), "W": HealthyWorker()}


class Wrong(Right):
    patience = "2..3s"


# Promises.


@never
def healthy_worker_evicted(world):
    return "W" in world["M"].evicted


promises = [healthy_worker_evicted]

# Verdicts.

FAULTS = {"crashes": 1, "pauses": 1}
BREAKS = {"Wrong": "healthy worker evicted"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
