"""Which conflict a counterexample leads with, and that no pattern is named which the schedule does not show."""

import asyncio
import json
import pickle
import re
import time
from contextlib import suppress
from functools import partial

import pytest
from live_support import ACCOUNTS, balance, connect_redis, deposit, psycopg, redis, sql
from testkit.browser import PROGRAM, Browser

pytestmark = pytest.mark.slow


def explore(live, actors, check=None, **options):
    report = live.explore(
        actors if isinstance(actors, dict) else dict.fromkeys("ab", actors), check, on=1, **options
    )
    assert report.failure is not None
    return report


def first(report):
    conflict = report.conflicts[0]
    return conflict.pattern, conflict.target, conflict.row


def patterns(report):
    return [one.pattern for one in report.conflicts if one.pattern]


def count(table):
    return sql(f"SELECT count(*) FROM {table}")[0][0]


def test_a_lost_update_has_its_row_values_and_steps(live):
    sql(ACCOUNTS)
    report = explore(live, deposit, lambda: balance() == 2)
    [conflict] = json.loads(json.dumps(report.as_json()))["conflicts"]
    del conflict["description"]
    assert conflict == {
        "pattern": "lost update",
        "server": "PostgreSQL",
        "target": "account",
        "row": "id = 1",
        "columns": ["cents"],
        "steps": [1, 3, 5],
        "culprit": 5,
        "read": "0",
        "written": ["1", "1"],
        "stale_read": 1,
        "experiment": "In a replay with step 1 after step 4, the failure is gone.",
    }


def test_an_update_from_the_first_of_two_reads_is_described_without_a_name(live):
    sql(ACCOUNTS)

    def add(amount):
        with psycopg.connect() as connection:
            [(cents,)] = connection.execute("SELECT cents FROM account WHERE id = 1")
            connection.execute("SELECT cents FROM account WHERE id = 1 FOR UPDATE")
            connection.execute("UPDATE account SET cents = %s WHERE id = 1", [cents + amount])

    report = explore(live, {"a": partial(add, 1), "b": partial(add, 2)}, lambda: balance() == 3)
    assert first(report) == (None, "account", "id = 1")
    assert re.findall(r"(reads|writes) cents = (\d)", report.conflicts[0].description) in (
        [("reads", "0"), ("writes", one), ("reads", one), ("writes", other)] for one, other in ("12", "21")
    )


def test_a_read_without_rows_locks_nothing_and_marks_its_omitted_conditions(live):
    sql("CREATE TABLE booking (room int, starts int)")

    def book():
        if not sql("SELECT starts FROM booking WHERE room = 1 AND starts < 12 FOR UPDATE"):
            sql("INSERT INTO booking (room, starts) VALUES (1, 10)")

    report = explore(live, book, lambda: count("booking") == 1)
    assert "finds no row in booking (room = 1, …) in step" in report.conflicts[0].description
    picture = report.trace._repr_html_()
    assert ">reads" in picture
    assert ">locks" not in picture


def test_the_race_on_what_the_check_reads_comes_before_a_harmless_one(live):
    sql(f"{ACCOUNTS}; CREATE TABLE tag (name text)")

    def add():
        [(visits,)] = sql("SELECT cents FROM account WHERE id = 1")
        if not sql("SELECT name FROM tag WHERE name = 'x'"):
            sql("INSERT INTO tag (name) VALUES ('x')")
        sql("UPDATE account SET cents = %s WHERE id = 1", visits + 1)

    report = explore(live, add, lambda: count("tag") == 1)
    assert first(report) == ("check then insert", "tag", "name = 'x'")


@pytest.mark.parametrize(
    "query",
    [
        "SELECT EXISTS (SELECT FROM booking WHERE room = 1 AND starts < 12 AND ends > 10)",
        "SELECT count(*) FROM booking b WHERE b.room = 1 AND int4range(b.starts, b.ends) && int4range(10, 12)",
    ],
)
def test_check_then_insert_with_a_range(live, query):
    sql("CREATE TABLE booking (room int, starts int, ends int)")

    def book():
        if not sql(query)[0][0]:
            sql("INSERT INTO booking (room, starts, ends) VALUES (1, 10, 12)")

    assert first(explore(live, book, lambda: count("booking") == 1)) == (
        "check then insert",
        "booking",
        "room = 1",
    )


def test_check_then_insert_without_a_list_of_columns(live):
    sql("CREATE TABLE tag (name text)")

    def add():
        if not sql("SELECT * FROM tag WHERE name = 'x'"):
            sql("INSERT INTO tag VALUES ('x')")

    assert first(explore(live, add, lambda: count("tag") == 1)) == ("check then insert", "tag", "name = 'x'")


def test_a_job_that_is_claimed_twice(live):
    sql("CREATE TABLE job AS SELECT 7 AS id, 'new' AS status")

    def claim():
        for (job,) in sql("SELECT id FROM job WHERE status = 'new' LIMIT 1"):
            sql("UPDATE job SET status = 'taken' WHERE id = %s", job)
            live.record(job)

    assert first(explore(live, claim, lambda run: run.records == [7])) == (
        "check then update",
        "job",
        "id = 7",
    )


def test_a_relative_update_after_a_stale_check_is_no_lost_update(live):
    sql(ACCOUNTS)

    def withdraw():
        if balance() >= 0:
            sql("UPDATE account SET cents = cents - 5 WHERE id = 1")

    report = explore(live, withdraw, lambda: balance() >= -5)
    assert (first(report), len(report.conflicts[0].steps)) == ((None, "account", "id = 1"), 3)


def test_write_skew_on_a_sum(live):
    sql(ACCOUNTS)

    def withdraw(account):
        if sql("SELECT sum(cents) FROM account")[0][0] >= 0:
            sql("UPDATE account SET cents = cents - 5 WHERE id = %s", account)

    actors = {"a": partial(withdraw, 1), "b": partial(withdraw, 2)}
    assert patterns(explore(live, actors, lambda: balance(1) + balance(2) >= -5)) == ["write skew"]


def test_read_skew(live):
    sql(ACCOUNTS)

    def transfer():
        with psycopg.connect() as db:
            db.execute("UPDATE account SET cents = -5 WHERE id = 1")
            db.execute("UPDATE account SET cents = 5 WHERE id = 2")

    actors = {"audit": lambda: balance(1) + balance(2), "bank": transfer}
    assert patterns(explore(live, actors, lambda run: run.results["audit"] == 0)) == ["read skew"]


def test_a_read_between_two_commits_is_shown_without_a_pattern(live):
    sql(ACCOUNTS)

    def transfer():
        sql("UPDATE account SET cents = -5 WHERE id = 1")
        sql("UPDATE account SET cents = 5 WHERE id = 2")

    actors = {"audit": lambda: sql("SELECT sum(cents) FROM account")[0][0], "bank": transfer}
    report = explore(live, actors, lambda run: run.results["audit"] == 0)
    assert (patterns(report), report.conflicts[0].steps) == ([], (1, 3, 4))


def test_inserts_that_the_other_condition_may_exclude_get_no_pattern(live):
    sql("CREATE TABLE tag (name text)")

    def add(name):
        if not sql("SELECT 1 FROM tag WHERE lower(name) = %s", name):
            sql("INSERT INTO tag (name) VALUES (%s)", name)
        return count("tag")

    actors = {"a": partial(add, "x"), "b": partial(add, "y")}
    assert patterns(explore(live, actors, lambda run: run.results != {"a": 2, "b": 2})) == []


def compare_and_set():
    old = balance()
    sql("UPDATE account SET cents = %s WHERE id = 1 AND cents = %s", old + 1, old)


def repeatable_deposit():
    with suppress(psycopg.OperationalError), psycopg.connect() as db:
        db.isolation_level = psycopg.IsolationLevel.REPEATABLE_READ
        [cents] = db.execute("SELECT cents FROM account WHERE id = 1").fetchone()
        db.execute("UPDATE account SET cents = %s WHERE id = 1", (cents + 1,))


@pytest.mark.parametrize("actor", [compare_and_set, repeatable_deposit])
def test_a_rejected_write_is_no_lost_update(live, actor):
    sql(ACCOUNTS)
    assert patterns(explore(live, actor, lambda: balance() == 2)) == []


@pytest.mark.parametrize("lock", ["FOR UPDATE", ""])
def test_no_conflict_in_a_serial_schedule(live, lock):
    sql(ACCOUNTS)
    assert explore(live, partial(deposit, lock), lambda: balance() == 1).conflicts == ()


def test_lost_updates_in_redis(live):
    store = connect_redis()
    store.hset("user", mapping={"name": "x", "points": 10})
    report = explore(
        live, lambda: store.set("n", int(store.get("n") or 0) + 1), lambda: store.get("n") == b"2"
    )
    assert first(report) == ("lost update", "n", "")

    def award():
        store.hset("user", "points", int(store.hgetall("user")[b"points"]) + 5)

    conflict = explore(live, award, lambda: store.hget("user", "points") == b"20").conflicts[0]
    assert (conflict.pattern, conflict.columns, conflict.read) == ("lost update", ("points",), "10")


def test_lost_updates_of_long_documents_and_pickles(live):
    store, document = connect_redis(), {"text": "x" * 300, "views": 0}
    sql("CREATE TABLE page (id int, body jsonb)")
    sql("INSERT INTO page VALUES (1, %s)", json.dumps(document))
    store.set("page", pickle.dumps(document))

    def load():
        return sql("SELECT body FROM page WHERE id = 1")[0][0]

    def view():
        sql("UPDATE page SET body = %s WHERE id = 1", json.dumps(document | {"views": load()["views"] + 1}))

    def view_cached():
        store.set("page", pickle.dumps(document | {"views": pickle.loads(store.get("page"))["views"] + 1}))

    assert patterns(explore(live, view, lambda: load()["views"] == 2)) == ["lost update"]
    report = explore(live, view_cached, lambda: pickle.loads(store.get("page"))["views"] == 2)
    assert patterns(report) == ["lost update"]


def test_check_then_insert_in_redis(live):
    store = connect_redis()

    def send():
        if not store.sismember("sent", "ann"):
            store.sadd("sent", "ann")
            live.record("mail")

    assert first(explore(live, send, lambda run: len(run.records) == 1)) == ("check then insert", "sent", "")


def test_an_expired_lock_comes_with_the_lost_update(live):
    store = connect_redis()

    def add():
        if store.set("lock", "held", nx=True, ex=30):
            store.set("n", int(store.get("n") or 0) + 1)
            store.delete("lock")
            live.record(1)

    report = explore(
        live, add, lambda run: int(store.get("n")) == len(run.records), pauses=1, pause_for="31s"
    )
    assert patterns(report) == ["expired lock", "lost update"]


def test_a_lock_that_expires_without_a_fault_comes_first_too(live):
    store = connect_redis()

    def add():
        while not store.set("lock", "held", nx=True, ex=2):
            time.sleep(3)
        count = int(store.get("n") or 0)
        time.sleep(5)
        store.set("n", count + 1)
        store.delete("lock")

    report = explore(live, add, lambda: int(store.get("n")) == 2)
    assert patterns(report) == ["expired lock", "lost update"]


def test_a_dual_write_in_opposite_orders(live):
    sql(ACCOUNTS)
    store = connect_redis()

    def save(cents):
        sql("UPDATE account SET cents = %s WHERE id = 1", cents)
        store.set("cents", cents)

    report = explore(
        live, {"a": partial(save, 1), "b": partial(save, 2)}, lambda: balance() == int(store.get("cents"))
    )
    assert patterns(report) == ["dual write"]


def test_a_retry_after_a_lost_answer(live):
    sql(ACCOUNTS)

    def pay():
        for _ in range(2):
            with suppress(psycopg.OperationalError):
                return sql("UPDATE account SET cents = cents + 1 WHERE id = 1")

    report = explore(live, {"a": pay}, lambda: balance() == 1, losses=1)
    assert first(report) == ("repeated write", "account", "id = 1")


def test_a_job_that_is_lost_in_a_crash(live):
    store = connect_redis()
    store.rpush("jobs", "mail")

    def work():
        while True:
            if job := store.blpop(["jobs"], timeout=0.1):
                store.sadd("done", job[1])

    def check():
        return store.scard("done") + store.llen("jobs") == 1

    report = explore(live, {"worker": work}, check, forever=["worker"], crashes=1, restarts=1)
    assert report.conflicts[0].description == (
        "worker takes an item from the key jobs in step 1, and crashes in step 2, before its write to Redis."
    )


def test_idle_polls_and_the_clock_are_folded(live):
    store = connect_redis()

    def work():
        while True:
            if job := store.blpop(["jobs"], timeout=0.1):
                live.record(job[1])

    actors = {"client": lambda: store.rpush("job", "mail"), "worker": work}
    report = explore(live, actors, lambda run: len(run.records) == 1, forever=["worker"])
    assert len(report.steps) > 30
    assert report.conflicts == ()
    assert len(str(report).splitlines()) < 15
    assert re.findall(r"RPUSH \w+|BLPOP \w+", str(report)) == ["RPUSH job", "BLPOP jobs"]


def test_a_task_of_a_library_names_the_library(live, tmp_path, monkeypatch):
    (packages := tmp_path / "site-packages").mkdir()
    (packages / "queue_library.py").write_text("async def poll(store):\n    await store.get('job')\n")
    monkeypatch.syspath_prepend(packages)
    import queue_library

    async def actor():
        store = redis.asyncio.from_url(live.redis_url)
        await asyncio.create_task(queue_library.poll(store))
        await queue_library.poll(store)
        await asyncio.create_task(store.get("job"))

    start = actor.__code__.co_firstlineno
    sites = [
        re.sub(r"\S*test_live_explanation.py", "test", str(one.call_site))
        for one in explore(live, {"a": actor}, lambda: False).steps
    ]
    assert sites == ["queue_library.py:2", f"test:{start + 3} via queue_library.py:2", f"test:{start + 4}"]


@pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)")
def test_the_panel_of_the_run_page_shows_statement_answer_and_stack(live, tmp_path):
    sql(ACCOUNTS)
    report = explore(live, lambda: (sql("SELECT '</pre>'"), deposit()), lambda: balance() == 2)
    with Browser() as page:
        page.open(report.save(tmp_path / "run.html"))
        panel = page.text("#detail section:not([hidden])")
        assert re.search(
            r"(?s)SELECT cents FROM account WHERE id = 1.*cents = 0.*in <lambda>.*in deposit", panel
        )
        page("document.querySelector('.fold').dispatchEvent(new Event('click', {bubbles: true}))")
        assert "SELECT '</pre>'" in page.text("#detail section:not([hidden])")
        page.press("ArrowRight")
        assert (page.text("#count"), page.errors) == ("Step 2 of 8", [])
