"""Redlock's assumptions about clocks, pauses and disks, and what happens without them."""

import pytest
from testkit.random_cases import CAMPAIGN

from everyway import Faults, Outcome, Timeouts, Timing, at_most, check
from everyway.models.redlock import Redlock, mutual_exclusion, nobody_gets_it, the_lock_is_free

VARIANTS = Redlock.variants()
A_SERVER_RESTARTS = {"crashes": at_most(1, "server"), "restarts": 1}


def length(model, prop=mutual_exclusion, timeouts=None, **faults):
    """Return the length of the shortest counterexample or witness, or None if there is none."""
    report = check(model, [prop], faults=Faults(**faults), timeouts=timeouts, stop_when_decided=True)
    assert report.outcome is not Outcome.UNKNOWN
    return report.verdicts[0].length


def test_mutual_exclusion_holds_with_accurate_clocks_and_no_crashes():
    report = check(Redlock(), symmetry=False)
    assert report.outcome is Outcome.HOLDS
    assert (report.statistics.states, report.notices) == (98_387, ())


@pytest.mark.parametrize("servers", [1, pytest.param(3, marks=CAMPAIGN)])
def test_a_grant_that_outlasts_the_validity_time_is_not_counted(servers):
    assert length(Redlock(servers=servers), partitions=1) is None
    assert length(VARIANTS["no-elapsed-check"](servers=servers), partitions=1) == {1: 11, 3: 15}[servers]


@pytest.mark.parametrize("kind", [Redlock, VARIANTS["persistent"], VARIANTS["delayed-restart"]])
def test_mutual_exclusion_is_promised_under_partitions(kind):
    assert all(one.allows("mutual exclusion", Faults(partitions=3)) for one in kind.assumes)


@pytest.mark.parametrize(("lifetime", "outcome"), [("10ms", Outcome.HOLDS), ("8ms", Outcome.VIOLATED)])
def test_the_lock_is_safe_if_keys_outlive_the_validity_time(lifetime, outcome):
    timing = Timing("1..2ms", timeouts={"client": "10ms", "server": lifetime})
    report = check(Redlock(servers=1), [mutual_exclusion], timing=timing, stop_when_decided=True)
    assert report.outcome is outcome


@pytest.mark.parametrize("variant", ["persistent", "delayed-restart"])
def test_a_client_that_restarts_does_not_count_the_grants_of_its_first_attempt(variant):
    assert length(VARIANTS[variant](servers=1), crashes=2, restarts=2) is None


@pytest.mark.slow
def test_a_client_that_crashes_does_not_keep_the_lock():
    report = check(Redlock(servers=2), [the_lock_is_free, mutual_exclusion], crashes=at_most(1, "client"))
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.HOLDS]


@pytest.mark.slow
def test_a_pause_longer_than_the_key_lives_gives_two_holders():
    assert length(Redlock(), timeouts=Timeouts.EARLY) == 11
    assert length(Redlock(servers=1), timeouts=Timeouts.EARLY) == 7


@pytest.mark.slow
def test_one_clock_that_jumps_gives_two_holders():
    assert length(VARIANTS["clock-jump"]()) == 11


def test_with_one_client_mutual_exclusion_has_nothing_to_compare():
    [verdict] = check(VARIANTS["clock-jump"](clients=1), [mutual_exclusion]).verdicts
    assert (verdict.outcome, verdict.path) == (Outcome.UNKNOWN, None)
    assert "only one node has `holds_lock`" in verdict.why


@pytest.mark.slow
def test_one_server_that_forgets_its_key_gives_two_holders():
    assert length(Redlock(), **A_SERVER_RESTARTS) == 12
    assert length(Redlock(), crashes=at_most(1, "server")) is None


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("variant", ["persistent", "delayed-restart"])
def test_persistence_and_delayed_restart_both_tolerate_a_crash(variant):
    assert length(VARIANTS[variant](), **A_SERVER_RESTARTS) is None


@pytest.mark.slow
@pytest.mark.parametrize("variant", ["persistent", "delayed-restart"])
def test_persistence_and_delayed_restart_do_not_tolerate_a_pause(variant):
    assert length(VARIANTS[variant](), timeouts=Timeouts.EARLY, **A_SERVER_RESTARTS) == 11


@pytest.mark.parametrize(("servers", "steps"), [(2, 6), (4, 10)])
def test_half_quorums_need_not_intersect(servers, steps):
    assert length(VARIANTS["half-quorum"](servers=servers)) == steps


def test_an_unchecked_delete_frees_another_clients_lock():
    assert length(VARIANTS["delete-any"]()) == 10
    assert length(VARIANTS["delete-any"](clients=2)) is None


@pytest.mark.campaign
@pytest.mark.slow
def test_three_clients_can_split_the_servers_between_them():
    assert length(Redlock(clients=3), nobody_gets_it) == 18
    (verdict,) = check(Redlock(clients=2), [nobody_gets_it], symmetry=False).verdicts
    assert verdict.outcome is Outcome.VIOLATED
