"""A worker polls a store in vain. Unless it also renews its lease, the scheduler hands out its job again."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, durable, on, timeout


class Poll(Message): ...


class Renew(Message): ...


@frozen
class Worker(Node):
    renews: bool

    @timeout
    def poll(self):
        step = self.send("D", Poll())
        return step.send("S", Renew()) if self.renews else step


@frozen
class Store(Node):
    @on(Poll)
    def find_nothing(self):
        return self.stay()


@frozen
class Scheduler(Node):
    owner: str | None = durable("W")

    @on(Renew)
    def extend(self):
        return self.stay()

    @timeout(awaiting="owner")
    def take_back(self):
        if self.owner:
            return self.become(owner=None)


class Right(Protocol):
    renews = True

    def nodes(self):
        return {"S": Scheduler(), "W": Worker(self.renews), "D": Store()}


class Wrong(Right):
    renews = False


# Promises.


@always
def live_worker_keeps_job(world):
    return world["S"].owner == "W" or not world.is_up("W")


promises = [live_worker_keeps_job]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {"Wrong": "live worker keeps job"}
UNDECIDED = {"prove": "it cannot rely on late timeouts"}
