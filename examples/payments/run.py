"""Run the service for real: customers pay and cancel concurrently, and each component logs JSON lines.

python examples/payments/run.py logs        # writes logs/customer.jsonl, logs/api.jsonl, ...
"""

import asyncio
import json
import random
import sqlite3
import sys
import time
from functools import partial
from pathlib import Path

import payments
from database import SCHEMA, Payments
from fakes import Stripe


class Connection:
    """A proxy for calls between two components. It adds random delays and logs what each side receives."""

    def __init__(self, caller, callee, target, folder):
        self.caller, self.callee, self.target, self.folder = caller, callee, target, folder

    def __getattr__(self, method):
        return partial(self._call, method)

    async def _call(self, method, *args, **named):
        if self.caller == "customer":  # only the customer starts calls on its own
            self._log(self.caller, {"event": "choice"})
        await asyncio.sleep(random.uniform(0, 0.01))
        request = {"type": "Request", "method": method, "args": args}
        self._log(self.callee, {"event": "receive", "from": self.caller, "message": request})
        result = await getattr(self.target, method)(*args, **named)
        await asyncio.sleep(random.uniform(0, 0.01))
        answer = {"type": "Result", "value": result}
        self._log(self.caller, {"event": "receive", "from": self.callee, "message": answer})
        return result

    def _log(self, node, line):
        with (self.folder / f"{node}.jsonl").open("a") as log:
            log.write(json.dumps({"time": time.time()} | line) + "\n")


class Api:
    """The service, bound to its dependencies."""

    def __init__(self, db, stripe):
        self.pay = partial(payments.pay, db=db, stripe=stripe)
        self.cancel = partial(payments.cancel, db=db, stripe=stripe)


async def main(folder, orders=("book",)):
    """Let a customer pay and cancel each order concurrently, and return the responses."""
    folder.mkdir(parents=True, exist_ok=True)
    database = sqlite3.connect(folder / "payments.db")
    database.execute(SCHEMA)
    db = Connection("api", "db", Payments(database), folder)
    stripe = Connection("api", "stripe", Stripe(), folder)
    api = Connection("customer", "api", Api(db, stripe), folder)

    async def change_mind(order):
        await asyncio.sleep(random.uniform(0, 0.1))
        return await api.cancel(order)

    return [await asyncio.gather(api.pay(order), change_mind(order)) for order in orders]


if __name__ == "__main__":
    print(asyncio.run(main(Path(sys.argv[1]))))
