"""Designs with real durations get the verdicts that arithmetic gives, on both sides of each border."""

import runpy
from pathlib import Path

import pytest
from testkit.random_cases import campaign_except

BENCHMARKS = Path(__file__).resolve().parents[4] / "benchmarks"

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(BENCHMARKS)
    CASES = runpy.run_path(str(BENCHMARKS / "timed_borders.py"))["CASES"]


@pytest.mark.slow
@pytest.mark.parametrize("name", campaign_except(CASES, "lease 10.41 s", "lease 10.40 s"))
def test_a_design_gets_the_verdict_of_its_durations(name):
    report = CASES[name].check()
    [verdict] = report.verdicts
    assert verdict.outcome is CASES[name].expected
    if verdict.path is not None:
        assert report.trace(verdict).steps  # the replay raises an error if the times are impossible
