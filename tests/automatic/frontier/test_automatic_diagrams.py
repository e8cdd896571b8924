"""Decision diagrams in the automatic search."""

import math

import pytest
from attrs import evolve
from testkit.dials import Dials
from testkit.planning import set_limits
from testkit.transfer import Transfer

from everyway import Faults, Outcome, climb
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks import shared_tables
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.engine_checks import check_by_method
from everyway.explorer.automatic.frontier.knowledge import implications
from everyway.explorer.decide import AuditExtent
from everyway.explorer.engine import Allowance
from everyway.explorer.portfolio.methods import Method
from everyway.models.duel import Duel
from everyway.models.two_phase_commit import TwoPhaseCommit


def with_diagrams(check, max_work=100):
    return check_by_method(check, Method.SYMBOLIC, Allowance(max_work), AuditExtent.FULL_IF_COMPLETE)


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


@pytest.mark.usefixtures("without_reduced_search")
def test_the_search_decides_a_configuration_that_an_explicit_check_has_not(monkeypatch, tmp_path):
    monkeypatch.setattr(shared_tables, "work_of", lambda *_: math.inf)
    monkeypatch.setattr(implications, "MANY_STATES", 0)
    set_limits(monkeypatch, DEEP_ATTEMPTS=0, PROBES=0)
    for resumes in (False, True):
        found = climb(
            Dials(), within=math.inf, max_work=100, workers=1, checkpoints=tmp_path, resumes=resumes
        )
        assert found.outcome is Outcome.HOLDS
        assert (tmp_path / "climb.jsonl").read_text().count('"search": "symbolic"') == 1
