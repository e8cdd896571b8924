"""Calls of a database run one at a time. That decides a promise only if overlapping calls would do nothing else."""

import pytest

from everyway import Protocol, always, check
from everyway.code import client, postgres
from everyway.code.databases.postgres.scratch import template_for
from everyway.postgres.lexer import split

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("installed_postgres")]
psycopg = pytest.importorskip("psycopg")

SCHEMA = """
CREATE EXTENSION citext;
CREATE TABLE seats (id serial PRIMARY KEY, "Row" int, place int, owner citext, UNIQUE ("Row", place));
CREATE UNIQUE INDEX ON seats (owner) WHERE place > 0;
CREATE TABLE tickets (id uuid DEFAULT gen_random_uuid(), seat int REFERENCES seats, at timestamptz DEFAULT now());
CREATE TABLE stock (units int);
CREATE TABLE shows (id int PRIMARY KEY);
CREATE TABLE reviews (show int REFERENCES shows ON DELETE CASCADE);
CREATE TABLE audited (id int PRIMARY KEY);
CREATE VIEW free AS SELECT * FROM seats WHERE owner IS NULL FOR UPDATE SKIP LOCKED;
CREATE FUNCTION sold() RETURNS bigint LANGUAGE sql STABLE AS 'SELECT count(*) FROM tickets';
CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER audit BEFORE INSERT ON audited FOR EACH ROW EXECUTE FUNCTION audit();
INSERT INTO seats ("Row", place) VALUES (1, 1), (1, 2);
INSERT INTO stock VALUES (1);
"""


def tables_without_key(sql, schema=SCHEMA):
    return template_for("", schema).atomic_statements.tables_without_key(list(split(sql)))


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT count(*), max(lower(owner)) FROM seats JOIN tickets ON seat = seats.id",
        "WITH some_seats AS (SELECT * FROM seats) SELECT * FROM some_seats WHERE owner = 'update'",
        "INSERT INTO tickets (seat) VALUES (1), (2) RETURNING id",
        "INSERT INTO seats VALUES ($1, 1, 1) ON CONFLICT (id) DO UPDATE SET place = seats.place + 1",
        "UPDATE seats SET owner = 'a OR b' WHERE id = $12 AND owner IS NULL RETURNING id",
        "update public.seats s set owner = $1 where s.id = 17::int and (owner is null or owner = $1)",
        """DELETE FROM "seats" WHERE "Row" = '1' AND place = -1""",
    ],
)
def test_an_atomic_statement(sql):
    assert tables_without_key(sql) == set()


@pytest.mark.parametrize(
    "condition",
    [
        "true",
        "id > 1",
        "id = 1 OR id = 2",
        "id = place",
        "id = 1 + place",
        "NOT id = 1",
        "place = 1",
        "owner = 'ann'",
        "NOT (true AND id = 1 AND true)",
        "CASE WHEN true AND id = 1 AND true THEN false ELSE true END",
    ],
)
def test_a_condition_that_may_match_several_rows(condition):
    assert tables_without_key(f"UPDATE seats SET id = 1 WHERE {condition}") == {"SEATS"}


@pytest.mark.parametrize(
    "sql",
    [
        "SELECT 1 FROM tickets; INSERT INTO tickets (seat) VALUES (1)",
        "INSERT INTO tickets (seat) SELECT 1 WHERE NOT EXISTS (SELECT FROM tickets)",
        "INSERT INTO seats VALUES (1), (2) ON CONFLICT DO NOTHING",
        "UPDATE seats SET place = (SELECT max(place) + 1 FROM seats) WHERE id = 1",
        "UPDATE seats SET place = units FROM stock WHERE id = 1",
        "UPDATE ONLY seats SET place = 1",
        "DELETE FROM seats USING stock WHERE id = 1",
        "WITH gone AS (DELETE FROM stock RETURNING *) SELECT * FROM gone",
        "MERGE INTO stock USING seats ON true WHEN NOT MATCHED THEN INSERT VALUES (1)",
        "SELECT * FROM seats FOR UPDATE SKIP LOCKED",
        "SELECT pg_try_advisory_xact_lock(1)",
        "SELECT * FROM free",
        "UPDATE seats SET place = sold() WHERE id = 1",
        "INSERT INTO audited VALUES (1)",
        "DELETE FROM shows WHERE id = 1",
        "CALL book()",
    ],
)
def test_a_transaction_that_is_not_known_to_be_atomic(sql):
    assert tables_without_key(sql) is None


def test_a_function_in_a_constraint_may_run_in_any_statement():
    schema = f"{SCHEMA} ALTER TABLE tickets ADD CHECK (sold() < 2)"
    assert tables_without_key("INSERT INTO tickets (seat) VALUES (1)", schema) is None


class Sql:
    def __init__(self, connection):
        self.connection = connection

    async def run(self, sql):
        async with self.connection.transaction():
            await self.connection.execute(sql)


READ_THEN_WRITE = "SELECT FROM stock; UPDATE stock SET units = 0"
SERIALIZABLE = f"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; {READ_THEN_WRITE}"
TAKE = "UPDATE stock SET units = units - 1 WHERE units > 0"


def sending(sql):
    async def send(db):
        await db.run(sql)

    return client(send, db="db")


@pytest.mark.parametrize(
    ("calls", "is_decided"),
    [
        ([READ_THEN_WRITE], True),
        ([READ_THEN_WRITE, READ_THEN_WRITE], False),
        ([SERIALIZABLE, SERIALIZABLE], True),
        ([SERIALIZABLE, TAKE], False),
        ([TAKE, TAKE], True),
        ([TAKE, "INSERT INTO stock VALUES (1)"], False),
    ],
    ids=["one caller", "read committed", "serializable", "mixed", "one row", "a second row"],
)
def test_a_pass_needs_calls_that_cannot_race(calls, is_decided):
    class Shop(Protocol):
        def nodes(self):
            clients = {f"c{number}": sending(sql) for number, sql in enumerate(calls)}
            return clients | {
                "db": postgres(Sql, "CREATE TABLE stock (units int); INSERT INTO stock VALUES (1)")
            }

    @always
    def in_stock(world):
        return not world["db"].query("SELECT * FROM stock WHERE units < 0")

    report = check(Shop(), [in_stock], crashes=0)
    texts = [one.text for one in report.findings if one.code == "database-calls-serial"]
    assert ["everyway.live" in text for text in texts] == ([] if is_decided else [True])
