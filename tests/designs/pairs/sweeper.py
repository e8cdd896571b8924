"""A sweeper asks for a charge until the row says paid. Two requests may be in flight, so the biller must check."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    on,
    volatile,
)


class Charge(Message): ...


@frozen
class Sweeper(Node):
    @choice
    def sweep(self, now):
        if not now.paid:
            return self.send("biller", Charge())


@frozen
class Biller(Node):
    checks: bool
    charges: int = volatile(0)

    @on(Charge)
    def charge(self, now):
        if self.checks and now.paid:
            return None
        now.paid = True
        return self.become(charges=min(2, self.charges + 1))


class Right(Protocol):
    checks = True

    def variables(self):
        return {"paid": False}

    def nodes(self):
        return {"sweeper": Sweeper(), "biller": Biller(self.checks)}


class Wrong(Right):
    checks = False


# Promises.


@always
def charged_once(world):
    assert all(biller.charges <= 1 for biller in world.nodes(Biller))


promises = [charged_once]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "charged once"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "it does not read shared variables")
