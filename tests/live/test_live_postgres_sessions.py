"""A session behind the proxy behaves like one of its own: query strings, settings, roles, pools and locks."""

import random
import time
from contextlib import suppress

import pytest
from live_support import ACCOUNTS, balance, outcomes, psycopg, sql

from everyway.live import UnsupportedError

ADD = "UPDATE account SET cents = cents + 1 WHERE id = {}"


def results(live, actor, **options):
    return outcomes(live, {"a": actor}, lambda run: run.results["a"], **options)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("autocommit", [True, False])
def test_other_sessions_run_between_the_statements_of_one_string(live, autocommit):
    sql(ACCOUNTS)

    def transfer(*accounts):
        with psycopg.connect(autocommit=autocommit) as db:
            try:
                db.execute("; ".join(map(ADD.format, accounts)))
            except psycopg.errors.DeadlockDetected:
                db.rollback()

    actors = {"a": lambda: transfer(1, 2), "b": lambda: transfer(2, 1)}
    assert outcomes(live, actors, lambda: (balance(1), balance(2))) == [(1, 1), (2, 2)]


def test_a_string_runs_to_its_end_after_its_client_has_crashed(live):
    sql(ACCOUNTS)
    actors = {"a": lambda: sql(f"{ADD.format(1)}; COMMIT; {ADD.format(2)}")}
    assert outcomes(live, actors, lambda: (balance(1), balance(2)), crashes=1) == [(0, 0), (1, 1)]


@pytest.mark.slow
@pytest.mark.parametrize("count", [40, pytest.param(120, marks=pytest.mark.campaign)])
def test_random_strings_get_the_answers_that_the_server_gives_without_the_proxy(live, count):
    statements = [
        *[ADD.format(1), "SELECT sum(cents), ';é' FROM account -- ;\n", "BEGIN", "COMMIT"] * 3,
        *["ROLLBACK", "SAVEPOINT p", "ROLLBACK TO p", "RELEASE p", "COMMIT AND CHAIN", "LOCK account", ""],
        *["SELECT 1 / 0", "SELEC", "VACUUM account", "SET work_mem = 100", "SET LOCAL work_mem = 200"],
        *["SHOW work_mem", "BEGIN ISOLATION LEVEL SERIALIZABLE", "DO $$ BEGIN NULL; COMMIT; END $$"],
        "INSERT INTO late VALUES (3)",
    ]
    rng = random.Random(0)
    cases = [[";".join(rng.choices(statements, k=rng.randint(1, 4))) for _ in range(3)] for _ in range(count)]
    sql(ACCOUNTS + "; CREATE TABLE late (id int REFERENCES account DEFERRABLE INITIALLY DEFERRED)")

    def run():
        found = []
        with psycopg.connect(autocommit=True, prepare_threshold=None) as db:
            for case in cases:
                for string in [*case, "ROLLBACK", "RESET ALL"]:
                    try:
                        sets = db.execute(string).results()
                        answer = [one.fetchall() if one.description else one.statusmessage for one in sets]
                    except psycopg.Error as error:
                        answer = error.sqlstate
                    found.append((string, answer, db.info.transaction_status))
        return found

    assert results(live, run, max_steps=5000) == [run()]


@pytest.mark.parametrize(
    ("setup", "expected"),
    [
        (["SET work_mem = 100; SET app.tenant = 7"], ("100kB", "7", "postgres")),
        (["BEGIN", "SET work_mem = 100", "ROLLBACK"], ("4MB", None, "postgres")),
        (["BEGIN", "SET app.tenant = 7", "SELECT 1 / 0", "COMMIT"], ("4MB", "", "postgres")),
        (
            ["BEGIN; SET work_mem = 100; SAVEPOINT p; SET ROLE clerk; ROLLBACK TO p; END"],
            ("100kB", None, "postgres"),
        ),
        (["SET log_statement = 'none'", "SET ROLE clerk", "SET work_mem = 'much'"], ("4MB", None, "clerk")),
        (["SELECT log_in()"], ("4MB", "8", "postgres")),
    ],
)
def test_an_inherited_connection_has_the_settings_that_it_has_in_the_test(live, setup, expected):
    sql("CREATE ROLE clerk")
    if setup == ["SELECT log_in()"]:
        sql(
            "CREATE FUNCTION log_in() RETURNS text LANGUAGE sql AS $$SELECT set_config('app.tenant', '8', false)$$"
        )
    with psycopg.connect(autocommit=True) as db:
        for statement in setup:
            with suppress(psycopg.DataError):
                db.execute(statement)

        def read():
            query = "SELECT current_setting('work_mem'), current_setting('app.tenant', true), current_user"
            return db.execute(query).fetchone()

        assert results(live, read) == [read()] == [expected]


def test_an_inherited_connection_whose_settings_cannot_be_read_is_refused(live):
    with psycopg.connect(autocommit=True) as db:
        db.execute("SET work_mem = 100; LISTEN news; NOTIFY news")
        sql("SELECT pg_terminate_backend(%s, 5000)", db.info.backend_pid)
        with pytest.raises(UnsupportedError, match="a uses a connection of the test that was busy or broken"):
            live.verify({"a": lambda: db.execute("SELECT 1").fetchall()})
        db.close()


@pytest.mark.parametrize(
    "setting",
    [("SET app.tenant = 7",), ("SELECT set_config(%s, '7', true)", "app.tenant")],
    ids=["SET", "function"],
)
def test_a_new_session_knows_no_custom_setting(live, setting):
    def request():
        return sql("SELECT current_setting('app.tenant', true)"), sql(*setting), sql("SELECT 1")

    assert outcomes(live, {"a": request, "b": request}, lambda run: run.results["b"][0], reduce=False) == [
        [(None,)]
    ]


def test_row_level_security_applies_to_a_role_that_is_no_superuser(live):
    sql(f"""{ACCOUNTS}; CREATE ROLE clerk LOGIN; GRANT ALL ON account TO clerk;
        ALTER TABLE account ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON account USING (id = 1)""")

    def add():
        with psycopg.connect(user="clerk", autocommit=True) as db:
            db.execute("UPDATE account SET cents = cents + 1")
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                db.execute("INSERT INTO account VALUES (3, 0)")

    assert outcomes(live, {"a": add, "b": add}, lambda: (balance(1), balance(2))) == [(2, 0)]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("setting", ["", "SET deadlock_timeout = '5s'"])
def test_a_deadlock_gets_a_victim_after_the_pool_of_asyncpg_has_reset_its_connection(live, setting):
    asyncpg = pytest.importorskip("asyncpg")
    sql(ACCOUNTS)

    async def update(*accounts):
        async with asyncpg.create_pool(min_size=1, max_size=1) as pool:
            await pool.execute("SELECT 1")
            async with pool.acquire() as db, db.transaction():
                for account in accounts:
                    await db.execute(f"{setting}; {ADD.format(account)}")

    report = live.explore({"a": lambda: update(1, 2), "b": lambda: update(2, 1)}, on=1, max_steps=60)
    assert "deadlock detected" in report.failure.message


def test_a_pool_of_psycopg_that_the_test_opened_can_grow(live):
    with pytest.importorskip("psycopg_pool").ConnectionPool("", min_size=1, max_size=4, open=True) as pool:
        pool.wait()

        def use_two():
            with pool.connection() as first, pool.connection() as second:
                return first.execute("SELECT 1").fetchone() + second.execute("SELECT 2").fetchone()

        assert results(live, use_two) == [(1, 2)]


def test_waiting_for_a_safe_snapshot_is_a_step(live):
    sql(ACCOUNTS)
    begin = "BEGIN ISOLATION LEVEL SERIALIZABLE"

    def read():
        with psycopg.connect(autocommit=True) as db:
            db.execute(f"{begin} READ ONLY DEFERRABLE")
            return db.execute("SELECT sum(cents) FROM account").fetchone()

    actors = {"writer": lambda: sql(f"{begin}; {ADD.format(1)}; COMMIT"), "reader": read}
    assert outcomes(live, actors, lambda run: run.results["reader"]) == [(0,), (1,)]


def test_a_session_lock_from_a_failed_statement_ends_with_the_session(live):
    def fail_and_leave():
        with pytest.raises(psycopg.errors.DivisionByZero):
            sql("SELECT pg_advisory_lock(1), 1 / (random() * 0)::int")

    def later():
        time.sleep(1)
        return sql("SELECT pg_try_advisory_lock(1)")[0]

    assert outcomes(live, {"a": fail_and_leave, "b": later}, lambda run: run.results["b"]) == [(True,)]


def test_uuidv7_repeats(live):
    if not sql("SELECT 1 FROM pg_proc WHERE proname = 'uuidv7'"):
        pytest.skip("needs PostgreSQL 18")
    sql("CREATE TABLE item (id uuid DEFAULT uuidv7())")
    actors = dict.fromkeys("ab", lambda: sql("INSERT INTO item DEFAULT VALUES RETURNING id"))
    assert len(outcomes(live, actors, lambda run: run.results)) == 1


class TestConnectionOfAWiderFixture:
    @pytest.fixture(scope="class")
    @classmethod
    def db(cls):
        with psycopg.connect() as connection:
            connection.execute("CREATE TABLE shared AS SELECT 0 AS n")
            connection.commit()
            yield connection
            connection.execute("DROP TABLE shared")

    @pytest.mark.parametrize("attempt", [1, 2])
    def test_it_outlives_a_test_that_leaves_it_in_a_transaction(self, live, db, attempt):
        def add_and_roll_back():
            db.execute("UPDATE shared SET n = n + 1")
            db.rollback()

        assert outcomes(live, {"a": add_and_roll_back}, lambda: sql("TABLE shared")) == [[(0,)]]
        sql("CREATE TABLE own (n int)")
        db.execute("UPDATE shared SET n = 5; TABLE own; SELECT pg_advisory_lock(1)")


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("statements", "names"),
    [
        (["PREPARE Upper AS SELECT 1", "DEALLOCATE UPPER"], []),
        (["PREPARE p AS SELECT 1", "DEALLOCATE PREPARE ALL"], []),
        (["PREPARE p AS SELECT 1", "SELECT 1 / 0; DEALLOCATE p"], ["p"]),
        (["PREPARE p AS SELECT missing", "PREPARE p AS SELECT 1"], ["p"]),
        ([f'PREPARE "a b" AS SELECT 1; {ADD.format(1)}; PREPARE q (int) AS SELECT $1'], ["a b", "q"]),
        (["DO $$ BEGIN EXECUTE 'PREPARE p AS SELECT 1'; END $$"], ["p"]),
    ],
)
def test_an_actor_inherits_the_prepared_statements_that_the_server_has(live, statements, names):
    sql(ACCOUNTS)
    with psycopg.connect(autocommit=True, prepare_threshold=None) as db:
        for statement in statements:
            with suppress(psycopg.Error):
                db.execute(statement)
        cents = balance()

        def list_names():
            return [name for [name] in db.execute("SELECT name FROM pg_prepared_statements ORDER BY 1")]

        assert outcomes(live, {"a": list_names}, lambda run: (run.results["a"], balance())) == [
            (names, cents)
        ]
