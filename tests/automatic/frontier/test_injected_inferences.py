"""Each rule by which the automatic search skips a check is made unsound, and the oracle must notice."""

import math

import pytest
from attrs import frozen
from testkit.frontier_oracle import Locking, verify
from testkit.injected_faults import fault

from everyway import (
    Message,
    Network,
    Node,
    Protocol,
    Timeouts,
    always,
    choice,
    climb,
    durable,
    on,
)
from everyway.explorer.automatic.frontier.results.progress import stop_after

pytestmark = pytest.mark.slow


class Letter(Message):
    number: int


@frozen
class Writer(Node):
    sent: int = durable(0)

    @choice
    def write(self):
        if self.sent < 2:
            return self.become(sent=self.sent + 1).send("reader", Letter(self.sent))


@frozen
class Reader(Node):
    numbers: tuple[int, ...] = durable(())

    @on(Letter)
    def read(self, letter):
        return self.become(numbers=(*self.numbers, letter.number)[:3])


class Ordered(Protocol):
    """A loss breaks its promise."""

    network, timeouts = Network.FIFO, Timeouts.EARLY

    def nodes(self):
        return {"writer": Writer(), "reader": Reader()}

    def promises(self):
        return [always(lambda world: world["reader"].numbers[:1] != (1,), name="in order")]


class Connected(Ordered):
    """A partition breaks its promise, although it changes no node."""

    def promises(self):
        return [always(lambda world: world.can_reach("writer", "reader"), name="connected")]


class Once(Ordered):
    """A duplicate breaks its promise."""

    network = Network.BAG

    def promises(self):
        return [always(lambda world: len(world["reader"].numbers) < 3, name="once")]


@fault("explorer.automatic.frontier.knowledge.evidence", "restarts_repair")
def restarts_repair_nothing(original, prop, names):
    return False


@fault("explorer.automatic.frontier.checks.coverage", "TotalCoverage.cannot_strike")
def no_message_fault_strikes(original, total, kind, coverage, parameters):
    return kind in ("losses", "duplicates")


@fault("explorer.automatic.frontier.space.budgets", "CheckedBudget.covers")
def a_budget_covers_one_more(original, budget, wanted, **options):
    return original(budget, {kind: max(count - 1, 0) for kind, count in wanted.items()}, **options)


def search(model):
    return climb(model, within=math.inf, workers=1, on_progress=stop_after(40, 10_000))


@pytest.mark.parametrize(
    ("injected", "model"),
    [
        (restarts_repair_nothing, Locking()),
        (no_message_fault_strikes, Once()),
        (a_budget_covers_one_more, Once()),
    ],
    ids=["restarts", "impossible faults", "budgets"],
)
def test_an_unsound_inference_is_noticed(injected, model):
    with injected.injected():
        frontier = search(model)
        with pytest.raises(AssertionError):
            verify(model, frontier)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("model", [Ordered(), Connected(), Once()], ids=lambda model: type(model).__name__)
def test_the_oracle_accepts_the_sound_inferences(model):
    frontier = search(model)
    assert frontier.ended_by != "audit"
    verify(model, frontier)
