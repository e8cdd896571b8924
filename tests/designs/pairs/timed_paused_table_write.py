"""A holder tests its own lease, and writes a row. It may pause in between, so the transaction must test the epoch."""

from attrs import frozen

from everyway import PASSED, Deadline, Node, Protocol, Timing, choice, deadline, durable, never


@frozen
class Holder(Node):
    has_fence: bool
    term = deadline("10s")
    usable = deadline("8s")
    until: Deadline = durable(PASSED)
    epoch: int = durable(0)
    has_saved: bool = durable(False)

    @choice
    def acquire(self, now):
        if not self.epoch and now.expires.has_passed:
            now.expires = self.term()
            now.epoch += 1
            return self.become(until=self.usable(), epoch=now.epoch)

    @choice
    def save(self, now):
        if self.has_saved or self.until.has_passed or (self.has_fence and now.epoch != self.epoch):
            return None
        now.saved += (self.epoch,)
        return self.become(has_saved=True, until=PASSED)


class Right(Protocol):
    has_fence = True
    timing = Timing("0s", lasting={"pauses": "5s"})

    def variables(self):
        return {"expires": PASSED, "epoch": 0, "saved": ()}

    def nodes(self):
        return {"A": Holder(self.has_fence), "B": Holder(self.has_fence)}


class Wrong(Right):
    has_fence = False


# Promises.


@never
def stale_write(world):
    return list(world.saved) != sorted(world.saved)


promises = [stale_write]

# Verdicts.

FAULTS = {"pauses": 1}
BREAKS = {"Wrong": "stale write"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
