"""A store must write before it acknowledges. Only a crash in mid-step shows that, and an observer must see it."""

from attrs import evolve, frozen

from everyway import (
    Kind,
    Message,
    Node,
    Observer,
    Protocol,
    always,
    choice,
    durable,
    on,
)


class Put(Message): ...


class Stored(Message): ...


@frozen
class Client(Node):
    can_crash = False
    state: str = durable("new")

    @choice
    def put(self):
        if self.state == "new":
            return self.become(state="waiting").send("store", Put())

    @on(Stored)
    def rely(self):
        return self.become(state="acknowledged")


@frozen
class Store(Node):
    acknowledges_first: bool
    on_disk: bool = durable(False)

    @on(Put)
    def write(self, message, sender):
        step = self.become(on_disk=True).send(sender, Stored())
        return step.sending_first() if self.acknowledges_first else step


@frozen
class Crashes(Observer):
    happened: bool = False

    def observe(self, event):
        return evolve(self, happened=True) if event.kind is Kind.CRASH else self


class Right(Protocol):
    acknowledges_first = False

    def nodes(self):
        return {"client": Client(), "store": Store(self.acknowledges_first)}

    def observers(self):
        return {"crashes": Crashes()}


class Wrong(Right):
    acknowledges_first = True


# Promises.


@always(when=lambda world: world.observer("crashes").happened)
def writes_survive_a_crash(world):
    return world["client"].state != "acknowledged" or world["store"].on_disk


promises = [writes_survive_a_crash]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {"Wrong": "writes survive a crash"}
