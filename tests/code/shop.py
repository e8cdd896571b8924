"""A small system for tests of production code: a customer, perhaps an agent, and a shop."""

from attrs import define, frozen

from everyway import Faults, Protocol, System
from everyway.code import client, process, service
from everyway.explorer import Exploration


@define
class Shop:
    """The service that the tested functions call."""

    sold: int = 0
    log: tuple[str, ...] = ()

    def sell(self) -> int:
        self.sold += 1
        return self.sold

    def note(self, what: str) -> None:
        self.log += (what,)

    def fail(self) -> None:
        raise LookupError("sold out")


@frozen(eq=False)
class Trade(Protocol):
    """A customer's functions run by themselves, and call an agent, which calls a shop."""

    buy: tuple
    sell: tuple = ()
    shared: tuple = ()

    def nodes(self):
        return {
            "customer": client(*self.buy, **({"agent": "agent"} if self.sell else {"shop": "shop"})),
            **({"agent": process(*self.sell, shop="shop", **dict(self.shared))} if self.sell else {}),
            "shop": service(Shop()),
        }


def ends(buy, *sell, shared=(), **faults):
    """Return all final outcomes: the customer's results, and the shop's notes or sales."""
    protocol = Trade((buy,) if callable(buy) else tuple(buy), sell, tuple(shared))
    worlds = Exploration(System(protocol, Faults(**faults))).run().states
    return {
        (*world["customer"].results.values(), world["shop"].log or world["shop"].sold)
        for world in worlds
        if len(world["customer"].results) == len(protocol.buy)
    }


@frozen
class Nodes(Protocol):
    """A protocol whose nodes come from a function."""

    make: object

    def nodes(self):
        return self.make()
