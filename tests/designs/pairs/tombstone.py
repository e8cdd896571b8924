"""An order calls twice to reserve stock, and then cancels. The tombstone must stop both late requests."""

from attrs import frozen

from everyway import Message, Process, Protocol, choice, durable, never, on, timeout


class Reserve(Message): ...


class Cancel(Message): ...


class Done(Message): ...


@frozen
class Order(Process):
    step: str = durable("new")

    @choice
    def start(self):
        if self.step == "new":
            return self.become(step="trying").call("stock", Reserve())

    @timeout(awaiting="calls")
    def go_on(self):
        if self.step == "trying":
            return self.become(step="retrying").call("stock", Reserve())
        return self.become(step="cancelling").call("stock", Cancel())

    @on(Done)
    def finish(self):
        return self.become(step="cancelled" if self.step == "cancelling" else "placed")


@frozen
class Stock(Process):
    keeps_tombstone: bool
    row: str | None = durable(None)

    @on(Reserve)
    def reserve(self):
        if self.row != "tombstone":
            return self.become(row="reserved").answer(Done())
        return self.become(row="tombstone" if self.keeps_tombstone else None).answer(Done())

    @on(Cancel)
    def cancel(self):
        return self.become(row="tombstone").answer(Done())


class Right(Protocol):
    keeps_tombstone = True

    def nodes(self):
        return {"order": Order(), "stock": Stock(self.keeps_tombstone)}


class Wrong(Right):
    keeps_tombstone = False


# Promises.


@never
def reserved_for_a_cancelled_order(world):
    return world["order"].step == "cancelled" and world["stock"].row == "reserved"


promises = [reserved_for_a_cancelled_order]

# Verdicts.

FAULTS = {"partitions": 1}
BREAKS = {"Wrong": "reserved for a cancelled order"}
UNDECIDED = {"prove": "it does not read calls"}
