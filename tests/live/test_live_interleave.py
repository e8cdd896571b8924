"""``interleave=True`` reorders the concurrent requests and answers of one actor."""

import asyncio
import os

import pytest
from live_support import ACCOUNTS, connect_redis, outcomes, psycopg, sql
from redis.asyncio import Redis

from everyway.testing import CounterexampleFound


def run_tasks(*commands):
    """Return an actor that sends each command in a task, and returns the answers in their order of arrival."""

    async def actor():
        client, answers = Redis.from_url(os.environ["REDIS_URL"]), []

        async def send(number, command):
            answers.append((number, await client.execute_command(*command.split())))

        await asyncio.gather(*(send(number, command) for number, command in enumerate(commands)))
        return answers

    return actor


def test_by_default_the_verdict_names_the_orders_that_were_not_tried(live):
    report = live.verify({"a": run_tasks("INCR n", "INCR n")}, lambda run: run.results["a"], on=1)
    assert report.returned == [[(0, 1), (1, 2)]]
    assert "see interleave=" in str(report)


def test_requests_and_answers_come_in_every_order(live):
    actors = {"a": run_tasks("INCR n", "INCR n")}
    assert outcomes(live, actors, lambda run: run.results["a"], interleave=True) == [
        [(0, 1), (1, 2)],
        [(0, 2), (1, 1)],
        [(1, 1), (0, 2)],
        [(1, 2), (0, 1)],
    ]
    assert "interleave" not in str(live.reports[-1])


def test_a_saved_schedule_distinguishes_tasks_with_the_same_request(live):
    actors = {"a": run_tasks("INCR n", "INCR n")}

    def check(run):
        assert run.results["a"] != [(0, 2), (1, 1)]

    schedule = live.explore(actors, check, interleave=True, on=1).schedule
    with pytest.raises(CounterexampleFound, match=r"Found in schedule 1\."):
        live.replay(schedule, actors, check)


@pytest.mark.slow
def test_either_task_can_get_a_row_lock_first(live):
    sql(ACCOUNTS)

    async def update(change):
        async with await psycopg.AsyncConnection.connect() as db:
            await db.execute(f"UPDATE account SET cents = cents {change} WHERE id = 1")

    async def actor():
        await asyncio.gather(update("+ 1"), update("* 2"))

    def state():
        return sql("SELECT max(cents) FROM account")[0][0]

    assert outcomes(live, {"a": actor}, state, interleave=True) == [1, 2]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("commands", "other"), [(["INCR x", "GET y"], "INCR y"), (["BLPOP q 1", "GET x"], "RPUSH q 1")]
)
def test_the_reduction_keeps_all_outcomes(live, commands, other):
    actors = {"a": run_tasks(*commands), "b": lambda: connect_redis().execute_command(*other.split())}
    reduced, full = (
        outcomes(live, actors, lambda run: run.results, interleave=True, reduce=reduce)
        for reduce in (True, False)
    )
    assert reduced == full
    assert len(full) > 1
