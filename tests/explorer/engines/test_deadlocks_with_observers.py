"""A step that changes only an observer does not hide a deadlock, on any engine."""

import pytest
from testkit.one_search import one_search
from testkit.waiting_client import Waiting

from everyway import (
    Outcome,
    Timing,
    recoverable,
    simulate,
)


@pytest.mark.parametrize(
    ("options", "length"),
    [
        ({"engine": "reference"}, 1),
        ({}, 1),
        ({"search": "dfs"}, 1),
        ({"engine": "diagrams"}, 1),
        ({"reduce": True}, 1),
        ({"network": "bag", "timing": Timing(delay="1ms")}, 2),
    ],
)
def test_the_deadlock_is_found_and_replayed(options, length):
    report = one_search(Waiting(), **options)
    verdict = report["no deadlock"]
    assert (verdict.outcome, verdict.length) == (Outcome.VIOLATED, length)
    assert report.trace(verdict).headline == "Deadlock"


@pytest.mark.parametrize("engine", ["reference", "auto", "diagrams"])
def test_distances_lead_to_it(engine):
    report = one_search(Waiting(), engine=engine)
    verdict = report["no deadlock"]
    assert report.dangers.of(verdict, [visit.state for visit in verdict.path]) == [1, 0]


@pytest.mark.parametrize("engine", ["reference", "auto"])
def test_random_walks_find_it_but_no_trap_that_the_observer_can_leave(engine):
    counts_to_two = recoverable(lambda world: world.observer("steps").count == 2, name="counts to two")
    report = simulate(Waiting(), counts_to_two, deadlock=True, walks=5, steps=9, engine=engine)
    assert (report["no deadlock"].outcome, report["no deadlock"].length) == (Outcome.VIOLATED, 1)
    assert report["counts to two"].outcome is Outcome.UNKNOWN
