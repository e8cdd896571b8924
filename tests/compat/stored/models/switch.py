"""A model with a Boolean parameter. Stored searches hold the digest of this file: do not edit it."""

from attrs import frozen

from everyway import Node, Protocol, always, choice, parameter, volatile


@frozen
class Counter(Node):
    limit: int
    count: int = volatile(0)

    @choice
    def add(self):
        if self.count < self.limit:
            return self.become(count=self.count + 1)


@frozen
class Switch(Protocol):
    is_short: bool = parameter(True)

    def nodes(self):
        return {name: Counter(2 if self.is_short else 3) for name in "AB"}

    def promises(self):
        return [always(lambda world: world["A"].count + world["B"].count <= 6, name="bounded")]
