"""The local message table (transactional outbox) as functions: each order that is placed is shipped exactly once.

everyway check examples/message_table/message_table.py --quick
everyway check examples/message_table/message_table.py --variant dual-write --crashes 1 --restarts 1
everyway check examples/message_table/message_table.py --variant deletes-first --crashes 1 --restarts 1
everyway check examples/message_table/message_table.py --variant no-inbox --crashes 0
"""

import asyncio

from everyway import Fairness, Protocol, always, eventually_always, possible
from everyway.code import client, queue, service, worker

ORDER = 1


class Shop:
    """The shop's database. Each method is one transaction."""

    def __init__(self):
        self.orders = set()
        self.messages = set()

    def place(self, order):
        if order not in self.orders:
            self.orders.add(order)
            self.messages.add(order)  # commits together with the order

    def list_messages(self):
        return sorted(self.messages)

    def delete_message(self, order):
        self.messages.discard(order)


class Warehouse:
    """The consumer. It records a message in its inbox in the same transaction that ships the order."""

    def __init__(self):
        self.inbox = set()
        self.parcels = []

    def ship(self, order):
        if order not in self.inbox:
            self.inbox.add(order)
            self.parcels.append(order)


async def buy(shop):
    """Place an order."""
    await shop.place(ORDER)


async def relay(shop, broker):
    """Publish each message, and only then delete it. A crash in between publishes it again."""
    while True:
        for order in await shop.list_messages():
            await broker.ship(order)
            await shop.delete_message(order)
        await asyncio.sleep(5)


@always
def shipped_at_most_once(world):
    """No order gets a second parcel."""
    return len(world["warehouse"].parcels) <= 1


@eventually_always
def placed_means_shipped(world):
    """Each order that is placed gets its parcel."""
    return world["shop"].orders <= set(world["warehouse"].parcels)


@possible
def shipped(world):
    """An order can be shipped."""
    return ORDER in world["warehouse"].parcels


class MessageTable(Protocol):
    """A shop writes a message with each order, a relay publishes it, and a warehouse ignores its repetitions."""

    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {
            "customer": client(buy, shop="shop"),
            "shop": service(Shop),
            "relay": worker(relay, shop="shop", broker="broker").retrying(),
            "broker": queue("warehouse"),
            "warehouse": service(Warehouse),
        }

    def promises(self):
        return [shipped_at_most_once, placed_means_shipped, shipped]


async def buy_and_publish(shop, broker):
    """Place an order, and publish it as a second write."""
    await shop.place(ORDER)
    await broker.ship(ORDER)


class DualWrite(MessageTable):
    """Wrong: without a relay, a crash between the two writes loses the message."""

    variant = "dual-write"

    def nodes(self):
        nodes = super().nodes()
        del nodes["relay"]
        return nodes | {"customer": client(buy_and_publish, shop="shop", broker="broker").retrying()}


async def delete_and_publish(shop, broker):
    """Delete each message, and then publish it."""
    while True:
        for order in await shop.list_messages():
            await shop.delete_message(order)
            await broker.ship(order)
        await asyncio.sleep(5)


class DeletesFirst(MessageTable):
    """Wrong: a crash of the relay loses a message that it has deleted, but not yet published."""

    variant = "deletes-first"

    def nodes(self):
        return super().nodes() | {
            "relay": worker(delete_and_publish, shop="shop", broker="broker").retrying()
        }


class WarehouseWithoutInbox(Warehouse):
    """Ships whatever it is told to."""

    def ship(self, order):
        self.parcels.append(order)


class NoInbox(MessageTable):
    """Wrong: the queue may deliver a message twice, even without a fault."""

    variant = "no-inbox"

    def nodes(self):
        return super().nodes() | {"warehouse": service(WarehouseWithoutInbox)}
