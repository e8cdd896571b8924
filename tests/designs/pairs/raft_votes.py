"""One term of Raft's election. Its voting bugs need two candidates at once, but no fault."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, durable, on, timeout, volatile

SERVERS = ("A", "B", "C")


class RequestVote(Message): ...


class Vote(Message): ...


@frozen
class Server(Node):
    votes_once: bool
    records_own_vote: bool
    term: int = durable(0)
    voted_for: str | None = durable(None)
    role: str = volatile("follower")

    @timeout
    def stand(self):
        if self.term == 0:
            step = self.become(term=1, role="candidate", voted_for=self.id if self.records_own_vote else None)
            return step.send([name for name in SERVERS if name != self.id], RequestVote())

    @on(RequestVote)
    def vote(self, request, candidate):
        if self.voted_for is None or not self.votes_once:
            return self.become(term=1, voted_for=candidate).send(candidate, Vote())

    @on(Vote)
    def win(self):
        if self.role == "candidate":  # with its own vote, it has two of three
            return self.become(role="leader")


class Right(Protocol):
    votes_once = True
    records_own_vote = True

    def nodes(self):
        return {name: Server(self.votes_once, self.records_own_vote) for name in SERVERS}


class VotesTwice(Right):
    votes_once = False


class ForgetsOwnVote(Right):
    records_own_vote = False


# Promises.


@always
def one_leader(world):
    return sum(server.role == "leader" for server in world.nodes(Server)) <= 1


promises = [one_leader]

# Verdicts.

FAULTS = {}
BREAKS = {"VotesTwice": "one leader", "ForgetsOwnVote": "one leader"}
