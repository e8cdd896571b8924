"""Work without stopping points is aborted."""

import contextlib
import math
import subprocess
import sys
import time

import pytest

from everyway.explorer.control import deadline
from everyway.explorer.control.deadline import AbortedError, overtime, run_until, try_until
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit


def spin():
    while True:
        pass


def test_work_that_finishes_returns_its_result_or_its_error():
    assert run_until(time.monotonic() + 1000, lambda: 7) == 7
    with pytest.raises(ZeroDivisionError):
        run_until(time.monotonic() + 1000, lambda: 1 / 0)


def test_work_does_not_start_after_its_deadline():
    assert try_until(time.monotonic(), lambda: pytest.fail("it started")) is None


def test_endless_work_is_aborted_even_if_it_catches_the_first_abort():
    def stubborn():
        with contextlib.suppress(BaseException):
            spin()
        spin()

    with pytest.raises(AbortedError):
        run_until(time.monotonic() + 0.01, stubborn)


def test_an_inner_deadline_does_not_catch_the_abort_of_an_outer_one():
    with pytest.raises(AbortedError):
        run_until(time.monotonic() + 0.01, lambda: try_until(time.monotonic() + 1000, spin))


def test_output_gets_cpu_time_after_its_deadline(monkeypatch):
    monkeypatch.setattr(deadline, "OUTPUT_CPU_SECONDS", 1000)
    assert try_until(math.inf, lambda: 7, overtime(0)) == 7
    monkeypatch.setattr(deadline, "OUTPUT_CPU_SECONDS", 0.01)
    assert try_until(math.inf, spin, overtime(0)) is None


@pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")
def test_a_time_limit_that_hits_a_finalizer_is_neither_printed_nor_lost():
    class Slow:
        def __del__(self):
            spin()

    def think():
        Slow()
        spin()

    limit = TimeLimit(0)
    with limit.running(), pytest.raises(SearchAborted), limit:
        think()


def test_an_answer_is_discarded_if_the_model_caught_the_time_limit():
    limit = TimeLimit(0)
    with limit.running(), pytest.raises(SearchAborted), limit, contextlib.suppress(BaseException):
        spin()


TRACED_AFTER_THE_LIMIT = """
import contextlib, sys
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit

limit = TimeLimit(0)
with limit.running(), contextlib.suppress(SearchAborted), limit:
    while True:
        pass
sys.settrace(lambda *_: None)
(lambda: None)()
"""


def test_traced_code_runs_after_a_time_limit():
    subprocess.run([sys.executable, "-c", TRACED_AFTER_THE_LIMIT], check=True, timeout=120)
