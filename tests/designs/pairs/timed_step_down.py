"""A primary steps down when it misses its standby. The standby's detector must be slower, or both serve at once."""

from attrs import frozen

from everyway import Node, Protocol, durable, never, suspect


@frozen
class Primary(Node):
    serves: bool = durable(True)

    @suspect(after="1..2s")
    def step_down(self, node):
        if node == "B" and self.serves:
            return self.become(serves=False)


@frozen
class Standby(Node):
    patience: str
    serves: bool = durable(False)

    @suspect(after=lambda node: node.patience)
    def take_over(self, node):
        if node == "A" and not self.serves:
            return self.become(serves=True)


class Right(Protocol):
    patience = "3..4s"

    def nodes(self):
        return {"A": Primary(), "B": Standby(self.patience)}


class Wrong(Right):
    patience = "2..4s"


# Promises.


@never
def two_primaries(world):
    return world.is_up("A") and world["A"].serves and world["B"].serves


promises = [two_primaries]

# Verdicts.

FAULTS = {"partitions": 1, "cuts": 0}
BREAKS = {"Wrong": "two primaries"}
UNDECIDED = dict.fromkeys(["simulate", "resume", "prove"], "it has no time bounds")
