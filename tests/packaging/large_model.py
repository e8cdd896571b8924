"""A livelock with more than 200,000 edges. Only for a graph of this size does a check call SciPy."""

from attrs import frozen

from everyway import Node, Protocol, always, choice, durable, timeout

SLOTS = 42


@frozen
class Worker(Node):
    slot: int = durable(0)

    @choice
    def advance(self):
        return self.become(slot=(self.slot + 1) % SLOTS)


@frozen
class Watchdog(Node):
    has_fired: bool = durable(False)

    @timeout
    def fire(self):
        if not self.has_fired:
            return self.become(has_fired=True)


@always
def has_a_slot(world):
    return world["a"].slot < SLOTS


class Busy(Protocol):
    def nodes(self):
        return {"a": Worker(), "b": Worker(), "c": Worker(), "watchdog": Watchdog()}

    def promises(self):
        return [has_a_slot]
