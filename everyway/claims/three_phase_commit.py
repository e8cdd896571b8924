"""Claims about three-phase commit."""

from collections.abc import Callable
from itertools import product
from typing import Any

from attrs import evolve, frozen

from everyway.invariants import always, every_step, leads_to, possible
from everyway.invariants.atomic_commit import (
    Decision,
    Vote,
    agreement,
    commit_is_possible,
    commit_validity,
    non_blocking,
    yes_voters_can_decide,
)
from everyway.language import Action, Event, Faults, Kind, Observer, World, at_most
from everyway.models import two_phase_commit
from everyway.models.commit_promises import decided_in_time, decision_stability
from everyway.models.three_phase_commit import (
    AsNotedAbort,
    Binding,
    CanCommit,
    No,
    Participant,
    Phase,
    Policy,
    Textbook,
    ThreePhaseCommit,
    Timed,
    Yes,
    agreement_despite_a_late_abort,
    the_abort_came_too_late,
)

from .claim import Calculation, Ruling, holds, make_claim, reachable, violated
from .two_phase_commit import Sent

COORDINATOR_CRASHES: dict[str, Any] = {"crashes": at_most(1, "C")}
PARTICIPANT_CRASHES: dict[str, Any] = {"crashes": at_most(1, "P1")}


def participants(world: World) -> tuple[Participant, ...]:
    """Return the participants."""
    return world.nodes(Participant)


def _phases(world: World) -> list[Phase]:
    return [node.phase for node in participants(world)]


def _acted(before: World, action: Action, after: World) -> tuple[Participant, Participant] | None:
    """Return the acting participant before and after a step, or None if no participant acted."""
    if action.node is None:
        return None
    was, now = before[action.node], after[action.node]
    return (was, now) if isinstance(was, Participant) and isinstance(now, Participant) else None


@every_step
def an_inquiry_is_answered_yes_or_no(before: World, action: Action, after: World) -> bool:
    """A participant answers a vote request with yes or no, unless it has already decided."""
    acted = _acted(before, action, after)
    asked = (
        action.kind is Kind.DELIVERY
        and action.envelope is not None
        and isinstance(action.envelope.message, CanCommit)
    )
    if acted is None or not asked:
        return True
    if acted[0].decision:
        return not action.sent
    return [type(envelope.message) for envelope in (*action.sent, *action.unsent)] in ([Yes], [No])


@always
def ready_means_that_all_voted_yes(world: World) -> bool:
    """If a participant is precommitted, all have voted yes."""
    return Phase.PRECOMMITTED not in _phases(world) or all(n.vote is Vote.YES for n in participants(world))


@every_step
def who_is_ready_and_times_out_commits(before: World, action: Action, after: World) -> bool:
    """A precommitted participant that times out commits."""
    acted = _acted(before, action, after)
    if acted is None or action.kind is not Kind.TIMEOUT or acted[0].phase is not Phase.PRECOMMITTED:
        return True
    return acted[1].phase is Phase.COMMITTED


@possible
def committed_alone(world: World) -> bool:
    """A participant has committed, and the coordinator has not decided."""
    return Phase.COMMITTED in _phases(world) and not getattr(world["C"], "decision", None)


@frozen
class TimeoutSeen(Observer):
    """Records whether any participant has timed out."""

    fired: bool = False

    def observe(self, event: Event) -> TimeoutSeen:
        is_timeout = event.kind is Kind.TIMEOUT and isinstance(event.before, Participant)
        return TimeoutSeen(fired=True) if is_timeout else self


class Watched(Textbook):
    """The textbook variant, with an observer of timeouts."""

    def observers(self) -> dict[str, Observer]:
        return {"timeouts": TimeoutSeen()}


@always
def conflicts_come_from_timeouts(world: World) -> bool:
    """If two nodes decide differently, some participant has timed out."""
    return agreement.judge(world) is None or bool(world.observer("timeouts").fired)


def one_refuses_or_is_silent(world: World) -> bool:
    """A participant has voted no, or crashed before PreCommit."""
    return any(
        node.vote is Vote.NO or (not world.is_up(node) and node.phase in (Phase.INITIAL, Phase.WAITING))
        for node in participants(world)
    )


@leads_to(one_refuses_or_is_silent)
def the_coordinator_aborts(world: World) -> bool | str:
    """If a participant votes no or crashes before PreCommit, the coordinator aborts."""
    return getattr(world["C"], "decision", None) is Decision.ABORT or "C never aborts"


def count_policies(subject: Policy, check: Callable[..., Any]) -> tuple[int, int, int]:
    """Return how many timeout policies are safe, how many are non-blocking, and how many are both."""
    safe, free = set(), set()
    for words in product(["wait", "abort"], ["wait", "abort", "commit"], ["wait", "abort", "commit"]):
        policy: dict[str, Any] = dict(zip(("initial", "waiting", "precommitted"), words, strict=True))
        report = check(
            evolve(subject, **policy),
            [agreement, commit_validity, decision_stability, non_blocking],
            faults=Faults(**COORDINATOR_CRASHES),
        )
        *kept, moves = (verdict.outcome.value == "holds" for verdict in report.verdicts)
        if all(kept):
            safe.add(words)
        if moves:
            free.add(words)
    return len(safe), len(free), len(safe & free)


class Counted(ThreePhaseCommit):
    """Three-phase commit, with its messages counted."""

    def observers(self) -> dict[str, Observer]:
        return {"sent": Sent()}


def _all_commit_after(count: int) -> Any:
    @always(
        when=lambda world: all(node.decision is Decision.COMMIT for node in participants(world)),
        name=f"a commit takes {5 * count} messages",
    )
    def messages(world: World) -> bool:
        return bool(world.observer("sent").count == 5 * count)

    return messages


CLAIMS = (
    make_claim(
        "3pc.nonblocking",
        "Timeouts solve the blocking problem of two-phase commit.",
        Ruling.FALSE,
        "With timeouts alone, a node still blocks or two nodes disagree. It takes a termination protocol "
        "and accurate timeouts.",
        (
            violated(
                Textbook(2),
                yes_voters_can_decide,
                "no timeout before PreCommit",
                length=2,
                **COORDINATOR_CRASHES,
            ),
            holds(AsNotedAbort(2), non_blocking, "also aborts on an earlier timeout", **COORDINATOR_CRASHES),
            violated(AsNotedAbort(2), agreement, length=8, **COORDINATOR_CRASHES),
            holds(ThreePhaseCommit(2), non_blocking, crashes=2),
            holds(ThreePhaseCommit(2), agreement, crashes=2),
            holds(ThreePhaseCommit(3), non_blocking, crashes=3, slow=True),
            holds(ThreePhaseCommit(3), agreement, crashes=3, slow=True),
            reachable(ThreePhaseCommit(2), commit_is_possible, crashes=2),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.bounded-wait",
        "If the coordinator crashes, a participant waits for a bounded time in 3PC, but not in 2PC.",
        Ruling.TRUE,
        "With two participants, it waits at most two timeouts in 3PC, and in 2PC until the coordinator is back.",
        (
            holds(Timed(), decided_in_time(participants=2), **COORDINATOR_CRASHES),
            violated(two_phase_commit.Timed(), decided_in_time(participants=2), **COORDINATOR_CRASHES),
        ),
        "Skeen 1981",
    ),
    make_claim(
        "3pc.inquiry-not-binding",
        "Three-phase commit adds an inquiry phase to two-phase commit.",
        Ruling.DEFINITION,
        "What matters is the buffer state, in which all are known to have voted yes. A vote that can be "
        "withdrawn does not provide it.",
        (
            violated(Textbook(2), ready_means_that_all_voted_yes),
            violated(Textbook(2), agreement, length=8, timeouts="early"),
            holds(Binding(2), ready_means_that_all_voted_yes, "a binding yes", timeouts="early"),
            holds(ThreePhaseCommit(2), ready_means_that_all_voted_yes, crashes=2),
        ),
        "Skeen 1981",
    ),
    make_claim(
        "3pc.inquiry",
        "The inquiry (can-commit) is answered yes or no.",
        Ruling.DEFINITION,
        "This holds in every variant.",
        (
            holds(Textbook(2), an_inquiry_is_answered_yes_or_no, crashes=1),
            holds(ThreePhaseCommit(2), an_inquiry_is_answered_yes_or_no, crashes=1),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.prepare-aborts",
        "If a participant votes no or times out, the transaction is aborted.",
        Ruling.CONDITIONAL,
        "True of the protocol as commonly taught. Skeen's protocol commits without a participant that falls "
        "silent after voting yes.",
        (
            holds(Textbook(2), the_coordinator_aborts, **PARTICIPANT_CRASHES),
            holds(ThreePhaseCommit(2), the_coordinator_aborts, "a participant votes no"),
            violated(
                ThreePhaseCommit(2), the_coordinator_aborts, "silent after voting yes", **PARTICIPANT_CRASHES
            ),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.default-commit",
        "A participant that times out commits by default.",
        Ruling.DEFINITION,
        "In the variants without a termination protocol, a precommitted participant does.",
        (
            holds(Textbook(2), who_is_ready_and_times_out_commits, timeouts="early"),
            reachable(Textbook(2), committed_alone, timeouts="early"),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.inconsistent-on-timeout",
        "After a timeout, data may become inconsistent.",
        Ruling.POSSIBLE,
        "An early timeout is enough. So is an accurate one, if the coordinator crashed during a broadcast.",
        (
            violated(Textbook(2), agreement, length=8, timeouts="early"),
            violated(
                Binding(2),
                agreement,
                "a crash interrupts a broadcast",
                length=8,
                **COORDINATOR_CRASHES,
            ),
            holds(Watched(2), conflicts_come_from_timeouts, timeouts="early"),
            holds(
                Textbook(2),
                agreement,
                timeouts="never",
                losses=1,
                **COORDINATOR_CRASHES,
            ),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.no-timeout-no-conflict",
        "Without a timeout there is no conflict.",
        Ruling.TRUE,
        "Every run with conflicting decisions contains a participant's timeout.",
        (holds(Watched(2), conflicts_come_from_timeouts, losses=1, crashes=1),),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.delayed-abort",
        "An abort can arrive too late, so that one participant times out and commits while another aborts.",
        Ruling.POSSIBLE,
        "This needs an early timeout or a lost reply.",
        (
            violated(Textbook(2), agreement_despite_a_late_abort, premature=1),
            reachable(Textbook(2), the_abort_came_too_late, "an acknowledgement is lost", losses=1),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    make_claim(
        "3pc.timeout-dilemma",
        "Some choice of timeout rules is both safe and non-blocking.",
        Ruling.FALSE,
        "None of the 18 policies is, if the coordinator can crash once. With a single participant, some "
        "appear to be.",
        (
            *(
                Calculation(
                    Policy(count),
                    "number of the 18 policies that are safe, non-blocking, and both",
                    count_policies,
                    found,
                    is_slow=count > 1,
                )
                for count, found in ((2, (6, 4, 0)), (3, (6, 4, 0)), (1, (12, 4, 2)))
            ),
        ),
        "Skeen 1981",
    ),
    make_claim(
        "3pc.partition",
        "Skeen's protocol tolerates a partition.",
        Ruling.FALSE,
        "One side may commit while the other aborts. The fix is a majority quorum, as in E3PC or Paxos Commit.",
        (violated(ThreePhaseCommit(2), agreement, length=10, partitions=1),),
        "Keidar & Dolev 1998; Gray & Lamport 2006",
    ),
    make_claim(
        "3pc.messages",
        "A commit with N participants takes 5N messages.",
        Ruling.TRUE,
        "Two-phase commit takes 3N.",
        (
            holds(Counted(2), _all_commit_after(2)),
            holds(Counted(3), _all_commit_after(3)),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
)
