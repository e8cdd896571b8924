"""The reduced search against the unreduced one, on the real servers. This tests the footprints."""

import random
import time

import pytest
from live_support import connect_redis, outcomes, psycopg, redis, sql

SCHEMA = """
CREATE TABLE a (k int PRIMARY KEY, v int); CREATE TABLE b (LIKE a INCLUDING ALL); CREATE SEQUENCE s;
INSERT INTO a VALUES (1, 0); INSERT INTO b VALUES (1, 0); CREATE VIEW seen AS TABLE a;
CREATE FUNCTION bump() RETURNS int LANGUAGE sql AS 'UPDATE b SET v = v + 1 WHERE k = 1 RETURNING v';
"""
CODE = """
CREATE TABLE log (x xid8 DEFAULT pg_current_xact_id()); CREATE TABLE audited (v int);
CREATE TABLE child (k int REFERENCES a DEFERRABLE INITIALLY DEFERRED);
CREATE VIEW settled AS SELECT count(*) FROM log WHERE x < pg_snapshot_xmin(pg_current_snapshot());
CREATE FUNCTION copy_sum() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN NEW.v := (SELECT sum(v) FROM a); PERFORM bump(); RETURN NEW; END';
CREATE TRIGGER copies BEFORE INSERT ON audited FOR EACH ROW EXECUTE FUNCTION copy_sum();
CREATE FUNCTION careful() RETURNS int LANGUAGE plpgsql AS
  'BEGIN RETURN (SELECT 1 / sum(v) FROM b); EXCEPTION WHEN others THEN RETURN -1; END';
CREATE FUNCTION running() RETURNS bool LANGUAGE sql AS
  'SELECT pg_snapshot_xmin(s) < pg_snapshot_xmax(s) FROM pg_current_snapshot() s';
CREATE RULE redirect AS ON DELETE TO seen DO INSTEAD UPDATE b SET v = 7;
"""
READ, WRITE = "SELECT sum(v) FROM a", "UPDATE a SET v = v * 2 + 1 RETURNING v"
REPEATABLE, SERIALIZABLE = "BEGIN ISOLATION LEVEL REPEATABLE READ", "BEGIN ISOLATION LEVEL SERIALIZABLE"
STATEMENTS = [
    READ,
    WRITE,
    "SELECT sum(v) FROM b",
    "SELECT sum(v) FROM seen",
    "SELECT bump()",
    "SELECT nextval('s')",
    "UPDATE b SET v = (SELECT sum(v) + 1 FROM a) RETURNING v",
    "INSERT INTO a VALUES (2, 5)",
    "SELECT v FROM a FOR UPDATE SKIP LOCKED",
    "SELECT pg_try_advisory_xact_lock(1)",
    "DELETE FROM b RETURNING v",
    "LOCK TABLE a",
    "redis GET x",
    "redis INCR x",
    "redis SETNX y 1",
    "redis DBSIZE",
    "redis BLPOP q 1",
    "redis RPUSH q 1",
    "redis EVAL return(redis.call('incr','y')) 0",
]
CODE_STATEMENTS = [
    *[READ, WRITE, "SELECT bump()", "SELECT sum(v) FROM b"],
    "SELECT careful()",
    "SELECT running()",
    "TABLE settled",
    "UPDATE seen SET v = v + 3",
    "DELETE FROM seen",
    "INSERT INTO log DEFAULT VALUES",
    "INSERT INTO audited VALUES (0) RETURNING v",
    "INSERT INTO child VALUES (1)",
    "DELETE FROM a",
    f"SAVEPOINT p; {WRITE}; ROLLBACK TO p",
    "SAVEPOINT p; SELECT bump(); RELEASE p",
    f"SET lock_timeout = 100; {WRITE}",
    f"SET TRANSACTION READ ONLY; {WRITE}",
    f"SET default_transaction_isolation = 'repeatable read'; COMMIT; SELECT 1; {READ}",
    "SET CONSTRAINTS ALL IMMEDIATE",
]
# Each has an outcome that the locks or keys alone would hide.
TRAPS = {
    "snapshot": ("", [REPEATABLE, "SELECT 1", READ, "COMMIT"], [WRITE]),
    "try-lock": (
        "",
        ["SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"],
        ["SELECT pg_try_advisory_xact_lock(1)"],
    ),
    "error": ("", ["SELECT 1 / v FROM a"], [WRITE]),
    "sequence": ("", ["SELECT is_called FROM s"], ["BEGIN", "SELECT nextval('s')", "ROLLBACK"]),
    "deferred trigger": (
        "CREATE TABLE c (k int REFERENCES a DEFERRABLE INITIALLY DEFERRED)",
        ["BEGIN", "INSERT INTO c VALUES (2)", "COMMIT"],
        ["INSERT INTO a VALUES (2, 5)"],
    ),
    "exception handler": (
        "CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql AS "
        "'BEGIN RETURN (SELECT 1 / v FROM a); EXCEPTION WHEN others THEN RETURN -1; END'",
        ["SELECT f()"],
        [WRITE],
    ),
    "table lock": ("", ["BEGIN", READ, "COMMIT"], ["BEGIN", "LOCK TABLE a NOWAIT", "COMMIT"]),
    "snapshot after a table lock": ("", [REPEATABLE, "LOCK TABLE b", "SELECT 1", READ, "COMMIT"], [WRITE]),
    "snapshot after NOTIFY": ("", [REPEATABLE, "NOTIFY c", "SELECT 1", READ, "COMMIT"], [WRITE]),
    "weak table lock": ("", ["BEGIN", "LOCK a IN SHARE MODE NOWAIT", "COMMIT"], [WRITE]),
    "read beside a table lock": ("", ["BEGIN", "LOCK a IN EXCLUSIVE MODE", WRITE, "COMMIT"], [READ]),
    "prepared write": ("", [f"PREPARE p AS {WRITE}", "EXECUTE p"], [READ]),
    "prepared unknown function": (CODE, ["PREPARE p AS SELECT careful()", "EXECUTE P"], ["SELECT bump()"]),
    "savepoint": (
        "",
        ["BEGIN", "SAVEPOINT p", WRITE, "ROLLBACK TO p", "COMMIT"],
        ["SELECT v FROM a FOR UPDATE SKIP LOCKED"],
    ),
    "system view": (
        "",
        ["SELECT pg_advisory_xact_lock(1)"],
        ["SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'"],
    ),
    "horizon in a view": (CODE, ["INSERT INTO log DEFAULT VALUES", "TABLE settled"], [WRITE]),
    "horizon in a function": (CODE, [WRITE, "SELECT running()"], ["SELECT bump()"]),
    "xmax": ("", ["SELECT xmax::text <> '0' FROM a"], ["BEGIN", WRITE, "ROLLBACK"]),
    "deferred check of a deleted key": (CODE, ["INSERT INTO child VALUES (1)"], ["DELETE FROM a"]),
    "deferred lock": (CODE, ["BEGIN", "INSERT INTO child VALUES (2)", "COMMIT"], ["UPDATE a SET k = 2"]),
    "watch": ("", ["redis WATCH x", "redis MULTI", "redis SET y 1", "redis EXEC"], ["redis INCR x"]),
    "undeclared key": ("", ["redis GET y"], [STATEMENTS[-1]]),
}


def make_actor(lines, *, prepare):
    def run():
        db, answers = psycopg.connect(autocommit=True), []
        cache = redis.Redis(connection_pool=connect_redis().connection_pool, single_connection_client=True)
        cache.response_callbacks.clear()
        for line in lines:
            try:
                if line.startswith("redis "):
                    answers.append(cache.execute_command(*line.split()[1:]))
                else:
                    cursor = db.execute(line, prepare=prepare and ";" not in line)
                    answers += [
                        one.fetchall() if one.description else one.statusmessage for one in cursor.results()
                    ]
            except psycopg.Error as error:
                answers.append(error.sqlstate)
        db.close()
        return answers

    return run


def final_state(run):
    tables = sql("SELECT array(SELECT a::text FROM a ORDER BY k), array(SELECT b::text FROM b)")
    return run.results, tables, connect_redis().mget("x", "y")


def compare(live, programs, *, prepare=False):
    actors = {f"p{number}": make_actor(lines, prepare=prepare) for number, lines in enumerate(programs)}
    expected = outcomes(live, actors, final_state, reduce=False)
    assert outcomes(live, actors, final_state) == expected, programs
    return expected


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("name", TRAPS)
def test_dependencies_that_locks_alone_miss(live, name):
    schema, *programs = TRAPS[name]
    sql(SCHEMA + schema)
    assert len(compare(live, programs)) > 1


def random_programs(seed, statements, sizes):
    rng, programs = random.Random(seed), []
    for size in rng.choice(sizes):
        begin = rng.choice(["BEGIN", "BEGIN", REPEATABLE, SERIALIZABLE, None, None])
        lines = rng.choices(statements, k=size)
        programs.append([begin, *lines, rng.choice(["COMMIT"] * 3 + ["ROLLBACK"])] if begin else lines)
    return programs


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_random_programs(live, seed):
    sql(SCHEMA)
    compare(
        live, random_programs(seed, STATEMENTS, [(2, 2), (2, 1), (2, 2), (1, 1, 1)]), prepare=seed % 2 == 1
    )


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("seed", range(10))
def test_random_programs_with_functions_views_triggers_savepoints_and_settings(live, seed):
    sql(SCHEMA + CODE)
    compare(live, random_programs(seed, CODE_STATEMENTS, [(2, 1), (1, 1)]), prepare=seed % 2 == 1)


@pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning")
def test_deferred_foreign_keys_conflict_only_through_their_own_tables(live):
    for name in "ab":
        sql(f"""CREATE TABLE parent_{name} (id int PRIMARY KEY); INSERT INTO parent_{name} VALUES (1);
            CREATE TABLE child_{name} (parent int REFERENCES parent_{name} DEFERRABLE INITIALLY DEFERRED)""")
    actors = {name: lambda name=name: sql(f"INSERT INTO child_{name} VALUES (1)") for name in "ab"}
    assert live.verify(actors, on=1).schedules == 1


def test_a_stable_function_reads_the_snapshot_from_before_its_statement_waited(live):
    sql("""
        CREATE TABLE item AS SELECT 0 AS v; CREATE TABLE price AS SELECT 0 AS v;
        CREATE FUNCTION current_price() RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN RETURN (TABLE price); END'""")

    def hold():
        with psycopg.connect() as db:
            db.execute("UPDATE item SET v = 1")
            time.sleep(0.2)

    actors = {
        "holder": hold,
        "buyer": lambda: time.sleep(0.1) or sql("UPDATE item SET v = 2 RETURNING current_price()"),
        "seller": lambda: time.sleep(0.1) or sql("UPDATE price SET v = 1"),
    }
    assert outcomes(live, actors, lambda run: run.results["buyer"][0][0]) == [0, 1]


@pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning")
def test_prepared_statements_and_table_locks_conflict_only_through_their_own_tables(live):
    def write(table):
        sql(f"PREPARE p (int) AS UPDATE {table} SET v = $1; LOCK {table} IN EXCLUSIVE MODE; EXECUTE p(1)")

    sql(SCHEMA)
    assert live.verify({name: lambda name=name: write(name) for name in "ab"}, on=1).schedules == 1
