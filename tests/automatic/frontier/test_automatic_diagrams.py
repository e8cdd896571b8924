"""Decision diagrams in the automatic search."""

from __future__ import annotations

import math

import pytest
from attrs import evolve
from transfer import Transfer

from everyway import Faults, Outcome, climb
from everyway.automatic.frontier import diagram_policy, plan
from everyway.automatic.frontier.cached_checker import CachedChecker, CheckResult
from everyway.automatic.frontier.diagram_policy import DiagramPolicy
from everyway.automatic.frontier.engine_checks import check_with_diagrams
from everyway.explorer import Check
from everyway.explorer.decide import AuditLevel
from everyway.explorer.engine import Allowance
from everyway.models.duel import Duel
from everyway.models.two_phase_commit import TwoPhaseCommit


def with_diagrams(check, max_work=100):
    return check_with_diagrams(check, Allowance(max_work), AuditLevel.FULL_IF_COMPLETE)


@pytest.mark.parametrize(
    ("model", "faults"),
    [(Transfer(), Faults(losses=1, partitions=1)), (TwoPhaseCommit(), Faults(crashes=1, duplicates=1))],
    ids=str,
)
def test_the_result_and_its_coverage_equal_those_of_the_tables(model, faults):
    check = Check.of(model, faults=faults)
    found, expected = with_diagrams(check), CachedChecker(check).run(faults)
    assert (found.is_complete, found.states, found.held) == (True, expected.states, expected.held)
    assert found.broken.keys() == expected.broken.keys()
    # The shared tables also report a budget of 0 as used up.
    exhausted = [kind for kind in expected.coverage.exhausted if getattr(faults, kind)]
    assert found.coverage == evolve(expected.coverage, exhausted=exhausted)


def test_an_unsupported_or_unfinished_check_decides_nothing():
    large = Check.of(TwoPhaseCommit(participants=4), "agreement", faults=Faults(crashes=1, losses=1))
    for found in (with_diagrams(Check.of(Duel())), with_diagrams(large, max_work=0.001)):
        assert (found.is_complete, found.held, found.stopped_by) == (False, frozenset(), "max_states")


def test_diagrams_are_abandoned_after_two_failures_except_for_the_default_configuration():
    policy = DiagramPolicy((0,))

    def work_of_try(level):
        if work := policy.work_for((level,), 10**6, 80):
            policy.start((level,))
        return work

    assert [work_of_try(level) for level in (1, 1, 2, 3)] == [2, 0, 2, 0]
    policy.record(CheckResult(1, True, False, "", {}, frozenset()))
    assert [work_of_try(level) for level in (3, 4, 5, 0)] == [2, 2, 0, 5]


@pytest.mark.parametrize("is_resumed", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.usefixtures("without_reduced_search")
def test_the_search_decides_a_configuration_that_an_explicit_check_has_not(monkeypatch, tmp_path, is_resumed):
    monkeypatch.setattr(plan, "DIAGRAM_SAVING", 0.001)
    monkeypatch.setattr(plan, "MIN_LIMIT", 0.001)
    monkeypatch.setattr(plan, "LIMIT_FACTOR", 0.001)
    monkeypatch.setattr(diagram_policy, "MIN_STATES", 0)
    monkeypatch.setattr(diagram_policy, "MAX_BUDGET_SHARE", math.inf)
    monkeypatch.setattr(diagram_policy, "DEFAULT_CONFIGURATION_WORK", 1.0)

    def stop_when_decided(search):
        if search.held["agreement"] >= {search.space.default}:
            raise KeyboardInterrupt

    options = {"within": math.inf, "workers": 1, "checkpoints": tmp_path, "on_progress": stop_when_decided}
    model = TwoPhaseCommit(participants=4)
    options |= {"timeouts": "early", "network": "fifo"}  # on a bag, the reduced search would decide it
    found = climb(model, "agreement", **options)
    if is_resumed:
        found = climb(model, "agreement", resumes=True, **options)
    assert found["agreement"].outcome is Outcome.HOLDS
    assert " 0 [" in (tmp_path / "climb.jsonl").read_text()
