"""CI and the campaign together run every case of a sampled test, and none twice."""

import subprocess
import sys
from pathlib import Path

import pytest

SUITE = """
import pytest

@pytest.mark.sampled(2)
@pytest.mark.parametrize("case", ["quick", *(pytest.param(n, marks=pytest.mark.slow) for n in range(9))])
def test_it(case): ...
"""


@pytest.mark.slow
def test_the_sample_and_the_campaign_partition_the_cases(tmp_path):
    (tmp_path / "testkit").mkdir()
    for name in ("conftest.py", "testkit/__init__.py", "testkit/random_cases.py"):
        (tmp_path / name).write_bytes((Path(__file__).parent / name).read_bytes())
    (tmp_path / "test_suite.py").write_text(SUITE, encoding="utf-8")

    def selected(marks):
        command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "-m", marks]
        lines = subprocess.check_output(command, cwd=tmp_path, text=True).splitlines()
        return {line.partition("[")[2].rstrip("]") for line in lines if "::" in line}

    sample, campaign = selected("not campaign"), selected("campaign")
    assert "quick" in sample
    assert (len(sample), len(campaign), len(sample | campaign)) == (3, 7, 10)
