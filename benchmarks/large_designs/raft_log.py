"""Raft with log replication. Each new leader appends one entry of its own term."""

from attrs import evolve, frozen

from everyway import (
    Fairness,
    Map,
    Message,
    Node,
    NodeId,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    on,
    timeout,
    volatile,
)

SERVERS = frozenset({"s1", "s2", "s3"})


class RequestVote(Message):
    term: int
    last_term: int
    last_index: int


class VoteReply(Message):
    term: int
    granted: bool


class Append(Message):
    term: int
    prev_index: int
    prev_term: int
    entries: tuple
    commit: int


class AppendReply(Message):
    term: int
    success: bool
    match: int


@frozen
class Server(Node):
    term: int = durable(0)
    voted_for: NodeId | None = durable(None)
    log: tuple = durable(())  # of (term, command)
    commit: int = volatile(0)
    role: str = volatile("follower")
    votes: frozenset = volatile(frozenset())
    next_index: Map = volatile(Map())
    match_index: Map = volatile(Map())

    @property
    def peers(self):
        return sorted(SERVERS - {self.id})

    def term_at(self, index):
        return self.log[index - 1][0] if index else 0

    def seen(self, term):
        if term > self.term:
            return evolve(self, term=term, voted_for=None, role="follower", votes=frozenset())
        return self

    def append_for(self, peer):
        prev = self.next_index[peer] - 1
        return Append(self.term, prev, self.term_at(prev), self.log[prev:], self.commit)

    def replicate(self):
        step = self.stay()
        for peer in self.peers:
            step = step.send(peer, self.append_for(peer))
        return step

    @timeout
    def election_timeout(self):
        if self.role != "leader":
            step = self.become(
                term=self.term + 1, voted_for=self.id, role="candidate", votes=frozenset({self.id})
            )
            return step.send(
                self.peers, RequestVote(self.term + 1, self.term_at(len(self.log)), len(self.log))
            )

    @timeout
    def heartbeat_timeout(self):
        if self.role == "leader":
            return self.replicate()

    @choice
    def client_request(self):
        if self.role == "leader" and self.term_at(len(self.log)) < self.term:
            return evolve(self, log=(*self.log, (self.term, self.id))).replicate()

    @on(RequestVote)
    def vote(self, m, sender):
        node = self.seen(m.term)
        up_to_date = (m.last_term, m.last_index) >= (node.term_at(len(node.log)), len(node.log))
        if m.term == node.term and node.voted_for in (None, sender) and up_to_date:
            return node.become(voted_for=sender).send(sender, VoteReply(node.term, True))
        return node.send(sender, VoteReply(node.term, False))

    @on(VoteReply)
    def count(self, m, sender):
        node = self.seen(m.term)
        if node.role == "candidate" and m.term == node.term and m.granted:
            node = evolve(node, votes=node.votes | {sender})
            if 2 * len(node.votes) > len(SERVERS):
                return evolve(
                    node,
                    role="leader",
                    next_index=Map({p: len(node.log) + 1 for p in self.peers}),
                    match_index=Map(dict.fromkeys(self.peers, 0)),
                ).replicate()
        return node.stay()

    @on(Append)
    def append(self, m, sender):
        node = self.seen(m.term)
        if m.term < node.term:
            return node.send(sender, AppendReply(node.term, False, 0))
        if m.prev_index > len(node.log) or node.term_at(m.prev_index) != m.prev_term:
            return node.become(role="follower").send(sender, AppendReply(node.term, False, 0))
        log = node.log
        for index, entry in enumerate(m.entries, m.prev_index):
            if index >= len(log) or log[index][0] != entry[0]:
                log = (*log[:index], entry)
        match = m.prev_index + len(m.entries)
        commit = max(node.commit, min(m.commit, match))
        return node.become(role="follower", log=log, commit=commit).send(
            sender, AppendReply(node.term, True, match)
        )

    @on(AppendReply)
    def appended(self, m, sender):
        node = self.seen(m.term)
        if node.role != "leader" or m.term != node.term:
            return node.stay()
        if not m.success:
            node = evolve(node, next_index=node.next_index.put(sender, max(1, node.next_index[sender] - 1)))
            return node.send(sender, node.append_for(sender))
        match = max(node.match_index[sender], m.match)
        node = evolve(
            node,
            match_index=node.match_index.put(sender, match),
            next_index=node.next_index.put(sender, match + 1),
        )
        majority = sorted([len(node.log), *node.match_index.values()])[len(SERVERS) // 2]
        if majority > node.commit and node.term_at(majority) == node.term:
            return node.become(commit=majority)
        return node.stay()


@always
def state_machine_safety(world):
    """No two servers commit different entries at one index."""
    logs = [s.log[: s.commit] for s in world.nodes(Server)]
    return all(x == y for a in logs for b in logs for x, y in zip(a, b, strict=False))


@eventually
def all_commit_something(world):
    """Every server commits an entry."""
    return all(s.commit >= 1 for s in world.nodes(Server))


class RaftLog(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {name: Server() for name in sorted(SERVERS)}

    def promises(self):
        return [state_machine_safety, all_commit_something]
