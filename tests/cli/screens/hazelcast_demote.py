"""Raft: a leader that loses its quorum steps down in the same term and erases its vote.

https://github.com/hazelcast/hazelcast/pull/16643
"""

from attrs import evolve, frozen

from everyway import Message, Node, Protocol, choice, durable, on, timeout, volatile
from everyway.invariants import leader_election

NAMES = frozenset({"A", "B", "C"})


class RequestVote(Message):
    term: int


class Vote(Message):
    term: int


class Heartbeat(Message):
    term: int


class Alive(Message):
    term: int


@frozen
class Member(Node):
    fixed: bool
    term: int = durable(0)
    voted: str | None = durable(None)
    role: str = volatile("follower")

    @property
    def is_leader(self):
        return self.role == "leader"

    def seeing(self, term):
        return evolve(self, term=term, voted=None, role="follower") if term > self.term else self

    @timeout
    def campaign(self):
        if not self.is_leader:
            step = self.become(term=self.term + 1, voted=self.id, role="candidate")
            return step.send(NAMES - {self.id}, RequestVote(self.term + 1))

    @on(RequestVote)
    def vote(self, m, sender):
        node = self.seeing(m.term)
        if m.term == node.term and node.voted in (None, sender):
            return node.become(voted=sender).send(sender, Vote(m.term))
        return node.stay()

    @on(Vote)
    def win(self, m):
        if self.role == "candidate" and m.term == self.term:
            return self.become(role="leader")

    @choice
    def beat(self):
        if self.is_leader:
            return self.send(NAMES - {self.id}, Heartbeat(self.term))

    @on(Heartbeat)
    def follow(self, m, sender):
        if m.term < self.term:
            return self.send(sender, Alive(self.term))
        return self.seeing(m.term).become(role="follower").send(sender, Alive(m.term))

    @on(Alive)
    def hear(self, m):
        return self.seeing(m.term).stay()

    @timeout
    def demote(self):
        if self.is_leader:
            return self.become(role="follower", voted=self.voted if self.fixed else None)  # FIX


class Wrong(Protocol):
    fixed = False

    def nodes(self):
        return {name: Member(self.fixed) for name in sorted(NAMES)}

    def interchangeable(self):
        return [sorted(NAMES)]

    def promises(self):
        return [*leader_election.promises]


class Right(Wrong):
    fixed = True
