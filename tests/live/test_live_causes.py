"""A step is named as a cause only if a replay confirms it, and replays find causes that the text does not show."""

import pickle
import time
from contextlib import suppress
from functools import partial

import pytest
from live_support import ACCOUNTS, balance, connect_redis, psycopg, redis, sql

from everyway.live.explanation import experiments

pytestmark = pytest.mark.slow


def explore(live, actors, check=None, **options):
    actors = actors if isinstance(actors, dict) else dict.fromkeys("ab", actors)
    report = live.explore(actors, check, on=1, **options)
    assert report.failure is not None
    return report


def causes(report):
    return [(conflict.pattern, conflict.target) for conflict in report.conflicts]


def requests(report):
    return [report.steps[number - 1].request for number in report.conflicts[0].steps]


def add_to_account(account=1):
    sql("UPDATE account SET cents = %s WHERE id = %s", balance(account) + 1, account)


def test_a_harmless_race_around_the_cause_is_not_named_although_its_swap_passes(live):
    sql(f"{ACCOUNTS}; CREATE TABLE tag (name text)")

    def add():
        visits = balance()
        if not sql("SELECT name FROM tag WHERE name = 'x'"):
            sql("INSERT INTO tag (name) VALUES ('x')")
            live.record("created")
        sql("UPDATE account SET cents = %s WHERE id = 1", visits + 1)

    report = explore(live, add, lambda run: balance() > 0 and len(run.records) == 1)
    assert causes(report) == [("check then insert", "tag")]


def test_the_stale_read_is_that_of_the_actor_that_writes_last(live):
    sql("CREATE TABLE tag (name text)")

    def add():
        if not sql("SELECT name FROM tag WHERE name = 'x'"):
            sql("INSERT INTO tag (name) VALUES ('x')")

    actors = dict.fromkeys("ab", add)
    found = explore(live, actors, lambda: len(sql("SELECT * FROM tag")) == 1)
    read_a, read_b, *writes = sorted(found.schedule, key=lambda line: ("SELECT" not in line, line[0]))
    with pytest.raises(AssertionError):
        live.replay([read_a, read_b, *writes], actors, lambda: len(sql("SELECT * FROM tag")) == 1, on=1)
    conflict = live.reports[-1].conflicts[0]
    assert (conflict.steps, conflict.stale_read, conflict.culprit) == ((2, 3, 5), 2, 5)


def test_a_valid_read_is_not_blamed_although_moving_it_repairs_the_schedule(live):
    sql(ACCOUNTS)

    def add():
        old = [balance(1), balance(2)]
        for account, cents in enumerate(old, 1):
            sql("UPDATE account SET cents = %s WHERE id = %s", cents + 1, account)

    report = explore(live, add, lambda: (balance(1), balance(2)) == (2, 2))
    assert [(conflict.pattern, conflict.row) for conflict in report.conflicts] == [("lost update", "id = 2")]


def test_a_request_can_be_postponed_while_the_other_actor_sleeps(live):
    sql(ACCOUNTS)

    def add():
        cents = balance()
        time.sleep(2)
        sql("UPDATE account SET cents = %s WHERE id = 1", cents + 1)

    assert causes(explore(live, add, lambda: balance() == 2)) == [("lost update", "account")]


def test_a_race_inside_functions_is_found_without_their_text(live):
    sql(f"""{ACCOUNTS};
        CREATE FUNCTION get_cents() RETURNS int LANGUAGE sql AS 'SELECT cents FROM account WHERE id = 1';
        CREATE FUNCTION set_cents(int) RETURNS void LANGUAGE sql AS 'UPDATE account SET cents = $1 WHERE id = 1'""")

    def add():
        sql("SELECT set_cents(%s)", sql("SELECT get_cents()")[0][0] + 1)

    report = explore(live, add, lambda: balance() == 2)
    assert set(requests(report)) == {"SELECT get_cents()", "SELECT set_cents(1)", "commits the statement"}


def test_a_cache_of_pickles_is_stale_too(live):
    sql("CREATE TABLE setting AS SELECT 'red' AS colour")
    store = connect_redis()

    def read():
        if store.get("settings") is None:
            store.set("settings", pickle.dumps(sql("SELECT colour FROM setting")), nx=True)
        return pickle.loads(store.get("settings") or pickle.dumps(None))

    def save():
        with psycopg.connect() as db:
            db.execute("UPDATE setting SET colour = 'blue'")
            store.delete("settings")

    report = explore(live, {"admin": save, "visitor": read}, lambda: read() == [("blue",)])
    assert causes(report) == [("stale cache", "settings")]


def test_a_lost_wake_up_names_the_request_that_removes_the_signal(live):
    store = connect_redis(socket_timeout=None)

    def work():
        while not store.set("lock", 1, nx=True):
            store.blpop(["signal"])
        store.pipeline().lpush("signal", 1).delete("lock").execute()
        store.delete("signal")

    report = explore(live, work)
    assert report.steps[report.conflicts[0].culprit - 1].request == "DEL signal"


def test_of_the_writes_that_a_restart_repeats_only_the_harmful_one_is_named(live):
    store = connect_redis()
    store.xgroup_create("events", "mailers", mkstream=True)

    def work():
        with suppress(redis.ResponseError):
            store.xgroup_create("events", "mailers")
        store.incr("starts")
        if store.set("claim", 1, nx=True):
            store.incr("done")

    report = explore(
        live, {"a": work}, lambda run: bool(store.get("done")) or not run.results, crashes=1, restarts=1
    )
    assert causes(report) == [("crash after a write", "claim")]


def test_a_fault_that_fits_no_pattern_is_named_by_itself(live):
    sql(ACCOUNTS)

    def pay():
        with suppress(psycopg.OperationalError):
            sql("UPDATE account SET cents = 1 WHERE id = 1")
            return 1
        return 0

    [conflict] = explore(live, {"a": pay}, lambda run: run.results["a"] == balance(), losses=1).conflicts
    assert (conflict.description, conflict.experiment) == (
        "a runs UPDATE account SET cents = 1 WHERE id = 1 in step 1, but the answer is lost.",
        "In a replay without the fault in step 1, the failure is gone.",
    )


def test_no_cause_is_named_without_an_experiment(live, monkeypatch):
    sql(ACCOUNTS)
    monkeypatch.setattr(experiments, "MAX_REPLAYS", 0)
    report = explore(live, partial(add_to_account, 1), lambda: balance() == 2)
    assert (report.conflicts, "UPDATE account" in str(report)) == ((), True)


def test_the_commit_of_a_cause_is_not_folded_however_many_steps_are_nearer(live):
    sql(ACCOUNTS)

    def add():
        with psycopg.connect() as db:
            [(cents,)] = db.execute("SELECT cents FROM account WHERE id = 1")
            db.execute("UPDATE account SET cents = %s WHERE id = 1", [cents + 1])
            for _ in range(20):
                db.execute("SELECT cents FROM account WHERE id = 2")

    report = explore(live, add, lambda: balance() == 2)
    assert str(report).count("COMMIT") == 2


def test_a_repetition_is_not_blamed_if_the_crash_alone_does_the_damage(live):
    store = connect_redis()

    def log_in():
        if store.incr("attempts") == 1:
            store.expire("attempts", 60)

    report = explore(live, {"a": log_in}, lambda: store.ttl("attempts") != -1, crashes=1, restarts=1)
    assert causes(report) == [("crash after a write", "attempts")]


def test_a_stale_read_through_a_view_is_told_from_the_valid_one(live):
    sql("CREATE TABLE ticket (guest text); CREATE VIEW seats AS SELECT 1 - count(*) AS free FROM ticket")

    def book():
        if sql("SELECT free FROM seats")[0][0]:
            sql("INSERT INTO ticket (guest) VALUES ('x')")

    report = explore(live, book, lambda: len(sql("SELECT * FROM ticket")) == 1)
    [conflict] = report.conflicts
    reader = report.steps[conflict.stale_read - 1].option.actor
    assert [step.option.actor for step in report.steps if step.summary.startswith("INSERT")][-1] == reader
    assert f"{reader} reads free = 1 from seats" in conflict.description


def test_two_writes_that_miss_each_other_are_both_described(live):
    sql("CREATE TABLE tag (id int)")
    if int(sql("SHOW server_version_num")[0][0]) < 150000:
        pytest.skip("needs MERGE")
    merge = (
        "MERGE INTO tag USING (VALUES (1)) v (id) ON tag.id = v.id WHEN NOT MATCHED THEN INSERT VALUES (1)"
    )
    report = explore(live, partial(sql, merge), lambda: len(sql("SELECT id FROM tag")) == 1)
    description = report.conflicts[0].description
    assert description.count("and does not see that") == 2
