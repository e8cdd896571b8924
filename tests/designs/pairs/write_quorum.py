"""A writer that waits for more acknowledgements than there are replicas is safe, and useless."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    choice,
    durable,
    on,
    possible,
    volatile,
)

REPLICAS = frozenset({"R1", "R2"})


class Put(Message): ...


class Stored(Message): ...


@frozen
class Writer(Node):
    quorum: int
    phase: str = volatile("new")
    stored: frozenset[str] = volatile(frozenset())

    @choice
    def write(self):
        if self.phase == "new":
            return self.become(phase="writing").send(REPLICAS, Put())

    @on(Stored)
    def count(self, message, sender):
        stored = self.stored | {sender}
        return self.become(stored=stored, phase="done" if len(stored) >= self.quorum else self.phase)


@frozen
class Replica(Node):
    has_value: bool = durable(False)

    @on(Put)
    def store(self, put, sender):
        return self.become(has_value=True).send(sender, Stored())


class Right(Protocol):
    quorum = 2

    def nodes(self):
        return {"writer": Writer(self.quorum), "R1": Replica(), "R2": Replica()}

    def interchangeable(self):
        return [["R1", "R2"]]


class Wrong(Right):
    quorum = 3


# Promises.


@possible
def write_completes(world):
    return all(writer.phase == "done" for writer in world.nodes(Writer))


promises = [write_completes]

# Verdicts.

FAULTS = {"crashes": 1}
BREAKS = {"Wrong": "write completes"}
UNDECIDED = {"as_test": "a goal that is never reached has no counterexample"}
