"""A promise that reads a data file. Stored searches hold the digest of this file: do not edit it."""

from pathlib import Path

from attrs import frozen

from everyway import Node, Protocol, always, choice, volatile

FORBIDDEN = int(Path(__file__).with_name("forbidden.txt").read_text())


@frozen
class Counter(Node):
    count: int = volatile(0)

    @choice
    def add(self):
        if self.count < 20:
            return self.become(count=self.count + 1)


@frozen
class Quota(Protocol):
    def nodes(self):
        return {"A": Counter()}

    def promises(self):
        return [always(lambda world: world["A"].count != FORBIDDEN, name="allowed")]
