"""A worker numbers its retries at a store, which is stuck after one order of writes. It must tell its boss each time.

``Right`` needs no cap on the number, because each retry resets the timer of the boss.
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, timeout


class Job(Message): ...


class Write(Message): ...


class Put(Message): ...


class Busy(Message): ...


class Done(Message): ...


@frozen
class Boss(Node):
    state: str = durable("new")

    @choice
    def start(self):
        if self.state == "new":
            return self.become(state="waiting").send("worker", Job())

    @on(Done)
    def finish(self):
        if self.state == "waiting":
            return self.become(state="done")

    @on(Busy)
    def keep_waiting(self):
        return self.stay()

    @timeout(awaiting=lambda self: "worker")
    def reassign(self):
        if self.state == "waiting":
            return self.become(state="reassigned")


@frozen
class Worker(Node):
    reports: bool
    is_capped: bool
    attempt: int = durable(0)
    state: str = durable("idle")

    @on(Job)
    def begin(self):
        return self.become(state="storing").send("store", Put())

    @timeout(awaiting=lambda self: "store")
    def retry(self):
        if self.state == "storing":
            attempt = min(self.attempt + 1, 2) if self.is_capped else self.attempt + 1
            step = self.become(attempt=attempt).send("store", Put())
            return step.send("boss", Busy()) if self.reports else step

    @on(Done)
    def report(self):
        if self.state == "storing":
            return self.become(state="done").send("boss", Done())


@frozen
class Writer(Node):
    has_written: bool = durable(False)

    @choice
    def write(self):
        if not self.has_written:
            return self.become(has_written=True).send("store", Write())


@frozen
class Store(Node):
    order: tuple = durable(())

    @on(Write)
    def append(self, message, sender):
        return self.become(order=(*self.order, sender))

    @on(Put)
    def put(self, message, sender):
        if self.order != ("w1", "w0"):
            return self.send(sender, Done())


class Right(Protocol):
    reports = True
    is_capped = False

    def nodes(self):
        worker = Worker(self.reports, self.is_capped)
        return {"boss": Boss(), "worker": worker, "store": Store(), "w0": Writer(), "w1": Writer()}

    def within_boundary(self, world):
        return world["worker"].attempt <= 2


class WrongWithoutCap(Right):
    reports = False


class Wrong(WrongWithoutCap):
    is_capped = True


# Promises.


@always
def one_owner(world):
    return world["boss"].state != "reassigned" or world["worker"].state != "storing"


promises = [one_owner]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "one owner"}
NUMBERED = ["WrongWithoutCap"]
UNDECIDED = {"prove": "it cannot rely on late timeouts"}
