"""Counters that stop at a limit. Stored searches hold the digest of this file: do not edit it."""

from attrs import frozen

from everyway import Node, Protocol, always, choice, volatile


@frozen
class Counter(Node):
    count: int = volatile(0)

    @choice
    def add(self):
        if self.count < 4:
            return self.become(count=self.count + 1)


@frozen
class Counters(Protocol):
    def nodes(self):
        return {"A": Counter(), "B": Counter()}

    def promises(self):
        return [always(lambda world: world["A"].count + world["B"].count <= 8, name="bounded")]
