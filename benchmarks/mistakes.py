"""Forty seeded bugs in six protocols, of the kind that students and engineers write.

Each is a library protocol with its default parameters and one rule misread or forgotten. None is among the library's
own variants. ``climbing.py`` checks that plain ``everyway check`` finds each.
"""

from collections import Counter
from typing import ClassVar

from attrs import evolve, frozen

from everyway.invariants.atomic_commit import Decision, Vote
from everyway.language import Model, NodeId, Step, Steps, choice, durable, on, restart, volatile
from everyway.models import (
    lease_lock,
    outbox,
    paxos,
    raft,
    redlock,
    three_phase_commit,
    two_phase_commit,
)

# Paxos.


@frozen
class CountingProposer(paxos.Proposer):
    """Counts promises instead of distinct acceptors."""

    heard: int = volatile(0)

    @on(paxos.Promise)
    def count_promise(self, promise: paxos.Promise, acceptor: NodeId) -> Steps:
        if self.phase is not paxos.Phase.PREPARING or promise.number != self.own.number:
            return None
        answers = self.answers | {(acceptor, promise.accepted)}
        if self.heard + 1 < self.quorum:
            return self.become(answers=answers, heard=self.heard + 1)
        done = self.become(phase=paxos.Phase.PROPOSED, answers=frozenset(), heard=0)
        return done.send(self.acceptors, paxos.Accept(paxos.Proposal(self.own.number, self.value(answers))))


class PromisesCounted(paxos.Paxos):
    """A duplicated promise counts twice."""

    proposer_class = CountingProposer


class SecretiveAcceptor(paxos.Acceptor):
    """Omits its accepted proposal from a promise."""

    @on(paxos.Prepare)
    def promise(self, prepare: paxos.Prepare, proposer: NodeId) -> Steps:
        number = prepare.proposal.number
        if number > self.promised:
            return self.become(promised=number).send(proposer, paxos.Promise(number, None))


class AcceptedNotTold(paxos.Paxos):
    """A promise does not report the accepted proposal."""

    acceptor_class = SecretiveAcceptor


class DemocraticProposer(paxos.Proposer):
    """Proposes the value that most acceptors report."""

    def value(self, answers: paxos.Answers) -> str:
        values = Counter(one.value for one in paxos.accepted_in(answers))
        return min(values, key=lambda value: (-values[value], value)) if values else self.own.value


class MostFrequentValue(paxos.Paxos):
    """A proposer takes the most frequent reported value, not the one with the highest number."""

    proposer_class = DemocraticProposer


class MisreadingAcceptor(paxos.Acceptor):
    """Compares a proposal with what it accepted last."""

    @on(paxos.Accept)
    def accept(self, accept: paxos.Accept) -> Steps:
        if self.accepted is None or accept.proposal.number > self.accepted.number:
            return self.take(accept.proposal)


class ComparedWithAccepted(paxos.Paxos):
    """An acceptor compares a proposal's number with the one it accepted, not with the one it promised."""

    acceptor_class = MisreadingAcceptor


class RepeatingProposer(paxos.Proposer):
    """Proposes again for each promise after the majority."""

    @on(paxos.Promise)
    def count_promise(self, promise: paxos.Promise, acceptor: NodeId) -> Steps:
        answers = self.answers | {(acceptor, promise.accepted)}
        if promise.number != self.own.number or answers == self.answers:
            return None
        if len({who for who, _ in answers}) < self.quorum:
            return self.become(answers=answers)
        proposal = paxos.Proposal(self.own.number, self.value(answers))
        return self.become(phase=paxos.Phase.PROPOSED, answers=answers).send(
            self.acceptors, paxos.Accept(proposal)
        )


class ProposesAgain(paxos.Paxos):
    """A promise that arrives after the majority makes the proposer propose again, possibly another value."""

    proposer_class = RepeatingProposer


class ForgettingAcceptor(paxos.Acceptor):
    """Clears its accepted proposal with each promise."""

    @on(paxos.Prepare)
    def promise(self, prepare: paxos.Prepare, proposer: NodeId) -> Steps:
        number = prepare.proposal.number
        if number > self.promised:
            fresh = self.become(promised=number, accepted=None)
            return fresh.send(proposer, paxos.Promise(number, self.accepted))


class PromiseClearsAccepted(paxos.Paxos):
    """An acceptor that promises a greater number forgets what it has accepted."""

    acceptor_class = ForgettingAcceptor


@frozen
class HalfDurableAcceptor(paxos.Acceptor):
    """Stores only its promise durably."""

    accepted: paxos.Proposal | None = volatile(None)


class AcceptedNotOnDisk(paxos.Paxos):
    """What an acceptor has accepted is lost in a crash; its promise is not."""

    acceptor_class = HalfDurableAcceptor


# Raft.


class ReleasedServer(raft.Server):
    """Clears its vote when it hears from a leader."""

    @on(raft.Append)
    def append(self, append: raft.Append, leader: NodeId) -> Steps:
        step = super().append(append, leader)
        return step and evolve(step, state=evolve(step.state, voted_for=None))


class VoteFreeAfterHeartbeat(raft.Raft):
    """A server that hears from the leader may vote again in the same term."""

    server_class = ReleasedServer


class AcceptingServer(raft.Server):
    """Ignores the term of an append request."""

    @on(raft.Append)
    def append(self, append: raft.Append, leader: NodeId) -> Steps:
        return super().append(evolve(append, term=max(append.term, self.term)), leader)


class StaleLeaderObeyed(raft.Raft):
    """Followers accept entries from the leader of an earlier term."""

    server_class = AcceptingServer


class UnrecordedServer(raft.Server):
    """Counts its own vote without recording it."""

    def candidacy(self, term: int) -> Step:
        step = super().candidacy(term)
        return evolve(step, state=evolve(step.state, voted_for=None))


class OwnVoteNotNoted(raft.Raft):
    """A candidate counts its own vote without recording it, and also votes for another."""

    server_class = UnrecordedServer


@frozen
class TermForgettingServer(raft.Server):
    """Stores its vote and its log durably, but not its term."""

    term: int = volatile(0)


class TermNotOnDisk(raft.Raft):
    """The current term is lost in a crash."""

    server_class = TermForgettingServer


class RoundingServer(raft.Server):
    """Takes half of the servers for a majority."""

    def is_majority(self, servers: frozenset[NodeId]) -> bool:
        return 2 * len(servers & self.members) >= len(self.members)


class HalfIsMajority(raft.Raft):
    """The majority test uses >= instead of >, which matters with an even number of servers."""

    server_class = RoundingServer


class HoardingServer(raft.Server):
    """Keeps its votes when it starts a new election."""

    def candidacy(self, term: int) -> Step:
        step = super().candidacy(term)
        return evolve(step, state=evolve(step.state, votes=self.votes | {self.id})) if self.votes else step


class VotesNotReset(raft.Raft):
    """A candidate in a new election still counts the votes of the previous term."""

    server_class = HoardingServer


class BoastingServer(raft.Server):
    """Answers with the length of its log."""

    @on(raft.Append)
    def append(self, append: raft.Append, leader: NodeId) -> Steps:
        step = super().append(append, leader)
        if step is None or append.term < self.term or not self.agrees_before(append):
            return step
        length = len(step.state.log)
        return (
            Step(step.state).send(leader, raft.Appended(append.term, length)) if length else Step(step.state)
        )


class WholeLogAcknowledged(raft.Raft):
    """A follower acknowledges its whole log, including entries that the leader never sent."""

    server_class = BoastingServer


class KeepingServer(raft.Server):
    """Appends only entries beyond the end of its log."""

    def merged(self, append: raft.Append) -> raft.Log:
        return self.log + append.entries[len(self.log) - append.previous_index :]


class ConflictsKept(raft.Raft):
    """A follower never replaces an entry that conflicts with the leader's."""

    server_class = KeepingServer


class FaithfulServer(raft.Server):
    """Never clears its vote."""

    def follow(self, term: int) -> FaithfulServer:
        return evolve(super().follow(term), voted_for=self.voted_for)


class VoteNeverReset(raft.Raft):
    """A new term does not clear the vote."""

    server_class = FaithfulServer


class UnmovedServer(raft.Server):
    """Votes in a newer term without adopting it."""

    @on(raft.RequestVote)
    def vote(self, request: raft.RequestVote, candidate: NodeId) -> Steps:
        step = super().vote(request, candidate)
        return step and evolve(step, state=evolve(step.state, term=self.term))


class TermNotAdopted(raft.Raft):
    """A server that votes for a candidate of a newer term keeps its own term."""

    server_class = UnmovedServer


# Two-phase commit.


@frozen
class TallyingCoordinator(two_phase_commit.Coordinator):
    """Counts votes, not voters."""

    count: int = volatile(0)

    @on(two_phase_commit.Yes)
    def count_vote(self, _: two_phase_commit.Yes, voter: NodeId) -> Steps:
        if self.phase is two_phase_commit.Phase.WAITING:
            if self.count + 1 == len(self.participants):
                return self.decide(Decision.COMMIT)
            return self.become(count=self.count + 1, yes_votes=self.yes_votes | {voter})


class VotesCounted(two_phase_commit.TwoPhaseCommit):
    """A duplicated yes counts twice."""

    coordinator_class = TallyingCoordinator


class PresumingCoordinator(two_phase_commit.Coordinator):
    """Treats a missing vote as yes."""

    def stop_waiting(self) -> Steps:
        if self.phase is two_phase_commit.Phase.WAITING:
            return self.decide(Decision.COMMIT)


class SilenceIsYes(two_phase_commit.TwoPhaseCommit):
    """The coordinator commits at the timeout if it has received no refusal."""

    coordinator_class = PresumingCoordinator


class RashCoordinator(two_phase_commit.Coordinator):
    """Commits an open transaction after a restart."""

    @restart
    def recover(self) -> Steps:
        begun = self.phase is two_phase_commit.Phase.WAITING
        return self.decide(self.decision or (Decision.COMMIT if begun else Decision.ABORT))


class RestartCommits(two_phase_commit.TwoPhaseCommit):
    """A coordinator that crashed while collecting votes commits when it restarts."""

    coordinator_class = RashCoordinator


class CarelessCoordinator(two_phase_commit.Coordinator):
    """Answers a query before it has decided."""

    @on(two_phase_commit.Inquire)
    def answer(self, _: two_phase_commit.Inquire, participant: NodeId) -> Steps:
        return self.send(participant, two_phase_commit.VERDICT[self.decision or Decision.ABORT])


class UndecidedMeansAbort(two_phase_commit.TwoPhaseCommit):
    """A query for the decision is answered with abort while votes are still being counted."""

    coordinator_class = CarelessCoordinator


class EagerCoordinator(two_phase_commit.Coordinator):
    """Sends commit to each voter at once."""

    @on(two_phase_commit.Yes)
    def count_vote(self, yes: two_phase_commit.Yes, voter: NodeId) -> Steps:
        step = super().count_vote(yes, voter)
        return step and step.send(voter, two_phase_commit.Commit())


class CommitForEachYes(two_phase_commit.TwoPhaseCommit):
    """Each participant that votes yes gets commit, regardless of the other votes."""

    coordinator_class = EagerCoordinator


class InconstantParticipant(two_phase_commit.Participant):
    """Votes whenever it is asked."""

    @on(two_phase_commit.Prepare)
    def cast_vote(self) -> Steps:
        if self.phase is not two_phase_commit.Phase.COMMITTED:
            prepared = self.become(phase=two_phase_commit.Phase.PREPARED, vote=Vote.YES)
            yield prepared.send(self.coordinator, two_phase_commit.Yes()).named("vote yes")
            aborted = self.become(phase=two_phase_commit.Phase.ABORTED, vote=Vote.NO)
            yield aborted.send(self.coordinator, two_phase_commit.No()).named("vote no")


class VotesAfterAborting(two_phase_commit.TwoPhaseCommit):
    """A participant votes although it has voted or aborted before."""

    participant_class = InconstantParticipant


# Three-phase commit.


class TimidCoordinator(three_phase_commit.Coordinator):
    """Aborts if a participant does not acknowledge the pre-commit."""

    def stop_waiting(self) -> Steps:
        if not self.decision and self.phase is not three_phase_commit.Phase.INITIAL and not self.is_back:
            return self.decide(Decision.ABORT)


class MissingAckAborts(three_phase_commit.ThreePhaseCommit):
    """The coordinator aborts if an acknowledgement is missing, although the others may commit."""

    coordinator_class = TimidCoordinator


class RefusalsCountedCoordinator(three_phase_commit.Coordinator):
    """Counts answers without reading them."""

    @on(three_phase_commit.No)
    def give_up(self, _: three_phase_commit.No, voter: NodeId) -> Steps:
        return self.count_vote(three_phase_commit.Yes(), voter)


class AnyAnswerIsYes(three_phase_commit.ThreePhaseCommit):
    """The coordinator sends pre-commit once all have answered, even if one refused."""

    coordinator_class = RefusalsCountedCoordinator


class WithSurvivor(three_phase_commit.ThreePhaseCommit):
    """Three-phase commit with another kind of participant."""

    survivor_class: ClassVar[type[three_phase_commit.Survivor]] = three_phase_commit.Survivor

    def participant(self) -> three_phase_commit.Participant:
        return self.survivor_class(coordinator="C", heirs=self.names)


class TimidSurvivor(three_phase_commit.Survivor):
    """Aborts if any survivor has not pre-committed."""

    def judge(self, survivors: frozenset[NodeId], reported: frozenset[three_phase_commit.Phase]) -> Step:
        if three_phase_commit.Phase.WAITING in {self.phase, *reported}:
            return self.conclude(Decision.ABORT)
        return super().judge(survivors, reported)


class OneWaitingAborts(WithSurvivor):
    """A backup coordinator aborts if a survivor has not pre-committed, instead of sending it pre-commit."""

    survivor_class = TimidSurvivor


class HastySurvivor(three_phase_commit.Survivor):
    """Commits as soon as it learns of a pre-commit."""

    def judge(self, survivors: frozenset[NodeId], reported: frozenset[three_phase_commit.Phase]) -> Step:
        step = super().judge(survivors, reported)
        return step if step.state.decision else self.conclude(Decision.COMMIT)


class SurvivorsNotMadeReady(WithSurvivor):
    """A backup coordinator commits without sending pre-commit to the other survivors."""

    survivor_class = HastySurvivor


class IndependentSurvivor(three_phase_commit.Survivor):
    """Decides alone after a restart."""

    @restart
    def recover(self) -> Steps:
        if self.phase is three_phase_commit.Phase.PRECOMMITTED:
            return self.conclude(Decision.COMMIT).named("commit")
        return super().recover()


class ReadyCommitsAfterRestart(WithSurvivor):
    """A participant that crashed after pre-commit commits when it restarts, without asking."""

    survivor_class = IndependentSurvivor


@frozen
class ForgetfulSurvivor(three_phase_commit.Survivor):
    """Keeps its phase in memory only."""

    phase: three_phase_commit.Phase = volatile(three_phase_commit.Phase.INITIAL)


class PhaseNotOnDisk(WithSurvivor):
    """A participant's phase is lost in a crash."""

    survivor_class = ForgetfulSurvivor


# The outbox.


class ConfusedProducer(outbox.Producer):
    """Applies every confirmation to the oldest message."""

    @on(outbox.Confirm)
    def delete(self, confirm: outbox.Confirm) -> Steps:
        if self.outbox:
            oldest = frozenset([min(self.outbox)])
            return self.become(
                outbox=self.outbox - oldest, deleted=self.deleted | oldest, sending=(0,) * len(self.sending)
            )


class OldestDeleted(outbox.Outbox):
    """The relay deletes the oldest message of the table, whichever one was confirmed."""

    producer_class = ConfusedProducer


@frozen
class ForgetfulConsumer(outbox.Consumer):
    """Keeps the processed message ids in memory only."""

    seen: frozenset[int] = volatile(frozenset())

    def knows(self, order: int) -> bool:
        return order in self.seen

    @choice
    def carry_out(self) -> Steps:
        step = super().carry_out()
        return step and evolve(step, state=evolve(step.state, seen=self.seen | {self.taken}))


class SeenInMemory(outbox.Outbox):
    """The consumer forgets in a crash which messages it has processed."""

    consumer_class = ForgetfulConsumer


class ShortsightedConsumer(outbox.Consumer):
    """Remembers only the last message."""

    def knows(self, order: int) -> bool:
        return self.effects[-1:] == (order,)


class LastOnlyKnown(outbox.Outbox):
    """The consumer deduplicates only against the last message that it processed."""

    consumer_class = ShortsightedConsumer


class CarelessBroker(outbox.Broker):
    """Applies every acknowledgement to the oldest message."""

    @on(outbox.Acknowledge)
    def drop(self, acknowledge: outbox.Acknowledge) -> Steps:
        if self.queue:
            return self.become(queue=self.queue[1:], is_out=False)


class AnyAcknowledgementDrops(outbox.Outbox):
    """The broker drops its oldest message at any acknowledgement, even that of an earlier message."""

    broker_class = CarelessBroker


class AtMostOnceBroker(outbox.Broker):
    """Drops a message when it sends it."""

    @choice
    def deliver(self) -> Steps:
        if self.queue:
            return self.become(queue=self.queue[1:]).send(self.consumer, outbox.Deliver(self.queue[0]))


class DroppedWhenDelivered(outbox.Outbox):
    """The broker forgets a message as soon as it has sent it."""

    broker_class = AtMostOnceBroker


@frozen
class PollingProducer(outbox.Producer):
    """Publishes only ids above the last one, although transactions commit in any order."""

    last: int = durable(0)

    @choice
    def take_order(self) -> Steps:
        for order in range(1, self.orders + 1):
            if order not in self.rows:
                taken = self.become(rows=self.rows | {order}, outbox=self.outbox | {order})
                yield taken.named(f"take order {order}")

    @choice
    def forward(self) -> Steps:
        newer = [order for order in self.outbox if order > self.last]
        if newer and not any(self.sending):
            return evolve(self, last=min(newer)).publish(min(newer), 0)


class NumbersSkipped(outbox.Outbox):
    """The relay polls for ids above the last one that it saw, and skips a lower one that commits later."""

    producer_class = PollingProducer


# Lease locks.


class ThriftyService(lease_lock.LockService):
    """Increments the token only at a release."""

    @on(lease_lock.Acquire)
    def grant(self, _: lease_lock.Acquire, client: NodeId) -> Steps:
        if self.holder is not None:
            return lease_lock.LATER
        return self.become(holder=client, token=max(self.token, 1)).send(
            client, lease_lock.Granted(max(self.token, 1))
        )

    @on(lease_lock.Release)
    def take_back(self, release: lease_lock.Release, client: NodeId) -> Steps:
        if self.holder == client:
            return self.become(holder=None, token=self.token + 1)


class TokenReused(lease_lock.LeaseLock):
    """The token grows at a release instead of a grant, so it is reused after a lease expires."""

    service_class = ThriftyService


@frozen
class ForgetfulStorage(lease_lock.Storage):
    """Keeps the highest token in memory."""

    seen: int = volatile(0)


class HighestTokenInMemory(lease_lock.LeaseLock):
    """The storage forgets in a crash which tokens it has seen."""

    storage_class = ForgetfulStorage


class ObligingStorage(lease_lock.Storage):
    """Records the token of the last request."""

    @on(lease_lock.Write)
    def write(self, write: lease_lock.Write, client: NodeId) -> Steps:
        answer = lease_lock.Written() if self.accepts(write) else lease_lock.Refused()
        return self.become(seen=write.token).send(client, answer)


class RefusedTokenNoted(lease_lock.LeaseLock):
    """The storage records the last token, not the highest, so a refused write admits the next stale one."""

    storage_class = ObligingStorage


class ObligingService(lease_lock.LockService):
    """Releases the lock, whoever holds it."""

    @on(lease_lock.Release)
    def take_back(self, release: lease_lock.Release, client: NodeId) -> Steps:
        if self.holder is not None:
            return self.become(holder=None)


class AnybodyReleases(lease_lock.LeaseLock):
    """A client whose lease has expired releases the next holder's lock."""

    service_class = ObligingService


class BelatedClient(redlock.Client):
    """Counts keys that arrive after it has given up."""

    @on(redlock.Granted)
    def count_granted(self, granted: redlock.Granted, server: NodeId) -> Steps:
        if self.phase is redlock.Phase.GAVE_UP:
            return super(BelatedClient, evolve(self, phase=redlock.Phase.ASKING)).count_granted(
                granted, server
            )
        return super().count_granted(granted, server)


class LateKeysCounted(redlock.Redlock):
    """A client that has given up and deleted its keys takes the lock when late answers arrive."""

    client_class = BelatedClient


MISTAKES: dict[str, tuple[type[Model], ...]] = {
    "paxos": (
        PromisesCounted,
        AcceptedNotTold,
        MostFrequentValue,
        ComparedWithAccepted,
        ProposesAgain,
        PromiseClearsAccepted,
        AcceptedNotOnDisk,
    ),
    "raft": (
        VoteFreeAfterHeartbeat,
        StaleLeaderObeyed,
        OwnVoteNotNoted,
        TermNotOnDisk,
        HalfIsMajority,
        VotesNotReset,
        WholeLogAcknowledged,
        ConflictsKept,
        VoteNeverReset,
        TermNotAdopted,
    ),
    "2pc": (
        VotesCounted,
        SilenceIsYes,
        RestartCommits,
        UndecidedMeansAbort,
        CommitForEachYes,
        VotesAfterAborting,
    ),
    "3pc": (
        MissingAckAborts,
        AnyAnswerIsYes,
        OneWaitingAborts,
        SurvivorsNotMadeReady,
        ReadyCommitsAfterRestart,
        PhaseNotOnDisk,
    ),
    "outbox": (
        OldestDeleted,
        SeenInMemory,
        LastOnlyKnown,
        AnyAcknowledgementDrops,
        DroppedWhenDelivered,
        NumbersSkipped,
    ),
    "lease locks": (
        TokenReused,
        HighestTokenInMemory,
        RefusedTokenNoted,
        AnybodyReleases,
        LateKeysCounted,
    ),
}
"""The seeded bugs, by protocol."""
