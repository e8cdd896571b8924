"""Three-phase commit. Most tests are named after a claim's id.

The coordinator's decision counts, and a broadcast is one step unless a crash interrupts it. Counterexamples
are therefore a little shorter than in models where only participants decide and each send is a step.
"""

import pytest
from explored import after, outcome, shortest, states, system, verdict
from testkit.random_cases import CAMPAIGN

from everyway import Outcome, always, at_most, check, possible, timeout
from everyway.invariants.atomic_commit import (
    Decision,
    Vote,
    abort_is_possible,
    agreement,
    commit_is_possible,
    commit_validity,
    decision_stability,
    non_blocking,
    promises,
    recovery,
)
from everyway.models import three_phase_commit
from everyway.models.three_phase_commit import (
    AsNotedAbort,
    Binding,
    Participant,
    Phase,
    Survivor,
    Textbook,
    ThreePhaseCommit,
)
from everyway.testing import assert_holds, assert_violated

HOLDS, VIOLATED = Outcome.HOLDS, Outcome.VIOLATED

SAFE = [agreement, commit_validity, decision_stability]
NOT_VACUOUS = [commit_is_possible, abort_is_possible]
ALL = [*SAFE, non_blocking, *NOT_VACUOUS]

COORDINATOR_CRASHES = {"crashes": at_most(1, "C")}

EVERYBODY_VOTED_YES = (
    "C: ask for votes",
    "P1 receives can-commit from C: vote yes",
    "C receives yes from P1: count vote",
    "P2 receives can-commit from C: vote yes",
)


def participants(world):
    return world.nodes(Participant)


def phases(world):
    return [node.phase for node in participants(world)]


@always
def participants_agree(world):
    """No two participants decide differently. The coordinator is ignored."""
    return len({node.decision for node in participants(world)} - {None}) <= 1


# Skeen's protocol, with the termination protocol.


@pytest.mark.slow
def test_3pc_nonblocking_means_that_the_survivors_took_over():
    """The termination protocol is used, and can reach both decisions."""
    for decision in Decision:

        @possible
        def survivors_decided(world, decision=decision):
            return not world.is_up("C") and [n.decision for n in participants(world)] == [decision] * 2

        assert outcome(ThreePhaseCommit(2), survivors_decided, **COORDINATOR_CRASHES) is HOLDS
    crashing = system(ThreePhaseCommit(2), **COORDINATOR_CRASHES)
    text = {
        str(action)
        for world in states(ThreePhaseCommit(2), **COORDINATOR_CRASHES)
        for action, _ in crashing.steps(world)
    }
    assert {
        "P1 times out: take over",
        "P2 receives state-request from P1: report",
        "P1 receives state-report precommitted from P2: precommit",
        "P1 receives state-report waiting from P2: decide to abort",
        "P2 receives pre-commit from P1: acknowledge",
        "P1 receives ack from P2: decide to commit",
    } <= text


@always
def no_commit_while_one_is_uncertain(world):
    """The non-blocking rule of Bernstein et al. Crashed participants do not count as uncertain."""
    is_uncertain = any(node.phase is Phase.WAITING for node in world.live(Participant))
    return not (is_uncertain and any(node.decision is Decision.COMMIT for node in world))


@always
def no_abort_while_one_is_ready(world):
    is_ready = any(node.phase is Phase.PRECOMMITTED for node in world.live(Participant))
    return not (is_ready and any(node.decision is Decision.ABORT for node in world))


@pytest.mark.slow
@pytest.mark.parametrize(("count", "crashes"), [(1, 2), (2, 3), (3, 1)])
def test_3pc_nonblocking_and_its_rule(count, crashes):
    """Survivors always reach the same decision, because a survivor's own phase rules out one of the two."""
    rules = [no_commit_while_one_is_uncertain, no_abort_while_one_is_ready]
    assert_holds(ThreePhaseCommit(count), [*ALL, *rules], crashes=crashes)


def test_3pc_survivors_finish_a_broadcast_cut_short():
    """The case that timeouts alone cannot solve: only one participant is precommitted when the coordinator crashes."""
    world = after(
        system(ThreePhaseCommit(2), crashes=1),
        *EVERYBODY_VOTED_YES,
        "C receives yes from P2: precommit but crashes before sending pre-commit to P1",
        "P2 receives pre-commit from C: acknowledge",
        "P1 times out: take over",
        "P2 receives state-request from P1: report",
        "P1 receives state-report precommitted from P2: precommit",
        "P2 receives pre-commit from P1: acknowledge",
        "P1 receives ack from P2: decide to commit",
        "P2 receives commit from P1: commit",
    )
    assert phases(world) == [Phase.COMMITTED, Phase.COMMITTED]


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [(1, 1), (2, 1)], ids=str)
def test_3pc_recovers(bounds):
    """A crashed node learns the decision after its restart, provided that some node stayed up."""
    crashes, restarts = bounds
    assert_holds(ThreePhaseCommit(2), [*ALL, recovery], crashes=crashes, restarts=restarts)


def test_3pc_total_failure_blocks():
    """After a total failure, restarted nodes may not decide, because they do not know what the others did."""
    assert_violated(ThreePhaseCommit(1), "non-blocking", crashes=2, restarts=1, length=4)
    assert_violated(ThreePhaseCommit(1), recovery, crashes=2, restarts=2, length=5)
    assert_holds(ThreePhaseCommit(1), SAFE, crashes=2, restarts=2)


@pytest.mark.slow
def test_3pc_asks_again_after_a_lost_inquiry():
    assert_holds(ThreePhaseCommit(1), [non_blocking, recovery], crashes=1, restarts=1, losses=1)
    assert_holds(ThreePhaseCommit(2), [non_blocking, recovery], crashes=1, restarts=1, losses=2)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("participants", "options"),
    [
        pytest.param(2, {"losses": 1, "crashes": 1, "restarts": 1}, marks=CAMPAIGN),
        (3, {"crashes": 2, "restarts": 2, "copies": 1}),
    ],
    ids=str,
)
def test_asking_again_after_a_restart_keeps_agreement(participants, options):
    assert_holds(ThreePhaseCommit(participants), agreement, **options)


class AwaitingCoordinator(three_phase_commit.Coordinator):
    @timeout(awaiting="participants")
    def ask_again(self):
        return super().ask_again()


class AwaitingSurvivor(three_phase_commit.Survivor):
    @timeout(awaiting=lambda self: self.others | {self.coordinator})
    def ask_again(self):
        return super().ask_again()


class AwaitingRetries(ThreePhaseCommit):
    coordinator_class = AwaitingCoordinator

    def participant(self):
        return AwaitingSurvivor(coordinator="C", heirs=self.names)


@pytest.mark.campaign
@pytest.mark.slow
def test_retries_that_name_whom_they_await_keep_agreement():
    assert_holds(AwaitingRetries(3), agreement, crashes=2, restarts=2, copies=1)


@pytest.mark.slow
def test_3pc_survives_a_lost_message_but_not_two():
    """One loss is harmless, although outside the assumptions: a node that missed a message asks its peers."""
    assert_holds(ThreePhaseCommit(2), ALL, losses=1)
    assert_holds(ThreePhaseCommit(2), ALL, losses=2, timeouts="staggered")
    assert_violated(ThreePhaseCommit(2), "agreement", losses=2, length=11)
    assert_holds(ThreePhaseCommit(2), ALL, losses=1, crashes=1)
    assert decisive(shortest(ThreePhaseCommit(2), agreement, losses=2, crashes=1)) == [
        "C times out: decide to commit",
        "P1 times out: take over",
        "P1 times out: decide to abort",
    ]


def test_3pc_is_unsafe_with_early_timeouts():
    """A timeout fires although no node crashed: the coordinator commits while the participants abort."""
    schedule = shortest(ThreePhaseCommit(2), agreement, timeouts="early")
    assert len(schedule) == 8
    assert schedule == [
        *EVERYBODY_VOTED_YES,
        "C receives yes from P2: precommit",
        "C times out: decide to commit",
        "P1 times out: take over",
        "P1 times out: decide to abort",
    ]


def decisive(schedule):
    """Return the timeouts, partitions and decisions of a schedule."""
    return [step for step in schedule if "time" in step or "partition" in step or "decide" in step]


def test_3pc_partition_of_two():
    schedule = shortest(ThreePhaseCommit(2), agreement, partitions=1)
    assert len(schedule) == 10
    assert decisive(schedule) == [
        "partition: C | P1 P2",
        "C times out: decide to commit",
        "P1 times out: take over",
        "P1 receives state-report waiting from P2: decide to abort",
    ]


@pytest.mark.slow
def test_3pc_partition_breaks_agreement_among_participants_too():
    """PreCommit reaches only P1, and the partition separates P1 from P2, so each side decides on its own."""
    assert_violated(ThreePhaseCommit(2), participants_agree, partitions=1)
    world = after(
        system(ThreePhaseCommit(2), partitions=1),
        *EVERYBODY_VOTED_YES,
        "C receives yes from P2: precommit",
        "P1 receives pre-commit from C: acknowledge",
        "partition: C P1 | P2",
        "C receives ack from P1: count ack",
        "C times out: decide to commit",
        "P1 receives commit from C: commit",
        "P2 times out: give up leader",
        "P2 times out: take over",
        "P2 times out: decide to abort",
    )
    assert phases(world) == [Phase.COMMITTED, Phase.ABORTED]


@pytest.mark.slow
def test_3pc_nonblocking_as_noted():
    """A default commit does not unblock waiting participants, and a default abort violates agreement."""
    as_noted = verdict(Textbook(2), non_blocking, **COORDINATOR_CRASHES)
    assert as_noted.outcome is VIOLATED
    assert as_noted.length == 1  # no vote was requested yet
    world = after(
        system(Textbook(2), **COORDINATOR_CRASHES),
        "C: ask for votes but crashes before sending can-commit to P2",
        "P1 receives can-commit from C: vote yes",
    )
    assert world in as_noted.trapped
    for kind in (AsNotedAbort, Binding):
        assert_holds(kind(2), [non_blocking, *NOT_VACUOUS], **COORDINATOR_CRASHES)
        assert_violated(kind(2), "agreement", **COORDINATOR_CRASHES, length=8)
    assert_holds(ThreePhaseCommit(2), ALL, **COORDINATOR_CRASHES)


# Failure-free.


def concurrency_sets(worlds):
    """Return, for each phase of a participant, the phases in which other participants can be meanwhile."""
    found = {}
    for world in worlds:
        for node in participants(world):
            others = {other.phase for other in participants(world) if other is not node}
            found.setdefault(node.phase, set()).update(others)
    return found


@pytest.mark.slow
def test_3pc_fundamental():
    """Skeen's condition: no concurrency set has both decisions, and only committable phases see COMMITTED."""
    worlds = states(ThreePhaseCommit(3), timeouts="never")
    around = concurrency_sets(worlds)
    assert around[Phase.WAITING] == {Phase.INITIAL, Phase.WAITING, Phase.PRECOMMITTED, Phase.ABORTED}
    assert around[Phase.PRECOMMITTED] == {Phase.WAITING, Phase.PRECOMMITTED, Phase.COMMITTED}
    assert around[Phase.COMMITTED] == {Phase.PRECOMMITTED, Phase.COMMITTED}
    assert not any({Phase.COMMITTED, Phase.ABORTED} <= others for others in around.values())
    committable = {
        phase
        for phase in Phase
        if all(
            all(n.vote is Vote.YES for n in participants(world)) for world in worlds if phase in phases(world)
        )
    }
    assert committable == {Phase.PRECOMMITTED, Phase.COMMITTED}
    assert all(Phase.COMMITTED not in around[phase] for phase in set(Phase) - committable)


def test_3pc_promises_are_what_a_check_decides_by_default():
    report = check(ThreePhaseCommit())
    assert [v.property.name for v in report.verdicts] == [
        *(prop.name for prop in promises),
        "coordinator learns",
    ]
    assert report.outcome is HOLDS
    assert isinstance(ThreePhaseCommit().nodes()["P1"], Survivor)


def test_a_textbook_participant_does_not_refuse_a_pre_commit_that_it_has_acknowledged():
    assert_holds(Textbook(), "agreement", duplicates=1)
