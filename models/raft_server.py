"""A Raft server: voting, elections and log replication, as in figure 2 of the paper.

Ongaro & Ousterhout, "In search of an understandable consensus algorithm" (extended version, 2014), section 5
and figure 2. An election timeout may fire at any moment. Commands are opaque and identified by the leader
that received them. All are distinct, so a lost or replaced command is always detected.

Replies without new information are omitted: a refused vote in the current term, and a match up to index 0. A
server learns that its term is over from the next candidate, unless that candidate crashes during its
broadcast. With ``refusals`` it also learns it from replies, as in figure 2, which adds many states and
changes no verdict.
"""

from enum import Enum
from typing import Any

from attrs import evolve, frozen

from everyway.language import (
    Message,
    Node,
    NodeId,
    Step,
    Steps,
    choice,
    durable,
    on,
    timeout,
    volatile,
)


@frozen
class Entry:
    """A client command, identified by its term, its leader and its sequence number in that term."""

    term: int
    leader: NodeId
    number: int

    def __str__(self) -> str:
        return f"{self.leader}'s command {self.number} of term {self.term}"


Log = tuple[Entry, ...]


@frozen
class RequestVote(Message):
    """A candidate requests a vote, giving the index and term of its last log entry."""

    term: int
    last_index: int
    last_term: int

    def __str__(self) -> str:
        return f"request-vote term={self.term}"


@frozen
class Vote(Message):
    """The reply to RequestVote: the voter's term, and whether the vote is granted."""

    term: int
    granted: bool

    def __str__(self) -> str:
        return f"vote-{'granted' if self.granted else 'denied'} term={self.term}"


@frozen
class Append(Message):
    """AppendEntries: the leader's entries after an index, or a heartbeat if there are none."""

    term: int
    previous_index: int
    previous_term: int
    entries: Log
    commit: int

    def __str__(self) -> str:
        if self.entries:
            text = f"append-entries term={self.term} prev={self.previous_index} entries={len(self.entries)}"
        else:
            text = f"heartbeat term={self.term}"
        return f"{text} commit={self.commit}" if self.commit else text


@frozen
class Appended(Message):
    """A successful reply: the follower's log matches the leader's up to this index."""

    term: int
    match: int

    def __str__(self) -> str:
        return f"append-ok term={self.term} match={self.match}"


@frozen
class Refused(Message):
    """A rejection: the leader's term is outdated, or the follower's log does not match at this index."""

    term: int
    index: int

    def __str__(self) -> str:
        return f"append-rejected term={self.term} prev={self.index}"


class State(Enum):
    """The role of a server."""

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


@frozen
class Progress:
    """The leader's replication progress for one follower."""

    follower: NodeId
    next: int
    """The index of the next entry to send."""
    match: int = 0
    """The highest index at which the logs are known to match."""


@frozen(cache_hash=True)
class Server(Node):
    """A follower, candidate or leader."""

    peers: frozenset[NodeId]
    candidacies: frozenset[int]
    """The terms in which it may stand for election: the bound on terms."""
    most_entries: int
    """The bound on the log's length."""
    heartbeats: int
    """How often it may resend entries or a heartbeat in a term that it leads."""
    refuses: bool
    """Whether it replies to requests from an outdated term."""
    term: int = durable(0)
    voted_for: NodeId | None = durable(None)
    log: Log = durable(())
    state: State = volatile(State.FOLLOWER)
    commit: int = volatile(0)
    votes: frozenset[NodeId] = volatile(frozenset())
    progress: frozenset[Progress] = volatile(frozenset())
    taken: int = volatile(0)
    """Number of commands that it has received as leader of the current term."""
    beats: int = volatile(0)

    # Elections: figure 2, "RequestVote RPC" and "Rules for servers".

    @timeout
    def stand_for_election(self) -> Steps:
        terms = [term for term in self.candidacies if term > self.term]
        if self.state is not State.LEADER and terms:
            return self.candidacy(min(terms))

    def candidacy(self, term: int) -> Step:
        """Return the step to a candidate that has voted for itself."""
        stood = evolve(
            self.follow(term), state=State.CANDIDATE, voted_for=self.id, votes=frozenset([self.id])
        )
        if stood.is_majority(stood.votes):
            return stood.lead()
        last_term, last_index = self.last
        return Step(stood).send(stood.others, RequestVote(term, last_index, last_term))

    @on(RequestVote)
    def vote(self, request: RequestVote, candidate: NodeId) -> Steps:
        if request.term < self.term:
            refusal = Vote(self.term, granted=False)
            return self.send(candidate, refusal).named("refuse") if self.refuses else None
        server = self.hear_of(request.term)
        if server.voted_for in (None, candidate) and server.is_up_to_date(request):
            return server.become(voted_for=candidate).send(candidate, Vote(request.term, granted=True))
        if server != self:
            return Step(server).named("deny its vote")

    def is_up_to_date(self, request: RequestVote) -> bool:
        """Return whether a candidate's log is at least as up to date as its own (section 5.4.1)."""
        return (request.last_term, request.last_index) >= self.last

    @property
    def last(self) -> tuple[int, int]:
        """The term and index of the last entry. The log with the greater pair is more up to date."""
        return self.term_at(len(self.log)), len(self.log)

    @on(Vote)
    def count_vote(self, vote: Vote, voter: NodeId) -> Steps:
        if vote.term > self.term:
            return Step(self.hear_of(vote.term))
        if self.state is State.CANDIDATE and vote.term == self.term and self.counts(vote):
            votes = self.votes | {voter}
            if self.is_majority(votes):
                return self.lead().because(f"{len(votes)} of {len(self.members)} votes")
            return self.become(votes=votes)

    def counts(self, vote: Vote) -> bool:
        """Return whether an answer counts as a vote."""
        return vote.granted

    def is_majority(self, servers: frozenset[NodeId]) -> bool:
        """Return whether these servers are a majority of the members."""
        return 2 * len(servers & self.members) > len(self.members)

    @property
    def members(self) -> frozenset[NodeId]:
        """The voting members, including this server."""
        return self.peers | {self.id}

    @property
    def others(self) -> frozenset[NodeId]:
        """The members without this server."""
        return self.members - {self.id}

    def lead(self) -> Step:
        """Return the step that makes it leader and sends the first heartbeat."""
        progress = frozenset(Progress(peer, len(self.log) + 1) for peer in self.others)
        leader = evolve(self, state=State.LEADER, votes=frozenset(), progress=progress)
        return leader.replicate(Step(leader)).named("become leader")

    def hear_of[S: Server](self: S, term: int) -> S:
        """Return the server after it sees a term. A newer term makes it a follower."""
        return self.follow(term) if term > self.term else self

    def follow[S: Server](self: S, term: int) -> S:
        """Return the server as a follower in a new term."""
        fresh: Any = {"votes": frozenset(), "progress": frozenset(), "taken": 0, "beats": 0}
        return evolve(self, term=term, voted_for=None, state=State.FOLLOWER, **fresh)

    def unless_nothing_changed(self, before: Server) -> Step | None:
        """Return the step to this state, or None if it equals ``before``."""
        return Step(self) if self != before else None

    # The log: figure 2, "AppendEntries RPC" and "Rules for servers, leaders".

    @choice
    def take_command(self) -> Steps:
        if self.state is State.LEADER and len(self.log) < self.most_entries:
            return self.take(Entry(self.term, self.id, self.taken + 1)).named("append a client's command")

    def take(self, entry: Entry) -> Step:
        """Return the step that appends an entry to the leader's log and sends it to the others."""
        leader = evolve(self, log=(*self.log, entry), taken=self.taken + 1).commit_what_is_stored()
        return leader.replicate(Step(leader))

    @choice
    def repeat(self) -> Steps:
        if self.state is State.LEADER and self.beats < self.heartbeats:
            leader = evolve(self, beats=self.beats + 1)
            return leader.replicate(Step(leader))

    @choice
    def send_empty_heartbeat(self) -> Steps:
        # If no follower lacks an entry, ``repeat`` sends the same messages.
        if self.beats < self.heartbeats and any(one.next <= len(self.log) for one in self.progress):
            leader = evolve(self, beats=self.beats + 1)
            return leader.replicate(Step(leader), is_heartbeat=True)

    def replicate(self, step: Step, is_heartbeat: bool = False) -> Step:
        """Add an Append for each follower to a step. For a heartbeat, omit the entries."""
        for index in sorted({one.next for one in self.progress}):
            alike = [one for one in self.progress if one.next == index]
            append = self.missing(alike[0])
            if is_heartbeat:
                append = evolve(append, entries=())
            step = step.send({one.follower for one in alike}, append)
        return step

    def missing(self, one: Progress) -> Append:
        """Return the Append with all entries that a follower may lack."""
        previous = one.next - 1
        return Append(self.term, previous, self.term_at(previous), self.log[previous:], self.commit)

    @on(Append)
    def append(self, append: Append, leader: NodeId) -> Steps:
        if append.term < self.term:
            refusal = Refused(self.term, append.previous_index)
            return self.send(leader, refusal).named("refuse") if self.refuses else None
        server = self.hear_of(append.term)
        if server.state is State.CANDIDATE:
            server = evolve(server, state=State.FOLLOWER, votes=frozenset())
        if not server.agrees_before(append):
            return Step(server).send(leader, Refused(append.term, append.previous_index)).named("refuse")
        match = append.previous_index + len(append.entries)
        stored = evolve(server, log=server.merged(append))
        stored = evolve(stored, commit=max(server.commit, min(append.commit, stored.agrees_up_to(match))))
        # This is a step even if nothing changed, because a message from the leader resets the election timer.
        step = Step(stored).named("append" if append.entries else "follow the leader")
        return step.send(leader, Appended(append.term, match)) if match else step

    def agrees_before(self, append: Append) -> bool:
        """Return whether the log contains the entry that precedes the new ones (receiver rule 2)."""
        return self.has(append.previous_index, append.previous_term)

    def merged(self, append: Append) -> Log:
        """Return the log with the new entries, truncated only from the first conflict on (receiver rules 3 and 4)."""
        for place, entry in enumerate(append.entries):
            index = append.previous_index + place + 1
            if not self.has(index, entry.term):
                return self.log[: index - 1] + append.entries[place:]
        return self.log

    def agrees_up_to(self, match: int) -> int:
        """Return the last index known to match the leader's log: that of the last new entry (receiver rule 5)."""
        return match

    @on(Appended)
    def note_success(self, answer: Appended, follower: NodeId) -> Steps:
        if answer.term > self.term:
            return Step(self.hear_of(answer.term))
        if self.state is not State.LEADER or answer.term != self.term:
            return None
        one = self.progress_of(follower)
        match = max(one.match, answer.match)
        leader = self.noting(Progress(follower, match + 1, match)).commit_what_is_stored()
        if leader.commit > self.commit:
            return leader.replicate(Step(leader)).named(f"commit up to entry {leader.commit}")
        if match < len(self.log) and leader != self:
            return Step(leader).send(follower, leader.missing(leader.progress_of(follower)))
        return leader.unless_nothing_changed(self)

    @on(Refused)
    def note_failure(self, answer: Refused, follower: NodeId) -> Steps:
        if answer.term > self.term:
            return Step(self.hear_of(answer.term))
        if self.state is not State.LEADER or answer.term != self.term:
            return None
        one = self.progress_of(follower)
        if answer.index == one.next - 1 > one.match:
            leader = self.noting(Progress(follower, one.next - 1, one.match))
            return Step(leader).send(follower, leader.missing(leader.progress_of(follower)))

    def progress_of(self, follower: NodeId) -> Progress:
        """Return the replication progress of a follower."""
        return next(one for one in self.progress if one.follower == follower)

    def noting[S: Server](self: S, progress: Progress) -> S:
        """Return the leader with one follower's progress replaced."""
        others = {one for one in self.progress if one.follower != progress.follower}
        return evolve(self, progress=frozenset({*others, progress}))

    def commit_what_is_stored[S: Server](self: S) -> S:
        """Return the leader with its commit index advanced to what a majority has stored (sections 5.3 and 5.4.2)."""
        for index in range(len(self.log), self.commit, -1):
            stored = frozenset(one.follower for one in self.progress if one.match >= index) | {self.id}
            if self.is_stored(stored) and self.may_commit(self.log[index - 1]):
                return evolve(self, commit=index)
        return self

    def is_stored(self, servers: frozenset[NodeId]) -> bool:
        """Return whether these servers are enough to commit an entry."""
        return self.is_majority(servers)

    def may_commit(self, entry: Entry) -> bool:
        """Return whether an entry may be committed by counting replicas, which requires the current term."""
        return entry.term == self.term

    def has(self, index: int, term: int) -> bool:
        """Return whether the log has an entry of this term at an index."""
        return index <= len(self.log) and self.term_at(index) == term

    def term_at(self, index: int) -> int:
        """Return the term of the entry at an index; 0 before the first."""
        return self.log[index - 1].term if 0 < index <= len(self.log) else 0

    @property
    def is_leader(self) -> bool:
        """Whether the server believes that it leads."""
        return self.state is State.LEADER

    @property
    def committed_log(self) -> Log:
        """The entries that the server knows to be committed."""
        return self.log[: self.commit]

    def __str__(self) -> str:
        label = f"{self.state.name} {self.term}"
        if log := "".join(str(entry.term) for entry in self.log):
            label += f" [{log[: self.commit]}|{log[self.commit :]}]"
        if len(self.votes) > 1:  # every candidate has its own vote
            label += f", {len(self.votes)} of {len(self.members)} votes"
        return label

    @property
    def _label_legend(self) -> str:
        legend = "Key: [1|2] is a log with a committed entry of term 1 and an uncommitted entry of term 2."
        return legend if self.log else ""
