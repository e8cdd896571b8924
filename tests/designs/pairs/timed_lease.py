"""The holder's lease starts when the grant arrives, so it must be shorter than the server's by the longest delay."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    Timing,
    choice,
    durable,
    never,
    on,
    timeout,
    volatile,
)


class Grant(Message): ...


@frozen
class Server(Node):
    lease: str = durable("free")

    @choice
    def grant(self):
        if self.lease == "free":
            return self.become(lease="granted").send("H", Grant())

    @timeout
    def expire(self):
        if self.lease == "granted":
            return self.become(lease="expired")


@frozen
class Holder(Node):
    holds: bool = volatile(False)

    @on(Grant)
    def acquire(self):
        return self.become(holds=True)

    @timeout
    def give_up(self):
        if self.holds:
            return self.become(holds=False)


class Right(Protocol):
    timing = Timing("1..5ms", timeouts={"S": "20ms", "H": "10ms"})

    def nodes(self):
        return {"S": Server(), "H": Holder()}


class Wrong(Right):
    timing = Timing("1..5ms", timeouts={"S": "20ms", "H": "18ms"})


# Promises.


@never
def held_after_expiry(world):
    return world["S"].lease == "expired" and any(holder.holds for holder in world.nodes(Holder))


promises = [held_after_expiry]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "held after expiry"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume", "as_test"], "it has no time bounds")
