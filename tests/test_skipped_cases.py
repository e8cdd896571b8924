"""An oracle that skips too many of its cases fails."""

import pytest
from hypothesis import assume
from hypothesis import strategies as st
from testkit.random_cases import SkippedCaseError, seeded, tried


def test_a_drawn_case_that_is_skipped_counts_although_it_is_replaced():
    def oracle(number):
        assume(number < 2)

    tried(20, 30, max_skipped=0.8, number=st.integers(0, 9))(oracle)(examples="20")
    with pytest.raises(AssertionError, match="cases were skipped, which is more than 50%"):
        tried(20, 30, max_skipped=0.5, number=st.integers(0, 9))(oracle)(examples="20")


def test_a_skipped_seed_counts():
    @seeded(4, 8, batch=4, max_skipped=0.5)
    def oracle(seed):
        if seed >= 2:
            raise SkippedCaseError

    oracle(seeds=range(4))
    with pytest.raises(AssertionError, match="3 of 4 cases were skipped"):
        oracle(seeds=range(1, 5))


def test_a_failure_names_its_seed():
    @seeded(4, 8, batch=4)
    def oracle(seed):
        assert seed != 2

    with pytest.raises(AssertionError, match="with the seed 2"):
        oracle(seeds=range(4))
