"""The transactions of a call on PostgreSQL, with each driver."""

import pytest
from database_cases import PostgresSql, call

from everyway import ModelError, UsageError
from everyway.code import postgres
from everyway.explorer.control.watchdog import Interruption

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("installed_postgres")]
psycopg = pytest.importorskip("psycopg")

SCHEMA = "CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (k int, moods mood[], at timestamptz)"
INSERT, SELECT = "INSERT INTO t VALUES (1)", "SELECT * FROM t"
BEGIN = "BEGIN ISOLATION LEVEL SERIALIZABLE"
DEFAULT = "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE"


def isolation(*statements, method="autocommit", **named):
    db = postgres(PostgresSql, SCHEMA, **named)
    call(db, db.state, *statements, method=method)
    return db.engine.observed.weak_isolation


@pytest.mark.parametrize(
    ("statements", "weak"),
    [
        ([INSERT], "READ COMMITTED"),
        ([f"{SELECT}; {INSERT}"], "READ COMMITTED"),
        ([BEGIN, SELECT, "SAVEPOINT a", INSERT, "ROLLBACK TO a", INSERT, "COMMIT"], None),
        (["BEGIN", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", INSERT, "COMMIT"], None),
        (["SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", INSERT], "READ COMMITTED"),
        ([DEFAULT, INSERT], None),
        (["BEGIN", DEFAULT, INSERT, "COMMIT"], "READ COMMITTED"),
        ([DEFAULT, "BEGIN ISOLATION LEVEL REPEATABLE READ", INSERT, "COMMIT"], "REPEATABLE READ"),
    ],
)
def test_the_isolation_is_that_of_the_transaction(statements, weak):
    assert isolation(*statements) == ({f"under {weak}"} if weak else set())


def test_the_isolation_may_be_set_on_the_connection():
    async def by_attribute(url):
        connection = await psycopg.AsyncConnection.connect(url)
        await connection.set_isolation_level(psycopg.IsolationLevel.SERIALIZABLE)
        return connection

    def by_option(url):
        return psycopg.AsyncConnection.connect(url, options="-c default_transaction_isolation=serializable")

    assert isolation(INSERT, method="run", connect=by_attribute) == set()
    assert isolation(INSERT, method="run", connect=by_option) == set()
    assert isolation(INSERT, connect=by_attribute) == {"under READ COMMITTED"}  # autocommit ignores it


@pytest.mark.parametrize(
    ("statements", "says"),
    [
        ([SELECT, INSERT], r"makes 2 transactions, .*: SELECT \* FROM t; then INSERT"),
        ([f"BEGIN; {SELECT}; COMMIT; {INSERT}"], "makes 2 transactions"),
        (["BEGIN", SELECT, "COMMIT AND CHAIN", INSERT, "COMMIT"], "makes 2 transactions"),
        ([f"DO $$ BEGIN {INSERT}; COMMIT; {INSERT}; END $$"], "makes several transactions, .* at COMMIT"),
    ],
)
def test_several_transactions_are_refused(statements, says):
    with pytest.raises(ModelError, match=says):
        isolation(*statements)


class Asyncpg:
    """Works with a connection or a pool."""

    def __init__(self, connection):
        self.connection = connection

    async def one(self):
        sql = "INSERT INTO t VALUES ($1, $2, CURRENT_TIMESTAMP)"
        await self.connection.executemany(sql, [(1, ["sad"]), (2, [])])

    async def two(self):
        await self.connection.fetch(SELECT)
        await self.connection.execute(INSERT)


class Blocking:
    def __init__(self, connection):
        self.connection = connection

    def one(self):
        self.connection.cursor().executemany("INSERT INTO t VALUES (%s, NULL, now())", [(1,), (2,)])
        self.connection.commit()

    def two(self):
        self.one()
        self.connection.cursor().execute(SELECT)


@pytest.mark.parametrize(
    ("module", "adapter", "connect"),
    [
        ("asyncpg", Asyncpg, lambda module, url: module.connect(url)),
        ("asyncpg", Asyncpg, lambda module, url: module.create_pool(url, min_size=2, max_size=2)),
        ("psycopg", Blocking, lambda module, url: module.connect(url)),
        ("psycopg2", Blocking, lambda module, url: module.connect(url)),
    ],
)
def test_other_drivers_are_checked_in_the_same_way(module, adapter, connect):
    driver = pytest.importorskip(module)
    db = postgres(adapter, SCHEMA, connect=lambda url: connect(driver, url))
    state, result = call(db, db.state, method="one")
    assert (result, state.session) == (None, None)
    assert db.engine.query(state, "SELECT k FROM t WHERE at = now()", ()) == [(1,), (2,)]
    assert db.engine.observed.weak_isolation == {"under READ COMMITTED"}
    with pytest.raises(ModelError, match="two makes 2 transactions"):
        call(db, db.state, method="two")


def test_an_interruption_within_a_callback_is_not_lost(monkeypatch, capfd):
    def interrupted(*_):
        raise Interruption  # after a KeyboardInterrupt in a callback, Python would exit with 130

    db = postgres(PostgresSql, SCHEMA)
    monkeypatch.setattr("everyway.code.databases.postgres.transactions.StatementLog.add", interrupted)
    with pytest.raises(Interruption):
        call(db, db.state, INSERT)
    monkeypatch.undo()
    assert (call(db, db.state, SELECT)[1], capfd.readouterr().err) == ([], "")


def test_an_unknown_driver_is_refused():
    with pytest.raises(UsageError, match="connect= returns a str without having opened a connection"):
        postgres(PostgresSql, SCHEMA, connect=lambda url: url)
