"""Clusters, split services and load shedding."""

from fractions import Fraction

import pytest

from everyway import at_most
from everyway.models import cluster
from everyway.models.cluster import Cluster, LoadShedding, availability
from everyway.testing import assert_holds, assert_violated

VARIANTS = Cluster.variants()
SPLIT, HYBRID = VARIANTS["split"], VARIANTS["hybrid"]
IMPARTIAL = LoadShedding.variants()["impartial"]


def servers(count):
    return {"crashes": at_most(count, "server")}


@pytest.mark.parametrize("model", [Cluster, SPLIT, HYBRID, VARIANTS["stateful"], LoadShedding])
def test_without_faults_every_promise_is_kept(model):
    assert_holds(model(), crashes=0)


@pytest.mark.slow
def test_cluster_any_node_serves():
    assert_holds(Cluster(), cluster.any_node_serves, **servers(3))
    assert_holds(Cluster(), cluster.every_call_is_answered, **servers(2))
    assert_violated(Cluster(), cluster.every_call_is_answered, **servers(3))
    assert_violated(SPLIT(), cluster.any_node_serves, **servers(1), length=1)


def test_a_client_that_is_not_answered_in_time_calls_another_server():
    answered = cluster.every_call_is_answered
    assert assert_holds(Cluster(), answered, losses=1).statistics.states == 54
    assert_holds(Cluster(), answered, restarts=1, **servers(1))
    assert_holds(
        Cluster(), answered, timeouts="early", crashes=0, copies=1
    )  # one copy of each call in flight


@pytest.mark.parametrize("faults", [{"losses": 3}, {"crashes": 2, "losses": 1}, {"suspicions": 3}], ids=str)
def test_a_client_that_suspects_every_server_calls_them_again(faults):
    assert_holds(Cluster(functions=1), cluster.every_call_is_answered, **faults)


def test_stored_values_survive_a_crash():
    report = assert_holds(VARIANTS["stateful"](), cluster.reads_are_fresh, crashes=1, restarts=1)
    assert report.statistics.states == 805


def test_cluster_stale():
    assert_violated(VARIANTS["stateful-lazy"](), cluster.reads_are_fresh, length=6)
    assert_holds(VARIANTS["stateful-lazy"](copies=1), cluster.reads_are_fresh, crashes=0)


@pytest.mark.parametrize("copies", [1, 2, 3])
def test_synchronous_replication_prevents_stale_reads(copies):
    assert_holds(VARIANTS["stateful"](copies=copies), ["reads are fresh", "a new value is read"], crashes=0)


@pytest.mark.slow
@pytest.mark.parametrize("functions", [1, 2, 3])
def test_dist_every_part_needed(functions):
    model = SPLIT(functions=functions)
    assert_holds(model, cluster.every_part_needed, **servers(functions))
    assert_violated(model, cluster.every_call_is_answered, **servers(1))


def test_with_replicas_not_every_server_is_needed():
    assert_violated(Cluster(), cluster.every_part_needed, **servers(1), length=1)


@pytest.mark.parametrize("copies", [1, 2, 3])
def test_dist_replication_masks_crashes(copies):
    # One crash fewer than the number of copies is masked.
    model = HYBRID(functions=2, copies=copies)
    masked = cluster.replication_masks_crashes
    assert_violated(model, masked, **servers(copies), length=copies)
    assert_holds(model, masked, **servers(copies - 1))


def test_dist_replication_masks_crashes_for_the_client_too():
    assert_holds(HYBRID(), cluster.every_call_is_answered, **servers(1))
    assert_violated(HYBRID(), cluster.every_call_is_answered, **servers(2))


@pytest.mark.parametrize("up", [Fraction(0), Fraction(1, 2), Fraction(9, 10), Fraction(1)])
@pytest.mark.parametrize("functions", [1, 2, 3])
@pytest.mark.parametrize("copies", [1, 2, 3])
def test_availability_matches_the_closed_forms(up, functions, copies):
    assert availability(Cluster(functions, copies), up) == 1 - (1 - up) ** copies
    assert availability(SPLIT(functions), up) == up**functions
    assert availability(HYBRID(functions, copies), up) == (1 - (1 - up) ** copies) ** functions


def test_a_split_service_is_less_available_than_a_single_server():
    up = Fraction(9, 10)
    assert availability(SPLIT(3), up) < up < availability(HYBRID(3, 2), up)


def workers(count):
    return {"crashes": at_most(count, "worker")}


@pytest.mark.slow
def test_base_core_available():
    assert_holds(LoadShedding(), cluster.core_available, **workers(1))
    assert_holds(LoadShedding(workers=3, core=2, extra=1), cluster.core_available, **workers(1))
    assert_holds(LoadShedding(workers=3, core=2, extra=1), cluster.core_available, **workers(2))


@pytest.mark.slow
def test_a_refused_job_is_served_after_a_worker_restarts():
    assert_holds(LoadShedding(), cluster.core_available, restarts=1, **workers(1))
    assert_holds(LoadShedding(workers=2, core=2, extra=0), cluster.core_available, restarts=1, **workers(1))


def test_the_core_is_served_again_once_the_gateway_is_back():
    assert_holds(LoadShedding(), cluster.core_available, crashes=1, restarts=1)


def test_impartial_shedding_can_refuse_core_jobs():
    assert_violated(IMPARTIAL(), cluster.core_available, length=5)
    assert_holds(IMPARTIAL(workers=3), cluster.core_available, crashes=0)


def test_reordered_assignments_can_starve_core_jobs():
    assert_violated(LoadShedding(), cluster.core_available, network="bag", **workers(1))


def test_base_degrades():
    assert_holds(LoadShedding(), cluster.degrades, crashes=0)
    assert_violated(LoadShedding(workers=3), cluster.degrades, crashes=0)
    assert_holds(LoadShedding(workers=3), cluster.degrades, **workers(1))
