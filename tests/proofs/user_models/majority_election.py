"""Leader election by terms: a server votes once in each term, and a candidate with a majority leads."""

from enum import Enum, auto

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, durable, on, parameter, volatile


class Role(Enum):
    FOLLOWER = auto()
    CANDIDATE = auto()
    LEADER = auto()


class RequestVote(Message):
    term: int


class Vote(Message):
    term: int


@frozen
class Server(Node):
    peers: frozenset[NodeId]
    max_term: int
    term: int = durable(0)
    role: Role = volatile(Role.FOLLOWER)
    votes: frozenset[NodeId] = volatile(frozenset())

    def is_majority(self, voters):
        return 2 * len(voters) > len(self.peers) + 1

    @choice
    def campaign(self):
        if self.role is not Role.LEADER and self.term < self.max_term:
            term = self.term + 1
            candidate = self.become(term=term, role=Role.CANDIDATE, votes=frozenset({self.id}))
            return candidate.send(self.peers, RequestVote(term))

    @on(RequestVote)
    def vote(self, request, candidate):
        if request.term > self.term:
            follower = self.become(term=request.term, role=Role.FOLLOWER, votes=frozenset())
            return follower.send(candidate, Vote(request.term))

    @on(Vote)
    def count(self, vote, voter):
        if self.role is not Role.CANDIDATE or vote.term != self.term:
            return None
        votes = self.votes | {voter}
        return self.become(votes=votes, role=Role.LEADER if self.is_majority(votes) else Role.CANDIDATE)


@always
def one_leader_per_term(world):
    """Two leaders never have the same term."""
    leaders = {}
    for server in world.nodes(Server):
        if server.role is Role.LEADER:
            if server.term in leaders:
                return f"{leaders[server.term]} and {server.id} both lead term {server.term}"
            leaders[server.term] = server.id
    return True


@frozen
class MajorityElection(Protocol):
    servers: int = parameter(3, help="how many servers vote", at_least=2)
    terms: int = parameter(2, help="the highest term", at_least=1)

    def nodes(self):
        names = frozenset(f"n{i}" for i in range(self.servers))
        return {name: Server(names - {name}, self.terms) for name in sorted(names)}

    def promises(self):
        return [one_leader_per_term]
