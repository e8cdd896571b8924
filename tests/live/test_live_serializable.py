"""``Live.verify_serializable``: the oracle that needs no check."""

import json
import pickle
import random
import time
import urllib.request
import uuid
import warnings
from unittest import mock

import pytest
from live_support import ACCOUNTS, connect_redis, deposit, sql

from everyway import UsageError
from everyway.testing import CounterexampleFound, NoticeWarning

pytestmark = pytest.mark.slow


def anomaly(live, actor, **options):
    with pytest.raises(CounterexampleFound):
        live.verify_serializable({"a": actor, "b": actor}, on=1, **options)
    return live.reports[-1].failure.message.removeprefix("no serial order ends like this: ")


def test_a_lost_update_is_found_and_a_row_lock_holds(live):
    sql(ACCOUNTS)
    assert anomaly(live, deposit) == "in account (id = 1), cents is 1 instead of 2"
    assert live.reports[-1].conflicts[0].pattern == "lost update"
    report = live.verify_serializable(dict.fromkeys("ab", lambda: deposit("FOR UPDATE")), on=1)
    assert (report.masked, report.as_json()["masked"]) == ((), [])
    assert live.verify_serializable(
        dict.fromkeys("ab", deposit), ignore_columns=["account.cents"], on=1
    ).masked == ("account.cents",)


def test_generated_values_are_masked_and_listed(live):
    sql("CREATE TABLE note (id serial PRIMARY KEY, token uuid, at timestamptz DEFAULT now(), text text)")

    def add():
        [[number]] = sql("INSERT INTO note (token, text) VALUES (%s, 'a') RETURNING id", uuid.uuid4())
        return {"status": 201, "id": number}

    report = live.verify_serializable({"a": add, "b": add}, on=1)
    assert report.masked == ("note.at", "note.id", "note.token", "results['a']['id']", "results['b']['id']")
    assert "Masked as generated values: note.at, note.id" in str(report)


def test_calls_to_fakes_and_mocks_are_outcomes(live):
    url, send, keys = live.service("bank", lambda request: "ok"), mock.Mock(name="send"), connect_redis()

    def pay():
        if not keys.get("paid"):
            time.sleep(1)  # the serial order waits for it
            keys.set("paid", "yes")
            urllib.request.urlopen(f"{url}/charges", b"").read()
            send()

    assert anomaly(live, pay) == (
        "bank POST /charges is called 2 times instead of 1; send is called 2 times instead of 1"
    )


def test_faults_and_a_serial_failure_are_errors(live):
    with pytest.raises(UsageError, match="takes no faults"):
        live.verify_serializable({"a": deposit, "b": deposit}, crashes=1)
    with pytest.raises(UsageError, match=r"ignore_columns has 'a\.nope'"):
        live.verify_serializable(
            dict.fromkeys("ab", lambda: sql("SELECT 1")), ignore_columns=["a.nope"], on=1
        )
    with pytest.raises(UsageError, match="even in the serial order a, then b, a fails"):
        live.verify_serializable({"a": lambda: 1 / 0, "b": deposit})


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("paid_until", "difference"),
    [
        ("2045-06-01", "2045-07-01 00:00:00+00 instead of 2045-07-31 00:00:00+00"),
        ("2030-01-01", "* +720 h instead of * +1440 h"),
    ],
)
def test_a_lost_update_of_a_timestamp_is_found(live, paid_until, difference):
    sql(
        f"CREATE TABLE plan (id int PRIMARY KEY, until timestamptz); INSERT INTO plan VALUES (1, '{paid_until}')"
    )

    def renew():
        [[until]] = sql("SELECT greatest(until, now()) FROM plan")
        sql("UPDATE plan SET until = %s + interval '30 days'", until)

    assert anomaly(live, renew) == f"in plan (id = 1), until is {difference}"


def test_only_the_generated_parts_of_a_document_are_masked(live):
    sql("CREATE TABLE cart (id int PRIMARY KEY, items jsonb); INSERT INTO cart VALUES (1, '[]')")

    def item():
        return json.dumps([{"id": str(uuid.uuid4()), "at": int(time.time()), "count": 1}])

    def add():
        [[items]] = sql("SELECT items::text FROM cart")
        sql("UPDATE cart SET items = %s::jsonb || %s::jsonb", items, item())

    def add_atomically():
        sql("UPDATE cart SET items = items || %s::jsonb", item())

    assert (
        anomaly(live, add)
        == "in cart (id = 1), items is [{at: *, count: 1, id: *}] instead of [{at: *, count: 1, id: *}, {a…"
    )
    assert live.verify_serializable(dict.fromkeys("ab", add_atomically), on=1).masked == ("cart.items",)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "update",
    [
        lambda keys: keys.hset("key", "tea", int(keys.hget("key", "tea") or 0) + 1),
        lambda keys: keys.set("key", (keys.get("key") or b"") + f"{uuid.uuid4()};".encode()),
        lambda keys: keys.zadd("key", {"ann": (keys.zscore("key", "ann") or 0) + 1}),
    ],
    ids=["hash", "string", "sorted set"],
)
def test_a_lost_update_in_redis_is_found(live, update):
    keys = connect_redis()
    assert anomaly(live, lambda: update(keys) and None).startswith("in a row of Redis (key = key), value is")


def test_whether_a_key_expires_is_compared(live):
    keys = connect_redis()
    actors = {
        "a": lambda: (keys.exists("z") or keys.set("z", 1, ex=60)) and None,
        "b": lambda: keys.set("z", 1),
    }
    with pytest.raises(CounterexampleFound, match="z expires after 60 s instead of never"):
        live.verify_serializable(actors, on=1)
    assert live.verify_serializable(actors, ignore_columns=["Redis.ttl"], on=1).masked == ("Redis.ttl",)


def test_a_timestamp_in_a_pickle_does_not_mask_its_other_values(live):
    def visit():
        visits = pickle.loads(keys.get("session"))["visits"]
        keys.set("session", pickle.dumps({"visits": visits + 1, "seen": time.time()}))

    keys = connect_redis()
    keys.set("session", pickle.dumps({"visits": 0}))
    assert "'visits' 1" in anomaly(live, visit)


def test_a_lost_extension_of_some_minutes_from_now_is_found(live):
    keys = connect_redis()
    found = anomaly(live, lambda: keys.set("until", max(int(keys.get("until") or 0), int(time.time())) + 900))
    assert found.endswith("value is * +15 min instead of * +30 min")


def test_generated_results_must_agree_if_they_do_in_every_serial_order(live):
    def get_or_create(nx):
        if not keys.exists("secret"):
            keys.set("secret", uuid.uuid4().hex, nx=nx)
        return keys.get("secret").decode()

    keys = connect_redis()
    found = anomaly(live, lambda: get_or_create(nx=False))
    assert found == "results['a'] and results['b'] differ instead of being equal"
    live.verify_serializable(dict.fromkeys("ab", lambda: get_or_create(nx=True)), on=1)


def test_a_lost_extension_of_a_key_is_found(live):
    keys = connect_redis()
    keys.set("s", 1, ex=100)
    found = anomaly(live, lambda: keys.expire("s", keys.ttl("s") + 1))
    assert found == "in Redis, s expires after 101 s instead of after 102 s"


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("update", "masked"),
    [
        (lambda keys: keys.expire("s", 100), ()),
        (lambda keys: time.sleep(20) or keys.expire("s", 100), ("Redis.ttl",)),
        (lambda keys: keys.expire("s", random.randrange(100, 10**6)), ("Redis.ttl",)),
        (lambda keys: keys.set(uuid.uuid4().hex, 1, ex=60), ("Redis.key",)),
    ],
    ids=["same", "after a sleep", "random", "random key"],
)
def test_expiries_that_depend_on_the_clock_or_the_seed_are_masked(live, update, masked):
    keys = connect_redis(socket_timeout=5, retry=None)  # shorter than the other actor's sleep
    keys.set("s", 1, ex=100)
    actors = dict.fromkeys("ab", lambda: keys.incr("n") and update(keys))
    with warnings.catch_warnings(action="ignore", category=NoticeWarning):
        assert live.verify_serializable(actors, on=1).masked == masked
