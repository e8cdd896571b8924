"""The saved state of a PostgreSQL database is complete."""

import pickle
import random
import subprocess

import pytest
from database_cases import PostgresSql, after, call, last_result

from everyway import ModelError, UsageError
from everyway.code import postgres
from everyway.code.databases.postgres.server import own_server
from everyway.postgres.programs import find_programs

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("installed_postgres")]
psycopg = pytest.importorskip("psycopg")

SCHEMA = """
CREATE SCHEMA pgboss;
CREATE TYPE mood AS ENUM ('sad');
CREATE TABLE pgboss.job (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text,
    twice int GENERATED ALWAYS AS (2 * id) STORED);
CREATE TABLE events (k int); CREATE TABLE clicks () INHERITS (events);
CREATE TABLE parts (k int, job int REFERENCES pgboss.job ON DELETE CASCADE) PARTITION BY LIST (k);
CREATE TABLE "part's one" PARTITION OF parts FOR VALUES IN (1);
CREATE TABLE marks (); CREATE SEQUENCE numbers CACHE 5;
CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM events;
CREATE FUNCTION noted() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO events VALUES (0); RETURN NEW; END $$;
CREATE TRIGGER noted AFTER INSERT ON pgboss.job FOR EACH ROW EXECUTE FUNCTION noted();
INSERT INTO pgboss.job (name) VALUES ('a'), ('b');
"""
EVERYTHING = """SELECT (SELECT array_agg(j::text) FROM pgboss.job j), (SELECT array_agg(k) FROM events),
    (SELECT array_agg(job) FROM parts), (SELECT count(*) FROM marks), (TABLE total), enum_range(NULL::mood)::text,
    to_regclass('late')::text, nullif(current_setting('app.tenant', true), ''), current_setting('lock_timeout')"""
WRITES = [
    "INSERT INTO pgboss.job (name) VALUES (E'x\u2028y\\n\\t\\\\.') RETURNING id",
    "UPDATE pgboss.job SET name = name WHERE id = 1",
    "DELETE FROM pgboss.job WHERE id = 2",
    "INSERT INTO clicks VALUES (nextval('numbers'))",
    "INSERT INTO parts VALUES (1, 2)",
    "INSERT INTO marks DEFAULT VALUES",
    "TRUNCATE events",
    "SET app.tenant = 'ann'",
    "SET lock_timeout = 500",
]


def test_calls_in_any_branch_answer_as_one_real_connection_does():
    db, generator = postgres(PostgresSql, SCHEMA), random.Random(1)
    with psycopg.connect(own_server(), autocommit=True) as server:
        server.execute("CREATE DATABASE oracle")
    with psycopg.connect(own_server(), dbname="oracle") as real:
        reached = [(db.state, [])]
        for sql in [*WRITES, *generator.sample(WRITES, len(WRITES))]:
            state, history = generator.choice(reached[-3:])
            history = [*history, sql]
            with real.transaction(force_rollback=True):
                real.execute(SCHEMA)
                for one in history:
                    try:
                        with real.transaction():
                            real.execute(one)
                        wanted = real.execute(EVERYTHING).fetchall()
                    except psycopg.IntegrityError as error:
                        wanted = type(error)
            state, result = call(db, state, sql, EVERYTHING)
            assert result == wanted, history
            reached.append((state, history))


@pytest.mark.parametrize(
    ("change", "query", "before", "then"),
    [
        ("REFRESH MATERIALIZED VIEW total", "TABLE total", 0, 2),
        ("ALTER TYPE mood ADD VALUE 'glad'", "SELECT enum_range(NULL::mood)::text", "{sad}", "{sad,glad}"),
        ("CREATE TABLE late AS SELECT 1", "SELECT to_regclass('late')::text", None, "late"),
    ],
)
def test_changes_of_the_catalog_stay_in_their_branch(change, query, before, then):
    db = postgres(PostgresSql, SCHEMA)
    changed = after(db, change)
    assert db.query(query) == [(before,)]
    assert db.engine.query(changed, query, ()) == [(then,)]
    assert call(db, pickle.loads(pickle.dumps(changed)), query) == (changed, [(then,)])


def test_a_call_without_a_lasting_effect_creates_no_new_state():
    db = postgres(PostgresSql, SCHEMA)
    for statements in (
        ["CREATE TABLE late (k text PRIMARY KEY)", "DROP TABLE late"],
        ["CREATE TEMP TABLE notes (k text) ON COMMIT DROP", "TRUNCATE marks", "SET LOCAL app.tenant = 'ann'"],
    ):
        assert call(db, db.state, *statements)[0] == db.state
    again = ["DROP TABLE IF EXISTS late", "CREATE TABLE late (k serial, t text, j int REFERENCES pgboss.job)"]
    state, _ = call(db, db.state, *again)
    assert call(db, state, *again)[0] == state


@pytest.mark.parametrize(
    ("statement", "says"),
    [
        ("CREATE TEMP TABLE notes (k int)", "run leaves the temporary table notes on its connection"),
        ("SELECT pg_try_advisory_lock(1)", "run leaves an advisory lock"),
        ("SELECT lo_from_bytea(0, 'x')", "writes a large object"),
        ("SELECT lastval()", "The value of an earlier call is not kept"),
        ("SELECT random()", r"run calls random\(\) in SQL"),
        ("SELECT 1 WHERE now() < 'now'", "run reads the real clock by 'now'"),
        ("SET client_min_messages = error", "run hides the server's messages"),
    ],
)
def test_what_cannot_be_restored_is_refused_by_name(statement, says):
    with pytest.raises(ModelError, match=says):
        last_result(postgres(PostgresSql, SCHEMA), statement)


def test_a_restored_state_is_compared_with_the_saved_one():
    with pytest.raises(ModelError, match=r"the rows of public.events cannot be restored as they were saved"):
        postgres(PostgresSql, SCHEMA + "ALTER TABLE pgboss.job ENABLE ALWAYS TRIGGER noted")


CLOCKS = """
CREATE EXTENSION pgcrypto; CREATE EXTENSION "uuid-ossp";
CREATE TABLE t (a timestamptz DEFAULT now(), b timestamptz(3) DEFAULT CURRENT_TIMESTAMP(3),
    c timestamp DEFAULT LOCALTIMESTAMP, d date DEFAULT CURRENT_DATE, e timestamptz,
    word text DEFAULT 'CURRENT_TIMESTAMP', status text DEFAULT 'now',
    one uuid DEFAULT public.gen_random_uuid(), two uuid DEFAULT uuid_generate_v4());
CREATE FUNCTION stamp() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.e := current_timestamp; RETURN NEW; END $$;
CREATE TRIGGER stamp BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION stamp();
CREATE TABLE seeds AS SELECT E'a;\\n\\\\b' AS text;
CREATE FUNCTION add(a int, b int) RETURNS int LANGUAGE sql BEGIN ATOMIC SELECT CASE WHEN true THEN a + b END; END;
CREATE ROLE dumped_app; ALTER FUNCTION add OWNER TO dumped_app;
ALTER TABLE t OWNER TO dumped_app; GRANT SELECT ON seeds TO dumped_app;
"""


def test_a_schema_from_pg_dump_works_and_sees_one_clock():
    with psycopg.connect(own_server(), autocommit=True) as server:
        server.execute("CREATE DATABASE dumped")
        url = psycopg.conninfo.make_conninfo(own_server(), dbname="dumped")
        with psycopg.connect(url) as connection:
            connection.execute(CLOCKS)
        dump = subprocess.run(
            [find_programs() / "pg_dump", url], capture_output=True, text=True, check=True
        ).stdout
        server.execute("DROP DATABASE dumped WITH (FORCE)")
        server.execute("DROP ROLE dumped_app")
    db = postgres(PostgresSql, dump + "INSERT INTO public.t DEFAULT VALUES", url=own_server())
    query = """SELECT a = '2000-01-01 00:00+00' AND a = b AND a = c AND a = e AND a = CURRENT_TIMESTAMP(3)
        AND d = CURRENT_DATE AND age(d) = '0' AND status = 'now',
        word, right(one::text, 1), right(two::text, 1) FROM t"""
    first, second = (True, "CURRENT_TIMESTAMP", "f", "e"), (True, "CURRENT_TIMESTAMP", "d", "c")
    assert db.query(query) == [first]
    assert last_result(db, "INSERT INTO t DEFAULT VALUES", query) == [first, second]
    assert db.query("TABLE seeds") == [("a;\n\\b",)]


def test_a_schema_with_roles_gets_a_server_of_its_own():
    db = postgres(
        PostgresSql,
        "CREATE ROLE app; CREATE TABLE t AS VALUES (1), (2); GRANT SELECT ON t TO app, only_named;"
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY first ON t TO app USING (column1 = 1)",
    )
    assert call(db, db.state, "SET LOCAL ROLE app", "TABLE t")[1] == [(1,)]


def test_bad_schemas_and_queries_are_explained():
    with pytest.raises(UsageError, match=r"line 2 of the schema \(CREATE TABEL t \(\)\) fails: syntax error"):
        postgres(PostgresSql, "SELECT 1;\nCREATE TABEL t ()")
    with pytest.raises(ModelError, match=r"line 1 of the schema .* reads the real clock by 'today'"):
        postgres(PostgresSql, "CREATE TABLE t (d date DEFAULT 'today')")
    with pytest.raises(ModelError, match=r"the query 'DELETE FROM events' fails: .* read-only transaction"):
        postgres(PostgresSql, SCHEMA).query("DELETE FROM events")
