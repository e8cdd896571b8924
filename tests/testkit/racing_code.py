"""Functions whose calls are equal, although they serve different clients."""

import asyncio
from contextlib import suppress

from everyway import Protocol, always
from everyway.code import client, process, service


class Counter:
    def __init__(self):
        self.value = self.writes = 0

    def get(self):
        return self.value

    def set(self, value):
        self.value, self.writes = value, self.writes + 1


async def increment(counter):
    with suppress(TimeoutError):
        async with asyncio.timeout(1):
            await counter.set(await counter.get() + 1)


async def click(api):
    await api.increment()


@always
def all_are_counted(world):
    return world["counter"].value == world["counter"].writes


class Counting(Protocol):
    def nodes(self):
        return {
            "ann": client(click, api="api"),
            "bob": client(click, api="api"),
            "api": process(increment, counter="counter").at_least_once(),
            "counter": service(Counter),
        }

    def promises(self):
        return [all_are_counted]
