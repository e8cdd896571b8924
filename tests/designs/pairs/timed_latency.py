"""A registry hears a heartbeat every second. Its timeout must also allow for a fast heartbeat before a slow one."""

from attrs import frozen

from everyway import Message, Node, Protocol, Timing, durable, eventually, never, on, timeout


class Alive(Message): ...


@frozen
class Member(Node):
    @timeout(after="1s")
    def beat(self):
        return self.send("M", Alive())


@frozen
class Registry(Node):
    patience: str
    has_heard: bool = durable(False)
    has_evicted: bool = durable(False)

    @on(Alive)
    def hear(self):
        return self.become(has_heard=True)

    @timeout(after=lambda node: node.patience, awaiting=lambda self: "A")
    def evict(self):
        if not self.has_evicted:
            return self.become(has_evicted=True)


class Right(Protocol):
    timing = Timing("1..50ms")
    patience = "2.1s"

    def nodes(self):
        return {"A": Member(), "M": Registry(self.patience)}


class Wrong(Right):
    patience = "2.04s"


# Promises.


@never
def evicted(world):
    return world["M"].has_evicted


@eventually
def member_is_heard(world):
    return world["M"].has_heard


promises = [evicted, member_is_heard]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "evicted"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
