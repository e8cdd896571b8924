"""The timed variants of the classics, on both sides of borders that follow from their durations."""

from fractions import Fraction

import pytest
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway import Outcome, Timing, always_eventually, at_most, check
from everyway.cli.program import app
from everyway.models import cap_register, leader_workers, raft, three_phase_commit, two_phase_commit

HOLDS, VIOLATED = Outcome.HOLDS, Outcome.VIOLATED
COORDINATOR = at_most(1, "C")


def verdict(model, promise, **options):
    (found,) = check(model, promise, stop_when_decided=True, **options).verdicts
    return found


def worst_case(model, promise, **options):
    """Return the longest wait of a promise with a deadline that holds, in seconds."""
    found = verdict(model, promise, **options)
    assert found.outcome is HOLDS
    return found.worst_case.seconds


def lasting(model, **lengths):
    """Return the timing of a model with the lengths of some faults."""
    return Timing("0s", timeouts=model.timing.timeouts if model.timing else (), lasting=lengths)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("timeout", "losses", "outcome"),
    [
        ("150..300ms", 1, HOLDS),
        ("150..300ms", 2, VIOLATED),
        ("151..300ms", 2, HOLDS),
        ("151..300ms", 3, VIOLATED),
    ],
)
def test_a_raft_leader_is_deposed_once_the_next_heartbeat_is_no_earlier_than_the_timeout(
    timeout, losses, outcome
):
    # After n losses, the silence lasts (n + 1) * 50 ms.
    timing = Timing(timeouts={"stand_for_election": timeout})
    found = verdict(raft.Timed(), "the leader is kept", losses=at_most(losses, "append"), timing=timing)
    assert found.outcome is outcome


@pytest.mark.slow
@pytest.mark.parametrize(("deadline", "terms"), [("1s", 3), pytest.param("2s", 6, marks=CAMPAIGN)])
def test_random_timeouts_can_split_the_vote_until_any_deadline(deadline, terms):
    promise = always_eventually(raft.some_server_leads, within=deadline)
    timing = Timing(timeouts={"stand_for_election": "150..300ms"})
    report = check(raft.Staggered(), promise, timing=timing, stop_when_decided=True)
    last = report.verdicts[0].path[-1].state
    assert report.outcome is VIOLATED
    assert {str(server) for server in last} == {f"CANDIDATE {terms}"}


def test_the_timed_elections_of_raft_ignore_logs_and_turns():
    assert raft.Timed(entries=1, bystanders=1, turns=True).nodes() == raft.Timed().nodes()


def test_without_faults_the_shortest_staggered_timeout_elects_a_leader():
    assert worst_case(raft.Staggered(), "elected in time") == Fraction(150, 1000)


@pytest.mark.parametrize(
    ("deadline", "outcome"), [("660ms", VIOLATED), pytest.param("661ms", HOLDS, marks=CAMPAIGN)]
)
def test_staggered_timeouts_elect_a_leader_in_the_third_candidacy_of_s2(deadline, outcome):
    # S1 crashes at 150 ms, having asked only S3. So S2 lacks the vote of S3 at 220 ms, ties with it at
    # 440 = 150 + 290 ms, and wins at 660 ms.
    promise = always_eventually(raft.some_server_leads, within=deadline)
    assert verdict(raft.Staggered(), promise, crashes=1).outcome is outcome


@pytest.mark.parametrize(("deadline", "outcome"), [("3s", VIOLATED), ("3001ms", HOLDS)])
def test_a_task_is_reassigned_one_timeout_after_the_last_heartbeat(deadline, outcome):
    promise = always_eventually(leader_workers.no_crashed_worker_has_a_task, within=deadline)
    assert verdict(leader_workers.Timed(), promise, crashes=at_most(1, "worker")).outcome is outcome


@pytest.mark.slow
def test_all_tasks_of_a_crashed_worker_are_reassigned_together():
    assert worst_case(leader_workers.Timed(tasks=2), "reassigned in time", crashes=at_most(1, "worker")) == 3


@pytest.mark.slow
@pytest.mark.parametrize(("length", "outcome"), [("1999ms", HOLDS), ("2s", VIOLATED)])
def test_a_task_runs_twice_after_a_partition_of_the_timeout_minus_one_heartbeat(length, outcome):
    model = leader_workers.Timed()
    found = verdict(model, "exactly once", partitions=1, timing=lasting(model, partitions=length))
    assert found.outcome is outcome


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("length", "outcome"), [("999ms", HOLDS), ("1s", VIOLATED)])
@pytest.mark.parametrize(
    ("model", "promise"),
    [(cap_register.TimedCp(), "answered in time"), (cap_register.TimedAp(), "linearizable")],
    ids=["cp", "ap"],
)
def test_a_store_loses_a_promise_in_a_partition_as_long_as_its_timeout(model, promise, length, outcome):
    options = {"timing": lasting(model, partitions=length), "network": "at-least-once"}  # it drops nothing
    assert verdict(model, promise, partitions=1, **options).outcome is outcome


@pytest.mark.slow
def test_in_any_partition_ap_answers_at_its_timeout_and_cp_is_linearizable():
    assert worst_case(cap_register.TimedAp(), "answered in time", partitions=1) == 1
    assert verdict(cap_register.TimedCp(), "linearizable", partitions=1).outcome is HOLDS


@pytest.mark.parametrize(("participants", "seconds"), [(2, 4), pytest.param(3, 6, marks=pytest.mark.slow)])
def test_the_last_participant_of_3pc_waits_one_timeout_for_each_leader_before_it(participants, seconds):
    model = three_phase_commit.Timed(participants)
    assert worst_case(model, "decided in time", crashes=COORDINATOR) == seconds


@pytest.mark.parametrize(("length", "outcome"), [("3999ms", HOLDS), ("4s", VIOLATED)])
def test_a_participant_of_2pc_waits_for_the_votes_and_then_for_the_restart(length, outcome):
    # The coordinator may crash after it has waited 1 s for a vote. The deadline is 5 s.
    model = two_phase_commit.Timed()
    found = verdict(model, "decided in time", crashes=COORDINATOR, timing=lasting(model, crashes=length))
    assert found.outcome is outcome


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(
    ("name", "variant"),
    [
        ("raft", "timed"),
        ("raft", "staggered"),
        ("leader-workers", "timed"),
        ("cap", "timed-cp"),
        ("cap", "timed-ap"),
        ("2pc", "timed"),
        ("3pc", "timed"),
    ],
)
def test_plain_check_finds_only_known_limits(name, variant):
    result = CliRunner().invoke(app, ["check", name, "--variant", variant, "--on", "1"])
    assert result.exit_code == 0, result.stdout
