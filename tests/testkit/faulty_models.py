"""Small models with a bug and without reasons in their promises, for the tests of explanations and pictures."""

from attrs import frozen

from everyway import Node, Protocol, always, check, choice, durable, one_of
from everyway.code import client, process, sqlite


def counterexample(model, *promises, **faults):
    report = check(model, *promises, **faults)
    return report.trace(report.shown())


@frozen
class Caller(Node):
    failed: bool = durable(False)

    @choice
    def call(self, now):
        if now.broken_link and not self.failed:
            return self.become(failed=True)


class Link(Protocol):
    def variables(self):
        return {"broken_link": one_of(False, True), "fixed": 0}

    def nodes(self):
        return {"A": Caller()}

    def promises(self):
        return [always(lambda world: not world["A"].failed, name="no failure")]


@frozen
class App(Node):
    @choice
    def write(self, now):
        if now.flag == "old" and not now.last:
            now.old = now.last = 1
            return self.stay()


@frozen
class Migrator(Node):
    row: int | None = durable(None)

    @choice
    def read(self, now):
        if self.row is None:
            return self.become(row=now.old)

    @choice
    def copy(self, now):
        if self.row is not None and now.new is None and now.last:
            now.new = self.row
            return self.stay()

    @choice
    def cut_over(self, now):
        if now.new is not None and now.flag == "old":
            now.flag = "new"
            return self.stay()


@always
def no_lost_write(world):
    if world.flag == "new":
        return world.new == world.last
    return True


class Migration(Protocol):
    def variables(self):
        return {"flag": "old", "old": 0, "new": None, "last": 0}

    def nodes(self):
        return {"app": App(), "migrator": Migrator()}

    def promises(self):
        return [no_lost_write]


@frozen
class Customer(Node):
    is_served: bool = durable(False)

    @choice
    def order(self, now):
        if not self.is_served and (now.is_open or self.id == "C1"):
            return self.become(is_served=True)

    @choice
    def close(self, now):
        if now.is_open:
            now.is_open = False
            return self.stay()


class Queue(Protocol):
    """Once it is closed, only C1 can be served."""

    def variables(self):
        return {"is_open": True}

    def nodes(self):
        return {"C1": Customer(), "C2": Customer()}


class Subscriptions:
    def __init__(self, connection):
        self.connection = connection

    def update(self, subscription, status):
        with self.connection:
            self.connection.execute("UPDATE subs SET status = ? WHERE id = ?", (status, subscription))


async def webhook(event, db):
    await db.update(event["sub"], event["status"])
    return 200


async def activated(api):
    event = {"sub": "sub_1", "currency": "EUR", "id": "evt_1", "status": "active"}
    return await api.webhook(event)


async def cancelled(api):
    event = {"sub": "sub_1", "currency": "EUR", "id": "evt_2", "status": "cancelled"}
    return await api.webhook(event)


@always
def stays_cancelled(world):
    if world["stripe"].results["cancelled"] == 200:
        [(status,)] = world["db"].query("SELECT status FROM subs WHERE id = ?", "sub_1")
        return status == "cancelled"
    return True


class Webhooks(Protocol):
    """Two events arrive out of order."""

    def nodes(self):
        schema = "CREATE TABLE subs (id TEXT, status TEXT); INSERT INTO subs VALUES ('sub_1', 'new')"
        return {
            "stripe": client(activated, cancelled, api="api"),
            "api": process(webhook, db="db"),
            "db": sqlite(Subscriptions, schema),
        }

    def promises(self):
        return [stays_cancelled]
