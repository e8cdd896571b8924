"""Checks may overlap in threads, and their failures may cross to another process."""

import gc
import pickle
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from everyway import climb
from everyway.explorer.control.memory import reduced_gc
from everyway.testing import CounterexampleFound, assert_holds


def test_searches_that_overlap_restore_the_gc_threshold():
    before = gc.get_threshold()
    with ExitStack() as second, ExitStack() as first:
        first.enter_context(reduced_gc())
        second.enter_context(reduced_gc())
    assert gc.get_threshold() == before


@pytest.mark.slow
def test_automatic_searches_in_threads_find_what_one_finds_alone():
    def search(_):
        found = climb("2pc", max_work=0.2, workers=1)
        return found.outcome, [one.verdict.property.name for one in found.all_breaks]

    with ThreadPoolExecutor(2) as pool:
        results = list(pool.map(search, range(2)))
    assert results == [search(0)] * 2


def test_a_failed_assertion_can_be_pickled():
    with pytest.raises(CounterexampleFound) as failure:
        assert_holds("2pc", crashes=1)
    copy = pickle.loads(pickle.dumps(failure.value))
    assert (str(copy), copy.__notes__, copy.trace) == (str(failure.value), failure.value.__notes__, None)
