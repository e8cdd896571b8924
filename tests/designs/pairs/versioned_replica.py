"""Updates may overtake each other, so a replica must ignore an older version."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    every_step,
    on,
    volatile,
)


class Update(Message):
    version: int


@frozen
class Primary(Node):
    version: int = durable(0)

    @choice
    def write(self):
        if self.version < 2:
            return self.become(version=self.version + 1).send("replica", Update(self.version + 1))


@frozen
class Replica(Node):
    compares: bool
    version: int = volatile(0)

    @on(Update)
    def apply(self, update):
        if update.version > self.version or not self.compares:
            return self.become(version=update.version)


class Right(Protocol):
    compares = True

    def nodes(self):
        return {"primary": Primary(), "replica": Replica(self.compares)}


class Wrong(Right):
    compares = False


# Promises.


@every_step
def version_only_grows(before, action, after):
    return all(replica.version >= before[replica.id].version for replica in after.nodes(Replica))


promises = [version_only_grows]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "version only grows"}
UNDECIDED = {"symbolic": "it decides no promise about steps"}
