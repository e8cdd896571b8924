"""An adapter's own SQL as a node."""

import asyncio
import sqlite3
import time
from contextlib import suppress
from functools import partial

import pytest
from attrs import frozen
from database_cases import SqliteSql, last_result
from testkit.one_search import one_search

from everyway import ModelError, Outcome, Protocol, always, check, possible
from everyway.code import client, pick, sqlite
from everyway.code.databases.clock_use import depends_on_clock

SCHEMA = """
CREATE TABLE accounts (name TEXT PRIMARY KEY, balance INTEGER NOT NULL CHECK (balance >= 0));
INSERT INTO accounts VALUES ('ann', 1);
"""


class Accounts:
    """An adapter written for Python's sqlite3."""

    def __init__(self, connection):
        self.connection = connection
        self.connection.execute("CREATE TABLE IF NOT EXISTS versions (number INTEGER)")

    async def open(self, name):
        with self.connection:
            self.connection.execute("INSERT INTO accounts VALUES (?, 0)", (name,))

    async def take(self, name, amount):
        with self.connection:
            done = self.connection.execute(
                "UPDATE accounts SET balance = balance - ? WHERE name = ?", (amount, name)
            )
            return done.rowcount

    def balances(self):
        return [
            {"name": name, "balance": balance}
            for name, balance in self.connection.execute("SELECT * FROM accounts")
        ]

    async def uncommitted(self):
        self.connection.execute("UPDATE accounts SET balance = 2")

    async def read_and_write(self):
        (balance,) = self.connection.execute("SELECT balance FROM accounts").fetchone()
        with self.connection:
            self.connection.execute("UPDATE accounts SET balance = ?", (balance + 1,))

    async def misspelt(self):
        self.connection.execute("SELECT * FROM acounts")


class AsyncAccounts(Accounts):
    """The same for aiosqlite."""

    def __init__(self, connection):
        self.connection = connection

    async def open(self, name):
        try:
            await self.connection.execute("INSERT INTO accounts VALUES (?, 0)", (name,))
            await self.connection.commit()
        except sqlite3.IntegrityError:
            await self.connection.rollback()
            raise

    async def take(self, name, amount):
        async with self.connection.execute(
            "UPDATE accounts SET balance = balance - ? WHERE name = ?", (amount, name)
        ) as done:
            await self.connection.commit()
            return done.rowcount


@frozen
class Bank(Protocol):
    customer: object
    database: object = partial(sqlite, Accounts, SCHEMA)

    def nodes(self):
        return {"customer": client(self.customer, db="db"), "db": self.database()}


def result(customer, database=partial(sqlite, Accounts, SCHEMA), query="SELECT * FROM accounts"):  # noqa: B008
    """Return the single final outcome: the customer's result and the table's rows."""

    @possible
    def ends(world):
        return bool(world["customer"].results)

    report = one_search(Bank(customer, database), [ends], deadlock=False)
    (verdict,) = report.verdicts
    end = verdict.path[-1].state
    return end["customer"].results[customer.__name__], end["db"].query(query)


async def take(db):
    return await db.take("ann", 1)


async def take_from_nobody(db):
    return await db.take("bob", 1)


async def take_too_much(db):
    return await db.take("ann", 2)


async def open_again(db):
    try:
        await db.open("ann")
    except sqlite3.IntegrityError as error:
        return str(error)


async def look(db):
    return await db.balances()


@pytest.mark.parametrize(
    ("customer", "heard", "balance"),
    [
        (take, 1, 0),
        (take_from_nobody, 0, 1),
        (take_too_much, sqlite3.IntegrityError, 1),
        (open_again, "UNIQUE constraint failed: accounts.name", 1),
        (look, [{"name": "ann", "balance": 1}], 1),
    ],
)
def test_the_adapters_own_sql_determines_the_result(customer, heard, balance):
    assert result(customer) == (heard, [("ann", balance)])


def test_an_adapter_for_aiosqlite_does_the_same():
    aiosqlite = pytest.importorskip("aiosqlite")
    database = partial(sqlite, AsyncAccounts, SCHEMA, connect=aiosqlite.connect)
    assert result(take, database) == (1, [("ann", 0)])
    assert result(open_again, database) == ("UNIQUE constraint failed: accounts.name", [("ann", 1)])


def test_a_crash_comes_before_the_commit_or_after_it():
    @always
    def all_or_nothing(world):
        (balance,) = world["db"].query("SELECT balance FROM accounts")[0]
        return balance == 0 or not world["customer"].results

    def left(balance):
        return possible(
            lambda world: (
                not world.is_up("db") and world["db"].query("SELECT balance FROM accounts") == [(balance,)]
            ),
            name=f"left {balance}",
        )

    report = check(Bank(take), [all_or_nothing, left(0), left(1)], crashes=1, restarts=1, deadlock=False)
    assert report.outcome is Outcome.HOLDS


async def uncommitted(db):
    await db.uncommitted()


async def read_and_write(db):
    await db.read_and_write()


async def misspelt(db):
    await db.misspelt()


@pytest.mark.parametrize(
    ("customer", "says"),
    [
        (uncommitted, "leaves a transaction open"),
        (
            read_and_write,
            "makes 2 transactions, .*: SELECT balance FROM accounts; then UPDATE accounts",
        ),
        (misspelt, "OperationalError: no such table: acounts"),
    ],
)
def test_sql_that_cannot_be_checked_is_named(customer, says):
    with pytest.raises(ModelError, match=says):
        check(Bank(customer))


def test_the_clock_of_the_database_stands_still():
    class Leases:
        def __init__(self, connection):
            self.connection = connection

        async def take(self):
            with self.connection:
                self.connection.execute("INSERT INTO leases (ends) VALUES (datetime('now', '+30 seconds'))")
                return self.connection.execute("SELECT ends > CURRENT_TIMESTAMP, at FROM leases").fetchone()

    async def lease(db):
        return await db.take()

    schema = "CREATE TABLE leases (ends TEXT, at TEXT DEFAULT CURRENT_TIMESTAMP, day TEXT DEFAULT (date()))"
    heard, rows = result(lease, partial(sqlite, Leases, schema), "SELECT * FROM leases")
    assert heard == (1, "2000-01-01 00:00:00")
    assert rows == [("2000-01-01 00:00:30", "2000-01-01 00:00:00", "2000-01-01")]


def test_the_state_reads_as_rows():
    assert str(sqlite(Accounts, SCHEMA)) == "ann 1"
    assert str(sqlite(Accounts, "CREATE TABLE accounts (name TEXT)")) == "empty"


# Assumptions, and how promises read a database.


def findings(nodes, *promises):
    """Return the texts of the database's findings by their codes."""

    class Model(Protocol):
        def nodes(self):
            return nodes

    report = check(Model(), [*promises, always(lambda world: True, name="true")], deadlock=False)
    return {one.code: one.text for one in report.findings if one.code.startswith("database-")}


def running(*statements):
    async def run(db):
        for sql in statements:
            await db.run(sql)

    return client(run, db="db")


TIMED = """
CREATE TABLE plain (x); CREATE TABLE stamped (at DEFAULT CURRENT_TIMESTAMP); CREATE VIEW today AS SELECT date();
CREATE TRIGGER stamp AFTER DELETE ON plain BEGIN INSERT INTO stamped VALUES (datetime('now')); END;
"""


@pytest.mark.parametrize(
    ("statements", "codes"),
    [
        (["INSERT INTO plain VALUES (date('2020-01-01'))"], []),
        (["INSERT INTO stamped DEFAULT VALUES"], ["database-clock-still"]),
        (["SELECT * FROM today"], ["database-clock-compared"]),
        (["DELETE FROM stamped", "SELECT 1 WHERE date('now') > '2001'"], ["database-clock-compared"]),
        (["INSERT INTO plain VALUES (1)", "DELETE FROM plain"], ["database-clock-still"]),
        (["INSERT INTO plain VALUES (randomblob(4))"], ["database-ids-fixed"]),
    ],
)
def test_the_verdict_states_its_assumptions_about_the_sql(statements, codes):
    nodes = {"a": running(*statements), "b": running(*statements), "db": sqlite(SqliteSql, TIMED)}
    assert list(findings(nodes)) == codes


def test_a_promise_that_reads_the_clock_counts_too():
    dated = always(lambda world: bool(world["db"].query("SELECT * FROM today")), name="dated")
    assert findings({"a": running("SELECT 1"), "db": sqlite(SqliteSql, TIMED)}, dated) == {
        "database-clock-compared": "the SQL of db depends on the clock, which stood still, so nothing ever expired or "
        "became due; pass the time as a parameter"
    }


@pytest.mark.parametrize(
    ("sql", "expected"),
    [
        ("UPDATE t SET n = n - 1, at = now() + interval '1 min' WHERE n > 0", False),
        (
            "INSERT INTO t VALUES (1, datetime('now')) ON CONFLICT (n) DO UPDATE SET at = CURRENT_TIMESTAMP",
            False,
        ),
        ("UPDATE t SET n = (SELECT max(n) FROM t), at = extract(epoch FROM now())", False),
        ("CREATE TABLE t (at real DEFAULT (julianday('now') - 2440587.5), n int CHECK (n > 0))", False),
        ("CREATE TRIGGER stamps BEFORE UPDATE ON t FOR EACH ROW EXECUTE FUNCTION stamp()", False),
        ("SELECT * FROM t ORDER BY at -- not now()", False),
        ("SELECT now()", True),
        ('DELETE FROM t WHERE at < "current_timestamp"()', True),
        ("DELETE FROM t WHERE at < unixepoch() - 30", True),
        ("DELETE FROM t WHERE at < strftime('%s')", True),
        ("UPDATE t SET is_due = now() >= at", True),
        ("UPDATE t SET tokens = min(10, tokens + at - strftime('%s', 'now'))", True),
        ("UPDATE t SET n = CASE WHEN age(at) = '0' THEN 1 END", True),
        ("INSERT INTO t VALUES (1) ON CONFLICT (n) DO UPDATE SET n = 2 WHERE t.at < now()", True),
        ("SELECT expire()", True),
        ("SELECT * FROM due", True),
    ],
)
def test_only_sql_that_stores_the_time_is_independent_of_the_clock(sql, expected):
    schema = """
        CREATE FUNCTION stamp() RETURNS trigger AS $$ BEGIN NEW.at = now(); RETURN NEW; END $$ LANGUAGE plpgsql;
        CREATE FUNCTION public.expire() RETURNS void AS 'DELETE FROM t WHERE at < now()' LANGUAGE sql;
        ALTER FUNCTION public.expire() OWNER TO app;
        CREATE VIEW late AS SELECT * FROM t WHERE at < now();
        CREATE VIEW due AS SELECT * FROM late;
    """
    assert depends_on_clock(schema, [sql]) == expected


def test_random_ids_are_not_in_the_order_of_their_creation():
    db = sqlite(SqliteSql, "CREATE TABLE events (id DEFAULT (randomblob(16)), n)")
    inserts = [f"INSERT INTO events (n) VALUES ({n})" for n in range(3)]
    assert last_result(db, *inserts, "SELECT n FROM events ORDER BY id") == [(2,), (1,), (0,)]


async def leave_a_task():
    async def expire():
        await asyncio.sleep(30)

    asyncio.create_task(expire())  # noqa: RUF006


async def leave_a_timer():
    asyncio.get_running_loop().call_later(30, list)


async def read_the_loop_time():
    return asyncio.get_running_loop().time() < 0


async def read_the_clock():
    return time.time() < 0


async def choose():
    return pick(True, True)


@pytest.mark.parametrize(
    ("effect", "says"),
    [
        (leave_a_task, "run leaves a task behind"),
        (leave_a_timer, "run starts a timer"),
        (read_the_loop_time, "run asks the event loop for the time"),
        (read_the_clock, r"calls time.time\(\)"),
        (choose, r"run calls pick\(\)"),
    ],
)
def test_a_call_with_more_than_one_step_or_result_is_refused(effect, says):
    class Careless(SqliteSql):
        async def run(self, sql):
            with suppress(Exception):
                await effect()

    with pytest.raises(ModelError, match=says):
        findings({"a": running("SELECT 1"), "db": sqlite(Careless, TIMED)})


def test_calls_that_await_on_one_connection_are_not_serializable():
    aiosqlite = pytest.importorskip("aiosqlite")
    db = sqlite(AsyncAccounts, SCHEMA, connect=aiosqlite.connect)

    async def in_turn(db):
        await open_again(db)  # it rolls back
        await take_from_nobody(db)

    async def at_once(db):
        await asyncio.gather(open_again(db), take_from_nobody(db))

    async def single_statements(db):
        await asyncio.gather(take_from_nobody(db), take_from_nobody(db))

    assert findings({"a": client(single_statements, db="db"), "db": db}) == {}
    db = sqlite(AsyncAccounts, SCHEMA, connect=aiosqlite.connect)
    assert findings({"a": client(in_turn, db="db"), "db": db}) == {}
    assert list(findings({"a": client(at_once, db="db"), "db": db})) == ["database-calls-serial"]
    nodes = {"a": client(in_turn, db="db"), "b": client(in_turn, db="db"), "db": db}
    assert list(findings(nodes)) == ["database-calls-serial"]


def test_a_crash_of_the_database_resets_the_adapter_and_keeps_the_rows():
    class Counting(SqliteSql):
        calls = 0

        def count(self):
            self.calls += 1
            return self.calls, len(self.run("INSERT INTO plain VALUES (1)", "SELECT * FROM plain"))

    async def twice(db):
        await db.count()
        return await db.count()

    def ends_with(value):
        return possible(lambda world: world["customer"].results["twice"] == value, name=f"ends with {value}")

    model = Bank(twice, partial(sqlite, Counting, TIMED))
    report = check(model, [ends_with((2, 2)), ends_with((1, 2))], crashes=1, restarts=1, deadlock=False)
    assert report.outcome is Outcome.HOLDS
    assert "database-adapter-shared" in [one.code for one in report.findings if one.is_assumption]


@pytest.mark.parametrize(
    "read", [lambda db: db.accounts, lambda db: db["accounts"], lambda db: db.balances(), lambda db: db.state]
)
def test_a_promise_that_reads_a_database_without_query_gets_advice(read):
    with pytest.raises(Exception, match=r'A promise reads a database with SQL: world\["db"\].query\("SELECT'):
        check(Bank(take), [always(lambda world: bool(read(world["db"])), name="reads")])
