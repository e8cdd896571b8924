"""Production code that takes the last unit of a stock twice, in ways that ``everyway.code`` does not reach."""

import asyncio
import hashlib
import os
import site
import sys
import types
from contextlib import suppress
from datetime import datetime

from attrs import define, frozen

from everyway import Protocol, always
from everyway.code import client, pick, process, service


@define
class Stock:
    units: int = 1

    def take(self):
        self.units -= 1

    def count(self):
        return self.units

    def fail(self):
        raise LookupError("no such order")


@frozen(eq=False)
class Sale(Protocol):
    """The function ``make`` returns its nodes, one of which is the stock."""

    make: object

    def nodes(self):
        return self.make()

    def promises(self):
        return [always(lambda world: world["stock"].units >= 0, name="safe")]


def sale(*buyers, stock=Stock):
    """Return a sale with one node for each function."""

    def make():
        nodes = {f"buyer{number}": client(buy, stock="stock") for number, buy in enumerate(buyers)}
        return nodes | {"stock": service(stock)}

    return Sale(make)


async def take_one(stock):
    await stock.take()


async def take_two(stock):
    await stock.take()
    await stock.take()


async def take_if_left(stock):
    if await stock.count() > 0:
        await stock.take()


async def raise_first(stock):
    await stock.fail()
    await take_two(stock)


async def deadlock_first(stock):
    async with (lock := asyncio.Lock()), lock:
        await take_two(stock)


async def raise_in_background(stock):
    asyncio.create_task(raise_first(stock))  # noqa: RUF006


class ConnectError(Exception):
    """Like that of httpx, it is not derived from ``ConnectionError``."""


async def retry_after_library_error(stock):
    try:
        await stock.take()
    except ConnectError:
        await stock.take()


async def misspell_later(stock):
    await stock.take()
    (await stock.count()).to_text()


async def hold_a_hash(stock):
    digest = hashlib.md5(pick(b"a", b"b"))
    await stock.take()
    return digest.hexdigest()


async def sleep_in_many_steps(stock):
    for _ in range(101):
        await asyncio.sleep(1)
    await stock.take()


async def iterate_over_tasks(stock):
    tasks = {asyncio.create_task(stock.count()) for _ in range(2)}
    await asyncio.gather(*tasks)


async def retry_when_slow(stock):
    with suppress(TimeoutError):
        return await asyncio.wait_for(stock.take(), 1)
    return await stock.take()


class SlowStock(Stock):
    async def take(self):
        await asyncio.sleep(5)
        self.units -= 1


class YieldingStock(Stock):
    async def take(self):
        if self.units > 0:
            await asyncio.sleep(0)
            self.units -= 1


class DeferringStock(Stock):
    async def take(self):
        asyncio.create_task(self._take_later())  # noqa: RUF006

    async def _take_later(self):
        await asyncio.sleep(1)
        self.units -= 1


_HASH = hashlib.md5(b"")


async def read_a_native_object(stock):
    if _HASH.digest_size:
        await stock.take()


_LIBRARY = """
import time
from time import time_ns

calls = []

def has_expired():
    return time.time() > 4e9

def stamp():
    time.time()

def is_unlucky():
    return time_ns() == 0

def is_repeated():
    calls.append(None)
    return len(calls) > 1
"""


def install_library(monkeypatch):
    """Return a module that looks like part of an installed package."""
    module = types.ModuleType("stocklib")
    module.__file__ = os.path.join(site.getsitepackages()[0], "stocklib.py")
    exec(_LIBRARY, vars(module))
    monkeypatch.setitem(sys.modules, "stocklib", module)
    return module


def sale_that_asks(library, name):
    """Return a sale whose buyer takes two units if a function of the library says so."""

    async def buy(stock):
        await (take_two(stock) if getattr(library, name)() else take_one(stock))

    return sale(buy)


def sale_with_state_in(library):
    """Return a sale whose stock loses a unit from the second call of the library on."""

    class LeakingStock(Stock):
        def take(self):
            self.units -= 2 * library.is_repeated()

    return sale(take_two, stock=LeakingStock)


def sale_with_a_native_default(pydantic):
    """Return a sale with a class whose default is computed where no call of the clock can be seen."""

    class Order(pydantic.BaseModel):
        at: datetime = pydantic.Field(default_factory=datetime.now)

    async def buy(stock):
        await (take_two(stock) if Order().at.year > 3000 else take_one(stock))

    return sale(buy)


def sale_without_buyer():
    return Sale(lambda: {"api": process(take_two, stock="stock"), "stock": service(Stock)})


# Databases.

SCHEMA = "CREATE TABLE stock (units int); INSERT INTO stock VALUES (1);"
ROW_SECURITY = "ALTER TABLE stock ENABLE ROW LEVEL SECURITY; CREATE POLICY hidden ON stock USING (false);"
TAKE = "UPDATE stock SET units = units - 1"


class Sql:
    """An adapter for sqlite3."""

    def __init__(self, connection):
        self.connection = connection

    def run(self, sql):
        with self.connection:
            self.connection.execute(sql)


class OnceOnlySql(Sql):
    """It is safe only if all callers share one object."""

    has_run = False

    def run(self, sql):
        if not self.has_run:
            self.has_run = True
            super().run(sql)


class HashingSql(Sql):
    def run(self, sql):
        self.digest = hashlib.md5(sql.encode())
        super().run(sql)


class AsyncSql(Sql):
    """An adapter for psycopg or aiosqlite."""

    async def run(self, sql):
        await self.connection.execute(sql)
        await self.connection.commit()


class UncommittedSql(Sql):
    async def run(self, sql):
        await self.connection.execute(sql)


class ReadThenWrite(AsyncSql):
    async def run(self, sql):
        found = await self.connection.execute("SELECT units FROM stock")
        [(units,)] = await found.fetchall()
        if units > 0:
            await self.connection.execute(sql)
        await self.connection.commit()


@frozen(eq=False)
class SqlSale(Protocol):
    """Each buyer runs a statement."""

    database: object
    sql: str
    buyers: tuple = ("ann", "bob")

    def nodes(self):
        sql = self.sql

        async def buy(db):
            await db.run(sql)

        return {name: client(buy, db="db") for name in self.buyers} | {"db": self.database}

    def promises(self):
        return [
            always(lambda world: not world["db"].query("SELECT * FROM stock WHERE units < 0"), name="safe")
        ]
