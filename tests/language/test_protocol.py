"""A protocol's initial messages and its variants."""

import pytest
from attrs import frozen
from runs import offered, start

from everyway import (
    Envelope,
    Message,
    ModelError,
    Node,
    Protocol,
    System,
    Timing,
    check,
    never,
    on,
    volatile,
)
from everyway.models.raft import Raft
from everyway.models.raft_membership import RaftMembership
from everyway.models.raft_reads import RaftReads


class Order(Message):
    pass


@frozen
class Shop(Node):
    orders: int = volatile(0)

    @on(Order)
    def take(self):
        return self.become(orders=self.orders + 1)


@frozen
class Late(Protocol):
    """Two orders are on their way when the shop opens."""

    letters: tuple = (Envelope("desk", "shop", Order()),) * 2

    def nodes(self):
        return {"desk": Shop(), "shop": Shop()}

    def in_flight(self):
        return self.letters


def test_messages_may_be_in_flight_at_the_start():
    system = System(Late())
    assert len(start(system).in_flight()) == 2
    assert offered(system, start(system)) == ["shop receives order from desk: take"]
    report = check(Late(), never(lambda world: world["shop"].orders == 2, name="calm"))
    trace = report.trace(report["calm"])
    assert [(message.sent_by, message.delivered_by) for message in trace.messages] == [(0, 1), (0, 2)]


def test_under_time_bounds_initial_messages_are_sent_at_time_zero():
    calm = never(lambda world: world["shop"].orders == 1, name="calm")
    report = check(Late(), calm, timing=Timing(delay="2..3ms"))
    assert report.trace(report["calm"]).steps[0].time * 1000 == 2


@pytest.mark.parametrize(
    ("letters", "message"),
    [
        ([Order()], "in_flight returned (Order(),), but it must return the messages in flight at the start"),
        ([Envelope("desk", "shp", Order())], "there is no node 'shp'. Did you mean 'shop'"),
    ],
)
def test_errors_in_initial_messages_are_explained(letters, message):
    with pytest.raises(ModelError) as error:
        System(Late(tuple(letters)))
    assert message in str(error.value)


def test_variants_of_a_protocol_that_extends_another_are_not_those_of_the_other():
    assert "no-entry-of-own-term" in RaftMembership.variants()
    assert "local-reads" in RaftReads.variants()
    assert not {"no-entry-of-own-term", "local-reads"} & set(Raft.variants())


def test_textbook_returns_the_base_protocol_of_a_variant():
    for base in (Raft, RaftReads, RaftMembership):
        assert base.textbook() is base
        assert {variant.textbook() for variant in base.variants().values()} == {base}
