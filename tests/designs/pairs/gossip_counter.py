"""Replicas gossip a grow-only counter. Each must keep the larger count, because gossip may be overtaken."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    NodeId,
    Protocol,
    choice,
    durable,
    eventually_always,
    every_step,
    on,
    timeout,
)


class Gossip(Message):
    count: int


@frozen
class Replica(Node):
    other: NodeId
    most: int
    mine: int = durable(0)
    theirs: int = durable(0)

    @choice
    def add(self):
        if self.mine < self.most:
            return self.become(mine=self.mine + 1)

    @timeout
    def gossip(self):
        return self.send(self.other, Gossip(self.mine))

    @on(Gossip)
    def merge(self, gossip):
        if gossip.count > self.theirs:
            return self.become(theirs=gossip.count)


@frozen
class OverwritingReplica(Replica):
    @on(Gossip)
    def merge(self, gossip):
        if gossip.count != self.theirs:
            return self.become(theirs=gossip.count)


class Right(Protocol):
    replica = Replica
    fairness = Fairness(exempt="add")

    def nodes(self):
        return {"a": self.replica("b", 1), "b": self.replica("a", 1)}


class Wrong(Right):
    replica = OverwritingReplica


# Promises.


@every_step
def count_never_shrinks(before, action, after):
    return all(after[name].theirs >= before[name].theirs for name in ("a", "b"))


@eventually_always
def replicas_agree(world):
    return world["a"].mine == world["b"].theirs and world["b"].mine == world["a"].theirs


promises = [count_never_shrinks, replicas_agree]

# Verdicts.

FAULTS = {"premature": 1}
BREAKS = {"Wrong": "count never shrinks"}
