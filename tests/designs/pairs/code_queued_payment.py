"""A queue delivers a payment to one of two consumers, perhaps twice. The ledger must decide which delivery counts."""

from everyway import Protocol, always, possible
from everyway.code import client, process, queue, service


class Ledger:
    def __init__(self):
        self.credits = 0

    def is_credited(self):
        return self.credits > 0

    def credit(self):
        self.credits += 1

    def credit_once(self):
        self.credits = self.credits or 1


async def pay(jobs):
    await jobs.book()


class Right(Protocol):
    @staticmethod
    async def book(books):
        await books.credit_once()

    def nodes(self):
        consumer = process(self.book, books="ledger")
        return {
            "payer": client(pay, jobs="broker"),
            "broker": queue("c1", "c2"),
            "c1": consumer,
            "c2": consumer,
            "ledger": service(Ledger),
        }


class Wrong(Right):
    @staticmethod
    async def book(books):
        if not await books.is_credited():
            await books.credit()


# Promises.


@always
def credited_at_most_once(world):
    return world["ledger"].credits <= 1


@possible
def credited(world):
    return world["ledger"].credits == 1


promises = [credited_at_most_once, credited]

# Verdicts.

FAULTS = {}
BREAKS = {"Wrong": "credited at most once"}
UNDECIDED = dict.fromkeys(["prove", "symbolic"], "the prover does not read production code")
