"""A saved schedule brings its own faults, also to the search that replaces it."""

import contextlib

import pytest
from live_support import connect_redis, redis

from everyway import UsageError, at_most
from everyway.testing import CounterexampleFound

SAVED_BY_0_3 = """\
# everyway-schedule/1
a: INCRBY
a [crash]
a [restart]
a: INCRBY
a: SET
a: GET
a: ends
"""


def count():
    with contextlib.suppress(redis.ConnectionError):
        connect_redis().incr("n")
        connect_redis().set("done", 1, ex=10)
        connect_redis().get("n")


def count_after_a_read():
    with contextlib.suppress(redis.ConnectionError):
        connect_redis().exists("flag")
    count()


def is_counted_once():
    return connect_redis().mget("n", "done") == [b"1", b"1"]


def is_not_counted_twice():
    return connect_redis().get("n") != b"2"


@pytest.mark.slow
@pytest.mark.sampled(1)
@pytest.mark.parametrize("actor", [count, count_after_a_read])
@pytest.mark.parametrize(
    ("faults", "repeated", "check"),
    [
        ({"crashes": 1}, {}, is_counted_once),
        ({"crashes": 1, "restarts": 1}, {}, is_not_counted_twice),
        ({"losses": 1}, {}, is_counted_once),
        ({"pauses": 1}, {"pause_for": "31s"}, is_counted_once),
    ],
)
def test_the_faults_need_not_be_repeated(live, actor, faults, repeated, check):
    schedule = live.explore({"a": count}, check, on=1, **faults, **repeated).schedule
    with pytest.raises(CounterexampleFound, match="the check fails"):
        live.replay(schedule, {"a": actor}, check, on=1, **repeated)


def test_a_schedule_of_release_0_3_is_replayed_with_its_crash(live, tmp_path):
    path = tmp_path / "twice.schedule"
    path.write_text(SAVED_BY_0_3)
    with pytest.raises(CounterexampleFound, match=r"Found in schedule 1\."):
        live.replay(path, {"a": count}, is_not_counted_twice)
    assert live.reports[-1].schedule == SAVED_BY_0_3.splitlines()[1:]


def test_the_search_that_replaces_a_schedule_has_no_smaller_budgets(live):
    actors = {name: lambda: connect_redis().incr("n") for name in "abc"}
    saved = ["a: GET", "a [crash]", "renamed [crash]", "b: ECHO x [restart]"]
    verdict = str(live.replay(saved, actors, crashes=at_most(1, "b"), on=1))
    assert verdict.startswith(
        "The code no longer allows the saved schedule, so all schedules were searched. Holds"
    )
    assert "with at most 2 crashes (b, a only) (" in verdict


def test_a_pause_needs_its_length(live):
    with pytest.raises(UsageError, match=r"a pause, but not its length\. Pass the pause_for="):
        live.replay(["clock [pause]"], {"a": count})
