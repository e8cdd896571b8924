"""Redis's own semantics, as actors see them through the proxy."""

import os
import time

import pytest
from live_support import connect_redis, outcomes, redis

from everyway.live import UnsupportedError


def counter():
    return int(connect_redis().get("n"))


def increment_unsafely():
    cache = connect_redis()
    cache.set("n", int(cache.get("n") or 0) + 1)


def increment_with_watch():
    def attempt(pipe):
        value = int(pipe.get("n") or 0)
        pipe.multi()
        pipe.set("n", value + 1)

    connect_redis().transaction(attempt, "n")


def increment_with_lua():
    connect_redis().register_script("return redis.call('set', 'n', (redis.call('get', 'n') or 0) + 1)")()


async def increment_asynchronously():
    cache = redis.asyncio.Redis.from_url(os.environ["REDIS_URL"])
    await cache.set("n", int(await cache.get("n") or 0) + 1)


@pytest.mark.parametrize(
    ("increment", "expected"),
    [
        (increment_unsafely, [1, 2]),
        (increment_asynchronously, [1, 2]),
        (increment_with_watch, [2]),
        (increment_with_lua, [2]),
    ],
)
def test_increments(live, increment, expected):
    assert outcomes(live, {"a": increment, "b": increment}, counter) == expected


@pytest.mark.parametrize(("is_transaction", "expected"), [(True, [0, 2]), (False, [0, 1, 2])])
def test_a_pipeline_is_atomic_only_as_a_transaction(live, is_transaction, expected):
    actors = {
        "writer": lambda: connect_redis().pipeline(is_transaction).set("x", 1).set("y", 1).execute(),
        "reader": lambda: connect_redis().exists("x", "y"),
    }
    assert outcomes(live, actors, lambda run: run.results["reader"]) == expected


@pytest.mark.parametrize("protocol", [2, 3])
def test_one_of_two_blocking_pops_gets_the_item_and_the_other_times_out(live, protocol):
    def pop():
        return bool(connect_redis(protocol=protocol).blpop(["jobs"], 3)), round(time.time() % 60)

    actors = {"a": pop, "b": pop, "push": lambda: connect_redis().rpush("jobs", 1)}
    found = outcomes(live, actors, lambda run: (run.results["a"], run.results["b"]))
    assert found == [((False, 3), (True, 0)), ((True, 0), (False, 3))]


@pytest.mark.parametrize("protocol", [2, 3])
def test_a_message_is_missed_by_a_subscriber_that_comes_late(live, protocol):
    def subscriber():
        channel = connect_redis(protocol=protocol).pubsub()
        channel.subscribe("news")
        channel.get_message(timeout=1)
        return (channel.get_message(timeout=1) or {}).get("data")

    actors = {"subscriber": subscriber, "publisher": lambda: connect_redis().publish("news", "hello")}
    assert outcomes(live, actors, lambda run: tuple(run.results.values())) == [(None, 0), (b"hello", 1)]


def test_blocking_stream_reads(live):
    cache = connect_redis()
    cache.xgroup_create("events", "workers", mkstream=True)
    actors = {
        "tail": lambda: len(cache.xread({"events": "$"}, block=1000) or ()),
        "worker": lambda: len(cache.xreadgroup("workers", "w", {"events": ">"}, block=1000) or ()),
        "producer": lambda: cache.xadd("events", {"n": 1}),
    }
    assert outcomes(live, actors, lambda run: (run.results["tail"], run.results["worker"])) == [
        (0, 1),
        (1, 1),
    ]


def test_the_starting_data_includes_expiry_other_databases_and_scripts(live):
    cache = redis.Redis(port=live.redis_port, db=3)
    cache.set("key", "old", ex=10)
    script = cache.script_load("return redis.call('ttl', 'key')")

    def read():
        ttl = cache.evalsha(script, 0)
        time.sleep(10)
        return ttl, cache.get("key")

    actors = {"reader": read, "writer": lambda: cache.set("key", "new")}
    assert outcomes(live, actors, lambda run: run.results["reader"]) == [(-1, b"new"), (10, b"new")]
    assert outcomes(live, {"reader": read}, lambda run: run.results["reader"]) == [(10, None)]
    assert (cache.get("key"), cache.ttl("key")) == (b"old", 10)


@pytest.mark.parametrize("command", ["CONFIG SET maxmemory 1", "CLIENT REPLY OFF", "WAIT 1 0"])
def test_commands_that_cannot_be_scheduled_are_refused(live, command):
    with pytest.raises(UnsupportedError, match=f"the Redis command {command.split()[0]}"):
        live.verify({"a": lambda: connect_redis().execute_command(*command.split())})
