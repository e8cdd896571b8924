"""PostgreSQL's timeouts run on the virtual clock. Those that end a session, and signals to a session, are refused."""

import time
from contextlib import suppress

import pytest
from live_support import ACCOUNTS, outcomes, psycopg, sql

from everyway.live import UnsupportedError

ADD = "UPDATE account SET cents = cents + 1 WHERE id = {}"
DEADLOCK, LOCK_TIMEOUT, CANCELLED = "40P01", "55P03", "57014"


def transfer(first, second, setting="", pause=0.1):
    """Return how and when a transaction ends that locks two rows."""
    began = time.time()
    try:
        with psycopg.connect() as db:
            db.execute(setting)
            db.execute(ADD.format(first))
            time.sleep(pause)
            db.execute(ADD.format(second))
    except psycopg.Error as error:
        return error.sqlstate, round(time.time() - began, 1)


def endings(live, a, b):
    sql(ACCOUNTS)
    actors = {"a": lambda: transfer(1, 2, **a), "b": lambda: transfer(2, 1, **b)}
    return outcomes(live, actors, lambda run: (run.results["a"], run.results["b"]))


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("setting", "ending"),
    [
        ("SET LOCAL lock_timeout = '500ms'", (LOCK_TIMEOUT, 0.6)),
        ("SET statement_timeout = '500ms'", (CANCELLED, 0.6)),
        ("SET deadlock_timeout = '200ms'", (DEADLOCK, 0.3)),
    ],
)
def test_an_earlier_timeout_of_one_session_spares_the_other(live, setting, ending):
    assert endings(live, {"setting": setting}, {}) == [(ending, None)]


def test_a_later_lock_timeout_leaves_the_deadlock_to_the_detector(live):
    options = {"setting": "SET lock_timeout = '2s'"}
    assert endings(live, options, options) == [((DEADLOCK, 1.1), None), (None, (DEADLOCK, 1.1))]


@pytest.mark.parametrize(
    ("pause", "expected"),
    [(0.5, ((DEADLOCK, 1.1), None)), (3, (None, (DEADLOCK, 4.0)))],
    ids=["soon", "late"],
)
def test_a_session_looks_for_a_deadlock_only_once(live, pause, expected):
    assert endings(live, {}, {"pause": pause}) == [expected]


def test_a_timeout_that_a_function_has_set_is_followed(live):
    sql("CREATE FUNCTION hurry() RETURNS void LANGUAGE sql AS $$ SET LOCAL lock_timeout = 500 $$")
    assert endings(live, {"setting": "SELECT hurry()"}, {}) == [((LOCK_TIMEOUT, 0.6), None)]


def session(statement, seconds, **options):
    with psycopg.connect(autocommit=True, **options) as db:
        db.execute("SELECT 1")
        db.execute(statement)
        time.sleep(seconds)


@pytest.mark.parametrize(
    ("name", "statement", "options"),
    [
        ("idle_session", "SET idle_session_timeout = '1min'", ""),
        ("idle_session", "SELECT 2", "--idle-session-timeout=1min"),
        ("idle_in_transaction_session", "BEGIN", "-c idle_in_transaction_session_timeout=1min"),
        ("idle_in_transaction_session", "BEGIN; SET LOCAL idle_in_transaction_session_timeout = '1min'", ""),
    ],
)
def test_a_timeout_that_ends_a_session_is_refused_only_if_it_expires(live, name, statement, options):
    live.verify({"a": lambda: session(statement, 59, options=options)}, on=1)
    with pytest.raises(UnsupportedError, match=f"^{name}_timeout would end a session of a"):
        live.verify({"a": lambda: session(statement, 61, options=options)}, on=1)


def test_an_idle_timeout_applies_only_in_its_state(live):
    live.verify({"a": lambda: session("BEGIN", 61, options="-c idle_session_timeout=1min")}, on=1)
    live.verify({"a": lambda: session("", 61, options="-c idle_in_transaction_session_timeout=1min")}, on=1)


def test_a_transaction_timeout_counts_from_the_start_of_each_transaction(live):
    if int(sql("SHOW server_version_num")[0][0]) < 170000:
        pytest.skip("needs PostgreSQL 17")

    def work(*, autocommit):
        with psycopg.connect(autocommit=autocommit, options="-c transaction_timeout=1min") as db:
            for _ in range(3):
                db.execute("SELECT 1; SELECT 2")
                time.sleep(40)

    live.verify({"a": lambda: work(autocommit=True)}, on=1)
    with pytest.raises(UnsupportedError, match=r"^transaction_timeout would end"):
        live.verify({"a": lambda: work(autocommit=False)}, on=1)


def test_a_wait_that_an_idle_timeout_would_end_is_not_called_endless(live):
    asyncpg = pytest.importorskip("asyncpg")
    sql(ACCOUNTS)

    async def wait_for_itself():
        settings = {"idle_in_transaction_session_timeout": "1min"}
        holder, waiter = await asyncpg.connect(server_settings=settings), await asyncpg.connect()
        await holder.execute(f"BEGIN; {ADD.format(1)}")
        await waiter.execute(ADD.format(1))

    with pytest.raises(UnsupportedError, match="idle_in_transaction_session_timeout"):
        live.verify({"a": wait_for_itself}, on=1)


@pytest.mark.parametrize(
    "statement",
    ["SELECT pg_cancel_backend(0)", "DO $$ BEGIN PERFORM pg_terminate_backend(0); END $$", "SELECT evict()"],
)
def test_signals_to_other_sessions_are_refused(live, statement):
    sql("CREATE FUNCTION evict() RETURNS bool LANGUAGE sql AS 'SELECT pg_terminate_backend(0)'")
    with pytest.raises(UnsupportedError, match=r"a calls pg_cancel_backend\(\) or pg_terminate_backend"):
        live.verify({"a": lambda: sql(statement)}, on=1)


def test_a_session_that_a_trigger_has_ended_is_refused(live):
    sql(f"""{ACCOUNTS}; CREATE FUNCTION evict() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'slow'; RETURN NEW; END $$;
        CREATE TRIGGER evict BEFORE INSERT ON account FOR EACH ROW EXECUTE FUNCTION evict()""")

    def slow():
        with suppress(psycopg.OperationalError), psycopg.connect(application_name="slow") as db:
            db.execute(ADD.format(1))
            time.sleep(5)

    def watchdog():
        time.sleep(1)
        sql("INSERT INTO account VALUES (3, 0)")
        sql(ADD.format(1))

    with pytest.raises(UnsupportedError, match="PostgreSQL closed a connection"):
        live.verify({"slow": slow, "watchdog": watchdog}, on=1)
