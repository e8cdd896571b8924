"""A warehouse ships an order while its buyer cancels it. The database must decide which was first."""

from everyway import Protocol, always, possible
from everyway.code import client, service


class Order:
    def __init__(self):
        self.state, self.calls = "open", ()

    def read(self):
        return self.state

    def move(self, old, new):
        if self.state == old:
            self.state = new
        return self.state == new

    def call_courier(self):
        self.calls += ("pick up",)


async def cancel(order):
    await order.move("open", "cancelled")


async def claim_and_ship(order):
    if await order.move("open", "shipping"):
        await order.call_courier()


async def read_and_ship(order):
    if await order.read() == "open":
        await order.call_courier()


class Right(Protocol):
    ship = staticmethod(claim_and_ship)

    def nodes(self):
        return {
            "buyer": client(cancel, order="db"),
            "warehouse": client(self.ship, order="db"),
            "db": service(Order),
        }


class Wrong(Right):
    ship = staticmethod(read_and_ship)


# Promises.


@always
def no_cancelled_order_ships(world):
    return not (world["db"].calls and world["db"].state == "cancelled")


@possible
def ships(world):
    return bool(world["db"].calls)


promises = [no_cancelled_order_ships, ships]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "no cancelled order ships"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "the prover does not read production code")
