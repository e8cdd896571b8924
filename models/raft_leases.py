"""Lease-based reads in Raft: while its lease is valid, the leader answers without contacting the followers.

A follower that grants a lease promises to elect no other leader for a time W on its own clock. Once a
majority has granted it, the lease is valid for a time L from the moment at which the leader *asked*. No other
leader can be elected during the lease if the promises outlast it, that is if L(1 + r) <= W(1 - r) + dmin,
where r bounds the clock drift and dmin is the minimum message delay.

Ongaro, "Consensus: bridging theory and practice" (2014), section 6.4.1; Gray & Cheriton, "Leases" (1989).

The model is untimed. For each term, a ``Time`` node ends the lease and then the promises: in this order, as the
inequality requires, but otherwise at any moment. A promise survives a crash, which models waiting for W after a
restart.
"""

from collections.abc import Iterable
from typing import ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property
from everyway.language import (
    REMOVED,
    Message,
    Node,
    NodeId,
    Steps,
    assume,
    choice,
    durable,
    on,
    volatile,
)
from everyway.models.raft import Raft, by_default, election_safety
from everyway.models.raft_reads import RaftReads, ReadingServer, a_read_is_answered, reads_are_fresh
from everyway.models.raft_server import RequestVote, Server, State


@frozen
class Renew(Message):
    """The leader asks for a promise to elect no other leader for a while."""

    term: int

    def __str__(self) -> str:
        return f"lease for term {self.term}?"


@frozen
class Renewed(Message):
    """A follower gives the promise."""

    term: int

    def __str__(self) -> str:
        return f"promised, term {self.term}"


class Started(Message):
    """A lease has started."""


class LeaseIsOver(Message):
    """The lease has expired on the leader's clock."""


class Noticed(Message):
    """The leader has noticed the expiry."""


class PromiseIsOver(Message):
    """A follower's promise has expired on its clock."""


@frozen
class Time(Node):
    """Models time: ends the lease of one term, and then the promises for it."""

    servers: frozenset[NodeId]
    leader: NodeId | None = durable(None)
    """The leader whose lease has started."""
    has_ended: bool = durable(False)
    is_noticed: bool = durable(False)
    freed: frozenset[NodeId] = durable(frozenset())

    @on(Started)
    def start(self, _: Started, leader: NodeId) -> Steps:
        if self.leader is None:
            return self.become(leader=leader)

    @choice
    def end_lease(self) -> Steps:
        if self.leader and not self.has_ended:
            return self.become(has_ended=True).send(self.leader, LeaseIsOver())

    @on(Noticed)
    def go_on(self) -> Steps:
        if not self.is_noticed:
            return self.become(is_noticed=True)

    @choice
    def end_promise(self) -> Steps:
        if self.leader and self.may_end_promises:
            for server in sorted(self.servers - self.freed - {self.leader}):
                freed = self.become(freed=self.freed | {server})
                yield freed.send(server, PromiseIsOver()).named(f"end {server}'s promise")

    @property
    def may_end_promises(self) -> bool:
        """Whether promises may expire, which is only after the lease has."""
        return self.is_noticed

    def __str__(self) -> str:
        return "LEASE RUNS" if self.leader and not self.is_noticed else "NO LEASE"


@frozen
class LeasingServer(ReadingServer):
    """Answers a client's read at once while its lease runs."""

    time: NodeId = "T"
    terms: frozenset[int] = frozenset()
    """All terms within the model's bound."""
    is_loyal: bool = durable(False)
    """Whether a promise prevents it from electing another leader."""
    has_promised: bool = durable(False)
    """Each server promises once."""
    has_asked: bool = volatile(False)
    agreed: frozenset[NodeId] = volatile(frozenset())
    has_lease: bool = volatile(False)
    is_too_late: bool = volatile(False)
    """Whether the lease has expired, possibly before a majority granted it."""
    promised_term: int = durable(0)
    """The term of the lease for which it has promised."""
    expired: frozenset[NodeId] = volatile(frozenset())
    """The ``Time`` nodes that have ended a lease of this server."""

    def time_of(self, term: int) -> NodeId:
        """Return the name of the ``Time`` node of a term."""
        return self.time if term <= 1 else f"{self.time}{term}"

    def stand_for_election(self) -> Steps:
        return None if self.is_loyal else super().stand_for_election()

    def vote(self, request: RequestVote, candidate: NodeId) -> Steps:
        return None if self.is_loyal else super().vote(request, candidate)

    @choice
    def ask_for_lease(self) -> Steps:
        # The leader of the last term cannot be replaced, so its lease would show nothing.
        is_last = not any(term > self.term for term in self.terms)
        if self.state is State.LEADER and not self.has_asked and not is_last:
            asking = self.become(has_asked=True, agreed=frozenset([self.id]))
            return asking.send(self.time_of(self.term), Started()).send(self.others, Renew(self.term))

    @on(Renew)
    def promise(self, renew: Renew, leader: NodeId) -> Steps:
        if renew.term == self.term and not self.has_promised:
            loyal = self.become(is_loyal=True, has_promised=True, promised_term=renew.term)
            return loyal.send(leader, Renewed(renew.term))

    @on(PromiseIsOver)
    def be_free(self, _: PromiseIsOver, time: NodeId) -> Steps:
        if self.is_loyal and time == self.time_of(self.promised_term):
            return self.become(is_loyal=False)

    @on(Renewed)
    def count_promise(self, renewed: Renewed, follower: NodeId) -> Steps:
        is_open = self.has_asked and not self.has_lease and not self.is_too_late
        if (
            self.state is State.LEADER
            and renewed.term == self.term
            and is_open
            and follower not in self.agreed
        ):
            agreed = self.agreed | {follower}
            if self.is_majority(agreed):
                return self.become(agreed=frozenset(), has_lease=True).named("take lease")
            return self.become(agreed=agreed)

    @on(LeaseIsOver)
    def lose_lease(self, _: LeaseIsOver, time: NodeId) -> Steps:
        if time not in self.expired:
            expired = self.expired | {time}
            over = self.become(has_lease=False, is_too_late=True, agreed=frozenset(), expired=expired)
            return over.send(time, Noticed())

    @choice
    def read(self) -> Steps:
        is_sure = self.has_lease and self.knows_what_is_committed()
        if self.state is State.LEADER and is_sure and not self.asked:
            return self.become(asked=True, answered=True).named(f"answer as of entry {self.commit}")

    confirm = answer = REMOVED

    def follow(self, term: int) -> LeasingServer:
        follower = super().follow(term)
        assert isinstance(follower, LeasingServer)
        return evolve(follower, has_asked=False, agreed=frozenset(), has_lease=False)


@by_default(turns=True)
class RaftLeases(RaftReads):
    """Raft with lease-based reads: the leader answers at once while its lease is valid."""

    name: ClassVar[str] = "raft-leases"
    server_class: ClassVar[type[Server]] = LeasingServer
    time_class: ClassVar[type[Time]] = Time
    # ``Time`` waits until the leader has noticed the end of its lease, so after a crash a promise may never end.
    assumes = (assume("can elect", "can commit", losses=0, crashes=0),)

    def nodes(self) -> dict[NodeId, Node]:
        server = self.server(self.names[0])
        times = [server.time, *map(server.time_of, range(2, self.terms))]  # the last term has no lease
        return super().nodes() | {name: self.time_class(frozenset(self.names)) for name in times}

    def server(self, name: NodeId) -> LeasingServer:
        made = super().server(name)
        assert isinstance(made, LeasingServer)
        return evolve(made, terms=frozenset(range(1, self.terms + 1)))

    def promises(self) -> Iterable[Property]:
        return [election_safety, reads_are_fresh, a_read_is_answered]

    def extra_promises(self) -> Iterable[Property]:
        return Raft.extra_promises(self)  # without "can read", because the last term has no lease


# Variants. Each changes one thing in the protocol above.


class HastyTime(Time):
    """Lets promises run out at any moment."""

    @property
    def may_end_promises(self) -> bool:
        return True


class NoMargin(RaftLeases):
    """Wrong: a follower's promise may expire before the lease, because of clock drift or a paused leader."""

    variant = "no-margin"
    time_class = HastyTime


class LateServer(LeasingServer):
    """Starts its lease when a majority's replies arrive, however late."""

    @on(LeaseIsOver)
    def lose_lease(self, over: LeaseIsOver, time: NodeId) -> Steps:
        return super().lose_lease(over, time) if self.has_lease else self.send(time, Noticed())


class FromTheAnswer(RaftLeases):
    """Wrong: the lease starts when the replies arrive, by which time the promises may have expired."""

    variant = "from-the-answer"
    server_class = LateServer


class DisloyalServer(LeasingServer):
    """Grants a lease, but still votes for other candidates."""

    @on(Renew)
    def promise(self, renew: Renew, leader: NodeId) -> Steps:
        if renew.term == self.term:
            return self.send(leader, Renewed(renew.term))


class NoPromise(RaftLeases):
    """Wrong: followers that grant a lease still elect other leaders, so the lease guarantees nothing."""

    variant = "no-promise"
    server_class = DisloyalServer
