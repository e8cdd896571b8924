"""A shard's owner keeps the data until the new owner has it."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Network,
    Node,
    Protocol,
    choice,
    durable,
    on,
    until,
    volatile,
)


class Copy(Message): ...


class Copied(Message): ...


@frozen
class Source(Node):
    waits: bool
    is_moving: bool = volatile(False)
    has_data: bool = durable(True)

    @choice
    def move(self):
        if not self.is_moving:
            return self.become(is_moving=True, has_data=self.waits).send("new", Copy())

    @on(Copied)
    def delete(self):
        return self.become(has_data=False)


@frozen
class Target(Node):
    has_data: bool = durable(False)

    @on(Copy)
    def store(self):
        return self.become(has_data=True).send("old", Copied())


class Right(Protocol):
    network = Network.FIFO
    fairness = Fairness(heals="weak")
    waits = True

    def nodes(self):
        return {"old": Source(self.waits), "new": Target()}


class Wrong(Right):
    waits = False


# Promises.

promises = [
    until(lambda world: world["old"].has_data, lambda world: world["new"].has_data, name="data is kept")
]

# Verdicts.

FAULTS = {"partitions": 1}
BREAKS = {"Wrong": "data is kept"}
