"""Marks for some of the cases of a parametrized test."""

import pytest


def slow_cases(*values):
    """Return values of one parameter, each marked ``slow``."""
    return [pytest.param(value, marks=pytest.mark.slow) for value in values]


def slow_except(values, *quick):
    """Return the values of one parameter. Those that are not in ``quick`` are marked ``slow``."""
    assert all(value in values for value in quick)
    return [pytest.param(value, marks=() if value in quick else pytest.mark.slow) for value in values]
