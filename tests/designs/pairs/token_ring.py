"""A token admits one station at a time. Without a serial number, a duplicate admits both."""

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


class Token(Message):
    serial: int


@frozen
class Station(Node):
    successor: str
    checks_serial: bool
    inside: bool = volatile(False)
    serial: int = volatile(0)

    @on(Token)
    def enter(self, token):
        if token.serial > self.serial or not self.checks_serial:
            return self.become(inside=True, serial=token.serial)

    @choice
    def leave(self):
        if self.inside and self.serial < 2:
            return self.become(inside=False).send(self.successor, Token(self.serial + 1))


class Right(Protocol):
    checks_serial = True

    def nodes(self):
        return {"A": Station("B", self.checks_serial, inside=True), "B": Station("A", self.checks_serial)}


class Wrong(Right):
    checks_serial = False


# Promises.


@always
def one_inside(world):
    return sum(station.inside for station in world.nodes(Station)) <= 1


promises = [one_inside]

# Verdicts.

FAULTS = {"duplicates": 1}
BREAKS = {"Wrong": "one inside"}
