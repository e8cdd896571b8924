"""Crashes, lost answers, pauses, the virtual clock, and fakes of HTTP services."""

import asyncio
import datetime
import os
import random
import threading
import time
import uuid

import pytest
from live_support import ACCOUNTS, balance, connect_redis, deposit, outcomes, psycopg, redis, sql

from everyway import UsageError, at_most
from everyway.testing import NoticeWarning


def test_a_crash_can_strike_between_any_two_steps(live):
    def count():
        for key in "xy":
            connect_redis().incr(key)

    def state(run):
        return [int(value or 0) for value in connect_redis().mget("x", "y")], run.crashed

    crashed = [([0, 0], ("a",)), ([1, 0], ("a",)), ([1, 1], ("a",)), ([1, 1], ())]
    assert outcomes(live, {"a": count}, state, crashes=1) == crashed
    restarted = [([1, 1], ("a",)), ([1, 1], ()), ([2, 1], ("a",)), ([2, 2], ("a",))]
    assert outcomes(live, {"a": count}, state, crashes=1, restarts=1) == restarted


def test_a_restarted_actor_can_meet_its_own_old_lock(live):
    sql(ACCOUNTS)

    def claim():
        with psycopg.connect() as db:
            return len(db.execute("SELECT FROM account FOR UPDATE SKIP LOCKED").fetchall())

    assert outcomes(live, {"a": claim}, lambda run: run.results["a"], crashes=1, restarts=1) == [0, 2]


def test_a_budget_can_name_its_actors(live):
    actors = dict.fromkeys("ab", lambda: connect_redis().incr("n"))
    assert outcomes(live, actors, lambda run: run.crashed, crashes=at_most(1, "b")) == [("b",), ()]


def test_a_retry_after_a_lost_answer_to_commit_pays_twice(live):
    sql(ACCOUNTS)

    def pay():
        try:
            deposit()
        except psycopg.OperationalError:
            deposit()

    report = live.explore({"pay": pay}, lambda: balance() == 1, losses=1)
    assert report.schedule[2] == "pay [loss]: COMMIT"


@pytest.mark.parametrize(
    ("pause", "expected"), [("29s", [2]), pytest.param("31s", [1, 2], marks=pytest.mark.slow)]
)
def test_a_lock_fails_if_its_holder_pauses_longer_than_the_lease(live, pause, expected):
    cache = connect_redis()
    with cache.lock("loads the script"):
        pass

    def increment():
        with cache.lock("lock", timeout=30, sleep=0.5):
            cache.set("n", int(cache.get("n") or 0) + 1)

    options = {"pauses": 1, "pause_for": pause, "raises": redis.exceptions.LockNotOwnedError}
    assert (
        outcomes(live, {"a": increment, "b": increment}, lambda: int(cache.get("n")), **options) == expected
    )


def test_a_timer_overtakes_a_request_only_if_it_may_be_premature(live):
    def late():
        time.sleep(1)
        connect_redis(socket_timeout=None).set("last", "late")

    actors = {"early": lambda: connect_redis(socket_timeout=None).set("last", "early"), "late": late}
    assert outcomes(live, actors, lambda: connect_redis().get("last")) == [b"late"]
    assert "timers that fire while a request is pending" in str(live.reports[-1])
    assert outcomes(live, actors, lambda: connect_redis().get("last"), premature=1) == [b"early", b"late"]


def test_a_fault_that_never_strikes_is_a_notice(live):
    with pytest.warns(NoticeWarning, match="1 early timeout never occurred"):
        live.verify({"a": lambda: connect_redis(socket_timeout=None).incr("n")}, premature=1)


@pytest.mark.parametrize(
    "wait",
    [
        time.sleep,
        lambda seconds: asyncio.run(asyncio.sleep(seconds)),
        lambda seconds: threading.Event().wait(seconds),
    ],
)
def test_python_postgresql_and_redis_share_one_clock(live, wait):
    def read_clocks():
        began = time.monotonic()
        wait(3600)
        [[now]] = sql("SELECT clock_timestamp()")
        clocks = time.time(), datetime.datetime.now().timestamp(), now.timestamp(), connect_redis().time()[0]
        return round(time.monotonic() - began), {round(clock) for clock in clocks}

    one_o_clock = round(datetime.datetime(2040, 1, 1, 1, tzinfo=datetime.UTC).timestamp())
    assert outcomes(live, {"a": read_clocks}, lambda run: run.results["a"]) == [(3600, {one_o_clock})]


def test_random_values_repeat_and_differ_between_actors(live):
    def draw():
        connect_redis().incr("n")
        return random.random(), random.Random().random(), uuid.uuid4(), os.urandom(8), os.getpid()

    [results] = outcomes(live, {"a": draw, "b": draw}, lambda run: run.results, cache=False)
    assert not set(results["a"]) & set(results["b"])
    assert outcomes(live, {"a": draw}, lambda run: run.results["a"]) == [results["a"]]


def test_a_worker_loop_is_stopped_after_run_for(live):
    def poll():
        while True:
            connect_redis().incr("polls")
            time.sleep(1)

    found = outcomes(
        live, {"poll": poll}, lambda: connect_redis().get("polls"), forever=["poll"], run_for="3.5s"
    )
    assert found == [b"4"]


def test_records_keep_the_order_of_events(live):
    def critical():
        live.record("enter")
        connect_redis().get("x")
        live.record("leave")

    found = outcomes(live, {"a": critical, "b": critical}, lambda run: " ".join(run.records))
    assert found == ["enter enter leave leave", "enter leave enter leave"]


def test_threads_and_child_processes_belong_to_their_actor(live):
    def increment():
        connect_redis().incr("n")

    def with_thread():
        threading.Thread(target=increment).start()

    def with_fork():
        if not (pid := os.fork()):
            increment()
            os._exit(0)
        os.waitpid(pid, 0)

    actors = {"thread": with_thread, "fork": with_fork, "reader": lambda: int(connect_redis().get("n") or 0)}
    assert outcomes(live, actors, lambda run: run.results["reader"]) == [0, 1, 2]


def post_with_requests(url):
    return pytest.importorskip("requests").post(url, json={"cents": 5}, timeout=5).json()


def post_with_httpx(url):
    return pytest.importorskip("httpx").post(url, json={"cents": 5}, verify=False).json()


def post_with_aiohttp(url):
    async def post():
        async with pytest.importorskip("aiohttp").ClientSession() as session:
            return await (await session.post(url, json={"cents": 5})).json()

    return asyncio.run(post())


def function_fake(charges):
    def provider(request):
        charges.append(request.path + request.query["to"] + request.body.decode().replace(" ", ""))
        return 201, {"id": len(charges)}

    return provider


def wsgi_fake(charges):
    def provider(environ, start_response):
        body = environ["wsgi.input"].read().decode().replace(" ", "")
        charges.append(environ["PATH_INFO"] + environ["QUERY_STRING"][3:] + body)
        start_response("201 Created", [("Content-Type", "application/json")])
        return [b'{"id": ', b"%d}" % len(charges)]

    return provider


def asgi_fake(charges):
    async def provider(scope, receive, send):
        body = (await receive())["body"].decode().replace(" ", "")
        charges.append(scope["path"] + scope["query_string"][3:].decode() + body)
        await send(
            {
                "type": "http.response.start",
                "status": 201,
                "headers": [(b"content-type", b"application/json")],
            }
        )
        await send({"type": "http.response.body", "body": b'{"id": %d}' % len(charges)})

    return provider


@pytest.mark.parametrize(
    ("library", "post", "make_fake"),
    [
        ("requests", post_with_requests, function_fake),
        ("httpx", post_with_httpx, wsgi_fake),
        ("aiohttp", post_with_aiohttp, asgi_fake),
    ],
)
def test_a_retry_after_a_lost_http_answer_charges_twice(live, library, post, make_fake):
    pytest.importorskip(library)
    charges = []
    url = live.service("payments", make_fake(charges)) + "/charges?to=shop"

    def pay():
        try:
            return post(url)
        except Exception:
            return post(url)

    charge = '/chargesshop{"cents":5}'
    found = outcomes(live, {"pay": pay}, lambda run: (run.results["pay"]["id"], charges), losses=1)
    assert found == [(1, [charge]), (2, [charge, charge])]
    assert charges == []


def test_an_exception_in_a_fake_is_an_error_of_the_test(live):
    pytest.importorskip("requests")
    url = live.service("payments", lambda request: 1 / 0)
    with pytest.raises(UsageError, match=r"(?s)the fake payments raised.*ZeroDivisionError"):
        live.verify({"pay": lambda: post_with_requests(url)})
