"""A function of the model that does not return is named."""

import sys

from everyway.explorer.control.stuck_calls import CallSampler


def handler():
    return sys._getframe()


STUCK = f"handler (test_stuck_calls.py:{handler.__code__.co_firstlineno}) did not return"


def test_a_call_that_takes_most_of_the_time_is_stuck():
    sampler, call = CallSampler(), handler()
    assert [sampler.sample([handler(), call], now) for now in (0, 0.1)] == ["", STUCK]


def test_many_short_calls_are_not_stuck():
    sampler = CallSampler()
    assert [sampler.sample([handler()], now) for now in range(3)] == ["", "", ""]


def test_a_late_call_is_stuck_after_a_second():
    sampler, call = CallSampler(), handler()
    sampler.sample([], 0)
    assert [sampler.sample([call], now) for now in (50, 50.5, 51)] == ["", "", STUCK]
