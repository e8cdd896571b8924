"""pytest's summary lists a finding once, however many tests have warned of it."""

import subprocess
import sys

import pytest

TESTS = """
import warnings
from everyway.testing import AssumptionWarning

def test_a():
    warnings.warn(AssumptionWarning("one"))
    warnings.warn(UserWarning("foreign"))

def test_b():
    warnings.warn(AssumptionWarning("one"))
    warnings.warn(AssumptionWarning("two"))
    warnings.warn(UserWarning("foreign"))
"""


@pytest.mark.slow
def test_only_repeated_findings_are_left_out(tmp_path):
    (tmp_path / "test_it.py").write_text(TESTS)
    command = [sys.executable, "-m", "pytest", "-q"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout
    assert [output.count(f"Warning: {text}") for text in ("one", "two", "foreign")] == [1, 1, 2]
