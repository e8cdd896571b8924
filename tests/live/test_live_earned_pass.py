"""What stands between a complete search and a pass: the check's answer, the audit, timestamps and notices."""

import os
import time

import numpy
import pytest
from live_support import connect_redis, outcomes, psycopg, sql

from everyway import Outcome, UsageError
from everyway.live.redis.store import RedisStore, key_access
from everyway.live.search.footprint import Mode
from everyway.testing import CounterexampleFound, NoticeWarning


def increment():
    return connect_redis().incr("n")


def read_client_id():
    """Return a number that differs in every schedule."""
    return connect_redis().client_info()["id"]


async def is_correct():
    return False


def forget_to_await():
    assert is_correct()


@pytest.mark.parametrize(
    ("check", "complaint"),
    [
        (lambda: connect_redis().exists("missing"), "it returned 0"),
        (lambda: connect_redis().keys("missing"), r"it returned \[\]"),
        (lambda: numpy.array([1]).sum() == 0, "it returned .*False"),
        (is_correct, "it returned False"),
        (forget_to_await, "coroutine 'is_correct' was never awaited"),
        (lambda: [is_correct()], "coroutine 'is_correct' was never awaited"),
    ],
)
def test_a_check_that_says_no_fails(live, check, complaint):
    with pytest.raises(CounterexampleFound, match=f"the check fails: {complaint}"):
        live.verify({"a": increment}, check)


@pytest.mark.parametrize("forever", [[], ["a"]])
def test_an_actor_that_forgets_to_await_fails(live, forever):
    def work():
        increment()
        is_correct()
        while forever:
            time.sleep(1)

    with pytest.raises(CounterexampleFound, match=r"^a .*coroutine 'is_correct' was never awaited"):
        live.verify({"a": work}, forever=forever)


@pytest.mark.parametrize("answer", [[False, "sold out"], (True, False), {False}, {"ok": False, "count": 1}])
def test_only_explore_accepts_data_that_contains_false(live, answer):
    def check():
        return increment() and answer

    with pytest.raises(UsageError, match="counts as true because it is not empty"):
        live.verify({"a": increment}, check)
    report = live.explore({"a": increment}, check)
    assert (report.outcome, report.returned) == (Outcome.HOLDS, [answer])


def test_explore_collects_the_values_after_a_false_one(live):
    report = live.explore({"a": increment, "b": increment}, lambda run: run.results["a"] - 1, on=1)
    assert (report.outcome, report.returned) == (Outcome.VIOLATED, [0, 1])


@pytest.mark.parametrize("check", [lambda: os.getppid() > 0, lambda run: os.getppid() > 0])
def test_a_check_that_cannot_depend_on_the_schedule_is_an_error(live, check):
    with pytest.raises(UsageError, match="the check reads no server, no fake and not the run"):
        live.verify({"a": increment}, check)


@pytest.mark.parametrize("check", [lambda: None, lambda: True, lambda run: None, lambda run: run])
def test_an_empty_check_is_allowed(live, check):
    assert live.verify({"a": increment}, check).outcome is Outcome.HOLDS


def refuse(request):
    assert request.path == "/right"


def hide_errors(environ, start_response):
    try:
        assert environ["PATH_INFO"] == "/right"
    except Exception:
        start_response("500 Internal Server Error", [])
    return []


@pytest.mark.parametrize("fake", [refuse, hide_errors])
def test_a_failed_assertion_in_a_fake_is_a_counterexample(live, fake):
    requests, url = pytest.importorskip("requests"), live.service("bank", fake)
    with pytest.raises(
        CounterexampleFound, match=r"(?s)the fake bank fails at .*: assert '/wrong' ==.*GET bank/wrong"
    ):
        live.verify({"a": lambda: requests.get(f"{url}/wrong").ok})


def test_a_fake_sees_repeated_headers_and_keeps_the_length_for_head(live):
    httpx, tags = pytest.importorskip("httpx"), []

    def storage(environ, start_response):
        tags.append(environ["HTTP_X_TAG"])
        start_response("200 OK", [("Content-Length", "5")])
        return []

    url = live.service("storage", storage)
    actors = {
        "a": lambda: httpx.head(url, headers=[("X-Tag", "1"), ("X-Tag", "2")], verify=False).headers[
            "content-length"
        ]
    }
    assert outcomes(live, actors, lambda run: (run.results["a"], tags)) == [("5", ["1, 2"])]


@pytest.mark.parametrize(
    ("check", "verdict"),
    [
        (
            lambda: connect_redis().get("last"),
            r"Undecided .* a random schedule \(b: SET; a: SET\) had an outcome",
        ),
        (
            lambda: connect_redis().get("last") and None,
            "Undecided .* had an outcome that the search did not see",
        ),
        (lambda: connect_redis().get("last") == b"b", "the check fails: it returned False"),
    ],
)
def test_the_audit_catches_a_wrong_footprint(live, monkeypatch, check, verdict):
    monkeypatch.setattr(
        RedisStore, "_footprint", lambda _, command: frozenset({key_access(command[1], Mode.READ)})
    )
    actors = {name: lambda name=name: connect_redis().set("last", name) for name in "ab"}
    with pytest.raises(CounterexampleFound, match=verdict):
        live.verify(actors, check, hunt=True, on=1)
    assert (live.reports[-1].schedules, live.reports[-1].audited) == (1, 1)


def test_an_outcome_that_never_repeats_does_not_withdraw_the_pass(live):
    report = live.verify({"a": increment, "b": increment}, read_client_id, on=1)
    assert (report.outcome, report.audited) == (Outcome.HOLDS, 1)


@pytest.mark.campaign
@pytest.mark.slow
def test_the_audit_takes_a_tenth_of_the_work(live):
    actors = dict.fromkeys("ab", lambda: [increment() for _ in range(3)])
    report = live.verify(actors, cache=False, on=1)
    assert (report.schedules, report.audited) == (20, 2)
    assert live.verify(actors, cache=False, reduce=False, on=1).audited == 0


@pytest.mark.campaign
@pytest.mark.slow
def test_a_poller_by_timestamp_misses_a_late_commit(live):
    sql("CREATE TABLE event (name text, at timestamptz DEFAULT now())")

    def poll(since="-infinity"):
        return sql("SELECT name, at FROM event WHERE at >= %s::timestamptz", since)

    def check(run):
        rows = run.results["poller"]
        rows += poll(max((at for _, at in rows), default="-infinity"))
        assert {name for name, _ in rows} == {"a", "b"}

    actors = {name: lambda name=name: sql("INSERT INTO event VALUES (%s)", name) for name in "ab"}
    actors["poller"] = poll
    schedule = live.explore(actors, check, on=1).schedule
    assert schedule[0] == "clock [tick]"
    with pytest.raises(
        CounterexampleFound, match=r"(?s)each step takes a microsecond.*Found in schedule 1\."
    ):
        live.replay(schedule, actors, check)


def test_a_timestamp_from_before_the_first_request_can_arrive_late(live):
    actors = dict.fromkeys("ab", lambda: connect_redis().rpush("log", time.time()))

    def check():
        first, second = map(float, connect_redis().lrange("log", 0, -1))
        assert first <= second

    assert live.explore(actors, check, on=1).schedule == ["clock [tick]", "b: RPUSH", "a: RPUSH"]


def test_the_verdict_names_tied_timestamps_only_if_the_time_is_used(live):
    stamping = dict.fromkeys("ab", lambda: connect_redis().zadd("due", {"job": time.time()}))
    assert "timestamps" in str(live.verify(stamping, on=1))
    assert "timestamps" not in str(live.verify({"a": increment, "b": increment}, on=1))


def test_actors_that_cannot_race_get_a_notice(live):
    def read():
        return connect_redis().get("other")

    with pytest.warns(NoticeWarning, match="a and b never touch the same data"):
        live.verify({"a": increment, "b": read}, on=1)
    with pytest.warns(NoticeWarning, match="never touch the same data as c,"):
        live.verify({"a": increment, "b": increment, "c": read}, on=1)
    assert live.verify({"a": increment, "b": increment}, on=1).notices == []


@pytest.mark.parametrize(
    ("actor", "difference"),
    [
        (
            lambda: sql("SELECT %s::int8", time.process_time_ns()),
            r'after the same answers, a first sent "SELECT \d+::int8" and then "SELECT \d+::int8" at \S*live_support',
        ),
        (
            lambda: connect_redis().set("id", read_client_id()),
            r'answer to "CLIENT INFO" at \S+ was first ".*id=\d+ .*" and then ".*id=\d+ .*", after which a first '
            r'sent "SET id \d+" and then "SET id \d+" at \S*test_live_earned_pass.py:\d+',
        ),
    ],
)
def test_a_divergence_shows_both_requests(live, actor, difference):
    with pytest.raises(CounterexampleFound, match=difference):
        live.verify({"a": actor})


@pytest.mark.slow
def test_waking_without_a_request_is_no_step(live):
    def hold():
        with psycopg.connect() as db:
            db.execute("SELECT pg_advisory_xact_lock(1)")
            time.sleep(5)

    actors = {"holder": hold, "waiter": lambda: sql("SELECT pg_advisory_xact_lock(1)")}
    assert live.verify(actors, max_steps=20, on=1).outcome is Outcome.HOLDS


@pytest.mark.parametrize(
    ("answer", "message"),
    [
        (lambda ok: (ok, "sent twice"), r"returned \(False, 'sent twice'\), which counts as true"),
        (lambda ok: map(bool, [ok]), r"returned an iterator \(map\)"),
        (lambda ok: AssertionError("sent twice"), "Raise it instead"),
        (lambda ok: ok.__bool__, "returned the function __bool__"),
    ],
    ids=["message", "map", "exception", "method"],
)
def test_an_answer_that_is_true_whatever_happened_is_an_error(live, answer, message):
    with pytest.raises(UsageError, match=message):
        live.verify({"a": increment}, lambda run: answer(not run.results), on=1)
