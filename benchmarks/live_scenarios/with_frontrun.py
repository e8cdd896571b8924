"""The scenarios of with_everyway.py and tests/live/public_bugs.py, for frontrun.

frontrun does not reset the servers, so each ``setup`` does. It keeps its default search (DPOR with two preemptions),
but does not replay a counterexample, which it would do ten times. everyway's time includes shrinking and a replay.
"""

import asyncio
import datetime
import inspect
import os
import uuid

import frontrun
import pytest
from orm_code import django_tags, sqlalchemy_account


def verify(setup, workers, invariant, explore=frontrun.explore, **options):
    """Search, and report the verdict in the words that live_bugs.py looks for."""
    violations = []

    def check(state):
        holds = invariant(state)
        if not holds:
            violations.append(state)
        return holds

    result = explore(setup, workers, check, reproduce_on_failure=0, **options)
    if inspect.isawaitable(result):
        result = asyncio.run(result)
    count = f"{result.num_explored} schedules"
    if result.property_holds:
        print(f"Holds ({count}).")
    elif result.property_holds is False and violations:
        pytest.fail(f"The invariant is violated after {count}.\n{result.explanation}", pytrace=False)
    else:
        raise RuntimeError(result.inconclusive_reason or result.explanation)


def test_pgqueuer():
    """Two workers claim jobs under a concurrency limit of one."""
    import asyncpg
    import psycopg
    from pgqueuer import AsyncpgDriver, Queries
    from pgqueuer.ports.repository import EntrypointExecutionParameter

    async def prepare():
        connection = await asyncpg.connect()
        queries = Queries(AsyncpgDriver(connection))
        await queries.install()
        await queries.enqueue(["task", "task"], [None, None], [0, 0])
        await connection.execute("CREATE TABLE initial AS TABLE pgqueuer")
        await connection.close()

    def setup():
        with psycopg.connect() as db:
            db.execute("DELETE FROM pgqueuer; INSERT INTO pgqueuer TABLE initial")
        return []

    async def claim(claimed):
        connection = await asyncpg.connect()
        queries = Queries(AsyncpgDriver(connection))
        limits = {"task": EntrypointExecutionParameter(concurrency_limit=1)}
        claimed.extend(await queries.dequeue(1, limits, uuid.uuid4(), None, datetime.timedelta(seconds=30)))
        await connection.close()

    asyncio.run(prepare())
    verify(setup, [claim, claim], lambda claimed: len(claimed) <= 1)


def test_rq():
    """A job is enqueued while its dependency finishes."""
    import redis
    from rq import Queue, SimpleWorker

    def connect():
        return Queue(connection=redis.from_url(os.environ["REDIS_URL"]))

    def setup():
        queue = connect()
        queue.connection.flushall()
        return queue, queue.enqueue("builtins.int", job_id="parent")

    def finish(state):
        queue, parent = state
        parent.started_at = parent.ended_at = parent.created_at
        worker = SimpleWorker([queue], connection=queue.connection, prepare_for_work=False)
        worker.handle_job_success(parent, queue, queue.started_job_registry)

    def add(state):
        connect().enqueue("builtins.int", depends_on="parent", job_id="child")

    verify(setup, [finish, add], lambda state: "child" in connect().job_ids)


def test_arq():
    """The status of a job is read while a worker runs it."""
    import redis
    from arq import ArqRedis, Worker, func
    from arq.jobs import Job, serialize_job

    def connect():
        return ArqRedis.from_url(os.environ["REDIS_URL"])

    def setup():
        client = redis.from_url(os.environ["REDIS_URL"])
        client.flushall()
        client.set("arq:job:job", serialize_job("task", (), {}, None, 1))
        client.zadd("arq:queue", {"job": 1})
        return {}

    async def task(context):
        return 1

    async def work(results):
        await Worker([func(task, name="task")], redis_pool=connect(), burst=True, poll_delay=0).main()

    async def status(results):
        results["status"] = (await Job("job", connect()).status()).value

    verify(setup, [work, status], lambda results: results["status"] != "not_found")


def test_aiocache():
    """Two tasks take the same RedLock. The race is on a variable of the library, so frontrun traces it."""
    import redis
    from aiocache import RedisCache
    from aiocache.lock import RedLock

    client = redis.from_url(os.environ["REDIS_URL"])

    def setup():
        client.flushall()
        RedLock._EVENTS.clear()
        return RedisCache(port=client.get_connection_kwargs()["port"]), []

    async def lock(state):
        cache, errors = state
        try:
            async with RedLock(cache, "lock", lease=10):
                pass
        except KeyError as error:
            errors.append(error)

    verify(setup, [lock, lock], lambda state: not state[1], trace_packages=["aiocache.lock"])


def test_django():
    """Two threads call get_or_create, through frontrun's helper for Django."""
    from frontrun.contrib.django import django_dpor

    tags = django_tags()

    def explore(setup, workers, invariant, **options):
        options["warn_nondeterministic_sql"] = False  # or it refuses Django's INSERT with a generated ID
        return django_dpor(setup=setup, threads=workers, invariant=invariant, **options)

    verify(tags.reset, [lambda _: tags.add()] * 2, lambda _: tags.count() == 1, explore)


def test_sqlalchemy():
    """Two threads deposit, each with a session of its own."""
    account = sqlalchemy_account()

    def setup():
        account.engine.dispose()  # fresh connections, as in its helper for SQLAlchemy
        account.reset()

    verify(setup, [lambda _: account.deposit()] * 2, lambda _: account.balance() == 2)
