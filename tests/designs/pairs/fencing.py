"""A standby takes over from a writer that may only be slow, so the store must refuse the older token."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    never_again,
    on,
    timeout,
    volatile,
)


class Write(Message):
    token: int


@frozen
class Writer(Node):
    has_written: bool = volatile(False)

    @choice
    def write(self):
        if not self.has_written:
            return self.become(has_written=True).send("store", Write(1))


@frozen
class Standby(Node):
    has_written: bool = volatile(False)

    @timeout
    def take_over(self):
        if not self.has_written:
            return self.become(has_written=True).send("store", Write(2))


@frozen
class Store(Node):
    fences: bool
    token: int = durable(0)

    @on(Write)
    def store(self, write):
        if write.token >= self.token or not self.fences:
            return self.become(token=write.token)


class Right(Protocol):
    fences = True

    def nodes(self):
        return {"writer": Writer(), "standby": Standby(), "store": Store(self.fences)}


class Wrong(Right):
    fences = False


# Promises.


@never_again
def new_value_stays(world):
    return any(store.token == 2 for store in world.nodes(Store))


promises = [new_value_stays]

# Verdicts.

FAULTS = {"premature": 1}
BREAKS = {"Wrong": "new value stays"}
UNDECIDED = {"prove": "it does not read never_again"}
