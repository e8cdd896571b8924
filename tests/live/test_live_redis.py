"""Redis's own semantics, as actors see them through the proxy."""

import asyncio
import itertools
import os
import time

import pytest
from live_support import connect_redis, outcomes, redis

from everyway.live import Live, UnsupportedError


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


def test_an_expiry_is_announced_in_order_and_only_to_a_present_subscriber(live):
    cache = connect_redis()
    cache.config_set("notify-keyspace-events", "Ex")
    for key, seconds in [("missed", 1), ("second", 4), ("first", 3)]:
        cache.set(key, 1, ex=seconds)

    def listen():
        time.sleep(2)
        events = connect_redis(socket_timeout=None).pubsub(ignore_subscribe_messages=True)
        events.subscribe("__keyevent@0__:expired")
        return [(event["data"], round(time.time() % 60)) for event in itertools.islice(events.listen(), 2)]

    assert outcomes(live, {"a": listen}, lambda run: run.results["a"]) == [[(b"first", 3), (b"second", 4)]]


def test_an_expired_key_is_not_counted(live):
    def count():
        connect_redis().set("key", 1, ex=1)
        time.sleep(2)
        return connect_redis().dbsize()

    assert outcomes(live, {"a": count}, lambda run: run.results["a"]) == [0]


@pytest.mark.parametrize(("delay", "expected"), [(1, [("a", 0)]), (0, [("a", 0), ("b", 0)])])
def test_the_client_that_has_waited_longest_is_served_before_the_next_command(live, delay, expected):
    def pop(after):
        time.sleep(after)
        return connect_redis().blpop(["jobs"], 3)

    def push():
        time.sleep(2)
        connect_redis().rpush("jobs", 1)
        return connect_redis().llen("jobs")

    actors = {"a": lambda: pop(0), "b": lambda: pop(delay), "push": push}
    assert (
        outcomes(live, actors, lambda run: ("a" if run.results["a"] else "b", run.results["push"]))
        == expected
    )


def test_pfcount_aborts_a_transaction_that_watches_its_key(live):
    connect_redis().pfadd("visitors", "a")

    def transaction():
        with connect_redis().pipeline() as pipe:
            pipe.watch("visitors")
            pipe.multi()
            pipe.set("other", 1).execute()

    actors = {"a": transaction, "b": lambda: connect_redis().pfcount("visitors")}
    assert outcomes(live, actors, lambda run: list(run.errors), raises=redis.WatchError) == [["a"], []]


def test_scripts_on_different_keys_cost_no_more_than_commands(live):
    cache = connect_redis()
    script = cache.register_script("return redis.call('LLEN', KEYS[1])")

    def count_schedules(length):
        def poll(queue):
            for _ in range(5):
                length(queue)
                time.sleep(1)

        return live.explore({"a": lambda: poll("a"), "b": lambda: poll("b")}, on=1).schedules

    assert (count_schedules(lambda queue: script([queue])), count_schedules(cache.llen)) == (6, 6)


def test_a_call_without_a_fallback_can_miss_a_script_that_another_actor_loads(live):
    script = connect_redis().register_script("return 1")
    actors = {"loader": script, "caller": lambda: connect_redis().evalsha(script.sha, 0)}
    found = outcomes(live, actors, lambda run: list(run.errors), raises=redis.exceptions.NoScriptError)
    assert found == [["caller"], []]


def test_the_answer_to_a_script_can_be_lost_after_its_loading(live):
    script = connect_redis(retry=redis.retry.Retry(redis.backoff.NoBackoff(), 1)).register_script(
        "return redis.call('incr', 'n')"
    )
    assert outcomes(live, {"a": script}, counter, losses=1) == [1, 2]


def test_a_schedule_that_lists_the_loading_of_a_script_is_replayed(live):
    saved = ["a: EVALSHA", "a: SCRIPT LOAD", "a: EVALSHA"]
    assert live.replay(saved, {"a": increment_with_lua}, counter).stopped_by == "replayed"


async def sweep_and_claim():
    client = redis.asyncio.from_url(os.environ["REDIS_URL"])
    sweep = client.register_script(
        "if redis.call('EXISTS', 'active') == 1 then redis.call('SET', 'swept', 1) end"
    )
    await asyncio.gather(sweep(), client.set("active", 1))


def test_the_requests_of_other_tasks_arrive_while_a_script_is_loaded(live):
    assert outcomes(live, {"a": sweep_and_claim}, lambda: connect_redis().exists("swept")) == [1]


def test_a_schedule_in_which_a_script_overtakes_other_tasks_is_replayed(live):
    report = live.replay(
        ["a: EVALSHA", "a: SET"], {"a": sweep_and_claim}, lambda: not connect_redis().exists("swept")
    )
    assert report.stopped_by == "replayed"


def test_a_tests_functions_and_settings_are_undone(live):
    cache = connect_redis()
    before = cache.config_get("*"), cache.function_list()
    with Live.for_test(live._session):
        cache.function_load("#!lua name=library\nredis.register_function('one', function() return 1 end)")
        cache.config_set("maxmemory-policy", "allkeys-lru")
    assert (cache.config_get("*"), cache.function_list()) == before


def connect_to_redis_8():
    client = connect_redis()
    if not client.command_list(pattern="msetex") or "valkey_version" in client.info():
        pytest.skip("needs Redis 8.4")
    return client


def connect_with_field_expiry():
    client = connect_redis()
    if not client.command_list(pattern="hexpire"):
        pytest.skip("needs Redis 7.4 or Valkey 9")
    return client


def test_expired_fields_of_a_hash_are_gone(live):
    client = connect_with_field_expiry()
    client.hset("sessions", mapping={"ann": 1, "bob": 1, "cat": 1})
    client.hexpire("sessions", 1, "cat")
    client.hexpire("sessions", 5, "bob")
    client.set("token", 1, ex=1)
    time.sleep(2)
    assert (client.hlen("sessions"), client.dbsize()) == (2, 1)

    def count_fields():
        client.hexpire("sessions", 1, "ann")
        counts = []
        for _ in range(3):
            counts.append((client.hlen("sessions"), client.exists("sessions")))
            time.sleep(2)
        return counts

    assert outcomes(live, {"a": count_fields}, lambda run: run.results["a"]) == [[(2, 1), (1, 1), (0, 0)]]


def test_the_expiry_of_a_field_is_announced_once(live):
    client = connect_with_field_expiry()
    if "valkey_version" not in client.info():
        pytest.skip("Redis sends no hexpired when an access deletes the last field")
    client.config_set("notify-keyspace-events", "KA")

    def listen():
        client.hset("leases", "ann", 1)
        client.hexpire("leases", 1, "ann")
        events = client.pubsub()
        events.subscribe("__keyspace@0__:leases")
        return [event["data"] for event in iter(lambda: events.get_message(timeout=5), None)]

    assert outcomes(live, {"a": listen}, lambda run: run.results["a"]) == [[1, b"hexpired", b"del"]]


def test_a_blocked_reader_claims_an_entry_once_it_is_idle(live):
    client = connect_to_redis_8()
    client.xadd("jobs", {"n": 1})
    client.xgroup_create("jobs", "workers", "0")
    client.xreadgroup("workers", "crashed", {"jobs": ">"})

    def wait():
        began = time.time()
        client.execute_command("XREADGROUP GROUP workers w BLOCK 4000 CLAIM 1000 STREAMS jobs >")
        return round(time.time() - began)

    assert outcomes(live, {"a": wait}, lambda run: run.results["a"]) == [1]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize(
    ("wait", "write"),
    [
        ("BLPOP reply 2", "SET reply done"),
        ("BLMOVE reply other LEFT LEFT 2", "ZADD reply 1 done"),
        ("BZPOPMIN reply 2", "RPUSH reply done"),
        ("XREAD BLOCK 2000 STREAMS reply other 0 0", "SET reply done"),
    ],
)
def test_a_key_of_another_type_does_not_wake_a_blocked_client(live, wait, write, protocol):
    def send(command, delay):
        time.sleep(delay)
        began, client = time.time(), connect_redis(protocol=protocol, socket_timeout=None)
        try:
            return client.execute_command(*command.split()) or None, round(time.time() - began)
        except redis.ResponseError as error:
            return str(error).split()[0]

    for delay, expected in ((0, (None, 2)), (2, "WRONGTYPE")):
        actors = {"a": lambda delay=delay: send(wait, delay), "b": lambda: send(write, 1)}
        assert outcomes(live, actors, lambda run: run.results["a"]) == [expected]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("sections", [(), ("all",), ("keyspace",)])
def test_info_counts_the_current_keys(live, sections, protocol):
    def count():
        return connect_redis(protocol=protocol).info(*sections).get("db0", {"keys": 0})["keys"]

    actors = {"a": count, "b": lambda: connect_redis().set("key", 1)}
    assert outcomes(live, actors, lambda run: run.results["a"]) == [0, 1]
