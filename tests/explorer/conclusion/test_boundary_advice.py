"""A boundary cannot tell endless retries from progress. What its notice advises can."""

from pathlib import Path

import pytest

from everyway import Outcome, check, climb, eventually, recoverable

DESIGN = Path(__file__).parents[2] / "designs" / "pairs" / "endless_refusals.py"


def is_stored(world):
    return world["broker"].stored


@pytest.mark.parametrize("kind", [eventually, recoverable])
@pytest.mark.parametrize("name", ["Right", "Wrong"])
def test_progress_that_rests_on_the_boundary_fails_a_strict_check(tmp_path, name, kind):
    bounded = DESIGN.read_text(encoding="utf-8").replace("def state_constraint", "def within_boundary")
    (tmp_path / "bounded.py").write_text(bounded)
    report = check(f"{tmp_path / 'bounded.py'}:{name}", kind(is_stored), strict=True)
    assert [notice.code for notice in report.notices] == ["progress-rests-on-boundary"]
    assert (report.verdicts[0].outcome, report.outcome) == (Outcome.HOLDS, Outcome.VIOLATED)


@pytest.mark.parametrize(("name", "outcome"), [("Right", Outcome.HOLDS), ("Wrong", Outcome.VIOLATED)])
def test_the_advice_passes_the_right_design_and_fails_the_wrong_one(name, outcome):
    report = check(f"{DESIGN}:{name}", recoverable(is_stored), strict=True)
    assert (report.outcome, report.notices) == (outcome, ())


def test_a_bug_under_one_fault_does_not_hide_that_other_results_rest_on_the_boundary(tmp_path):
    bounded = DESIGN.read_text(encoding="utf-8").replace("def state_constraint", "def within_boundary")
    (tmp_path / "bounded.py").write_text(bounded)
    found = climb(f"{tmp_path / 'bounded.py'}:Wrong", eventually(is_stored), workers=1, max_work=0.5)
    assert found.outcome is Outcome.VIOLATED  # a loss ends the retries
    assert "progress-rests-on-boundary" in [finding.code for finding in found.findings]
