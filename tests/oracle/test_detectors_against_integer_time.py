"""Checks ``@suspect(after=...)`` against the independent integer-time oracle, on random protocols.

``python -m testkit.timed_comparison SEED --detectors`` repeats a failing seed, and prints its model.
"""

from collections import Counter

import pytest
from testkit.integer_time import TooManyStatesError
from testkit.random_cases import CAMPAIGN, assert_few_skips
from testkit.timed_comparison import detector_differences
from testkit.timed_detectors import random_detector_case

SEEDS_PER_TEST, SEEDS = 25, 500
SEED_RANGES = [
    pytest.param(range(6), id="first"),
    *(
        pytest.param(range(start, start + SEEDS_PER_TEST), marks=CAMPAIGN, id=str(start))
        for start in range(6, SEEDS, SEEDS_PER_TEST)
    ),
]


@pytest.mark.parametrize("seeds", SEED_RANGES)
def test_worlds_verdicts_and_worst_cases_agree_with_integer_time(seeds):
    tally, is_too_large = Counter(), []
    for seed in seeds:
        case = random_detector_case(seed)
        try:
            found = detector_differences(case, tally)
        except TooManyStatesError:
            is_too_large.append(True)
        else:
            is_too_large.append(False)
            assert not found, "\n".join([f"Seed {seed}:", *found, str(case)])
    assert_few_skips(is_too_large, 1 / 5)
