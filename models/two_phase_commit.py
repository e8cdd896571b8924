"""Two-phase commit: all participants of a transaction commit, or all abort.

The coordinator asks every participant for its vote; it commits if all vote yes and aborts otherwise. A
participant that voted yes may not decide alone any more: if the coordinator crashes now, it blocks.

Gray, "Notes on data base operating systems" (1978), section 5.8.3; Bernstein, Hadzilacos & Goodman,
"Concurrency Control and Recovery in Database Systems" (1987), section 7.4.
"""

from collections.abc import Iterable
from enum import Enum
from typing import ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, atomic_commit, possible, recoverable
from everyway.invariants.atomic_commit import Decision, Vote
from everyway.language import (
    REMOVED,
    Message,
    Node,
    NodeId,
    Protocol,
    Steps,
    Timing,
    World,
    assume,
    choice,
    durable,
    on,
    parameter,
    restart,
    timeout,
    volatile,
)
from everyway.models import commit_promises


class Phase(Enum):
    """The phase of a node; the last two are decisions."""

    INITIAL = None
    WAITING = "waiting"
    PREPARED = "prepared"
    COMMITTED = Decision.COMMIT
    ABORTED = Decision.ABORT

    @property
    def decision(self) -> Decision | None:
        """The decision that a node in this phase has taken."""
        return self.value if isinstance(self.value, Decision) else None


class Prepare(Message):
    """The coordinator requests a vote."""


class Yes(Message):
    """A vote to commit; the sender will follow the coordinator's decision."""


class No(Message):
    """A vote to abort; the sender has aborted."""


class Commit(Message):
    """The decision."""


class Abort(Message):
    """The decision."""


class Inquire(Message):
    """A prepared participant asks what was decided."""


@frozen
class Coordinator(Node):
    """Collects the votes, decides, and broadcasts the decision after writing it to disk."""

    participants: frozenset[NodeId]
    phase: Phase = durable(Phase.INITIAL)
    yes_votes: frozenset[NodeId] = volatile(frozenset())

    @property
    def decision(self) -> Decision | None:
        return self.phase.decision

    @choice
    def ask_for_votes(self) -> Steps:
        if self.phase is Phase.INITIAL:
            return self.become(phase=Phase.WAITING).send(self.participants, Prepare())

    @on(Yes)
    def count_vote(self, _: Yes, voter: NodeId) -> Steps:
        if self.phase is Phase.WAITING:
            votes = self.yes_votes | {voter}
            return self.decide(Decision.COMMIT) if self.is_enough(votes) else self.become(yes_votes=votes)

    def is_enough(self, yes_votes: frozenset[NodeId]) -> bool:
        return yes_votes == self.participants

    @on(No)
    def give_up(self) -> Steps:
        if self.phase is Phase.WAITING:
            return self.decide(Decision.ABORT)

    @timeout(awaiting=lambda self: self.participants - self.yes_votes, since="phase")
    def stop_waiting(self) -> Steps:
        if self.phase is Phase.WAITING:
            return self.decide(Decision.ABORT)

    @on(Inquire)
    def answer(self, _: Inquire, participant: NodeId) -> Steps:
        if self.decision:
            return self.send(participant, VERDICT[self.decision])

    @restart
    def recover(self) -> Steps:
        return self.decide(self.decision or Decision.ABORT)

    def decide(self, decision: Decision) -> Steps:
        decided = self.become(phase=Phase(decision)).named(f"decide to {VERDICT[decision]}")
        return decided.send(self.participants, VERDICT[decision])


VERDICT = {Decision.COMMIT: Commit(), Decision.ABORT: Abort()}


@frozen
class Participant(Node):
    """Votes once; after a yes it waits for the decision, however long that takes."""

    coordinator: NodeId
    phase: Phase = durable(Phase.INITIAL)
    vote: Vote | None = durable(None, survives_wipes=True)
    """The last vote that it has cast. Only the promises read it."""

    @property
    def decision(self) -> Decision | None:
        return self.phase.decision

    @on(Prepare)
    def cast_vote(self) -> Steps:
        if self.phase is Phase.INITIAL:
            prepared = self.become(phase=Phase.PREPARED, vote=Vote.YES)
            yield prepared.send(self.coordinator, Yes()).named("vote yes")
            aborted = self.become(phase=Phase.ABORTED, vote=Vote.NO)
            yield aborted.send(self.coordinator, No()).named("vote no")

    @on(Commit)
    def commit(self) -> Steps:
        if not self.decision:
            return self.become(phase=Phase.COMMITTED)

    @on(Abort)
    def abort(self) -> Steps:
        if not self.decision:
            return self.become(phase=Phase.ABORTED)

    @timeout(awaiting="coordinator", since="phase")
    def stop_waiting(self) -> Steps:
        if self.phase is Phase.INITIAL:  # it has not voted yet
            return self.become(phase=Phase.ABORTED).named("abort alone")
        if self.phase is Phase.PREPARED:
            return self.ask_for_decision()

    @restart
    def recover(self) -> Steps:
        if self.phase is Phase.PREPARED:
            return self.ask_for_decision()

    def ask_for_decision(self) -> Steps:
        return self.send(self.asked, Inquire()).named("ask for the decision")

    @property
    def asked(self) -> frozenset[NodeId]:
        """The nodes that it asks for the decision."""
        return frozenset([self.coordinator])


@frozen
class TwoPhaseCommit(Protocol):
    """Two-phase commit: all participants commit or all abort, but they block if the coordinator crashes."""

    name: ClassVar[str] = "2pc"
    tones: ClassVar[dict[str, str]] = {
        "COMMITTED": "good",
        "ABORTED": "stop",
        "WAITING": "wait",
        "PREPARED": "near",
    }
    coordinator_class: ClassVar[type[Coordinator]] = Coordinator
    participant_class: ClassVar[type[Participant]] = Participant
    assumes = (assume("non-blocking", crashes=0, partitions=0),)
    may_be_unused = (Inquire, "stop_waiting", "timeouts")

    participants: int = parameter(2, help="how many participants vote", at_least=1)

    def nodes(self) -> dict[NodeId, Node]:
        names = [f"P{number}" for number in range(1, self.participants + 1)]
        coordinator = self.coordinator_class(participants=frozenset(names))
        return {"C": coordinator} | {name: self.participant(name, names) for name in names}

    def participant(self, name: NodeId, names: list[NodeId]) -> Participant:
        return self.participant_class(coordinator="C")

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [[f"P{number}" for number in range(1, self.participants + 1)]]

    def promises(self) -> Iterable[Property]:
        return commit_promises.promises

    def extra_promises(self) -> Iterable[Property]:
        return [
            atomic_commit.recovery,
            a_commit_reaches_somebody,
            one_no_aborts_all,
            commit_promises.no_decision_is_reversed,
        ]

    def unused_at_this_size(self) -> Iterable[type | str]:
        # Without faults, a single participant is told to abort only after it has aborted.
        return [Abort] if self.participants == 1 else []


@recoverable
def a_commit_reaches_somebody(world: World) -> bool | str:
    """Once the coordinator has decided to commit, some participant can commit."""
    if world["C"].decision is not Decision.COMMIT:
        return True
    has_committed = any(node.phase is Phase.COMMITTED for node in world.nodes(Participant))
    return has_committed or "C has committed, but all participants wait forever"


@possible
def one_no_aborts_all(world: World) -> bool:
    """All participants have aborted, although all but one voted yes."""
    objectors = [node for node in world.nodes(Participant) if node.vote is not Vote.YES]
    return len(objectors) == 1 and all(node.phase is Phase.ABORTED for node in world.nodes(Participant))


def as_transaction_commit(world: World) -> tuple[str, ...]:
    """Map a state to the corresponding state of ``specifications.TransactionCommit``."""
    names = {
        Phase.INITIAL: "working",
        Phase.PREPARED: "prepared",
        Phase.COMMITTED: "committed",
        Phase.ABORTED: "aborted",
    }
    return tuple(names[participant.phase] for participant in world.nodes(Participant))


# Variants. Each changes one thing in the protocol above.


class SilentCoordinator(Coordinator):
    """Has no timeout and no recovery."""

    stop_waiting = REMOVED
    answer = REMOVED
    recover = REMOVED


class SilentParticipant(Participant):
    """Has no timeout and no recovery, and never asks for the decision."""

    stop_waiting = REMOVED
    recover = REMOVED


class Textbook(TwoPhaseCommit):
    """As commonly taught: there are no timeouts, retries or recovery."""

    variant = "as-noted"
    coordinator_class = SilentCoordinator
    participant_class = SilentParticipant

    def promises(self) -> Iterable[Property]:
        # A participant that has not voted holds no locks, so its wait does not count as blocking.
        non_blocking = evolve(atomic_commit.yes_voters_can_decide, name="non-blocking")
        return [
            non_blocking if promise is atomic_commit.non_blocking else promise
            for promise in super().promises()
        ]


class NoRetryCoordinator(Coordinator):
    """Sends its decision only once."""

    answer = REMOVED
    recover = REMOVED


class NoRetryParticipant(Participant):
    """Never asks for the decision."""

    def ask_for_decision(self) -> Steps:
        return None


class NoRetry(TwoPhaseCommit):
    """The decision is sent once and never asked for: a participant that misses it stays prepared forever."""

    variant = "no-retry"
    coordinator_class = NoRetryCoordinator
    participant_class = NoRetryParticipant


class HastyParticipant(Participant):
    """Aborts alone after it voted yes."""

    def ask_for_decision(self) -> Steps:
        return self.become(phase=Phase.ABORTED).named("abort alone")


class AbortAfterYes(TwoPhaseCommit):
    """Wrong: a participant that voted yes aborts on a timeout, while others may commit."""

    variant = "abort-after-yes"
    participant_class = HastyParticipant


class TrustingParticipant(Participant):
    """Commits alone after it voted yes."""

    def ask_for_decision(self) -> Steps:
        return self.become(phase=Phase.COMMITTED).named("commit alone")


class CommitAfterYes(TwoPhaseCommit):
    """Wrong: a participant that voted yes commits on a timeout, while others may have voted no."""

    variant = "commit-after-yes"
    participant_class = TrustingParticipant


class MajorityCoordinator(Coordinator):
    """Commits once more than half said yes."""

    def is_enough(self, yes_votes: frozenset[NodeId]) -> bool:
        return 2 * len(yes_votes) > len(self.participants)


@frozen
class CommitOnMajority(TwoPhaseCommit):
    """Wrong: the coordinator commits as soon as more than half voted yes; the others may have voted no."""

    variant = "commit-on-majority"
    coordinator_class = MajorityCoordinator

    participants: int = parameter(3, help="how many participants vote", at_least=1)


@frozen
class ForgetfulCoordinator(Coordinator):
    """Keeps its decision in memory only."""

    phase: Phase = volatile(Phase.INITIAL)


class CoordinatorLogLost(TwoPhaseCommit):
    """Wrong: the coordinator does not log its decision, so after a crash it aborts a committed transaction."""

    variant = "coordinator-log-lost"
    coordinator_class = ForgetfulCoordinator


@frozen
class ForgetfulParticipant(Participant):
    """Keeps its vote in memory only."""

    phase: Phase = volatile(Phase.INITIAL)


class ParticipantLogLost(TwoPhaseCommit):
    """Wrong: a participant does not log its yes vote, so after a crash it aborts while others commit."""

    variant = "participant-log-lost"
    participant_class = ForgetfulParticipant


@frozen
class PresumingCoordinator(Coordinator):
    """Logs only commits. After a crash, a transaction without a record is presumed aborted."""

    phase: Phase = volatile(Phase.INITIAL)
    committed: bool = durable(False)

    def decide(self, decision: Decision) -> Steps:
        decided = self.become(phase=Phase(decision), committed=decision is Decision.COMMIT)
        decided = decided.named(f"decide to {VERDICT[decision]}")
        return decided.send(self.participants, VERDICT[decision])

    @restart
    def recover(self) -> Steps:
        return self.decide(Decision.COMMIT) if self.committed else self.become(phase=Phase.ABORTED)


class PresumedAbort(TwoPhaseCommit):
    """Presumed abort (Mohan, Lindsay & Obermarck 1986): aborts are not logged, and are resent only on request."""

    variant = "presumed-abort"
    coordinator_class = PresumingCoordinator


@frozen
class CooperativeParticipant(Participant):
    """Asks the other participants as well, and answers them (cooperative termination)."""

    peers: frozenset[NodeId] = frozenset()

    @property
    def asked(self) -> frozenset[NodeId]:
        return self.peers | {self.coordinator}

    @on(Inquire)
    def answer(self, _: Inquire, peer: NodeId) -> Steps:
        if self.decision:
            return self.send(peer, VERDICT[self.decision])
        if self.phase is Phase.INITIAL:  # it has not voted yet, so it may still abort
            return self.become(phase=Phase.ABORTED).send(peer, Abort())


class Cooperative(TwoPhaseCommit):
    """A prepared participant asks its peers too (Bernstein et al. 1987, 7.4): blocked only if all are prepared."""

    variant = "cooperative"
    participant_class = CooperativeParticipant

    def participant(self, name: NodeId, names: list[NodeId]) -> Participant:
        others = frozenset(names) - {name}
        return CooperativeParticipant(coordinator="C", peers=others)


class Timed(TwoPhaseCommit):
    """With real clocks: a prepared participant waits for as long as the coordinator is down."""

    variant = "timed"
    timing = Timing("0s", timeouts={"coordinator": "1s", "participant": "2s"})
    assumes = (assume("decided in time", losses=2, crashes=0, partitions=0),)

    def promises(self) -> Iterable[Property]:
        in_time = commit_promises.decided_in_time(self.participants)
        return [atomic_commit.agreement, in_time, atomic_commit.commit_is_possible]


AsNoted = Textbook  # the name in tests and checkpoints that were stored before 0.19
