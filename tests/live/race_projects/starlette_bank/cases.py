import asyncio
from contextlib import nullcontext

import httpx
import pytest
from bank import Account, Base, Voucher, app, async_engine, engine
from sqlalchemy import insert, select, text
from sqlalchemy.ext.asyncio import AsyncSession
from starlette.testclient import TestClient

both = pytest.mark.parametrize("kind", ["racy", "safe"])


def create_tables(connection):
    connection.execute(text("CREATE SCHEMA ledger"))
    Base.metadata.create_all(connection)


@both
def test_deposit(kind, monkeypatch):
    """The schema and the rows exist only in a transaction, and all requests share the test's session."""

    async def run():
        async with async_engine.connect() as connection:
            await connection.run_sync(create_tables)
            session = AsyncSession(
                connection, expire_on_commit=False, join_transaction_mode="create_savepoint"
            )
            monkeypatch.setattr("bank.open_session", lambda: nullcontext(session))
            session.add(account := Account())
            await session.commit()
            async with httpx.AsyncClient(
                transport=httpx.ASGITransport(app), base_url="http://bank"
            ) as client:
                await client.post(f"/{kind}/deposit/{account.id}", json={"cents": 5})
            assert await session.scalar(select(Account.cents)) == 5
        await async_engine.dispose()

    asyncio.run(run())


@pytest.fixture
def client():
    with engine.begin() as connection:
        create_tables(connection)
        connection.execute(insert(Voucher).values(series="A", number=1))
    with TestClient(app) as client:
        yield client
    with engine.begin() as connection:
        connection.execute(text("DROP SCHEMA ledger CASCADE"))


@both
def test_redeem(client, kind):
    assert [client.post(f"/{kind}/redeem").status_code for _ in range(2)] == [200, 409]


@both
def test_close(client, kind):
    with engine.begin() as connection:
        connection.execute(insert(Voucher).values(series="A", number=2))
    assert [client.post(f"/{kind}/close/{number}").status_code for number in (1, 2)] == [200, 409]
