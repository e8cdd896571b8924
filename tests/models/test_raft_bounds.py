"""Raft keeps its promises at small bounds, and its bounds and reductions cause no false violations."""

import pytest

from everyway import Faults, Outcome, at_most, check
from everyway.models.raft import (
    Raft,
    a_leader_is_elected,
    can_commit,
    can_elect,
    everybody_can_catch_up,
)


def length(model, prop, faults=None, **how):
    """Return the length of the run that shows the verdict; None if the promise holds in the whole space."""
    (verdict,) = check(model, [prop], faults=faults, stop_when_decided=True, **how).verdicts
    assert verdict.outcome is not Outcome.UNKNOWN
    return verdict.length if verdict.outcome is Outcome.VIOLATED else None


@pytest.mark.slow
@pytest.mark.parametrize(("terms", "entries", "states"), [(1, 0, 12), (2, 0, 212), (1, 1, 81)])
def test_figure_3_holds(terms, entries, states):
    report = check(Raft(terms=terms, entries=entries))
    assert report.outcome is (
        Outcome.HOLDS if entries else Outcome.UNKNOWN
    )  # promises about an empty log say nothing
    assert all(one.outcome is Outcome.HOLDS or "with 0 entries" in one.why for one in report.verdicts)
    assert report.statistics.states == states


# Elections.


def test_a_server_alone_leads_and_commits():
    report = check(Raft(servers=1), faults=Faults(crashes=at_most(1, "server"), restarts=1))
    assert report.outcome is Outcome.HOLDS


# Reductions and bounds.

RECOVERY = [a_leader_is_elected, can_elect, can_commit, everybody_can_catch_up]


@pytest.mark.slow
def test_a_leader_that_never_hears_of_a_newer_term_is_no_violation():
    assert length(Raft(terms=3, bystanders=1, turns=True), everybody_can_catch_up, Faults(crashes=1)) is None


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("bystanders", "turns", "terms", "entries"),
    [(0, True, 4, 0), (1, False, 3, 0), (1, True, 3, 0), (2, False, 2, 1), (3, False, 1, 1)],
)
def test_no_reduction_keeps_the_servers_from_recovering(bystanders, turns, terms, entries):
    model = Raft(terms=terms, entries=entries, bystanders=bystanders, turns=turns)
    assert check(model, RECOVERY, faults=Faults(crashes=1)).outcome is Outcome.HOLDS


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_a_leader_without_heartbeats_left_is_no_violation(network):
    model = Raft(servers=2, bystanders=1)
    assert check(model, RECOVERY, faults=Faults(losses=1), network=network).outcome is Outcome.HOLDS


@pytest.mark.parametrize(("bystanders", "turns"), [(0, False), (0, True), (1, False)])
def test_no_reduction_keeps_a_majority_from_recovering_by_a_restart(bystanders, turns):
    model = Raft(servers=2, terms=3, bystanders=bystanders, turns=turns)
    assert check(model, RECOVERY, faults=Faults(crashes=1, restarts=1)).outcome is Outcome.HOLDS
    assert length(model, can_elect, Faults(crashes=1)) == 1
