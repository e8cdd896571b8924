"""A function of the model that does not return is named."""

import sys
from types import SimpleNamespace

import pytest

from everyway.explorer.control import stuck_calls
from everyway.explorer.control.stuck_calls import CallSampler


def handler():
    return sys._getframe()


STUCK = f"handler (test_stuck_calls.py:{handler.__code__.co_firstlineno}) did not return"


def test_a_call_that_takes_most_of_the_time_is_stuck():
    sampler, call = CallSampler(0.1), handler()
    assert [sampler.sample([handler(), call], now) for now in (0, 0.1)] == ["", STUCK]


def test_many_short_calls_are_not_stuck():
    sampler = CallSampler(0.1)
    assert [sampler.sample([handler()], now) for now in range(3)] == ["", "", ""]


def test_a_late_call_is_stuck_after_a_second():
    sampler, call = CallSampler(0.1), handler()
    sampler.sample([], 0)
    assert [sampler.sample([call], now) for now in (50, 50.5, 51)] == ["", "", STUCK]


@pytest.mark.parametrize(("cpu_step", "seconds"), [(0.5, 2.0), (0.25, 1.0), (0.0, 4.0)])
def test_a_call_is_measured_in_cpu_time_and_in_samples_while_it_blocks(monkeypatch, cpu_step, seconds):
    cpu_times = (cpu_step * number for number in range(5))
    monkeypatch.setattr(stuck_calls, "time", SimpleNamespace(process_time=cpu_times.__next__))
    sampler, call = CallSampler(1.0), handler()
    for now in range(0, 5000, 1000):
        sampler.sample([call], now)
    assert sampler.call_seconds == seconds
