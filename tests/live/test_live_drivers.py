"""The same lost update through each driver, without adapters."""

import os
import shutil
import socket
import subprocess
from pathlib import Path

import pytest
from live_support import ACCOUNTS, balance, outcomes, psycopg, sql

from everyway.live.actors.source_lines import short_path

SELECT = "SELECT cents FROM account WHERE id = 1"


def with_psycopg2():
    db = pytest.importorskip("psycopg2").connect("")  # the actors inherit it

    def deposit():
        with db, db.cursor() as cursor:
            cursor.execute(SELECT)
            cursor.execute("UPDATE account SET cents = %s WHERE id = 1", (cursor.fetchone()[0] + 1,))

    return deposit


def with_async_psycopg():
    async def deposit():
        async with await psycopg.AsyncConnection.connect(os.environ["DATABASE_URL"]) as db:
            [cents] = await (await db.execute(SELECT, binary=True)).fetchone()
            await db.execute("UPDATE account SET cents = %s WHERE id = 1", (cents + 1,))

    return deposit


def with_asyncpg():
    asyncpg = pytest.importorskip("asyncpg")

    async def deposit():
        async with asyncpg.create_pool(os.environ["DATABASE_URL"], min_size=2) as pool:
            await pool.execute("UPDATE account SET cents = $1 WHERE id = 1", await pool.fetchval(SELECT) + 1)

    return deposit


def account_class():
    orm = pytest.importorskip("sqlalchemy.orm")

    class Base(orm.DeclarativeBase):
        pass

    class Account(Base):
        __tablename__ = "account"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        cents: orm.Mapped[int]

    return Account


def with_sqlalchemy():
    account = account_class()
    from sqlalchemy import create_engine, orm

    engine = create_engine(os.environ["DATABASE_URL"].replace(":", "+psycopg:", 1))
    engine.connect().close()  # leaves a connection in the pool

    def deposit():
        with orm.Session(engine) as session, session.begin():
            session.get(account, 1).cents += 1

    return deposit


def with_async_sqlalchemy():
    account, _ = account_class(), pytest.importorskip("asyncpg")
    from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

    engine = create_async_engine(os.environ["DATABASE_URL"].replace(":", "+asyncpg:", 1))

    async def deposit():
        async with AsyncSession(engine) as session, session.begin():
            (await session.get(account, 1)).cents += 1

    return deposit


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "make", [with_psycopg2, with_async_psycopg, with_asyncpg, with_sqlalchemy, with_async_sqlalchemy]
)
def test_a_lost_update_is_shown_with_its_values_and_lines(live, make):
    sql(ACCOUNTS)
    report = live.explore(dict.fromkeys("ab", make()), lambda: balance() == 2, on=1)
    reads = [
        step for step in report.steps if step.request.startswith("SELECT") and "FROM account" in step.request
    ]
    writes = [step for step in report.steps if step.request.startswith("UPDATE")]
    assert [step.answer.endswith("0)") for step in reads] == [True, True]
    assert ["cents=1" in step.request.replace(" ", "") for step in writes] == [True, True]
    assert {step.source.partition(":")[0] for step in reads + writes} == {short_path(__file__)}


def test_an_inherited_connection_keeps_its_settings_and_prepared_statements(live):
    sql("CREATE SCHEMA shop CREATE TABLE account (cents int); INSERT INTO shop.account VALUES (7)")
    with psycopg.connect(autocommit=True) as db:
        db.execute("SET search_path = shop")

        def read():
            return db.execute("SELECT cents FROM account", prepare=True).fetchone()

        read()
        assert outcomes(live, {"a": read, "b": read}, lambda run: (run.results["a"], read())) == [
            ((7,), (7,))
        ]
        assert read() == (7,)


def test_binary_values_are_shown_as_text(live):
    asyncpg = pytest.importorskip("asyncpg")

    async def actor():
        await (await asyncpg.connect()).fetch(
            "SELECT $1::int[], now(), -12.50::numeric, true, NULL, '{\"a\": 1}'::jsonb, interval '90 s'",
            [1, None],
        )

    step = live.explore({"a": actor}, lambda: False).steps[-1]  # after asyncpg has looked up the types
    assert step.request.startswith("SELECT [1, NULL]::int[]")
    assert (
        step.answer
        == "([1, NULL], '2040-01-01 00:00:00.001000', -12.50, true, NULL, '{\"a\": 1}', '0:01:30')"
    )


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.skipif(not (shutil.which("node") and shutil.which("npm")), reason="needs node and npm")
def test_node_postgres(live, tmp_path):
    script = shutil.copy(Path(__file__).with_name("deposit.js"), tmp_path)
    install = [
        "npm",
        "install",
        "--no-audit",
        "--no-fund",
        "--ignore-scripts",
        "--prefix",
        tmp_path,
        "pg@8.23.1",
    ]
    subprocess.run(install, check=True, capture_output=True)
    sql(ACCOUNTS)

    def state(run):
        return balance(), run.results["a"]

    one_hour_later = "2040-01-01T01:00\n"
    for lock, balances in [("", [1, 2]), ("FOR UPDATE", [2])]:
        found = outcomes(live, dict.fromkeys("ab", ("node", script, lock)), state)
        assert found == [(cents, one_hour_later) for cents in balances]


def test_a_socket_that_reuses_a_descriptor_is_not_taken_for_a_database_connection(live):
    sql("SELECT 1")
    with psycopg.connect() as db:
        descriptor = db.fileno()
    ours, theirs = socket.socketpair()
    with ours, theirs:
        [reused] = [one for one in (ours, theirs) if one.fileno() == descriptor]
        reused.send(bytes(16))
        assert os.fstat(descriptor).st_ino not in live._session.log.inherited()


def test_asyncpg_sees_the_server_hang_up(live):
    asyncpg = pytest.importorskip("asyncpg")
    sql(ACCOUNTS)

    async def deposit():
        connection = await asyncpg.connect(live.database_url)
        await connection.execute("UPDATE account SET cents = cents + 1 WHERE id = 1")
        await connection.close()

    assert outcomes(live, {"a": deposit, "b": deposit}, balance) == [2]
