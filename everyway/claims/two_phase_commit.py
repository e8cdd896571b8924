"""Claims about two-phase commit."""

from collections.abc import Callable
from fractions import Fraction
from itertools import permutations, product
from math import prod
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import always, every_step, implements, leads_to, possible, recoverable
from everyway.invariants.atomic_commit import (
    Decision,
    Vote,
    agreement,
    commit_is_possible,
    commit_validity,
    non_blocking,
    recovery,
    yes_voters_can_decide,
)
from everyway.language import Action, Event, Kind, Observer, System, World, at_most
from everyway.models import gray_lamport
from everyway.models.commit_promises import decision_stability
from everyway.models.specifications import TransactionCommit
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import (
    Abort,
    AbortAfterYes,
    Commit,
    CommitAfterYes,
    CommitOnMajority,
    Cooperative,
    Coordinator,
    CoordinatorLogLost,
    NoRetry,
    Participant,
    ParticipantLogLost,
    Phase,
    Textbook,
    TwoPhaseCommit,
    Yes,
    a_commit_reaches_somebody,
    as_transaction_commit,
    one_no_aborts_all,
)
from everyway.support.components import reachable_from

from .claim import Calculation, Ruling, holds, make_claim, reachable, unreachable, violated

COORDINATOR_CRASHES: dict[str, Any] = {"crashes": at_most(1, "C")}
CRASH_AND_RESTART: dict[str, Any] = {"crashes": 1, "restarts": 1}
VERDICT_OF: dict[Decision, type] = {Decision.COMMIT: Commit, Decision.ABORT: Abort}


def participants(world: World) -> tuple[Participant, ...]:
    """Return the participants."""
    return world.nodes(Participant)


def _acted(before: World, action: Action, after: World) -> tuple[Participant, Participant] | None:
    """Return the acting participant before and after a step, or None if no participant acted."""
    if action.node is None:
        return None
    was, now = before[action.node], after[action.node]
    return (was, now) if isinstance(was, Participant) and isinstance(now, Participant) else None


def _received(action: Action, *kinds: type) -> bool:
    """Return whether a step delivers a message of one of these classes."""
    return (
        action.kind is Kind.DELIVERY
        and action.envelope is not None
        and isinstance(action.envelope.message, kinds)
    )


@every_step
def only_the_coordinator_decides(before: World, action: Action, after: World) -> Any:
    """A participant decides only on the coordinator's message, except that it may abort before voting yes."""
    acted = _acted(before, action, after)
    if acted is None or acted[0].phase is acted[1].phase or not acted[1].decision:
        return True
    was, now = acted
    assert now.decision is not None
    if (
        _received(action, VERDICT_OF[now.decision])
        and action.envelope is not None
        and action.envelope.sender == "C"
    ):
        return True
    if now.decision is Decision.COMMIT or was.phase is not Phase.INITIAL:
        return f"{now.id} decided by itself"
    return True


@every_step
def a_yes_is_final(before: World, action: Action, after: World) -> Any:
    """A participant that voted yes stays prepared until it receives the decision."""
    acted = _acted(before, action, after)
    if (
        acted
        and acted[0].phase is Phase.PREPARED is not acted[1].phase
        and not _received(action, Commit, Abort)
    ):
        return f"{acted[0].id} withdrew its yes vote"
    return True


@always
def the_coordinator_is_at_one_end(world: World) -> bool | str:
    """Every message is from or to the coordinator."""
    for envelope in world.in_flight():
        if "C" not in (envelope.sender, envelope.to):
            return f"{envelope.sender} has sent a message to {envelope.to}"
    return True


@every_step
def the_prepared_only_wait(before: World, action: Action, after: World) -> Any:
    """A prepared participant only waits for the decision, or asks for it."""
    acted = _acted(before, action, after)
    if acted is None or acted[0].phase is not Phase.PREPARED or action.is_fault or action.is_repair:
        return True
    _, now = acted
    has_waited = now.phase is Phase.PREPARED or _received(action, Commit, Abort)
    return has_waited or f"{now.id} decided without waiting for the coordinator"


@possible(name="one waits for the other's vote")
def one_waits_for_the_others_vote(world: World) -> bool:
    """One participant is prepared, another has not voted."""
    return {Phase.PREPARED, Phase.INITIAL} <= {node.phase for node in participants(world)}


@possible
def committed_while_the_coordinator_is_down(world: World) -> bool:
    """The coordinator is down, and every participant has committed."""
    return not world.is_up("C") and all(node.phase is Phase.COMMITTED for node in participants(world))


@possible
def all_are_prepared_and_it_is_down(world: World) -> bool:
    """The coordinator is down, and every participant is prepared."""
    return not world.is_up("C") and all(node.phase is Phase.PREPARED for node in participants(world))


@possible
def partial_commit(world: World) -> bool:
    """One participant has committed, another is still prepared."""
    return {node.phase for node in participants(world)} == {Phase.PREPARED, Phase.COMMITTED}


@possible
def partial_commit_by_a_lost_message(world: World) -> bool:
    """One participant has committed, another is still prepared, and the decision is not on its way to it."""
    informed = {envelope.to for envelope in world.in_flight(Commit)}
    missed = [
        node for node in participants(world) if node.phase is Phase.PREPARED and node.id not in informed
    ]
    return bool(missed) and any(node.phase is Phase.COMMITTED for node in participants(world))


@possible
def aborted_beside_prepared(world: World) -> bool:
    """One participant has aborted, another is prepared."""
    return {Phase.PREPARED, Phase.ABORTED} <= {node.phase for node in participants(world)}


@possible
def committed_beside_undecided(world: World) -> bool:
    """One participant has committed, another has not even voted."""
    return {Phase.COMMITTED, Phase.INITIAL} <= {node.phase for node in participants(world)}


@recoverable
def no_commit_stays_partial(world: World) -> bool:
    """Once one participant has committed, all can still commit."""
    phases = {node.phase for node in participants(world)}
    return Phase.COMMITTED not in phases or phases == {Phase.COMMITTED}


@leads_to(
    lambda world: all(node.vote is Vote.YES for node in participants(world)), name="all yes leads to commit"
)
def abort_validity(world: World) -> bool:
    """All commit."""
    return all(
        node.decision is Decision.COMMIT for node in world if isinstance(node, (Participant, Coordinator))
    )


@frozen
class Votes(Observer):
    """Records the participants that crashed before voting yes."""

    silent: frozenset[str] = frozenset()

    def observe(self, event: Event) -> Votes:
        node = event.after
        if event.action.resets_node and isinstance(node, Participant) and node.vote is not Vote.YES:
            return Votes(self.silent | {node.id})
        return self


class Watched(TwoPhaseCommit):
    """Two-phase commit, with an observer of crashes before the vote."""

    def observers(self) -> dict[str, Observer]:
        return {"votes": Votes()}


def one_failed(world: World) -> bool:
    """A participant voted no, or crashed before voting yes."""
    return bool(world.observer("votes").silent) or any(node.vote is Vote.NO for node in participants(world))


@always(when=one_failed)
def nobody_commits_if_one_failed(world: World) -> bool:
    """If a participant voted no or crashed permanently before voting yes, no node commits."""
    return not any(
        node.decision is Decision.COMMIT for node in world if isinstance(node, (Participant, Coordinator))
    )


@leads_to(one_failed)
def all_roll_back_if_one_failed(world: World) -> bool:
    """If a participant voted no or crashed permanently before voting yes, all live nodes abort."""
    return all(
        node.decision is Decision.ABORT
        for node in world.live()
        if isinstance(node, (Participant, Coordinator))
    )


@always
def locks_are_held_until_the_last_vote_was_counted(world: World) -> bool:
    """No participant commits, and so releases its locks, while a vote is missing or in flight."""
    is_missing = any(node.vote is None for node in participants(world)) or world.in_flight(Yes)
    return not (is_missing and any(node.decision is Decision.COMMIT for node in participants(world)))


REFUSALS = [Fraction(1, 10), Fraction(1, 4), Fraction(1, 3)]


def _reachable_states(protocol: Any) -> set[World]:
    """Return all states of a small protocol, without faults."""
    system = System(protocol)
    return reachable_from(system.initial(), lambda world: (then for _, then in system.steps(world)))


def chance_of_abort(subject: TwoPhaseCommit, _: object) -> Fraction:
    """Return the probability of an abort if participants vote no independently, with ``REFUSALS`` as probabilities."""
    ends = [
        world for world in _reachable_states(subject) if all(node.decision for node in participants(world))
    ]
    chance = Fraction(0)
    for votes in product(Vote, repeat=3):
        # An abort may overtake the vote request; that participant's vote then does not matter.
        alike = [
            world
            for world in ends
            if all(node.vote in (vote, None) for node, vote in zip(participants(world), votes, strict=True))
        ]
        decisions = {node.decision for world in alike for node in participants(world)}
        if decisions == {Decision.ABORT}:
            chance += prod(p if vote is Vote.NO else 1 - p for p, vote in zip(REFUSALS, votes, strict=True))
    return chance


def concurrency_sets(*phases: str) -> Callable[[Any, object], list[set[str]]]:
    """Return a calculation of each phase's concurrency set: the phases that other participants can be in meanwhile."""

    def compute(subject: Any, _: object) -> list[set[str]]:
        found: dict[str, set[str]] = {}
        for world in _reachable_states(subject):
            voters: list[Any] = [node for node in world if hasattr(node, "vote")]
            for one, other in permutations((node.phase.name for node in voters), 2):
                found.setdefault(one, set()).add(other)
        return [found.get(phase, set()) for phase in phases]

    return compute


@frozen
class Sent(Observer):
    """Counts the messages that were sent."""

    count: int = 0

    def observe(self, event: Event) -> Sent:
        return Sent(self.count + len(event.action.sent)) if event.action.sent else self


class Counted(TwoPhaseCommit):
    """Two-phase commit, with its messages counted."""

    def observers(self) -> dict[str, Observer]:
        return {"sent": Sent()}


def messages_to_commit(subject: Counted, _: object) -> set[int]:
    """Return the message counts of the runs that commit."""
    return {
        world.observer("sent").count
        for world in _reachable_states(subject)
        if all(node.decision is Decision.COMMIT for node in participants(world))
    }


CLAIMS = (
    make_claim(
        "2pc.coordinator-decides",
        "The coordinator decides what the participants do.",
        Ruling.TRUE,
        "A participant commits only on the coordinator's message, and aborts on its own only before voting yes.",
        (
            holds(TwoPhaseCommit(2), only_the_coordinator_decides, **CRASH_AND_RESTART),
            violated(CommitAfterYes(2), only_the_coordinator_decides, timeouts="early"),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.agreement",
        "Some participants may commit while others abort.",
        Ruling.FALSE,
        "2PC satisfies agreement despite crashes, losses and early timeouts; some participants only learn the "
        "decision earlier. Omitting one of its rules violates agreement.",
        (
            holds(
                TwoPhaseCommit(2),
                agreement,
                losses=1,
                crashes=at_most(1, "C"),
                restarts=1,
            ),
            holds(TwoPhaseCommit(2), agreement, timeouts="early"),
            holds(TwoPhaseCommit(3), agreement, crashes=1),
            holds(Textbook(2), agreement, losses=1, crashes=1),
            holds(
                TwoPhaseCommit(2),
                implements(TransactionCommit(["P1", "P2"]), as_transaction_commit),
                crashes=1,
            ),
            reachable(TwoPhaseCommit(2), commit_is_possible),
            violated(CommitOnMajority(3), agreement, "a majority is enough", length=6),
            violated(
                CoordinatorLogLost(2), agreement, "the decision is not on disk", length=7, **CRASH_AND_RESTART
            ),
            violated(
                ParticipantLogLost(2), agreement, "the yes is not on disk", length=10, **CRASH_AND_RESTART
            ),
        ),
        "Gray 1978; Gray & Lamport 2006",
    ),
    make_claim(
        "2pc.stable",
        "A decision is never reversed.",
        Ruling.TRUE,
        "A node writes its decision to disk before acting on it.",
        (
            holds(TwoPhaseCommit(2), decision_stability, **CRASH_AND_RESTART),
            violated(ParticipantLogLost(2), decision_stability, "not on disk", length=3, **CRASH_AND_RESTART),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.log-lost",
        "Votes and the decision must be written to disk before they are sent.",
        Ruling.TRUE,
        "A node that loses its vote or decision in a crash may contradict it afterwards.",
        (
            violated(
                CoordinatorLogLost(2), agreement, "the decision is not on disk", length=7, **CRASH_AND_RESTART
            ),
            violated(
                ParticipantLogLost(2), agreement, "the yes is not on disk", length=10, **CRASH_AND_RESTART
            ),
            holds(TwoPhaseCommit(2), agreement, "both are on disk", **CRASH_AND_RESTART),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.vote-is-final",
        "A participant's vote is final.",
        Ruling.DEFINITION,
        "After voting yes it waits for the decision. Deciding on its own violates agreement.",
        (
            holds(TwoPhaseCommit(2), a_yes_is_final, **CRASH_AND_RESTART),
            violated(AbortAfterYes(2), agreement, "aborts after a yes", length=6, timeouts="early"),
            violated(CommitAfterYes(2), agreement, "commits after a yes", length=4, timeouts="early"),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.commit-validity",
        "The coordinator commits only if all participants voted yes.",
        Ruling.TRUE,
        "It waits for a yes vote from every participant.",
        (
            holds(TwoPhaseCommit(2), commit_validity, **CRASH_AND_RESTART),
            violated(CommitOnMajority(3), commit_validity, "a majority is enough", length=5),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.abort-validity",
        "If all participants vote yes, the coordinator commits.",
        Ruling.CONDITIONAL,
        "True if there are no faults and no early timeouts.",
        (
            holds(TwoPhaseCommit(2), abort_validity),
            violated(TwoPhaseCommit(2), abort_validity, timeouts="early"),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.star-topology",
        "Two-phase commit is centralised.",
        Ruling.TRUE,
        "Every message is from or to the coordinator, unless prepared participants ask each other.",
        (
            holds(TwoPhaseCommit(3), the_coordinator_is_at_one_end, crashes=1),
            violated(Cooperative(2), the_coordinator_is_at_one_end, "cooperative termination", crashes=1),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.sync-blocking",
        "A participant is blocked while it waits for the others.",
        Ruling.TRUE,
        "A prepared participant can only wait for the decision, which depends on the other participants' votes.",
        (
            holds(TwoPhaseCommit(2), the_prepared_only_wait, **CRASH_AND_RESTART),
            reachable(TwoPhaseCommit(2), one_waits_for_the_others_vote),
            violated(AbortAfterYes(2), the_prepared_only_wait, timeouts="early"),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.blocking",
        "If the coordinator crashes, participants are blocked.",
        Ruling.POSSIBLE,
        "A participant that voted yes may not decide alone. Asking its peers helps, unless they are all "
        "prepared too.",
        (
            violated(TwoPhaseCommit(2), non_blocking, length=2, **COORDINATOR_CRASHES),
            violated(Textbook(2), yes_voters_can_decide, "no timeouts", length=2, **COORDINATOR_CRASHES),
            violated(
                Cooperative(2), non_blocking, "cooperative termination", length=4, **COORDINATOR_CRASHES
            ),
            holds(TwoPhaseCommit(2), non_blocking, crashes=at_most(1, "participant")),
        ),
        "Bernstein et al. 1987, section 7.4; Skeen 1981",
    ),
    make_claim(
        "2pc.commit-phase-crash",
        "A crash of the coordinator in the commit phase can block all participants.",
        Ruling.POSSIBLE,
        "It crashes after logging the decision and before sending it. All participants are prepared, and "
        "wait until it restarts.",
        (
            violated(TwoPhaseCommit(2), a_commit_reaches_somebody, length=5, **COORDINATOR_CRASHES),
            holds(
                CommitAfterYes(2),
                a_commit_reaches_somebody,
                "at the cost of agreement",
                **COORDINATOR_CRASHES,
            ),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.all-block-forever",
        "If the coordinator crashes in the commit phase, all participants are blocked forever.",
        Ruling.FALSE,
        "A participant that has the decision is done, and the others continue once the coordinator restarts.",
        (
            reachable(
                TwoPhaseCommit(2),
                committed_while_the_coordinator_is_down,
                "no participant is blocked",
                **COORDINATOR_CRASHES,
            ),
            reachable(
                TwoPhaseCommit(2), all_are_prepared_and_it_is_down, "all are blocked", **COORDINATOR_CRASHES
            ),
            holds(TwoPhaseCommit(2), recovery, "the coordinator restarts", **CRASH_AND_RESTART),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.fundamental",
        "A prepared participant cannot infer the decision from its own state.",
        Ruling.TRUE,
        "While it is prepared, another participant may have committed or may have aborted.",
        (
            reachable(TwoPhaseCommit(3), partial_commit),
            reachable(TwoPhaseCommit(3), aborted_beside_prepared),
            unreachable(TwoPhaseCommit(3), committed_beside_undecided, "the other has not even voted"),
            Calculation(
                TwoPhaseCommit(3),
                "the phases of other participants while one is prepared",
                concurrency_sets("PREPARED"),
                [{"INITIAL", "PREPARED", "COMMITTED", "ABORTED"}],
            ),
            Calculation(
                ThreePhaseCommit(3),
                "the phases of other participants while one is waiting, and while one is precommitted "
                "(neither set has both decisions)",
                concurrency_sets("WAITING", "PRECOMMITTED"),
                [
                    {"INITIAL", "WAITING", "PRECOMMITTED", "ABORTED"},
                    {"WAITING", "PRECOMMITTED", "COMMITTED"},
                ],
            ),
        ),
        "Skeen 1981",
    ),
    make_claim(
        "2pc.partial-commit-visible",
        "If some participants miss the commit message, only the others have committed.",
        Ruling.POSSIBLE,
        "This happens temporarily even without faults. It is permanent only if the decision is never "
        "requested again.",
        (
            reachable(TwoPhaseCommit(2), partial_commit_by_a_lost_message, losses=1),
            unreachable(TwoPhaseCommit(2), partial_commit_by_a_lost_message, "nothing is lost"),
            reachable(TwoPhaseCommit(2), partial_commit, "while messages are in flight", length=6),
            holds(TwoPhaseCommit(2), no_commit_stays_partial, "a loss, with retries", losses=1),
            violated(NoRetry(2), no_commit_stays_partial, "a loss, without retries", losses=1),
            violated(Textbook(2), no_commit_stays_partial, losses=1),
        ),
        "Gray & Lamport 2006, section 3",
    ),
    make_claim(
        "2pc.one-failure-aborts",
        "If one participant fails, the whole transaction is rolled back.",
        Ruling.CONDITIONAL,
        "True if it voted no or crashed permanently before voting yes, and the coordinator is up.",
        (
            reachable(TwoPhaseCommit(2), one_no_aborts_all),
            holds(Watched(2), nobody_commits_if_one_failed, crashes=1),
            holds(Watched(2), all_roll_back_if_one_failed, crashes=at_most(1, "participant")),
            violated(Watched(2), all_roll_back_if_one_failed, crashes=2),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.abort-probability",
        "Two-phase commit is conservative.",
        Ruling.TRUE,
        "A single no vote aborts. If participants vote no with probabilities p1, p2, ..., it aborts with 1 "
        "- (1-p1)(1-p2)...",
        (
            Calculation(
                TwoPhaseCommit(3),
                "probability of an abort if the participants vote no with probabilities 1/10, 1/4 and 1/3",
                chance_of_abort,
                1 - prod(1 - p for p in REFUSALS),
            ),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.lock-hold-time",
        "Two-phase commit is unsuitable for high concurrency.",
        Ruling.UNCHECKED,
        "The claim states no threshold. What can be checked is that locks are held at least until the "
        "slowest vote is counted.",
        (
            holds(TwoPhaseCommit(3), locks_are_held_until_the_last_vote_was_counted),
            violated(
                CommitOnMajority(3), locks_are_held_until_the_last_vote_was_counted, "a majority is enough"
            ),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "2pc.messages",
        "A commit with N participants takes 3N messages.",
        Ruling.TRUE,
        "Each participant gets a request, sends a vote and gets the decision. Here the coordinator begins, and "
        "is not itself a participant. The count excludes acknowledgements of the decision.",
        (
            *(
                Calculation(
                    Counted(count), "messages in every run that commits", messages_to_commit, {3 * count}
                )
                for count in (2, 3)
            ),
        ),
        "Gray & Lamport 2006, section 3",
    ),
    make_claim(
        "2pc.oracle",
        "The model of Gray and Lamport's specification has the published number of states.",
        Ruling.TRUE,
        "The counts for TwoPhase with 1 to 5 resource managers match.",
        (
            Calculation(
                gray_lamport.TwoPhase(),
                "states with 1 to 5 managers",
                lambda model, check: [
                    check(evolve(model, managers=count), [], symmetry=False).statistics.states
                    for count in range(1, 6)
                ],
                [12, 56, 288, 1568, 8832],
            ),
        ),
        "Gray & Lamport 2006",
    ),
)
