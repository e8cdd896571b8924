"""Raft vote: at most one leader in each term.

Three servers elect a leader. S1 and S2 may run: a candidate begins a new term, votes for
itself and asks the others. With two votes it leads. Messages may be late, so a request may be
older than what the server knows by now.

Your turn: whom does a server vote for? The fields that it needs already exist.
"""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, choice, durable, on, possible

SERVERS = ("S1", "S2", "S3")


@frozen
class RequestVote(Message):
    term: int


@frozen
class Vote(Message):
    term: int


@frozen
class Server(Node):
    term: int = durable(0)
    voted_for: NodeId | None = durable(None)  # in this term
    votes: frozenset[NodeId] = durable(frozenset())
    won: int = durable(0)  # the last term in which it was elected

    @choice
    def stand(self):
        if self.id != "S3" and self.term < 2:
            others = [name for name in SERVERS if name != self.id]
            term, me = self.term + 1, self.id
            return self.become(term=term, voted_for=me, votes=frozenset({me})).send(others, RequestVote(term))

    @on(RequestVote)
    def vote(self, request, candidate):
        return self.send(candidate, Vote(request.term))  # your turn

    @on(Vote)
    def count(self, vote, sender):
        if vote.term == self.term and self.voted_for == self.id:
            votes = self.votes | {sender}
            return self.become(votes=votes, won=self.term if len(votes) >= 2 else self.won)


@always
def one_leader_in_each_term(world):
    """No two servers win the same term."""
    won = [server.won for server in world if server.won]
    return len(won) == len(set(won))


@possible
def a_new_term_is_a_new_vote(world):
    """S3 can help S1 to win the first term, and S2 to win the second."""
    first, second = world["S1"], world["S2"]
    return (first.won, second.won) == (1, 2) and first.votes == {"S1", "S3"} and second.votes == {"S2", "S3"}


class RaftVote(Protocol):
    def nodes(self):
        return {name: Server() for name in SERVERS}

    def promises(self):
        return [one_leader_in_each_term, a_new_term_is_a_new_vote]


# For the judge.
FAULTS = {}
HINTS = {
    "one leader in each term": (
        "Vote at most once per term, and never in an outdated term. Record both the term and the candidate "
        "in the same step in which you send the vote."
    ),
    "a new term is a new vote": "In a new term a server may vote again, whatever its earlier vote.",
}
LESSON = (
    "Two majorities share a server, and that server votes once. It must remember its vote on disk: everyway"
    " check raft --variant volatile-vote shows why."
)
