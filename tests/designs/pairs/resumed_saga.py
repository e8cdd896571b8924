"""A saga reserves stock, then charges. After a restart it must resume its compensation."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    always,
    durable,
    eventually_always,
    on,
    restart,
    timeout,
)


class Reserve(Message): ...


class Reserved(Message): ...


class Release(Message): ...


class Released(Message): ...


@frozen
class Orchestrator(Node):
    phase: str = durable("reserving")

    @timeout(awaiting=lambda self: "stock")
    def push(self):
        if self.phase == "reserving":
            return self.send("stock", Reserve())
        if self.phase == "releasing":
            return self.send("stock", Release())

    @on(Reserved)
    def charge(self):
        if self.phase == "reserving":
            return [self.become(phase="paid"), self.become(phase="releasing").send("stock", Release())]

    @on(Released)
    def cancel(self):
        if self.phase == "releasing":
            return self.become(phase="cancelled")


@frozen
class ForgetfulOrchestrator(Orchestrator):
    @restart
    def recover(self):
        if self.phase == "releasing":
            return self.become(phase="cancelled")


@frozen
class Stock(Node):
    state: str = durable("free")

    @on(Reserve)
    def reserve(self, message, sender):
        if self.state != "released":
            return self.become(state="held").send(sender, Reserved())

    @on(Release)
    def release(self, message, sender):
        return self.become(state="released").send(sender, Released())


class Right(Protocol):
    orchestrator = Orchestrator
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"saga": self.orchestrator(), "stock": Stock()}


class Wrong(Right):
    orchestrator = ForgetfulOrchestrator


# Promises.


@eventually_always
def stock_matches_the_order(world):
    return (world["saga"].phase, world["stock"].state) in {("paid", "held"), ("cancelled", "released")}


@always
def paid_orders_have_stock(world):
    return world["saga"].phase != "paid" or world["stock"].state == "held"


promises = [stock_matches_the_order, paid_orders_have_stock]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "stock matches the order"}
