"""Linearizable reads in Raft: a leader must confirm its leadership, or it may return stale data.

With the read index method, the leader first commits an entry of its own term, so that its commit index is
current. It then confirms its leadership with a majority, and answers from the applied state.

Ongaro & Ousterhout, "In search of an understandable consensus algorithm" (extended version, 2014), section 8;
Ongaro, "Consensus: bridging theory and practice" (2014), section 6.4.
"""

from collections.abc import Iterable
from typing import Any, ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, ScopeNote, always, broken, needs, possible, recoverable
from everyway.language import (
    Event,
    Message,
    NodeId,
    Observer,
    Steps,
    World,
    assume,
    choice,
    on,
    volatile,
)
from everyway.models.raft import Raft, by_default, election_safety, logs_have_room
from everyway.models.raft_server import Server, State


@frozen
class Confirm(Message):
    """Asks a follower to confirm the sender's leadership of this term."""

    term: int

    def __str__(self) -> str:
        return f"still leader of term {self.term}?"


@frozen
class Confirmed(Message):
    """The follower knows of no later term."""

    term: int

    def __str__(self) -> str:
        return f"yes, term {self.term}"


@frozen
class ReadingServer(Server):
    """Answers a read after confirming that it was still the leader when the read arrived."""

    asked: bool = volatile(False)
    """Whether a client waits for an answer; each leader is asked once."""
    confirmed: frozenset[NodeId] = volatile(frozenset())
    answered: bool = volatile(False)

    @choice
    def read(self) -> Steps:
        if self.state is State.LEADER and not self.asked and self.knows_what_is_committed():
            asking = evolve(self, asked=True, confirmed=frozenset([self.id]))
            if asking.is_majority(asking.confirmed):
                return asking.become(answered=True)
            return asking.become().send(self.peers, Confirm(self.term))

    def knows_what_is_committed(self) -> bool:
        """Return whether its commit index is current: in the first term, or after a commit in its own term."""
        return self.term == 1 or (self.commit > 0 and self.term_at(self.commit) == self.term)

    @on(Confirm)
    def confirm(self, question: Confirm, leader: NodeId) -> Steps:
        if question.term == self.term:
            return self.send(leader, Confirmed(self.term))

    @on(Confirmed)
    def answer(self, answer: Confirmed, follower: NodeId) -> Steps:
        if self.state is not State.LEADER or answer.term != self.term or not self.asked or self.answered:
            return None
        confirmed = self.confirmed | {follower}
        if self.is_majority(confirmed):
            return self.become(confirmed=frozenset(), answered=True).named(
                f"answer as of entry {self.commit}"
            )
        return self.become(confirmed=confirmed)

    def follow(self, term: int) -> ReadingServer:
        fresh: Any = {"asked": False, "answered": False, "confirmed": frozenset()}
        return evolve(super().follow(term), **fresh)


@frozen
class Reads(Observer):
    """Records the commit index at the start of each read, and detects a stale read."""

    committed: int = 0
    begun: frozenset[tuple[NodeId, int]] = frozenset()
    finished: bool = False
    stale: tuple[NodeId, int, int] | None = None
    """The server of a stale read, the index that it answered with, and the index that was required."""

    def observe(self, event: Event) -> Reads:
        before, after = event.before, event.after
        if self.stale or not (isinstance(before, ReadingServer) and isinstance(after, ReadingServer)):
            return self
        seen = self
        if after.asked and not before.asked:
            seen = evolve(seen, begun=seen.begun | {(after.id, seen.committed)})
        if after.answered and not before.answered:
            due = dict(seen.begun).get(after.id, seen.committed)
            stale = (after.id, after.commit, due) if after.commit < due else None
            seen = evolve(seen, finished=True, stale=stale)
        if before.asked and (not after.asked or (after.answered and not before.answered)):
            seen = evolve(seen, begun=frozenset(one for one in seen.begun if one[0] != after.id))
        if after.state is State.LEADER and after.commit > seen.committed:
            seen = evolve(seen, committed=after.commit)
        return seen


@always
def reads_are_fresh(world: World) -> Any:
    """A read sees every entry that was committed before it started."""
    reads = world.observer("reads")
    if reads.committed == 0 or reads.stale is None:
        return True
    server, shown, due = reads.stale
    return broken(
        f"{server} answered as of entry {shown}; it was asked after entry {due} was committed", server
    )


@possible
def a_read_is_answered(world: World) -> bool:
    """A read can be answered."""
    return bool(world.observer("reads").finished)


@recoverable(when=logs_have_room)
def can_read(world: World) -> bool | str:
    """As long as an unused term remains and the logs have room, a read can still be answered."""
    return bool(world.observer("reads").finished) or "no read can be answered any more"


@needs(ScopeNote(beside_tick="after a commit, with all reachable"))
def leader_is_established(world: World) -> bool:
    """All servers are connected and in one term, whose leader has committed an entry of it and has had no read."""
    if world.is_partitioned or world.cut_links:
        return False
    servers = world.nodes(ReadingServer)
    if not all(world.is_up(one) for one in servers) or len({one.term for one in servers}) > 1:
        return False
    leaders = [one for one in servers if one.state is State.LEADER and not one.asked]
    return any(one.commit > 0 and one.term_at(one.commit) == one.term for one in leaders)


@recoverable(when=leader_is_established)
def any_term_can_read(world: World) -> bool | str:
    """In any term, the first read can be answered once the leader has committed an entry and reaches all servers."""
    return can_read.predicate(world) is True or "the leader has committed an entry, but can answer no read"


@by_default(bystanders=1)
class RaftReads(Raft):
    """Raft with linearizable reads: the leader confirms its leadership with a majority before it answers."""

    name: ClassVar[str] = "raft-reads"
    server_class: ClassVar[type[Server]] = ReadingServer
    assumes = (*Raft.assumes, assume("can read", losses=0, crashes=1))  # a request to confirm is sent once

    def observers(self) -> dict[str, Observer]:
        return {**super().observers(), "reads": Reads()}

    def promises(self) -> Iterable[Property]:
        promised = [election_safety, reads_are_fresh, a_read_is_answered]
        if self.entries and self.terms > 1 and len(self.candidates) > 1:
            promised.append(any_term_can_read)
        return promised

    def extra_promises(self) -> Iterable[Property]:
        return [*super().extra_promises(), can_read]


class HastyServer(ReadingServer):
    """Answers from its own log at once."""

    @choice
    def read(self) -> Steps:
        if self.state is State.LEADER and not self.asked:
            return self.become(asked=True, answered=True).named(f"answer as of entry {self.commit}")


class LocalReads(RaftReads):
    """Wrong: a leader answers reads from its own log at once, although it may have been deposed."""

    variant = "local-reads"
    server_class = HastyServer


class AssumingServer(ReadingServer):
    """Does not wait until its commit index is current."""

    def knows_what_is_committed(self) -> bool:
        return True


class NoEntryOfOwnTerm(RaftReads):
    """Wrong: a new leader serves reads before committing in its own term, so its commit index may be stale."""

    variant = "no-entry-of-own-term"
    server_class = AssumingServer
