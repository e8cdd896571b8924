"""An adapter's own SQL on a real PostgreSQL server."""

from functools import partial

import pytest
from attrs import frozen
from database_cases import PostgresSql
from shop import Nodes
from testkit.one_search import one_search

from everyway import ModelError, Protocol, check, possible
from everyway.code import client, postgres

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("installed_postgres")]
psycopg = pytest.importorskip("psycopg")

SCHEMA = """
CREATE TABLE owners (name text PRIMARY KEY);
CREATE TABLE visits (id uuid DEFAULT gen_random_uuid(), at timestamptz DEFAULT CURRENT_TIMESTAMP);
CREATE TABLE accounts (id serial PRIMARY KEY, owner text REFERENCES owners UNIQUE, balance int CHECK (balance >= 0));
INSERT INTO owners VALUES ('ann'), ('bob');
"""


class Accounts:
    """An adapter written for psycopg."""

    def __init__(self, connection):
        self.connection = connection

    async def open(self, owner):
        async with self.connection.transaction():
            found = await self.connection.execute(
                "INSERT INTO accounts (owner, balance) VALUES (%s, 1) RETURNING id", (owner,)
            )
            return (await found.fetchone())[0]

    async def take(self, amount):
        async with self.connection.transaction():
            found = await self.connection.execute("UPDATE accounts SET balance = balance - %s", (amount,))
            return found.rowcount

    async def forget_to_commit(self):
        await self.connection.execute("DELETE FROM owners")

    async def visit(self):
        async with self.connection.transaction():
            found = await self.connection.execute(
                "INSERT INTO visits DEFAULT VALUES RETURNING id::text, at = now()"
            )
            return await found.fetchone()

    async def misspelt(self):
        await self.connection.execute("SELECT * FROM acounts")


class AsyncpgAccounts:
    """The same for asyncpg."""

    def __init__(self, connection):
        self.connection = connection

    async def open(self, owner):
        return await self.connection.fetchval(
            "INSERT INTO accounts (owner, balance) VALUES ($1, 1) RETURNING id", owner
        )


async def open_two(db):
    return await db.open("ann"), await db.open("bob")


async def open_twice(db):
    await db.open("ann")
    try:
        await db.open("ann")
    except psycopg.errors.UniqueViolation as error:
        return error.diag.constraint_name, await db.open("bob")


async def take_too_much(db):
    await db.open("ann")
    await db.take(2)


async def forget(db):
    await db.forget_to_commit()
    return await db.open("ann")


async def visit_twice(db):
    return await db.visit(), await db.visit()


async def misspelt(db):
    await db.misspelt()


@frozen
class Bank(Protocol):
    customer: object
    database: object = partial(postgres, Accounts, SCHEMA)

    def nodes(self):
        return {"customer": client(self.customer, db="db"), "db": self.database()}


def result(customer, *database):
    """Return the single final outcome: the customer's result and the table's rows."""

    @possible
    def ends(world):
        return bool(world["customer"].results)

    report = one_search(Bank(customer, *database), [ends], deadlock=False, crashes=1)
    end = report.verdicts[0].path[-1].state
    return end["customer"].results[customer.__name__], end["db"].query(
        "SELECT id, owner, balance FROM accounts"
    )


def test_the_adapters_own_sql_determines_the_result():
    assert result(open_two) == ((1, 2), [(1, "ann", 1), (2, "bob", 1)])
    # The failed insert still consumes a sequence number.
    assert result(open_twice) == (("accounts_owner_key", 3), [(1, "ann", 1), (3, "bob", 1)])
    assert result(take_too_much) == (psycopg.errors.CheckViolation, [(1, "ann", 1)])
    assert result(forget) == (1, [(1, "ann", 1)])
    one, other = result(visit_twice)[0]
    assert one == ("00000000-0000-0000-ffff-ffffffffffff", True)
    assert other == ("00000000-0000-0000-ffff-fffffffffffe", True)
    with pytest.raises(ModelError, match='relation "acounts" does not exist'):
        result(misspelt)


def test_other_drivers_work_as_well():
    asyncpg = pytest.importorskip("asyncpg")
    database = partial(postgres, AsyncpgAccounts, SCHEMA, connect=asyncpg.connect)
    assert result(open_two, database) == ((1, 2), [(1, "ann", 1), (2, "bob", 1)])


def test_the_state_reads_as_rows():
    assert str(postgres(Accounts, SCHEMA)) == "ann | bob"


async def open_one(db):
    await db.open("ann")


async def serializable(url):
    connection = await psycopg.AsyncConnection.connect(url)
    await connection.set_isolation_level(psycopg.IsolationLevel.SERIALIZABLE)
    return connection


@pytest.mark.parametrize(
    ("customer", "count", "connect", "codes"),
    [
        (open_one, 2, None, []),
        (open_one, 2, serializable, []),
        (visit_twice, 1, serializable, ["database-clock-compared", "database-ids-fixed"]),
        (forget, 1, serializable, ["database-writes-rolled-back"]),
    ],
)
def test_the_verdict_states_what_it_assumes(customer, count, connect, codes):
    class Customers(Protocol):
        def nodes(self):
            customers = {f"c{number}": client(customer, db="db") for number in range(count)}
            return customers | {"db": postgres(Accounts, SCHEMA, connect=connect)}

    report = check(
        Customers(), [possible(lambda world: bool(world["c0"].results), name="ends")], deadlock=False
    )
    assert [one.code for one in report.findings if one.code.startswith("database-")] == codes


@pytest.mark.parametrize(
    ("statements", "codes"),
    [
        (["TABLE t"], ["database-row-security"]),
        (["SET LOCAL ROLE app", "TABLE t"], []),
        (["SET ROLE app", "INSERT INTO t DEFAULT VALUES"], ["database-clock-still"]),
    ],
)
def test_row_security_needs_a_role_and_a_stored_time_needs_nothing(statements, codes):
    schema = """
        CREATE ROLE app; CREATE TABLE t (at timestamptz DEFAULT CURRENT_TIMESTAMP); GRANT ALL ON t TO app;
        ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY everything ON t USING (true)
    """

    async def run(db):
        await db.run(*statements)

    model = Nodes(lambda: {"a": client(run, db="db"), "db": postgres(PostgresSql, schema)})
    report = check(model, possible(lambda world: bool(world["a"].results), name="ends"), deadlock=False)
    assert [one.code for one in report.findings] == codes
