"""Checks durations that change, faults with a length and deadlines against the independent integer-time oracle.

``python -m testkit.timed_comparison SEED --extended`` repeats a failing seed, and prints its model.
"""

from collections import Counter
from functools import cache

import pytest
from testkit.integer_time import IntegerTime, TooManyStatesError
from testkit.negated_time_rules import EXTENDED_RULES, public_observations
from testkit.random_cases import CAMPAIGN
from testkit.random_timed_cases import FEATURES, features_of, random_extended_case
from testkit.timed_comparison import extended_differences

TOO_LARGE = {24, 38, 120, 138, 145, 187, 227, 253, 258, 262, 269}
"""The seeds for which the oracle exceeds its limits."""
NEEDS_A_HEAL = 461
"""The first seed whose result depends on the budget of heals, for a partition without a length."""
SEEDS = [*(seed for seed in range(329) if seed not in TOO_LARGE), NEEDS_A_HEAL]
QUICK_SEEDS = (10, 28, 40, 60, 118)
MAX_STATES_FOR_RULES = 1_000


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=() if seed in QUICK_SEEDS else CAMPAIGN) for seed in SEEDS]
)
def test_verdicts_and_worst_cases_agree_with_integer_time(seed):
    case = random_extended_case(seed)
    assert extended_differences(case) == [], str(case)


def test_seven_consecutive_seeds_have_each_combination_of_features_once():
    combinations = Counter(frozenset(features_of(random_extended_case(seed))) for seed in range(7))
    assert list(combinations.values()) == [1] * 7


@cache
def observed(oracle_class, seed):
    """Return what an oracle observes in the case of a seed; None if the case is large."""
    try:
        return public_observations(oracle_class(random_extended_case(seed), MAX_STATES_FOR_RULES))
    except TooManyStatesError:
        return None


@pytest.mark.parametrize("rule", [pytest.param(rule, marks=CAMPAIGN) for rule in EXTENDED_RULES])
def test_some_compared_case_depends_on_each_rule(rule):
    needed = {rule.partition(":")[0]}.intersection(FEATURES)
    seeds = (seed for seed in SEEDS if needed <= features_of(random_extended_case(seed)))
    assert any(
        observed(EXTENDED_RULES[rule], seed) not in (None, observed(IntegerTime, seed))
        for seed in seeds
        if observed(IntegerTime, seed)
    )
