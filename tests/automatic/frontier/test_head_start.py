"""Searches that start before their turn are used, and change no result."""

import math
from concurrent.futures import Future
from types import SimpleNamespace

import pytest

from everyway import climb
from everyway.automatic.frontier.head_start import HeadStart
from everyway.executors.pool import Job


class Pool(list):
    def submit(self, task):
        self.append(Job(task, Future()))
        return self[-1]


def task(attempt, max_work=1):
    return SimpleNamespace(attempt=attempt, max_work=max_work)


def test_one_search_at_a_time_starts_beside_a_single_planned_check():
    pool = Pool()
    head_start = HeadStart(pool)
    head_start.expect([task("a"), task("b")])
    planned = [head_start.submit(task(None)), head_start.submit(task(None))]
    head_start.use_idle_worker(planned)
    assert len(pool) == 2
    planned[0].future.set_result(None)
    head_start.use_idle_worker(planned)
    head_start.use_idle_worker(planned)
    assert [job.task.attempt for job in pool] == [None, None, "a"]


@pytest.mark.parametrize(
    ("asked", "is_reused"), [(task("a"), True), (task("a", 0.5), False), (task("b"), False)]
)
def test_only_the_same_search_with_the_same_limit_is_reused(asked, is_reused):
    pool = Pool()
    head_start = HeadStart(pool)
    head_start.expect([task("a")])
    head_start.use_idle_worker([pool.submit(task(None))])
    assert (head_start.submit(asked) is pool[1]) == is_reused


@pytest.mark.slow
@pytest.mark.campaign
def test_two_workers_do_the_same_checks_as_one():
    alone, together = (
        climb("2pc", "agreement", within=math.inf, max_work=100, workers=workers) for workers in (1, 2)
    )
    assert (together.checks, together.states, together.work) == (alone.checks, alone.states, alone.work)
