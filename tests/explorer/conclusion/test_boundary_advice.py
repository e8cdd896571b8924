"""Endless retries leave the boundary, but do not pass for progress."""

from pathlib import Path

import pytest

from everyway import Outcome, check, climb, eventually, recoverable

DESIGN = Path(__file__).parents[2] / "designs" / "pairs" / "endless_refusals.py"


def is_stored(world):
    return world["broker"].stored


@pytest.fixture
def bounded(tmp_path):
    source = DESIGN.read_text(encoding="utf-8").replace("def state_constraint", "def within_boundary")
    (tmp_path / "bounded.py").write_text(source)
    return tmp_path / "bounded.py"


@pytest.mark.parametrize(
    ("name", "kind", "outcome"),
    [
        ("Right", recoverable, Outcome.HOLDS),
        ("Right", eventually, Outcome.UNKNOWN),  # the broker may refuse every attempt
        ("Wrong", recoverable, Outcome.UNKNOWN),
        ("Wrong", eventually, Outcome.UNKNOWN),
    ],
)
def test_only_the_retries_that_succeed_beyond_the_boundary_pass(bounded, name, outcome, kind):
    report = check(f"{bounded}:{name}", kind(is_stored), strict=True)
    assert (report.outcome, report.notices) == (outcome, ())


def test_a_formula_that_is_not_followed_beyond_the_boundary_is_undecided(bounded):
    report = check(f"{bounded}:Wrong", eventually(is_stored) | eventually(is_stored))
    assert report.outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(("name", "outcome"), [("Right", Outcome.HOLDS), ("Wrong", Outcome.VIOLATED)])
def test_a_cap_with_a_state_constraint_passes_the_right_design_and_fails_the_wrong_one(name, outcome):
    report = check(f"{DESIGN}:{name}", recoverable(is_stored), strict=True)
    assert (report.outcome, report.notices) == (outcome, ())


def test_a_bug_under_one_fault_does_not_hide_that_other_results_rest_on_the_boundary(bounded):
    found = climb(f"{bounded}:Wrong", eventually(is_stored) | eventually(is_stored), workers=1, max_work=0.5)
    assert found.outcome is Outcome.VIOLATED  # a loss ends the retries
    assert found.standings[0].boundary_note == "some runs leave the boundary with the goal unmet"
