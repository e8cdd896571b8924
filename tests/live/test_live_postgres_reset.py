"""Every schedule starts from the same schema, rows and plans, whatever the earlier ones have done."""

from contextlib import suppress

import pytest
from live_support import ACCOUNTS, outcomes, psycopg, sql

from everyway.live.postgres.snapshot import PostgresSnapshot

SCHEMA = f"""{ACCOUNTS}; CREATE VIEW current AS SELECT 1 AS x; CREATE SEQUENCE s;
CREATE MATERIALIZED VIEW drawn AS SELECT nextval('s') AS x; CREATE UNIQUE INDEX ON drawn (x);
CREATE FUNCTION run(text) RETURNS void LANGUAGE plpgsql AS 'BEGIN EXECUTE $1; END';
CREATE TABLE tenant (name text);
CREATE FUNCTION add_schema() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN CREATE SCHEMA new; RETURN NEW; END';
CREATE TRIGGER added AFTER INSERT OR TRUNCATE ON tenant EXECUTE FUNCTION add_schema()"""
HAS_SCHEMA = "SELECT to_regnamespace('new') IS NOT NULL"


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "is_changed"),
    [
        ("CREATE OR REPLACE VIEW current AS SELECT 2 AS x", "SELECT x = 2 FROM current"),
        ("ALTER TABLE account ADD note text", "SELECT to_jsonb(a) ? 'note' FROM account a LIMIT 1"),
        ("DROP TABLE account", "SELECT to_regclass('account') IS NULL"),
        ("SELECT 1 AS x INTO new", "SELECT to_regclass('new') IS NOT NULL"),
        ("CREATE INDEX CONCURRENTLY new ON account (cents)", "SELECT to_regclass('new') IS NOT NULL"),
        ("GRANT SELECT ON account TO PUBLIC", "SELECT has_table_privilege('public', 'account', 'SELECT')"),
        ("REFRESH MATERIALIZED VIEW CONCURRENTLY drawn", "SELECT x > 1 FROM drawn"),
        ("CREATE ROLE new", "SELECT to_regrole('new') IS NOT NULL"),
        ("SELECT run('CREATE SCHEMA new')", HAS_SCHEMA),
        ("INSERT INTO tenant VALUES ('new')", HAS_SCHEMA),
        ("TRUNCATE tenant", HAS_SCHEMA),
    ],
)
def test_a_change_of_the_schema_is_undone(live, change, is_changed):
    sql(SCHEMA)
    actors = {"writer": lambda: sql(change), "reader": lambda: sql(is_changed)[0][0]}
    found = outcomes(live, actors, lambda run: (run.results["reader"], sql(is_changed)[0][0]))
    assert found == [(False, True), (True, True)]
    assert sql(is_changed) == [(False,)]


@pytest.mark.campaign
@pytest.mark.slow
def test_two_replicas_that_create_a_table_if_it_does_not_exist_can_collide(live, monkeypatch):
    def migrate(lock):
        sql(f"{lock} CREATE TABLE IF NOT EXISTS job (id int)")

    report = live.explore(dict.fromkeys("ab", lambda: migrate("")), on=1)
    assert report.failure.message.startswith("UniqueViolation: duplicate key")
    locked = dict.fromkeys("ab", lambda: migrate("SELECT pg_advisory_xact_lock(1);"))
    monkeypatch.setattr("everyway.live.exploration.SOLO_SECONDS", 0)
    assert outcomes(live, locked, lambda: sql("TABLE job"), on=2) == [[]]


@pytest.mark.slow
def test_an_actor_can_create_a_database_and_use_it(live):
    def install():
        sql("CREATE DATABASE app")
        with psycopg.connect(dbname="app") as db:
            return db.execute("CREATE TABLE job AS SELECT 1").statusmessage

    actors = {"a": install, "b": lambda: sql("SELECT count(*) FROM pg_database WHERE datname = 'app'")[0][0]}
    assert outcomes(live, actors, lambda run: tuple(run.results.values())) == [
        ("SELECT 1", 0),
        ("SELECT 1", 1),
    ]


@pytest.mark.parametrize("ending", ["", "SET app.tenant = 1"], ids=["reused session", "closed session"])
def test_after_an_error_only_the_tables_that_were_written_are_restored(live, monkeypatch, ending):
    sql(f"{ACCOUNTS}; CREATE TABLE item (id serial, owner int REFERENCES account, n int UNIQUE)")
    if int(sql("SHOW server_version_num")[0][0]) < 150000:
        pytest.skip("needs PostgreSQL 15")
    restored, restore = [], PostgresSnapshot.restore

    def note(snapshot, admin, oids):
        restored.append({snapshot.relations[oid].name for oid in oids if snapshot.relations[oid].kind == "r"})
        restore(snapshot, admin, oids)

    def fail():
        with psycopg.connect(autocommit=True) as db, suppress(psycopg.errors.UniqueViolation):
            db.execute(ending)
            db.execute("INSERT INTO item (owner, n) VALUES (1, 0), (1, 0)")

    monkeypatch.setattr(PostgresSnapshot, "restore", note)
    assert outcomes(live, {"a": fail, "b": fail}, lambda: sql("SELECT last_value FROM item_id_seq")) == [
        [(4,)]
    ]
    assert restored[0] == {"public.account", "public.item"}
    assert set(map(frozenset, restored[1:])) == {frozenset({"public.item"})}
    assert sql("INSERT INTO item (owner) VALUES (1) RETURNING id, ctid") == [(1, "(0,1)")]


def test_rows_are_restored_under_a_constraint_that_relies_on_the_search_path(live):
    sql("""
        CREATE FUNCTION canonical(t text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(t)';
        CREATE FUNCTION valid(t text) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN canonical(t) = t; END';
        CREATE TABLE person (mail text CHECK (valid(mail))); INSERT INTO person VALUES ('a')""")
    actors = {"a": lambda: sql("INSERT INTO person VALUES ('b')")}
    assert outcomes(live, actors, lambda: sql("TABLE person")) == [[("a",), ("b",)]]


def test_the_first_schedule_gets_the_same_plans_as_the_others(live):
    sql("CREATE TABLE job (id int PRIMARY KEY, v int)")

    def first_job():
        sql("INSERT INTO job VALUES (2, 0), (1, 0)")
        return sql("SELECT id FROM job WHERE id > 0 AND id < 5 LIMIT 1")

    actors = {"a": first_job, "b": lambda: sql("TABLE job")}
    assert len(outcomes(live, actors, lambda run: run.results["a"])) == 1


def test_rows_that_violate_a_not_valid_constraint_are_restored(live):
    sql("CREATE TABLE t AS SELECT 0 AS v; ALTER TABLE t ADD CHECK (v > 0) NOT VALID")
    actors = {"a": lambda: sql("UPDATE t SET v = v + 1"), "b": lambda: sql("UPDATE t SET v = v * 2")}
    found = outcomes(live, actors, lambda: sql("TABLE t")[0][0], raises=psycopg.errors.CheckViolation)
    assert (found, sql("TABLE t")) == ([1, 2], [(0,)])
