"""A checkout retries a charge after fixed delays. It must not ship once the last attempt has failed."""

import asyncio

from everyway import Protocol, always, possible
from everyway.code import client, pick, service


class Gateway:
    def __init__(self):
        self.is_paid = False

    def charge(self):
        self.is_paid = pick(True, False)
        return self.is_paid


class Warehouse:
    def __init__(self):
        self.has_shipped = False

    def ship(self):
        self.has_shipped = True


async def check_out(payments, stock):
    for delay in (1, 1, 5):
        if await payments.charge():
            await stock.ship()
            return
        await asyncio.sleep(delay)


async def check_out_anyway(payments, stock):
    for delay in (1, 1, 5):
        if await payments.charge():
            break
        await asyncio.sleep(delay)
    await stock.ship()


class Right(Protocol):
    function = staticmethod(check_out)

    def nodes(self):
        return {
            "shop": client(self.function, payments="gateway", stock="warehouse"),
            "gateway": service(Gateway),
            "warehouse": service(Warehouse),
        }


class Wrong(Right):
    function = staticmethod(check_out_anyway)


# Promises.


@always
def paid_before_shipping(world):
    return world["gateway"].is_paid or not world["warehouse"].has_shipped


@possible
def ships(world):
    return world["warehouse"].has_shipped


promises = [paid_before_shipping, ships]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "paid before shipping"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "the prover does not read production code")
