"""A shop repeats a charge if its connection breaks. Only an idempotency key keeps the card from being charged twice."""

from everyway import Protocol, always, possible
from everyway.code import client, service


class Gateway:
    def __init__(self):
        self.keys = []

    def charge(self, key):
        if key not in self.keys:
            self.keys.append(key)


async def pay(payments):
    for _ in range(2):
        try:
            return await payments.charge("order")
        except ConnectionError:
            continue


async def pay_with_new_keys(payments):
    for key in ("first", "second"):
        try:
            return await payments.charge(key)
        except ConnectionError:
            continue


class Right(Protocol):
    function = staticmethod(pay)

    def nodes(self):
        return {"shop": client(self.function, payments="gateway"), "gateway": service(Gateway)}


class Wrong(Right):
    function = staticmethod(pay_with_new_keys)


# Promises.


@always
def charged_at_most_once(world):
    return len(world["gateway"].keys) <= 1


@possible
def charged(world):
    return len(world["gateway"].keys) == 1


promises = [charged_at_most_once, charged]

# Verdicts.

FAULTS = {"losses": 1}
BREAKS = {"Wrong": "charged at most once"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "the prover does not read production code")
