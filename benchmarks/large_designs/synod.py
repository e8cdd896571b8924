"""Single-decree Paxos: two proposers that retry with a higher ballot, three acceptors."""

from attrs import frozen

from everyway import (
    Fairness,
    Map,
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    on,
    timeout,
    volatile,
)

ACCEPTORS = ("a1", "a2", "a3")
MAJORITY = 2


class Prepare(Message):
    ballot: tuple


class Promise(Message):
    ballot: tuple
    accepted: tuple | None


class Accept(Message):
    ballot: tuple
    value: str


class Accepted(Message):
    ballot: tuple


@frozen
class Acceptor(Node):
    promised: tuple = durable((0, ""))
    accepted: tuple | None = durable(None)

    @on(Prepare)
    def promise(self, m, sender):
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
    own: str
    round: int = durable(0)
    decided: str | None = durable(None)
    phase: str = volatile("idle")
    value: str | None = volatile(None)
    promises: Map = volatile(Map())
    accepts: frozenset = volatile(frozenset())

    @property
    def ballot(self):
        return (self.round, self.id)

    def new_ballot(self):
        step = self.become(
            round=self.round + 1, phase="prepare", value=None, promises=Map(), accepts=frozenset()
        )
        return step.send(ACCEPTORS, Prepare((self.round + 1, self.id)))

    @choice
    def propose(self):
        if self.phase == "idle" and self.decided is None:
            return self.new_ballot()

    @timeout
    def retry(self):
        if self.phase != "idle" and self.decided is None:
            return self.new_ballot()

    @on(Promise)
    def promised(self, m, sender):
        if self.phase == "prepare" and m.ballot == self.ballot:
            promises = self.promises.put(sender, m.accepted or ())
            if len(promises) < MAJORITY:
                return self.become(promises=promises)
            earlier = [accepted for accepted in promises.values() if accepted]
            value = max(earlier)[1] if earlier else self.own
            return self.become(phase="accept", promises=promises, value=value).send(
                ACCEPTORS, Accept(self.ballot, value)
            )

    @on(Accepted)
    def count(self, m, sender):
        if self.phase == "accept" and m.ballot == self.ballot:
            accepts = self.accepts | {sender}
            if len(accepts) < MAJORITY:
                return self.become(accepts=accepts)
            return self.become(accepts=accepts, phase="idle", decided=self.value)


@always
def agreement(world):
    """At most one value is decided."""
    return len({p.decided for p in world.nodes(Proposer)} - {None}) <= 1


@eventually
def some_value_is_decided(world):
    """Once the network is timely, a proposer learns of a decision."""
    return any(p.decided for p in world.nodes(Proposer))


class Synod(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"p1": Proposer("x"), "p2": Proposer("y")} | {a: Acceptor() for a in ACCEPTORS}

    def promises(self):
        return [agreement, some_value_is_decided]
