"""Small designs as functions, whose runs are long enough to get one row for each call."""

import asyncio

from everyway import Protocol, always, eventually_always
from everyway.code import client, process, queue, retry, service, worker


class Store:
    def __init__(self, **rows):
        self.rows = rows

    def get(self, key):
        return self.rows.get(key)

    def put(self, key, value):
        self.rows[key] = value

    def delete(self, key):
        self.rows.pop(key, None)


async def backfill(flags, old, new):
    await flags.put("dual", 1)
    await flags.put("audit", 1)
    await flags.put("ready", 1)
    await new.put("x", await old.get("x"))


async def save(key, value, old, new):
    await old.put(key, value)
    await new.put(key, value)
    return "saved"


async def edit(flags, app, new):
    if await flags.get("ready"):
        await app.save("x", value="fresh")
        return await new.get("x")


@always
def reads_its_write(world):
    return world["user"].results["edit"] in (..., None, "fresh")


class Backfill(Protocol):
    """The backfill copies a value that the user has replaced in the meantime."""

    def nodes(self):
        return {
            "user": client(edit, flags="flags", app="app", new="new"),
            "job": client(backfill, flags="flags", old="old", new="new"),
            "app": process(save, old="old", new="new"),
            "flags": service(Store()),
            "old": service(Store(x="stale")),
            "new": service(Store()),
        }

    def promises(self):
        return [reads_its_write]


class Document:
    def __init__(self):
        self.title = None

    def apply(self, title):
        self.title = title


async def create_and_delete(db, changes):
    for title in ("lamp", None):
        await db.apply(title)
        await changes.apply(title)


@eventually_always
def in_sync(world):
    return world["index"].title == world["db"].title


class SearchIndex(Protocol):
    """The queue delivers the deletion first, and the creation then restores the document."""

    def nodes(self):
        return {
            "app": client(create_and_delete, db="db", changes="changes"),
            "db": service(Document),
            "changes": queue("index", repeats=0),
            "index": service(Document),
        }

    def promises(self):
        return [in_sync]


class Ledger:
    def __init__(self):
        self.seen, self.booked = set(), set()

    def remember(self, order):
        is_new = order not in self.seen
        self.seen.add(order)
        return is_new

    def book(self, order):
        if order == 1:
            raise ValueError("bad payload")
        self.booked.add(order)


async def publish(broker):
    await broker.handle(1)
    await broker.handle(2)


async def handle(order, ledger):
    if await ledger.remember(order):
        await ledger.book(order)


@eventually_always
def booked_or_dead(world):
    return all(order in world["ledger"].booked or order in world["broker"].dead for order in (1, 2))


class Inbox(Protocol):
    """The consumer remembers an order before it has booked it, and so acknowledges its redelivery."""

    def nodes(self):
        return {
            "shop": client(publish, broker="broker"),
            "broker": queue("consumer", max_deliveries=3, repeats=0),
            "consumer": process(handle, ledger="ledger"),
            "ledger": service(Ledger),
        }

    def promises(self):
        return [booked_or_dead]


class Api:
    def __init__(self, db):
        self.db = db

    async def swap(self, key, value):
        old, _ = await asyncio.gather(retry(self.db.get, key, attempts=2), self.db.get("other"))
        await retry(self.db.put, key, value, attempts=2)
        return old


async def poll(api, broker):
    while True:
        await retry(api.swap, "x", 1)
        await retry(broker.swap, "x", 2)
        await asyncio.sleep(1)


async def swap_twice(api):
    return await asyncio.gather(api.swap("x", 1), api.swap("x", 1))


class Busy(Protocol):
    """Has overlapping and equal calls, retries, a sleep and a queue, for random walks."""

    def nodes(self):
        return {
            "cron": worker(poll, api="api", broker="broker"),
            "ann": client(swap_twice, api="api"),
            "broker": queue("api", max_deliveries=2),
            "api": process(Api, db="db"),
            "db": service(Store()),
        }
