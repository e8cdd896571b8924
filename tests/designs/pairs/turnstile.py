"""A gate admits one of two interchangeable visitors at a time, and must remember the other."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    on,
    recoverable,
    volatile,
)


class Knock(Message): ...


class Admit(Message): ...


class Leave(Message): ...


@frozen
class Visitor(Node):
    place: str = volatile("home")

    @choice
    def knock(self):
        if self.place == "home":
            return self.become(place="queue").send("gate", Knock())

    @on(Admit)
    def enter(self):
        return self.become(place="inside")

    @choice
    def leave(self):
        if self.place == "inside":
            return self.become(place="gone").send("gate", Leave())


@frozen
class Gate(Node):
    waiting: frozenset[str] = volatile(frozenset())
    guest: str | None = volatile(None)

    @on(Knock)
    def enqueue(self, knock, sender):
        return self.become(waiting=self.waiting | {sender})

    @choice
    def admit(self):
        if self.guest is None:
            for visitor in self.waiting:
                yield self.become(guest=visitor, waiting=self.waiting - {visitor}).send(visitor, Admit())

    @on(Leave)
    def reopen(self):
        return self.become(guest=None)


class ForgetfulGate(Gate):
    def enqueue(self, knock, sender):
        return self.become(waiting=frozenset({sender}))


class OpenGate(Gate):
    def enqueue(self, knock, sender):
        return self.become(waiting=self.waiting | {sender}, guest=None)


class Right(Protocol):
    gate = Gate

    def nodes(self):
        return {"ann": Visitor(), "gate": self.gate(), "bob": Visitor()}

    def interchangeable(self):
        return [["ann", "bob"]]


class Forgetful(Right):
    gate = ForgetfulGate


class Open(Right):
    gate = OpenGate


# Promises.


@always
def one_inside(world):
    return sum(visitor.place == "inside" for visitor in world.nodes(Visitor)) <= 1


@recoverable
def bob_can_visit(world):
    return world["bob"].place == "gone"


promises = [one_inside, bob_can_visit]

# Verdicts.

FAULTS = {}
BREAKS = {"Forgetful": "bob can visit", "Open": "one inside"}
