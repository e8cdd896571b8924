"""Two schedulers send a report, one after 1 s and its backup after 2 s. Their processes do not start together."""

import asyncio
from functools import partial

from everyway import Protocol, always, possible
from everyway.code import service, worker


class Reports:
    def __init__(self):
        self.is_claimed, self.sent = False, 0

    def was_claimed(self):
        return self.is_claimed

    def claim(self):
        is_first, self.is_claimed = not self.is_claimed, True
        return is_first

    def send(self):
        self.sent += 1


async def claim_and_send(seconds, reports):
    await asyncio.sleep(seconds)
    if await reports.claim():
        await reports.send()


async def look_and_send(seconds, reports):
    await asyncio.sleep(seconds)
    if not await reports.was_claimed():
        await reports.claim()
        await reports.send()


class Right(Protocol):
    schedule = staticmethod(claim_and_send)

    def nodes(self):
        return {
            "main": worker(partial(self.schedule, 1), reports="db"),
            "backup": worker(partial(self.schedule, 2), reports="db"),
            "db": service(Reports),
        }


class Wrong(Right):
    schedule = staticmethod(look_and_send)


# Promises.


@always
def sent_at_most_once(world):
    return world["db"].sent <= 1


@possible
def is_sent(world):
    return world["db"].sent == 1


promises = [sent_at_most_once, is_sent]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "sent at most once"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "the prover does not read production code")
