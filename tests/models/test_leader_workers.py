"""A leader and its workers, with and without backups."""

import pytest

from everyway import Faults, at_most
from everyway.models import leader_workers
from everyway.models.leader_workers import LeaderWorkers
from everyway.testing import assert_holds, assert_violated

VARIANTS = LeaderWorkers.variants()
BACKUP = VARIANTS["backup"]
A_LEADER = at_most(1, "leader")


@pytest.mark.parametrize(("variant", "states"), [("", 147), ("backup", 371), ("backup-fenced", 371)])
def test_without_faults_every_promise_is_kept(variant, states):
    model = VARIANTS[variant]() if variant else LeaderWorkers()
    assert assert_holds(model, crashes=0).statistics.states == states


@pytest.mark.slow
def test_lw_reassign():
    assert_holds(LeaderWorkers(), leader_workers.reassign, crashes=at_most(1, "worker"))
    assert_holds(LeaderWorkers(tasks=1, workers=3), leader_workers.reassign, crashes=at_most(2, "worker"))
    assert_violated(LeaderWorkers(), leader_workers.reassign, crashes=at_most(2, "worker"))


def test_lw_exactly_once_is_broken_by_a_crash_between_the_effect_and_the_report():
    assert_violated(LeaderWorkers(), leader_workers.exactly_once, crashes=at_most(1, "worker"), length=8)


def test_lw_exactly_once_is_broken_by_a_wrong_suspicion_alone():
    wrongly = {"suspicions": at_most(1, "worker")}
    assert_violated(LeaderWorkers(), leader_workers.exactly_once, **wrongly, length=7)
    assert_holds(LeaderWorkers(workers=1, tasks=1), leader_workers.exactly_once, **wrongly)


@pytest.mark.slow
def test_an_idempotent_store_gives_exactly_once_effects():
    idempotent = VARIANTS["idempotent"]()
    assert_holds(idempotent, ["exactly once", "at least once"], crashes=at_most(1, "worker"))
    assert_holds(idempotent, "exactly once", suspicions=1)


@pytest.mark.parametrize(
    ("model", "promise"),
    [
        (LeaderWorkers, "survivors finish"),
        (BACKUP, "once if workers stay up"),
        (VARIANTS["idempotent"], "exactly once"),
    ],
)
def test_the_central_rule_is_promised_under_crashes(model, promise):
    assert all(one.allows(promise, Faults(crashes=2)) for one in model.assumes)


def test_lw_leader_spof_nothing_new_starts():
    assert_holds(LeaderWorkers(), leader_workers.no_leader_no_assignment, crashes=A_LEADER)


def test_lw_leader_spof_not_everything_gets_done():
    assert_violated(LeaderWorkers(), leader_workers.at_least_once, crashes=A_LEADER, length=1)


def test_lw_leader_spof_workers_finish_their_current_tasks():
    # The claim is that the whole cluster stops, but the workers continue.
    assert_violated(LeaderWorkers(), leader_workers.no_leader_no_effect, crashes=A_LEADER, length=4)


@pytest.mark.slow
def test_lw_backup_restores_progress():
    progress = leader_workers.at_least_once
    assert_holds(BACKUP(tasks=1), progress, crashes=at_most(2, "L1", "W1"))
    assert_violated(BACKUP(tasks=1), progress, crashes=at_most(2, "leader"))


@pytest.mark.slow
def test_a_backup_with_the_assignments_repeats_no_task():
    assert_holds(BACKUP(tasks=1), ["exactly once", "at least once"], crashes=A_LEADER)
    assert_holds(VARIANTS["state-lost"](tasks=1), "at least once", crashes=A_LEADER)
    assert_violated(VARIANTS["state-lost"](tasks=1), "exactly once", crashes=A_LEADER, length=10)


@pytest.mark.slow
def test_assignments_survive_two_leader_crashes():
    # Two leaders crash in turn, and the third knows of every running task.
    two_leaders = at_most(2, "leader")
    assert assert_holds(BACKUP(tasks=1, leaders=3), crashes=two_leaders).statistics.states == 7_937
    for variant, length in (("no-state-transfer", 11), ("notes-without-epochs", 13)):
        model = VARIANTS[variant](tasks=1, leaders=3)
        assert_violated(model, "exactly once", crashes=two_leaders, length=length)


def test_a_backup_tolerates_any_single_crash():
    promised = ["single active", "at least once"]
    assert_holds(BACKUP(tasks=1), promised, crashes=1)
    assert_holds(BACKUP(tasks=1), promised, crashes=1, restarts=1)


def test_the_task_of_an_undetected_restarted_worker_is_reassigned():
    assert_holds(LeaderWorkers(tasks=1), "at least once", crashes=at_most(1, "worker"), restarts=1)


def test_a_restarted_leader_stops_leading():
    assert_violated(LeaderWorkers(tasks=1), "at least once", crashes=A_LEADER, restarts=1)
    assert_holds(LeaderWorkers(tasks=1), "exactly once", crashes=A_LEADER, restarts=1)


@pytest.mark.slow
def test_lw_backup_restores_progress_with_two_tasks():
    assert_holds(BACKUP(), ["exactly once", "at least once"], crashes=A_LEADER)


@pytest.mark.slow
def test_lw_stale_leader_harmless():
    harmless = leader_workers.stale_leader_is_harmless
    fenced = VARIANTS["backup-fenced"]
    assert_holds(fenced(tasks=1), [harmless, "at least once"], suspicions=at_most(1, "leader"))
    assert_holds(fenced(tasks=1), harmless, suspicions=2)


@pytest.mark.slow
def test_lw_stale_leader_harmless_needs_fencing_even_if_no_suspicion_is_wrong():
    # A task that a crashed leader had assigned may still be executed.
    harmless = leader_workers.stale_leader_is_harmless
    assert_holds(BACKUP(tasks=1), harmless, crashes=A_LEADER)
    assert_violated(BACKUP(), harmless, crashes=A_LEADER, length=10)
    assert_holds(VARIANTS["backup-fenced"](), [harmless, "at least once"], crashes=A_LEADER)
