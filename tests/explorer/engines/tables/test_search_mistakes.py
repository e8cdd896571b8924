"""Errors in a model are reported as by the reference explorer."""

import pytest
from attrs import frozen
from testkit.agreement import WAYS
from testkit.markets import Order, Shop, market

from everyway import (
    ModelError,
    Node,
    Protocol,
    System,
    always,
    choice,
    durable,
    every_step,
    on,
    possible,
    recoverable,
    timeout,
)
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    "prop",
    [
        always(lambda world: world["B"].orders < 1 or world["B"].nonsense, name="asks nonsense"),
        possible(lambda world: world["B"].orders == 7 or 1 // (1 - world["B"].mood) == 5, name="divides"),
        recoverable(lambda world: {}[world["C"].mood], name="looks up"),
        always(lambda world: True, name="minds", when=lambda world: world["Z"].mood),
        every_step(lambda before, action, after: after["B"].orders // 0 == 1, name="steps on it"),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_a_predicate_that_raises_is_reported_as_by_the_reference(way, prop):
    def complaint(search):
        with pytest.raises(ModelError) as caught:
            search().run().verdicts()
        return str(caught.value)

    expected = complaint(lambda: Exploration(market()(), [prop]))
    assert complaint(lambda: TableSearch(market()(), [prop], **way)) == expected


@pytest.mark.parametrize("way", WAYS)
def test_a_handler_that_raises_is_reported_as_by_the_reference(way):
    @frozen
    class Clumsy(Shop):
        @on(Order)
        def take(self):
            return self.become(orders=1 // self.orders)

    def complaint(kind, **options):
        with pytest.raises(ModelError) as caught:
            kind(market(shop=Clumsy)(), **options).run()
        return str(caught.value)

    assert complaint(TableSearch, **way) == complaint(Exploration)


@pytest.mark.parametrize("way", WAYS)
def test_a_handler_that_raises_is_reported_with_the_schedule_that_leads_to_it(way):
    @frozen
    class Doubtful(Shop):
        @on(Order)
        def take(self):
            assert self.orders == 0, "one order is enough"
            return self.become(orders=self.orders + 1)

    def complaint(kind, **options):
        with pytest.raises(ModelError, match="one order is enough") as caught:
            kind(market(shop=Doubtful, duplicates=1)(), **options).run()
        return str(caught.value)

    told = complaint(TableSearch, **way)
    assert told == complaint(Exploration)
    schedule = told.partition("It occurs in the step after this schedule:\n")[2].splitlines()
    assert len(schedule) == 3
    assert schedule[1] == "  2. the network duplicates order from A to B"


def test_the_schedule_does_not_end_where_only_a_look_ahead_meets_the_error():
    @frozen
    class Walker(Node):
        limit: int
        position: int = durable(0)

        @choice
        def walk(self):
            assert self.position < self.limit
            return self.become(position=self.position + 1)

        @timeout
        def return_home(self):
            return self.become(position=0)

    class Walk(Protocol):
        def nodes(self):
            return {"A": Walker(limit=9), "B": Walker(limit=3)}

    with pytest.raises(ModelError, match="at node B") as caught:
        TableSearch(System(Walk())).run()
    assert caught.value.run == ("B: walk",) * 3
