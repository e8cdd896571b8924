"""PostgreSQL's own semantics, as actors see them through the proxy."""

import asyncio
import time

import pytest
from live_support import ACCOUNTS, balance, deposit, outcomes, psycopg, sql

from everyway.live import UnsupportedError

LEVELS = ["READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
CENTS = "SELECT cents FROM account WHERE id = {}"


def transaction(level, *statements, end="COMMIT"):
    """Return an actor that returns the first value of each query, or None if its transaction is aborted.

    `{last}` in a statement is the latest such value.
    """

    def run():
        values = []
        with psycopg.connect(autocommit=True) as db:
            try:
                db.execute(f"BEGIN ISOLATION LEVEL {level}")
                for statement in statements:
                    cursor = db.execute(statement.format(last=values[-1] if values else None))
                    values += cursor.fetchone() if cursor.description else []
                db.execute(end)
            except psycopg.errors.SerializationFailure:
                return None
        return values

    return run


def dirty_read(level):
    writer = transaction(level, "UPDATE account SET cents = 9", end="ROLLBACK")
    return writer, transaction(level, CENTS.format(1)), lambda a, b: b == [9]


def lost_update(level):
    add = transaction(level, CENTS.format(1), "UPDATE account SET cents = {last} + 1 WHERE id = 1")
    return add, add, lambda a, b: bool(a and b) and balance() == 1


def read_skew(level):
    transfer = transaction(level, "UPDATE account SET cents = cents + 5 * (3 - 2 * id)")
    return transfer, transaction(level, CENTS.format(1), CENTS.format(2)), lambda a, b: bool(b and sum(b))


def phantom(level):
    count = "SELECT count(*) FROM account WHERE cents = 0"
    insert = transaction(level, "INSERT INTO account VALUES (3, 0)")
    return insert, transaction(level, count, count), lambda a, b: bool(b) and b[0] != b[1]


def write_skew(level):
    total, withdraw = (
        "SELECT sum(cents) FROM account",
        "UPDATE account SET cents = -1 WHERE {{last}} = 0 AND id = {}",
    )
    first, second = (transaction(level, total, withdraw.format(account)) for account in (1, 2))
    return first, second, lambda a, b: balance(1) + balance(2) == -2


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("anomaly", "possible_at"),
    [
        (dirty_read, []),
        (lost_update, LEVELS[:2]),
        (read_skew, LEVELS[:2]),
        (phantom, LEVELS[:2]),
        (write_skew, LEVELS[:3]),
    ],
)
def test_anomalies_appear_at_the_levels_that_the_postgresql_manual_names(live, anomaly, possible_at):
    sql(ACCOUNTS)

    def appears(level):
        a, b, is_anomaly = anomaly(level)
        return 1 in outcomes(live, {"a": a, "b": b}, lambda run: int(is_anomaly(**run.results)))

    assert [level for level in LEVELS if appears(level)] == possible_at


def test_a_row_lock_prevents_the_lost_update(live):
    sql(ACCOUNTS)
    assert outcomes(live, {"a": deposit, "b": deposit}, balance) == [1, 2]
    assert outcomes(live, dict.fromkeys("ab", lambda: deposit("FOR UPDATE")), balance) == [2]


def test_an_autocommit_statement_and_its_commit_are_two_steps(live):
    sql("CREATE TABLE tag (name text)")
    for parameters in [(), ("x",)]:  # the simple and the extended protocol
        value = "%s" if parameters else "'x'"
        insert = f"INSERT INTO tag SELECT {value} WHERE NOT EXISTS (SELECT FROM tag)"
        actors = dict.fromkeys("ab", lambda insert=insert, parameters=parameters: sql(insert, *parameters))
        assert outcomes(live, actors, lambda: len(sql("TABLE tag"))) == [1, 2]


def test_skip_locked_gives_each_worker_another_row(live):
    sql(ACCOUNTS)
    claim = transaction("READ COMMITTED", "SELECT id FROM account ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED")
    found = outcomes(live, {"a": claim, "b": claim}, lambda run: run.results["a"] + run.results["b"])
    assert found == [[1, 1], [1, 2], [2, 1]]


def test_a_session_lock_is_held_until_the_connection_closes(live):
    def try_lock():
        return sql("SELECT pg_try_advisory_lock(1)")[0][0]

    found = outcomes(live, {"a": try_lock, "b": try_lock}, lambda run: tuple(run.results.values()))
    assert found == [(False, True), (True, False), (True, True)]


def test_either_side_of_a_deadlock_can_be_the_victim_and_retry(live):
    sql(ACCOUNTS)

    def update(*accounts):
        for attempt in (1, 2):
            try:
                with psycopg.connect() as db:
                    for account in accounts:
                        db.execute("UPDATE account SET cents = cents + 1 WHERE id = %s", (account,))
                return attempt
            except psycopg.errors.DeadlockDetected:
                time.sleep(1)

    actors = {"a": lambda: update(1, 2), "b": lambda: update(2, 1)}
    found = outcomes(live, actors, lambda run: (*run.results.values(), balance(1), balance(2)))
    assert found == [(1, 1, 2, 2), (1, 2, 2, 2), (2, 1, 2, 2)]


@pytest.mark.parametrize("setting", ["lock_timeout", "statement_timeout"])
def test_timeouts_run_on_the_virtual_clock(live, setting):
    sql(ACCOUNTS)

    def holder():
        with psycopg.connect() as db:
            db.execute("UPDATE account SET cents = 1")
            time.sleep(100)

    def waiter():
        began = time.time()
        with psycopg.connect() as db:
            db.execute(f"SET {setting} = '30s'")
            try:
                db.execute("UPDATE account SET cents = 2")
            except psycopg.errors.LockNotAvailable, psycopg.errors.QueryCanceled:
                return round(time.time() - began)

    assert outcomes(live, {"holder": holder, "waiter": waiter}, lambda run: run.results["waiter"]) == [
        30,
        None,
    ]


def test_a_client_can_cancel_a_statement_that_waits(live):
    asyncpg = pytest.importorskip("asyncpg")
    sql(ACCOUNTS)

    def holder():
        with psycopg.connect() as db:
            db.execute("UPDATE account SET cents = 1")
            time.sleep(100)

    async def waiter():
        await asyncio.sleep(1)
        db = await asyncpg.connect()
        with pytest.raises(TimeoutError):
            await db.execute("UPDATE account SET cents = 2", timeout=5)
        return await db.fetchval(CENTS.format(1))

    assert outcomes(
        live, {"holder": holder, "waiter": waiter}, lambda run: (run.results["waiter"], balance())
    ) == [(0, 1)]


def test_a_notification_is_missed_by_a_listener_that_comes_late(live):
    def listener():
        with psycopg.connect(autocommit=True) as db:
            db.execute("LISTEN jobs")
            return [note.payload for note in db.notifies(timeout=0.3, stop_after=1)]

    actors = {"listener": listener, "sender": lambda: sql("SELECT pg_notify('jobs', 'hello')")}
    assert outcomes(live, actors, lambda run: run.results["listener"]) == [["hello"], []]


def test_each_statement_of_a_pipeline_is_a_step(live):
    sql(ACCOUNTS)

    def double_twice():
        with psycopg.connect() as db:
            db.cursor().executemany("UPDATE account SET cents = cents + %s WHERE id = %s", [(1, 1), (1, 2)])

    skip = transaction(
        "READ COMMITTED", "SELECT count(*) FROM (SELECT FROM account FOR UPDATE SKIP LOCKED) free"
    )
    assert outcomes(live, {"a": double_twice, "b": skip}, lambda run: run.results["b"]) == [[0], [1], [2]]


def test_rows_sequences_and_random_values_are_the_same_in_every_schedule(live):
    sql("CREATE TABLE item (id serial, key uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT now())")
    sql("INSERT INTO item DEFAULT VALUES; CREATE TABLE other (id int)")

    def insert():
        sql("TABLE other")
        return sql("INSERT INTO item DEFAULT VALUES RETURNING id, key, at, ctid, random()")

    actors = {"a": insert, "b": lambda: sql("INSERT INTO other VALUES (1)")}
    [[row]] = outcomes(live, actors, lambda run: run.results["a"], reduce=False)
    assert (row[0], row[2].year, row[3]) == (2, 2040, "(0,2)")
    assert sql("SELECT id FROM item") == [(1,)]


@pytest.mark.parametrize(
    ("statement", "complaint"),
    [
        ("SELECT pg_sleep(1)", "pg_sleep"),
        ("COPY account FROM STDIN", "COPY FROM STDIN"),
    ],
)
def test_what_cannot_be_scheduled_or_undone_is_refused(live, statement, complaint):
    sql(ACCOUNTS)
    with pytest.raises(UnsupportedError, match=complaint):
        live.verify({"a": lambda: sql(statement)})


def test_temporary_tables_and_truncate_are_undone(live):
    sql(ACCOUNTS)

    def move():
        sql(
            "CREATE TEMP TABLE kept AS TABLE account; TRUNCATE account; INSERT INTO account SELECT * FROM kept LIMIT 1"
        )

    actors = {"a": move, "b": lambda: len(sql("TABLE account"))}
    assert outcomes(live, actors, lambda run: run.results["b"]) == [1, 2]
    assert len(sql("TABLE account")) == 2
