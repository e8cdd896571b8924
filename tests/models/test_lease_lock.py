"""Fencing tokens protect the storage when a lease expires while its holder is paused."""

import pytest

from everyway import Faults, Outcome, Timeouts, at_most, check
from everyway.models.lease_lock import LeaseLock, everybody_ends, mutual_exclusion, no_stale_write

VARIANTS = LeaseLock.variants()
A_CLIENT_CRASHES = {"crashes": at_most(1, "client")}
THE_SERVICE_CRASHES = {"crashes": at_most(1, "L"), "restarts": 1}


def length(model, prop=no_stale_write, timeouts=None, **faults):
    """Return the length of the shortest counterexample; None if the promise holds."""
    (verdict,) = check(model, [prop], faults=Faults(**faults), timeouts=timeouts).verdicts
    assert verdict.outcome is not Outcome.UNKNOWN
    return verdict.length if verdict.outcome is Outcome.VIOLATED else None


@pytest.mark.parametrize(("clients", "states"), [(1, 13), (2, 200), (3, 4_484)])
def test_fencing_prevents_stale_writes(clients, states):
    report = check(LeaseLock(clients=clients), symmetry=False)
    assert report.outcome is Outcome.HOLDS
    assert report.statistics.states == states


@pytest.mark.slow
@pytest.mark.parametrize("faults", [{"duplicates": 1}, {"losses": 1}, {"partitions": 1}, THE_SERVICE_CRASHES])
def test_fencing_prevents_stale_writes_under_any_fault(faults):
    assert length(LeaseLock(clients=2), **faults) is None


@pytest.mark.slow
def test_leases_recover_the_lock_from_a_crashed_client():
    assert length(LeaseLock(clients=2), everybody_ends, **A_CLIENT_CRASHES) is None
    assert length(VARIANTS["no-lease"](clients=2), everybody_ends, **A_CLIENT_CRASHES) == 4
    assert length(VARIANTS["no-lease"](clients=2), everybody_ends) is None
    assert length(VARIANTS["no-lease"](), **A_CLIENT_CRASHES) is None


@pytest.mark.slow
@pytest.mark.parametrize(("variant", "steps"), [("no-fencing", 11), ("check-first", 15)])
def test_without_fencing_a_pause_is_enough(variant, steps):
    assert length(VARIANTS[variant]()) == steps
    assert length(VARIANTS[variant](clients=2)) == steps
    assert length(VARIANTS[variant](clients=1)) is None


@pytest.mark.slow
def test_fencing_does_not_give_mutual_exclusion():
    assert length(LeaseLock(), mutual_exclusion) == 7
    assert length(VARIANTS["check-first"](), mutual_exclusion) == 7


@pytest.mark.slow
def test_with_accurate_clocks_and_no_pauses_leases_are_enough():
    assert check(VARIANTS["synchronous"](), **A_CLIENT_CRASHES).outcome is Outcome.HOLDS
    assert length(VARIANTS["synchronous"](), timeouts=Timeouts.EARLY) == 11


@pytest.mark.slow
def test_a_token_that_is_not_on_disk_is_issued_twice():
    assert length(VARIANTS["forget-on-crash"](), **THE_SERVICE_CRASHES) == 12
    assert length(VARIANTS["forget-on-crash"]()) is None


@pytest.mark.slow
def test_symmetry_keeps_the_counterexample_length():
    model = VARIANTS["no-fencing"]()
    (asymmetry,) = check(model, [no_stale_write], symmetry=False).verdicts
    (renamed,) = check(model, [no_stale_write], symmetry=True).verdicts
    assert asymmetry.length == renamed.length


@pytest.mark.slow
def test_a_stored_deadline_protects_no_write_across_a_pause_but_a_token_does():
    assert length(VARIANTS["timed-no-fencing"]()) is None
    assert length(VARIANTS["timed-no-fencing"](), pauses="1:client") == 13
    assert length(VARIANTS["timed"](), pauses="1:client") is None
