"""After the limit on states, decision diagrams and the reduced search take turns with growing limits."""

import pytest
from attrs import evolve
from testkit.one_search import one_search

from everyway import Outcome, recoverable
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.portfolio import roles
from everyway.explorer.portfolio.adapters.decision_diagrams import DIAGRAMS
from everyway.explorer.portfolio.adapters.reduced import REDUCED
from everyway.models.two_phase_commit import TwoPhaseCommit


@pytest.fixture
def rescued(monkeypatch):
    """Return a function that checks a promise with engines that fail below a given amount of work."""
    monkeypatch.setattr(roles, "DEFAULT_MAX_STATES", 100)

    def require(engine, work):
        real_search = type(engine).search

        def search(self, question, allowance):
            given = allowance if allowance.max_work >= work else evolve(allowance, max_work=1e-9)
            return real_search(self, question, given)

        monkeypatch.setattr(type(engine), "search", search)

    def run(promise, *, diagrams, reduced):
        require(DIAGRAMS, diagrams)
        require(REDUCED, reduced)
        report = one_search(TwoPhaseCommit(), promise, crashes=1, copies=1, max_states=100)
        return report, [attempt.role for attempt in report.statistics.attempts[1:]]

    return run


@pytest.mark.parametrize(("work", "turns"), [(2, 1), (10, 2), (60, 3)])
def test_the_reduced_search_waits_for_no_longer_turn_than_its_own(rescued, work, turns):
    report, stages = rescued("agreement", diagrams=100, reduced=work)
    assert (report.outcome, stages) == (Outcome.HOLDS, ["recount", "rescue"] * turns)


def test_only_the_last_turn_of_an_engine_is_reported(rescued):
    report, _ = rescued("agreement", diagrams=100, reduced=100)
    assert report.outcome is Outcome.UNKNOWN
    assert report.statistics.engine_note.count("the diagram engine decided no more") == 1


def test_an_engine_that_does_not_apply_gets_no_second_turn(rescued):
    _, stages = rescued(recoverable(lambda world: True, name="trivial"), diagrams=60, reduced=0)
    assert stages == ["recount", "rescue", "recount", "recount"]


def test_an_interrupted_engine_is_not_reported(rescued, monkeypatch):
    real_search = type(DIAGRAMS).search

    def interrupted_search(self, question, allowance):
        search = real_search(self, question, allowance)
        search.stopped_by = StopReason.INTERRUPT
        return search

    monkeypatch.setattr(type(DIAGRAMS), "search", interrupted_search)
    report, stages = rescued("agreement", diagrams=100, reduced=100)
    assert (stages[0], "diagram engine" in report.statistics.engine_note) == ("recount", False)
