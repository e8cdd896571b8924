"""The waits that a bound cuts off are also followed for the timers of code."""

import asyncio

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, check, choice, durable, eventually
from everyway.code import client, service
from everyway.explorer import Waits


class Bell:
    def __init__(self):
        self.rings = 0

    def ring(self):
        self.rings += 1


async def ring_later(bell):
    await asyncio.sleep(5)
    await bell.ring()


@frozen
class Counter(Node):
    last: int
    n: int = durable(0)

    @choice
    def count(self):
        if self.n < self.last:
            return self.become(n=self.n + 1)


@frozen
class Alarm(Protocol):
    last: int

    def nodes(self):
        return {
            "sleeper": client(ring_later, bell="bell"),
            "bell": service(Bell),
            "counter": Counter(self.last),
        }

    def promises(self):
        return [
            always(lambda world: world["bell"].rings <= 1, name="rings at most once"),
            eventually(lambda world: world["bell"].rings == 1, name="rings"),
        ]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"engine": "reference"}], ids=str)
@pytest.mark.parametrize(
    ("last", "waits"),
    [(6, [Waits.ENDED] * 2), (300, [Waits.STARVED, Waits.GROWING]), (10**6, [Waits.ENDED, Waits.LEVEL])],
)
def test_a_sleep_ends_unless_a_long_job_goes_on(last, waits, options):
    report = check(Alarm(last), bound="counter.n=2", crashes=0, **options)
    assert [verdict.waits for verdict in report.verdicts] == waits
    assert [report.unconfirmed_trace(verdict) is None for verdict in report.verdicts] == [last != 300] * 2
