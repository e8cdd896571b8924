"""An origin purges a cache before it confirms a write. A late fill must not bring the old version back."""

from enum import Enum

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    never,
    on,
    volatile,
)


class Slot(Enum):
    EMPTY = "empty"
    LOADING = "loading"
    FULL = "full"


class Fetch(Message): ...


class Fill(Message):
    version: int


class Purge(Message): ...


class Purged(Message): ...


@frozen
class Cache(Node):
    keeps_floor: bool
    floor: int = durable(0)
    slot: Slot = volatile(Slot.EMPTY)
    version: int = volatile(0)

    @choice
    def load(self):
        if self.slot is Slot.EMPTY:
            return self.become(slot=Slot.LOADING).send("origin", Fetch())

    @on(Fill)
    def fill(self, fill):
        if self.keeps_floor and fill.version < self.floor:
            return self.become(slot=Slot.EMPTY)
        return self.become(slot=Slot.FULL, version=fill.version)

    @on(Purge)
    def purge(self):
        slot = Slot.EMPTY if self.slot is Slot.FULL else self.slot
        return self.become(slot=slot, floor=1).send("origin", Purged())


@frozen
class Origin(Node):
    version: int = durable(0)
    confirmed: int = durable(0)

    @choice
    def write(self):
        if self.version == 0:
            return self.become(version=1).send("cache", Purge())

    @on(Fetch)
    def serve(self):
        return self.send("cache", Fill(self.version))

    @on(Purged)
    def confirm(self):
        return self.become(confirmed=1)


class Right(Protocol):
    keeps_floor = True

    def nodes(self):
        return {"cache": Cache(self.keeps_floor), "origin": Origin()}


class Wrong(Right):
    keeps_floor = False


# Promises.


@never
def stale(world):
    return world["cache"].slot is Slot.FULL and world["cache"].version < world["origin"].confirmed


promises = [stale]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "stale"}
