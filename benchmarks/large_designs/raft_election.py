"""Raft's leader election with heartbeats, three servers."""

from attrs import evolve, frozen

from everyway import (
    Fairness,
    Message,
    Node,
    NodeId,
    Protocol,
    always,
    always_eventually,
    durable,
    on,
    timeout,
    volatile,
)

SERVERS = frozenset({"s1", "s2", "s3"})


class RequestVote(Message):
    term: int


class VoteReply(Message):
    term: int
    granted: bool


class Heartbeat(Message):
    term: int


class HeartbeatReply(Message):
    term: int


@frozen
class Server(Node):
    term: int = durable(0)
    voted_for: NodeId | None = durable(None)
    role: str = volatile("follower")
    votes: frozenset = volatile(frozenset())

    @property
    def peers(self):
        return SERVERS - {self.id}

    def seen(self, term):
        if term > self.term:
            return evolve(self, term=term, voted_for=None, role="follower", votes=frozenset())
        return self

    @timeout
    def election_timeout(self):
        if self.role != "leader":
            step = self.become(
                term=self.term + 1, voted_for=self.id, role="candidate", votes=frozenset({self.id})
            )
            return step.send(self.peers, RequestVote(self.term + 1))

    @timeout
    def heartbeat_timeout(self):
        if self.role == "leader":
            return self.send(self.peers, Heartbeat(self.term))

    @on(RequestVote)
    def vote(self, m, sender):
        node = self.seen(m.term)
        if m.term == node.term and node.voted_for in (None, sender):
            return node.become(voted_for=sender).send(sender, VoteReply(node.term, True))
        return node.send(sender, VoteReply(node.term, False))

    @on(VoteReply)
    def count(self, m, sender):
        node = self.seen(m.term)
        if node.role == "candidate" and m.term == node.term and m.granted:
            votes = node.votes | {sender}
            if 2 * len(votes) > len(SERVERS):
                return node.become(role="leader", votes=votes).send(self.peers, Heartbeat(node.term))
            return node.become(votes=votes)
        return node.stay()

    @on(Heartbeat)
    def follow(self, m, sender):
        node = self.seen(m.term)
        if m.term < node.term:
            return node.send(sender, HeartbeatReply(node.term))
        return node.become(role="follower").send(sender, HeartbeatReply(node.term))

    @on(HeartbeatReply)
    def heard(self, m):
        return self.seen(m.term).stay()


@always
def election_safety(world):
    """At most one leader per term."""
    terms = [s.term for s in world.nodes(Server) if s.role == "leader"]
    return len(terms) == len(set(terms))


@always_eventually
def there_is_a_leader(world):
    """A leader is always elected again."""
    return any(s.role == "leader" for s in world.live(Server))


class RaftElection(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {name: Server() for name in sorted(SERVERS)}

    def promises(self):
        return [election_safety, there_is_a_leader]
