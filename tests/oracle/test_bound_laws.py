"""The law of bounds under durations: a pass within a small bound is no violation in a wide one."""

import pytest
from testkit.random_bounded_designs import random_bounded_case

from everyway import Outcome

WIDE = 26
BROKEN_ONLY_BEYOND = [5, 41, 48, 79, 110, 136, 171, 181, 191, 196, 211, 251, 291, 351, 420, 421, 436]
"""Seeds on which a simpler rule passes falsely."""
SEEDS_PER_TEST, ALL_SEEDS = 20, 80


def passes(case):
    report = case.check_within(case.limit, is_own=case.has_own_boundary)
    return report.verdicts[0].outcome is Outcome.HOLDS


@pytest.mark.parametrize("seed", BROKEN_ONLY_BEYOND)
def test_a_design_that_breaks_only_beyond_its_bound_is_undecided(seed):
    case = random_bounded_case(seed)
    verdict = case.check_within(case.limit, is_own=case.has_own_boundary).verdicts[0]
    assert verdict.outcome is Outcome.UNKNOWN
    assert "may_be_unused" not in verdict.why, "a dead part hides the rule of the bound"


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.parametrize("first", range(0, ALL_SEEDS, SEEDS_PER_TEST))
def test_a_pass_is_no_violation_within_a_wide_bound(first):
    cases = {seed: random_bounded_case(seed) for seed in range(first, first + SEEDS_PER_TEST)}
    passing = {seed: case for seed, case in cases.items() if passes(case)}
    assert len(passing) >= 3, "the rule withholds nearly every pass"
    assert [
        seed for seed, case in passing.items() if case.check_within(WIDE).outcome is Outcome.VIOLATED
    ] == []
