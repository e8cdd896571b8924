"""The reduced search against the unreduced one, for random programs with scripts, expiry and blocked clients."""

import random
import time

import pytest
from live_support import connect_redis, outcomes, redis

KEYS = ["x", 'y "\xe9"']
SCRIPTS = [
    "return redis.call('get', KEYS[1])",
    "return redis.call('incr', ARGV[1])",  # a key that it does not declare
    "if redis.call('exists', KEYS[1]) == 1 then return redis.call('rpush', 'queue', 1) end",
    "return redis.call('get', redis.call('get', 'pointer'))",
    "redis.call('incr', KEYS[1]); return redis.call('pexpire', ARGV[1], 1500)",
    "redis.call('incr', ARGV[1]); error('after the write')",
]
OPERATIONS = {
    "get": lambda cache, key, script: cache.get(key),
    "increment": lambda cache, key, script: cache.incr(key),
    "lease": lambda cache, key, script: cache.set(key, 7, px=500, nx=True),
    "ttl": lambda cache, key, script: cache.ttl(key),
    "count": lambda cache, key, script: cache.dbsize(),
    "point": lambda cache, key, script: cache.set("pointer", KEYS[1]),
    "push": lambda cache, key, script: cache.rpush("queue", 2),
    "pop": lambda cache, key, script: cache.blpop(["queue"], 2),
    "move": lambda cache, key, script: cache.blmove("queue", "done", 2),
    "done": lambda cache, key, script: cache.llen("done"),
    "eval": lambda cache, key, script: cache.eval(script, 1, key, KEYS[0]),
    "script": lambda cache, key, script: cache.register_script(script)([key], [KEYS[1]]),
    "transaction": lambda cache, key, script: cache.pipeline().eval(script, 1, key, key).get(key).execute(),
    "event": lambda cache, key, script: wait_for_expiry(cache),
}


def wait_for_expiry(cache):
    with cache.pubsub() as events:
        events.subscribe("__keyevent@0__:expired")
        events.get_message(timeout=1)
        return (events.get_message(timeout=1) or {}).get("data")


def make_actor(program):
    def run():
        cache, answers = connect_redis(socket_timeout=None), []
        for delay, name, key, script in program:
            time.sleep(delay)
            try:
                answers.append(OPERATIONS[name](cache, key, script))
            except redis.ResponseError:
                answers.append("error")
        return answers

    return run


def final_state(run):
    cache = connect_redis()
    return run.results, cache.mget(KEYS), cache.lrange("queue", 0, -1), cache.lrange("done", 0, -1)


def compare(live, programs):
    connect_redis().set("pointer", KEYS[0])
    actors = {f"p{number}": make_actor(program) for number, program in enumerate(programs)}
    expected = outcomes(live, actors, final_state, reduce=False)
    assert outcomes(live, actors, final_state) == expected, programs
    return expected


TRAPS = {
    "undeclared key": [[(0, "script", "x", SCRIPTS[1])], [(0, "get", KEYS[1], "")]],
    "key in a key": [
        [(0, "eval", "x", SCRIPTS[3])],
        [(0, "point", "", "")],
        [(0, "increment", KEYS[1], "")],
    ],
    "write before an error": [[(0, "transaction", "x", SCRIPTS[5])], [(0, "get", "x", "")]],
    "effect of a served client": [
        [(0, "move", "", "")],
        [(1, "push", "", "")],
        [(1, "get", "x", ""), (0, "done", "", "")],
    ],
}


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("name", TRAPS)
def test_dependencies_that_declared_keys_miss(live, name):
    assert len(compare(live, TRAPS[name])) > 1


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
def test_random_programs(live, seed):
    rng = random.Random(seed)
    names = [*OPERATIONS, "script", "script", "eval", "pop"]
    if seed % 4:
        names.remove("event")
    else:
        connect_redis().config_set("notify-keyspace-events", "Ex")
        names += ["event", "lease"] * 3
    programs = [
        [
            (rng.choice([0, 0, 1]), rng.choice(names), rng.choice(KEYS), rng.choice(SCRIPTS))
            for _ in range(size)
        ]
        for size in rng.choice([(2, 2), (3, 2), (2, 1, 1)])
    ]
    compare(live, programs)


@pytest.mark.parametrize(
    ("command", "name"), [("subscribe", "x"), ("psubscribe", "[xy]"), ("subscribe", "other")]
)
def test_the_reduction_keeps_what_a_subscriber_hears(live, command, name):
    def listen():
        channel = connect_redis().pubsub()
        getattr(channel, command)(name)
        return [message["data"] for _ in range(3) if (message := channel.get_message(timeout=1))][1:]

    def search(**options):
        actors = {"s": listen, **{key: lambda key=key: connect_redis().publish(key, key) for key in "xy"}}
        return outcomes(live, actors, lambda run: sorted(run.results.items()), **options)

    assert search() == search(reduce=False)


def test_subscribers_of_different_channels_commute(live):
    def listen(name):
        channel = connect_redis().pubsub()
        channel.subscribe(name)
        connect_redis().incr(name)
        channel.unsubscribe()

    def count_schedules(*names):
        return live.explore({name: lambda name=name: listen(name) for name in names}, on=1).schedules

    assert count_schedules("x", "y") == count_schedules("x") * count_schedules("y")
