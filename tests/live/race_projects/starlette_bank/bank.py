"""Each route under /racy/ has a race, and its twin under /safe/ has none."""

import uuid
from contextlib import asynccontextmanager

from sqlalchemy import MetaData, create_engine, func, select, update
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route

engine = create_engine("postgresql+psycopg://bank:secret@localhost:5433/bank")
async_engine = create_async_engine("postgresql+asyncpg://bank:secret@localhost/bank")


class Base(DeclarativeBase):
    metadata = MetaData(schema="ledger")


class Account(Base):
    __tablename__ = "account"
    id: Mapped[uuid.UUID] = mapped_column(primary_key=True, server_default=func.gen_random_uuid())
    cents: Mapped[int] = mapped_column(default=0)


class Voucher(Base):
    __tablename__ = "voucher"
    series: Mapped[str] = mapped_column(primary_key=True)
    number: Mapped[int] = mapped_column(primary_key=True)
    is_used: Mapped[bool] = mapped_column(default=False)


@asynccontextmanager
async def open_session():
    async with AsyncSession(async_engine) as session:
        yield session


async def deposit(request):
    cents = (await request.json())["cents"]
    async with open_session() as session:
        account = await session.get(Account, request.path_params["id"])
        account.cents += cents
        await session.commit()
    return Response()


async def deposit_atomically(request):
    cents = (await request.json())["cents"]
    async with open_session() as session:
        await session.execute(update(Account).values(cents=Account.cents + cents))
        await session.commit()
    return Response()


def redeem(request):
    with Session(engine) as session, session.begin():
        voucher = session.scalars(select(Voucher)).one()
        if voucher.is_used:
            return Response(status_code=409)
        voucher.is_used = True
    return Response()


def redeem_conditionally(request):
    with Session(engine) as session, session.begin():
        changed = session.execute(update(Voucher).where(~Voucher.is_used).values(is_used=True)).rowcount
    return Response(status_code=200 if changed else 409)


def close(request):
    with Session(engine) as session, session.begin():
        vouchers = select(Voucher).where(~Voucher.is_used)
        if (
            len(session.scalars(vouchers.with_for_update() if "safe" in request.url.path else vouchers).all())
            < 2
        ):
            return Response("the last voucher must stay", status_code=409)
        session.get(Voucher, ("A", request.path_params["number"])).is_used = True
    return Response()


routes = {
    "/racy/close/{number:int}": close,
    "/safe/close/{number:int}": close,
    "/racy/deposit/{id:uuid}": deposit,
    "/safe/deposit/{id:uuid}": deposit_atomically,
    "/racy/redeem": redeem,
    "/safe/redeem": redeem_conditionally,
}
app = Starlette(routes=[Route(path, view, methods=["POST"]) for path, view in routes.items()])
