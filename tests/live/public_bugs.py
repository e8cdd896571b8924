"""Scenarios for bugs in released libraries. test_live_public_bugs.py runs each with a pinned release on the path."""

import asyncio
import datetime
import os
import uuid

import redis


def test_pgqueuer(live):
    """Issue 761: a concurrency limit misses a claim that is not committed yet."""
    import asyncpg
    from pgqueuer import AsyncpgDriver, Queries
    from pgqueuer.ports.repository import EntrypointExecutionParameter

    async def prepare():
        queries = Queries(AsyncpgDriver(await asyncpg.connect()))
        await queries.install()
        await queries.enqueue(["task", "task"], [None, None], [0, 0])

    async def claim():
        queries = Queries(AsyncpgDriver(await asyncpg.connect()))
        limits = {"task": EntrypointExecutionParameter(concurrency_limit=1)}
        return len(await queries.dequeue(1, limits, uuid.uuid4(), None, datetime.timedelta(seconds=30)))

    def check(run):
        assert sum(run.results.values()) <= 1

    asyncio.run(prepare())
    live.verify({"a": claim, "b": claim}, check, on=1)


def test_rq(live):
    """Pull request 1605: a job whose dependency finishes meanwhile is never enqueued."""
    from rq import Queue, SimpleWorker

    queue = Queue(connection=redis.from_url(os.environ["REDIS_URL"]))
    parent = queue.enqueue("builtins.int", job_id="parent")

    def finish():
        parent.started_at = parent.ended_at = parent.created_at
        worker = SimpleWorker([queue], connection=queue.connection, prepare_for_work=False)
        worker.handle_job_success(parent, queue, queue.started_job_registry)

    def add():
        queue.enqueue("builtins.int", depends_on="parent", job_id="child")

    def check():
        assert "child" in queue.job_ids

    live.verify({"finish": finish, "add": add}, check, on=1)


def test_arq(live):
    """Issue 329: a job that finishes while its status is read is reported as not found."""
    from arq import ArqRedis, Worker, func
    from arq.jobs import Job, serialize_job

    def connect():
        return ArqRedis.from_url(os.environ["REDIS_URL"])

    async def task(context):
        return 1

    async def work():
        await Worker([func(task, name="task")], redis_pool=connect(), burst=True, poll_delay=0).main()

    async def status():
        return (await Job("job", connect()).status()).value

    def check(run):
        assert run.results["status"] != "not_found"

    client = redis.from_url(os.environ["REDIS_URL"])  # enqueue_job of 0.24.0 needs an older redis-py
    client.set("arq:job:job", serialize_job("task", (), {}, None, 1))
    client.zadd("arq:queue", {"job": 1})
    live.verify({"work": work, "status": status}, check, on=1)


def test_aiocache(live):
    """Issue 979: a task that releases a RedLock removes the event of the task that has just acquired it."""
    from aiocache import RedisCache
    from aiocache.lock import RedLock

    port = live.redis_port

    async def lock(cache):
        async with RedLock(cache, "lock", lease=10):
            pass

    async def serve():
        cache = RedisCache(port=port)
        await asyncio.gather(lock(cache), lock(cache))

    live.verify({"server": serve}, interleave=True, on=1)


def test_saq(live):
    """Issue 124: the sweeper aborts a job that a worker has just taken from the queue."""
    from saq import Queue, Status, Worker

    def connect():
        return Queue.from_url(os.environ["REDIS_URL"])

    async def task(context):
        return 1

    async def work():
        await Worker(connect(), [("task", task)]).process()

    async def sweep():
        return await connect().sweep()

    async def check(run):
        assert (await connect().job("job")).status == Status.COMPLETE

    asyncio.run(connect().enqueue("task", key="job"))
    live.verify({"work": work, "sweep": sweep}, check, on=1)


def test_dbos(live):
    """Pull request 603: replicas that start on a new database at the same time collide in its migrations."""
    from dbos import DBOS

    url = live.database_url

    def start():
        DBOS(config={"name": "app", "system_database_url": url})
        DBOS.launch()
        DBOS.destroy()

    live.verify({"a": start, "b": start}, on=1, within="5min")
