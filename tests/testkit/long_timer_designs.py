"""Designs with a short heartbeat and a long timer. Each wrong one locks a node out after a single long outage."""

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    durable,
    eventually_always,
    on,
    recoverable,
    suspect,
    timeout,
    volatile,
)

WORKERS = frozenset({"W1", "W2"})
MEMBERS = frozenset("ABC")


class Beat(Message): ...


@frozen
class Worker(Node):
    @timeout(after="2s")
    def beat(self):
        return self.send("registry", Beat())


@frozen
class Registry(Node):
    can_crash = False
    readmits: bool
    members: frozenset[str] = durable(WORKERS)

    @on(Beat)
    def hear(self, _, sender):
        if self.readmits or sender in self.members:
            return self.become(members=self.members | {sender})

    @timeout(after="10min", awaiting="members")
    def evict(self, worker):
        return self.become(members=self.members - {worker})


@eventually_always
def all_are_listed(world):
    return world["registry"].members == WORKERS


@recoverable
def all_can_be_listed(world):
    return world["registry"].members == WORKERS


@frozen
class Evicting(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")
    readmits: bool = False

    def nodes(self):
        return {"registry": Registry(self.readmits)} | {name: Worker() for name in sorted(WORKERS)}

    def promises(self):
        return [all_are_listed, all_can_be_listed]


class Gossip(Message):
    alive: frozenset[str]


@frozen
class Member(Node):
    keeps_seeds: bool
    known: frozenset[str] = volatile(MEMBERS)
    dead: frozenset[str] = volatile(frozenset())

    @timeout(after="2s")
    def gossip(self):
        if peers := self.known - {self.id}:
            return self.send(sorted(peers), Gossip(self.known - self.dead))

    @on(Gossip)
    def merge(self, gossip, sender):
        return self.become(known=self.known | gossip.alive, dead=self.dead - {sender})

    @suspect
    def mark_dead(self, node):
        if node in self.known - self.dead:
            return self.become(dead=self.dead | {node})

    @timeout(after="3min", awaiting="dead")
    def prune(self, peer):
        if len(self.known - self.dead) >= 2 or not self.keeps_seeds:
            return self.become(known=self.known - {peer}, dead=self.dead - {peer})


@eventually_always
def the_cluster_is_whole(world):
    return all(member.known == MEMBERS and not member.dead for member in world.nodes(Member))


@frozen
class Pruning(Protocol):
    """The lock-out needs four suspicions, and the loss of all that the partition blocks."""

    fairness = Fairness(restarts="weak", heals="weak")
    keeps_seeds: bool = False

    def nodes(self):
        return {name: Member(self.keeps_seeds) for name in sorted(MEMBERS)}

    def promises(self):
        return [the_cluster_is_whole]
