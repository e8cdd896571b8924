"""A model of the payment service with its customer, its database and the payment provider.

everyway check examples/payments/payment_model.py
everyway check examples/payments/payment_model.py --variant refund
"""

import asyncio

import payments
from attrs import frozen
from database import SCHEMA, Payments
from fakes import Stripe

from everyway import Protocol, always, leads_to, possible
from everyway.code import client, process, service, sqlite


async def buy(api):
    """The customer pays, and retries once after a timeout."""
    for _ in range(2):
        try:
            async with asyncio.timeout(30):
                return await api.pay("book")
        except TimeoutError:
            pass


async def change_mind(api):
    """The customer cancels, at any time."""
    return await api.cancel("book")


@always
def charged_once(world):
    """The card is charged at most once."""
    return world["stripe"].charges["book"] <= 1


@always
def honest(world):
    """A customer who is told that the order is paid has been charged for it."""
    return "paid" not in world["customer"].results.values() or world["stripe"].kept["book"] == 1


@always
def answered(world):
    """A cancellation returns the order's status."""
    return world["customer"].results["change_mind"] is not None


def refused(world):
    """The customer was told that the order is not paid."""
    return not {"declined", "cancelled"}.isdisjoint(world["customer"].results.values())


def no_money_kept(world):
    """Every charge has been refunded."""
    return not world["stripe"].kept["book"]


@possible
def paid(world):
    """An order can be paid."""
    return world["customer"].results["buy"] == "paid"


@frozen
class Payment(Protocol):
    """One customer pays for an order and may cancel it."""

    functions = (payments.pay, payments.cancel)
    adapter = Payments

    def nodes(self):
        return {
            "customer": client(buy, change_mind, api="api"),
            "api": process(*self.functions, db="db", stripe="stripe"),
            "db": sqlite(self.adapter, SCHEMA),
            "stripe": service(Stripe),
        }

    def promises(self):
        return [charged_once, honest, answered, leads_to(refused, no_money_kept), paid]


# Variants with bugs.


class WithoutKey(Payment):
    """Without an idempotency key, the provider charges a retry as a second order."""

    variant = "no-key"

    async def pay(order, db, stripe):  # noqa: N805
        status = await db.begin(order)
        if status == "pending":
            answer = await stripe.charge(order)
            status = await db.finish(order, "paid" if answer == "accepted" else "declined")
        return await payments.settled(order, status, stripe)

    functions = (pay, payments.cancel)


class Refund(Payment):
    """A refund has no effect if it overtakes the charge, which may still be in flight from a crashed process."""

    variant = "refund"

    async def cancel(order, db, stripe):  # noqa: N805
        status = await db.finish(order, "cancelled")
        if status == "cancelled":
            await stripe.refund(order)
        return status

    functions = (payments.pay, cancel)


class Update(Payment):
    """An order that is cancelled before it is paid has no row yet, so the UPDATE changes nothing."""

    variant = "update"

    class adapter(Payments):  # noqa: D106, N801
        async def finish(self, order, status):
            with self.connection:
                self.connection.execute(
                    "UPDATE payments SET status = ? WHERE customer_order = ? AND status = 'pending'",
                    (status, order),
                )
                return self._status(order)
