"""pytest's summary lists a finding once, however many tests have warned of it."""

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


def test_only_repeated_findings_are_left_out(session):
    output = session(TESTS, "-W", "always").stdout.str()
    assert [output.count(f"Warning: {text}") for text in ("one", "two", "foreign")] == [1, 1, 2]
