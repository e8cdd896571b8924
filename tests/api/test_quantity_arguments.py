"""Arguments of the Python API take counts as the command line does."""

import pytest

from everyway import Faults, UsageError, at_most, climb, simulate
from everyway.explorer.executors import pool as workers
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, assert_violated


def test_budgets_accept_text():
    assert at_most("1k", "C") == at_most(1e3, "C") == at_most(1000, "C")
    assert Faults(losses=1e3) == Faults(losses="1k") == Faults(losses=1000)


def test_length_accepts_text():
    assert_violated(TwoPhaseCommit(), "non-blocking", crashes=1, length="2")
    with pytest.raises(CounterexampleFound, match="in 2 steps, not in 1000"):
        assert_violated(TwoPhaseCommit(), "non-blocking", crashes=1, length="1k")


def test_walks_and_seed_accept_text():
    found = simulate(TwoPhaseCommit(), "agreement", walks=1e1, steps=2e1, seed="1k")
    assert (found.walks, found.seed) == (10, 1000)
    with pytest.raises(UsageError, match="walks must be a whole number"):
        simulate(TwoPhaseCommit(), walks=1.5)


@pytest.mark.parametrize(("given", "place"), [("2", 2), (2.0, 2), ("mpi", "mpi")])
def test_workers_accepts_text(monkeypatch, given, place):
    def stop(place, max_memory):
        raise LookupError(place)

    monkeypatch.setattr(workers, "plan_workers", stop)
    with pytest.raises(LookupError) as planned:
        climb(TwoPhaseCommit(), workers=given)
    assert repr(planned.value.args) == repr((place,))
