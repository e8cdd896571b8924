"""A lock server with a queue, whose clients ask again and again."""

from attrs import frozen

from everyway import Message, Network, Node, Protocol, choice, durable, on, volatile
from everyway.invariants import mutual_exclusion


class Request(Message): ...


class Grant(Message): ...


class Release(Message): ...


@frozen
class Server(Node):
    bug: str
    is_taken: bool = durable(False)
    waiter: str | None = durable(None)

    @on(Request)
    def consider(self, message, sender):
        if not self.is_taken or self.bug == "generous":
            return self.become(is_taken=True).send(sender, Grant())
        if self.bug != "drops":
            return self.become(waiter=sender)

    @on(Release)
    def free(self):
        if self.waiter is not None:
            return self.become(waiter=None).send(self.waiter, Grant())
        return self.become(is_taken=self.bug == "stays taken")


@frozen
class Client(Node):
    bug: str
    wants_lock: bool = volatile(False)
    holds_lock: bool = volatile(False)

    @choice
    def ask(self):
        if not self.wants_lock and not self.holds_lock:
            return self.become(wants_lock=True).send("server", Request())

    @on(Grant)
    def enter(self):
        return self.become(wants_lock=False, holds_lock=True)

    @choice
    def leave(self):
        if self.holds_lock and self.bug != "keeps":
            return self.become(holds_lock=False).send("server", Release())


class Right(Protocol):
    bug = ""
    network = Network.FIFO

    def nodes(self):
        return {"server": Server(self.bug), "A": Client(self.bug), "B": Client(self.bug)}

    def interchangeable(self):
        return [["A", "B"]]


class GrantsEveryRequest(Right):
    bug = "generous"


class NeverFreesTheLock(Right):
    bug = "stays taken"


class NeverLeaves(Right):
    bug = "keeps"


class DropsRequests(Right):
    bug = "drops"


class StartsTaken(Right):
    def nodes(self):
        return super().nodes() | {"server": Server("", is_taken=True)}


# Promises.

promises = [*mutual_exclusion.promises]

# Verdicts.

FAULTS = {}
BREAKS = {
    "GrantsEveryRequest": "mutual exclusion",
    "NeverFreesTheLock": "lock is granted",
    "StartsTaken": "lock is granted",
    "NeverLeaves": "lock is released",
    "DropsRequests": "nobody is passed over",
}
UNDECIDED = {"symbolic": "it has no FIFO network"}
