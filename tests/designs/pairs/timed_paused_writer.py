"""A worker checks its lease of 10 s, and writes. Its margin must outlast a pause of 3 s between the two."""

from attrs import frozen

from everyway import PASSED, Deadline, Message, Node, Protocol, Timing, choice, deadline, durable, never, on


class Granted(Message):
    stop: Deadline


class Write(Message): ...


@frozen
class Store(Node):
    margin: int
    lease = deadline("10s")
    stop = deadline(lambda store: f"{10 - store.margin}s")
    until: Deadline | None = durable(None)
    has_late_write: bool = durable(False)

    @choice
    def grant(self):
        if self.until is None:
            return self.become(until=self.lease()).send("W", Granted(self.stop()))

    @on(Write)
    def write(self):
        return self.become(has_late_write=self.until.has_passed)


@frozen
class Worker(Node):
    stop: Deadline = durable(PASSED)

    @on(Granted)
    def start(self, granted):
        return self.become(stop=granted.stop)

    @choice
    def write(self):
        if not self.stop.has_passed:
            return self.become(stop=PASSED).send("S", Write())


class Right(Protocol):
    margin = 5
    timing = Timing("0..1s", lasting={"pauses": "3s"})

    def nodes(self):
        return {"S": Store(self.margin), "W": Worker()}


class Wrong(Right):
    margin = 2


# Promises.


@never
def late_write(world):
    return world["S"].has_late_write


promises = [late_write]

# Verdicts.

FAULTS = {"pauses": 1}
BREAKS = {"Wrong": "late write"}
UNDECIDED = dict.fromkeys(["prove", "symbolic", "simulate", "resume"], "it has no time bounds")
