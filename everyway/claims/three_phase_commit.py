"""What the notes say of three-phase commit (lines 66 to 77)."""

from __future__ import annotations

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
    decision_stability,
    non_blocking,
)
from everyway.language import Action, Event, Faults, Kind, Observer, World, at_most
from everyway.models.three_phase_commit import (
    Abort,
    AsNoted,
    AsNotedAbort,
    Binding,
    CanCommit,
    No,
    Participant,
    Phase,
    Policy,
    ThreePhaseCommit,
    Yes,
)

from .claim import Calculation, Claim, Ruling, holds, reachable, violated

COORDINATOR_CRASHES: dict[str, Any] = {"crashes": at_most(1, "C")}
PARTICIPANT_CRASHES: dict[str, Any] = {"crashes": at_most(1, "P1")}


def participants(world: World) -> tuple[Participant, ...]:
    """Return the participants."""
    return world.nodes(Participant)


def _phases(world: World) -> list[Phase]:
    return [node.phase for node in participants(world)]


def _acted(before: World, action: Action, after: World) -> tuple[Participant, Participant] | None:
    """Return the participant that acted, before and after; None if it was none."""
    if action.node is None:
        return None
    was, now = before[action.node], after[action.node]
    return (was, now) if isinstance(was, Participant) and isinstance(now, Participant) else None


@every_step
def an_inquiry_is_answered_yes_or_no(before: World, action: Action, after: World) -> bool:
    """Who is asked says yes or no, and nothing else; who has decided says nothing."""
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
    """If one is ready to commit, all have voted yes."""
    return Phase.PRECOMMITTED not in _phases(world) or all(n.vote is Vote.YES for n in participants(world))


@every_step
def who_is_ready_and_times_out_commits(before: World, action: Action, after: World) -> bool:
    """Whoever is ready and waits too long commits."""
    acted = _acted(before, action, after)
    if acted is None or action.kind is not Kind.TIMEOUT or acted[0].phase is not Phase.PRECOMMITTED:
        return True
    return acted[1].phase is Phase.COMMITTED


@possible
def committed_alone(world: World) -> bool:
    """A participant has committed, and the coordinator has not decided."""
    return Phase.COMMITTED in _phases(world) and not getattr(world["C"], "decision", None)


@possible
def the_abort_came_too_late(world: World) -> bool:
    """The coordinator aborted, its word to P1 is still under way, P1 committed meanwhile and P2 aborted."""
    is_under_way = any(envelope.to == "P1" for envelope in world.in_flight(Abort))
    is_aborted = getattr(world["C"], "decision", None) is Decision.ABORT
    return is_aborted and is_under_way and _phases(world) == [Phase.COMMITTED, Phase.ABORTED]


@frozen
class Impatience(Observer):
    """Remembers whether some participant timed out."""

    fired: bool = False

    def observe(self, event: Event) -> Impatience:
        is_timeout = event.kind is Kind.TIMEOUT and isinstance(event.before, Participant)
        return Impatience(fired=True) if is_timeout else self


class Watched(AsNoted):
    """The notes' reading, with what timeouts there were remembered."""

    def observers(self) -> dict[str, Observer]:
        return {"impatience": Impatience()}


@always
def conflicts_come_from_timeouts(world: World) -> bool:
    """If two decide differently, some participant timed out before."""
    return agreement.judge(world) is None or bool(world.observer("impatience").fired)


def one_refuses_or_is_silent(world: World) -> bool:
    """A participant has said no, or crashed before it was ready."""
    return any(
        node.vote is Vote.NO or (not world.is_up(node) and node.phase in (Phase.INITIAL, Phase.WAITING))
        for node in participants(world)
    )


@leads_to(one_refuses_or_is_silent)
def the_coordinator_aborts(world: World) -> bool:
    """If one says no, or crashes before it is ready, the coordinator aborts."""
    return getattr(world["C"], "decision", None) is Decision.ABORT


def safe_and_free(subject: Policy, check: Callable[..., Any]) -> tuple[int, int, int]:
    """Return how many of all policies are safe, how many do not block, and how many are both."""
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


@frozen
class Sent(Observer):
    """Counts the messages that were sent."""

    count: int = 0

    def observe(self, event: Event) -> Sent:
        return Sent(self.count + len(event.action.sent)) if event.action.sent else self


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
    Claim(
        "3pc.nonblocking",
        "L66",
        "通过超时机制解决阻塞问题",
        "Timeouts solve the problem of blocking.",
        Ruling.FALSE,
        "As noted, somebody still waits, or two disagree. It takes a termination protocol, and right timeouts.",
        (
            violated(
                AsNoted(2), non_blocking, "commit by default when ready", length=1, **COORDINATOR_CRASHES
            ),
            holds(AsNotedAbort(2), non_blocking, "abort by default before that", **COORDINATOR_CRASHES),
            violated(AsNotedAbort(2), agreement, length=8, **COORDINATOR_CRASHES),
            holds(ThreePhaseCommit(2), non_blocking, crashes=2),
            holds(ThreePhaseCommit(2), agreement, crashes=2),
            holds(ThreePhaseCommit(3), non_blocking, crashes=3, slow=True),
            holds(ThreePhaseCommit(3), agreement, crashes=3, slow=True),
            reachable(ThreePhaseCommit(2), commit_is_possible, crashes=2),
        ),
        "Skeen 1981; Bernstein et al. 1987, section 7.5",
    ),
    Claim(
        "3pc.inquiry-not-binding",
        "L66",
        "增加询问阶段",
        "What is added is the phase of inquiry.",
        Ruling.DEFINITION,
        "What helps is the buffer state in which all are known to have voted yes; a yes to be taken back is none.",
        (
            violated(AsNoted(2), ready_means_that_all_voted_yes),
            violated(AsNoted(2), agreement, length=8, timeouts="early"),
            holds(Binding(2), ready_means_that_all_voted_yes, "a binding yes", timeouts="early"),
            holds(ThreePhaseCommit(2), ready_means_that_all_voted_yes, crashes=2),
        ),
        "Skeen 1981",
    ),
    Claim(
        "3pc.inquiry",
        "L69",
        "只用回答是或不是",
        "The inquiry is answered yes or no.",
        Ruling.DEFINITION,
        "So it is in all readings.",
        (
            holds(AsNoted(2), an_inquiry_is_answered_yes_or_no, crashes=1),
            holds(ThreePhaseCommit(2), an_inquiry_is_answered_yes_or_no, crashes=1),
        ),
    ),
    Claim(
        "3pc.prepare-aborts",
        "L70",
        "若有参与者回答 no 或 超时，中断事务",
        "If one says no or is silent, the transaction is aborted.",
        Ruling.TRUE,
        "So it is in the notes' protocol. Skeen's commits without a participant that falls silent after its yes.",
        (
            holds(AsNoted(2), the_coordinator_aborts, **PARTICIPANT_CRASHES),
            holds(ThreePhaseCommit(2), the_coordinator_aborts, "one says no"),
            violated(
                ThreePhaseCommit(2), the_coordinator_aborts, "silent after its yes", **PARTICIPANT_CRASHES
            ),
        ),
    ),
    Claim(
        "3pc.default-commit",
        "L71",
        "若参与者等待超时，则默认成功，继续事务提交",
        "Whoever waits too long commits by default.",
        Ruling.DEFINITION,
        "Whoever is ready does, in all of the notes' readings.",
        (
            holds(AsNoted(2), who_is_ready_and_times_out_commits, timeouts="early"),
            reachable(AsNoted(2), committed_alone, timeouts="early"),
        ),
    ),
    Claim(
        "3pc.inconsistent-on-timeout",
        "L75",
        "一旦超时，系统就可能发生数据不一致的情况",
        "Once there is a timeout, data may become inconsistent.",
        Ruling.POSSIBLE,
        "A timeout that fires early is enough; or one that is right, if the coordinator crashed in a broadcast.",
        (
            violated(AsNoted(2), agreement, length=8, timeouts="early"),
            violated(
                Binding(2),
                agreement,
                "a crash cuts a broadcast short",
                length=8,
                **COORDINATOR_CRASHES,
            ),
            holds(Watched(2), conflicts_come_from_timeouts, timeouts="early"),
            holds(
                AsNoted(2),
                agreement,
                timeouts="never",
                losses=1,
                **COORDINATOR_CRASHES,
            ),
        ),
    ),
    Claim(
        "3pc.no-timeout-no-conflict",
        "L75",
        "一旦超时",
        "Without a timeout there is no conflict.",
        Ruling.TRUE,
        "The precise form of 'once': a conflict means that some participant timed out.",
        (holds(Watched(2), conflicts_come_from_timeouts, losses=1, crashes=1),),
    ),
    Claim(
        "3pc.delayed-abort",
        "L77",
        "协调者发送的中止命令没有及时被接收，参与者在等待超时后执行了提交事务",
        "An abort arrives too late; a participant has timed out and committed, another has aborted.",
        Ruling.POSSIBLE,
        "Only if a timeout fires early, or an answer was lost.",
        (
            reachable(AsNoted(2), the_abort_came_too_late, timeouts="early"),
            reachable(AsNoted(2), the_abort_came_too_late, "an acknowledgement is lost", losses=1),
        ),
    ),
    Claim(
        "3pc.timeout-dilemma",
        "L66",
        "通过超时机制解决阻塞问题",
        "Some choice of timeouts is both safe and non-blocking.",
        Ruling.FALSE,
        "None of 18 ways to decide alone is, if the coordinator crashes once. With one participant some seem to be.",
        (
            *(
                Calculation(
                    Policy(count),
                    "how many of all 18 policies are safe, do not block, are both",
                    safe_and_free,
                    found,
                    is_slow=count > 1,
                )
                for count, found in ((2, (6, 4, 0)), (3, (6, 4, 0)), (1, (12, 4, 2)))
            ),
        ),
        "Skeen 1981",
    ),
    Claim(
        "3pc.partition",
        "L66",
        "解决阻塞问题",
        "Skeen's protocol survives a partition (implied).",
        Ruling.FALSE,
        "One side may commit while the other aborts. The cure is a majority: E3PC, or Paxos Commit.",
        (violated(ThreePhaseCommit(2), agreement, length=10, partitions=1),),
        "Keidar & Dolev 1998; Gray & Lamport 2006",
    ),
    Claim(
        "3pc.messages",
        "L66",
        "增加询问阶段",
        "A commit takes 5N messages (implied).",
        Ruling.TRUE,
        "Two-phase commit takes 3N.",
        (
            holds(Counted(2), _all_commit_after(2)),
            holds(Counted(3), _all_commit_after(3)),
        ),
    ),
)
