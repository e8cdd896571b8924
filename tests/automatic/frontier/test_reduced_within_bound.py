"""The reduced search decides the safety of cells with a counter, and its pass hides nothing beyond the bound."""

import math

import pytest
from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.implications import is_held, stated_bound
from everyway.explorer.automatic.frontier.planning.plan import Stage
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.planning.stages import bounds, safety, table
from everyway.explorer.growth.parts import GrowingPart


class Order(Message):
    number: int


@frozen
class Client(Node):
    issued: int = durable(0)

    @choice
    def order(self):
        return self.become(issued=self.issued + 1).send("shop", Order(self.issued + 1))


@frozen
class Shop(Node):
    latest: int = durable(0)

    @on(Order)
    def note(self, order):
        return self.become(latest=max(self.latest, order.number))


class Orders(Protocol):
    def nodes(self):
        return {"client": Client(), "shop": Shop()}

    def promises(self):
        return [always(lambda world: world["shop"].latest < 5, name="low")]


def reduced_search(parts=("client.issued",), *, endless_under=None, raises=False):
    """Run only the reduced checks, as if a probe had found some parts to grow."""
    search = Climb(Orders(), CheckTemplate(None, ()), within=math.inf)
    plan, space, bounding = search.plan, search.evidence.space, search.evidence.bounding
    bounding.parts = tuple(GrowingPart(name, (0, 1, 2)) for name in parts)
    bounding.endless = [tuple(int(axis.name == endless_under) for axis in space.axes)]
    stages = [Stage("reduce", lambda state: safety.reduce_open_cells(state, bounding.rises))]
    if raises:
        stages.append(Stage("raise", bounds.raise_cheaply))
    plan.stages, plan.state.is_quick = stages, True
    search.run()
    return search


@pytest.mark.parametrize("parts", [["client.issued"], ["client.issued", "messages"]], ids=str)
def test_one_check_decides_all_faults_within_the_bound(parts):
    evidence = reduced_search(parts).evidence
    assert is_held(evidence, "low", evidence.space.with_any(["losses", "duplicates", "crashes", "restarts"]))
    assert (evidence.checks, dict(stated_bound(evidence).limits)) == (1, dict.fromkeys(parts, 2))


def test_the_bound_rises_by_the_same_method():
    evidence = reduced_search(raises=True).evidence
    assert (evidence.checks, stated_bound(evidence).argument) == (3, "client.issued=4")


def test_the_pass_does_not_spare_a_cell_that_needs_no_bound():
    search = reduced_search(endless_under="losses")
    default = search.evidence.space.default
    assert is_held(search.evidence, "low", default)
    assert "low" in search.history.promises_for(Request(default, 1))


def test_the_pass_does_not_spare_the_samples_beyond_the_bound():
    search = reduced_search()
    assert table.needs_samples(search.plan.state, search.evidence.space.default)
