"""Single-decree Flexible Paxos, with retrying proposers."""

from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    on,
    parameter,
    possible,
    timeout,
    volatile,
)

ACCEPTORS = ("A1", "A2", "A3")


class Prepare(Message):
    ballot: int


class Promise(Message):
    ballot: int
    accepted: tuple | None


class Accept(Message):
    ballot: int
    value: str


class Accepted(Message):
    ballot: int


@frozen
class Acceptor(Node):
    promised: int = durable(0)
    accepted: tuple | None = durable(None)

    @on(Prepare)
    def prepare(self, m, sender):
        if m.ballot > self.promised:
            return self.become(promised=m.ballot).send(sender, Promise(m.ballot, self.accepted))

    @on(Accept)
    def accept(self, m, sender):
        if m.ballot >= self.promised:
            return self.become(promised=m.ballot, accepted=(m.ballot, m.value)).send(
                sender, Accepted(m.ballot)
            )


@frozen
class Proposer(Node):
    index: int
    q1: int
    q2: int
    round: int = durable(0)
    phase: str = volatile("idle")
    votes: frozenset = volatile(frozenset())
    best: tuple | None = volatile(None)
    value: str | None = volatile(None)
    decided: str | None = durable(None)

    @property
    def ballot(self):
        return 2 * self.round + self.index

    @choice
    def start(self):
        if self.phase == "idle" and self.decided is None:
            return self.become(round=self.round + 1, phase="prepare").send(
                ACCEPTORS, Prepare(self.ballot + 2)
            )

    @on(Promise)
    def promised(self, m, sender):
        if self.phase == "prepare" and m.ballot == self.ballot:
            votes = self.votes | {sender}
            best = max(filter(None, (self.best, m.accepted)), default=None)
            if len(votes) < self.q1:
                return self.become(votes=votes, best=best)
            value = best[1] if best else self.id
            return self.become(phase="accept", votes=frozenset(), best=None, value=value).send(
                ACCEPTORS, Accept(self.ballot, value)
            )

    @on(Accepted)
    def accepted(self, m, sender):
        if self.phase == "accept" and m.ballot == self.ballot:
            votes = self.votes | {sender}
            if len(votes) < self.q2:
                return self.become(votes=votes)
            return self.become(phase="idle", votes=frozenset(), value=None, decided=self.value)

    @timeout
    def retry(self):
        if self.phase != "idle":
            return self.become(phase="idle", votes=frozenset(), best=None, value=None)


@always
def agreement(world):
    return len({p.decided for p in world.nodes(Proposer)} - {None}) <= 1


@possible
def decides(world):
    return all(p.decided for p in world.nodes(Proposer))


@frozen
class Paxos(Protocol):
    q1: int = parameter(2, no_more_than=3)
    q2: int = parameter(2, no_more_than=3)
    acceptor = Acceptor

    def nodes(self):
        return {"P1": Proposer(0, self.q1, self.q2), "P2": Proposer(1, self.q1, self.q2)} | {
            name: self.acceptor() for name in ACCEPTORS
        }

    def interchangeable(self):
        return [list(ACCEPTORS)]

    def promises(self):
        return [agreement, decides]


@frozen
class LazyAcceptor(Acceptor):
    promised: int = volatile(0)


class NoFsync(Paxos):
    variant = "no-fsync"
    acceptor = LazyAcceptor
