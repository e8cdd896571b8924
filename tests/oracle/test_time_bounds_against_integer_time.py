"""Checks time bounds and durations against the independent integer-time oracle, on random timed protocols.

``python -m testkit.timed_comparison SEED [--liveness]`` repeats a failing seed, and prints its model.
"""

from hypothesis import reject
from hypothesis import strategies as st
from testkit.integer_time import TooManyStatesError
from testkit.random_cases import tried
from testkit.random_timed_cases import random_case, random_delayed_liveness_case, random_liveness_case
from testkit.timed_cases import TimedCase
from testkit.timed_comparison import differences

SEEDS = st.integers(0, 1_000_000)


def assert_agreement(case: TimedCase) -> None:
    try:
        found = differences(case)
    except TooManyStatesError:
        reject()
    assert not found, "\n".join([*found, str(case)])


@tried(6, 150, parts=6, seed=SEEDS)
def test_worlds_safety_and_goals_agree_with_integer_time(seed: int) -> None:
    assert_agreement(random_case(seed))


@tried(4, 100, parts=5, seed=SEEDS)
def test_liveness_under_durations_agrees_with_integer_time(seed: int) -> None:
    assert_agreement(random_liveness_case(seed))


@tried(4, 80, parts=4, seed=SEEDS)
def test_liveness_under_delays_agrees_with_integer_time(seed: int) -> None:
    assert_agreement(random_delayed_liveness_case(seed))
