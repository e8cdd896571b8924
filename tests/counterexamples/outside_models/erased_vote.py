"""Raft's election with a vote that is not written to disk."""

from enum import Enum

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, volatile


class Role(Enum):
    FOLLOWER = 1
    CANDIDATE = 2
    LEADER = 3


class RequestVote(Message):
    term: int
    last_log_index: int


class VoteGranted(Message):
    term: int


@frozen
class Server(Node):
    voters: tuple
    server_state: Role = volatile(Role.FOLLOWER)
    current_term: int = durable(0)
    voted_for: str | None = volatile(None)
    requests_answered: int = volatile(0)
    votes_received: frozenset = volatile(frozenset())

    @choice
    def start_election(self):
        if self.voters and self.current_term == 0:
            return self.become(
                server_state=Role.CANDIDATE,
                current_term=1,
                voted_for=self.id,
                votes_received=frozenset({self.id}),
            ).send(self.voters, RequestVote(1, 0))

    @on(RequestVote)
    def handle_request_vote(self, message, candidate):
        if message.term >= self.current_term and self.voted_for is None:
            return self.become(
                current_term=message.term, voted_for=candidate, requests_answered=self.requests_answered + 1
            ).send(candidate, VoteGranted(message.term))

    @on(VoteGranted)
    def count_vote(self, message, voter):
        if self.server_state is Role.CANDIDATE:
            return self.become(server_state=Role.LEADER, votes_received=self.votes_received | {voter})


@always
def election_safety(world):
    """At most one leader is elected in a term."""
    terms = [server.current_term for server in world if server.server_state is Role.LEADER]
    return len(terms) == len(set(terms))


class Election(Protocol):
    def nodes(self):
        return {"n1": Server(("n2",)), "n2": Server(()), "n3": Server(("n2",))}

    def promises(self):
        return [election_safety]
