"""Covering under time bounds: what it decides, and that each of its conditions is needed."""

import math

import pytest
from attrs import frozen

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    always,
    choice,
    climb,
    durable,
    on,
    timeout,
)
from everyway.explorer.timed.covering import CoveringSearch, can_cover
from everyway.explorer.timed.search import TimedSearch
from everyway.reports.frontier_json import as_json


class Request(Message): ...


class Grant(Message): ...


@frozen
class Holder(Node):
    lease: str = durable("none")

    @choice
    def ask(self):
        if self.lease == "none":
            return self.become(lease="asked").send("server", Request())

    @on(Grant)
    def hold(self):
        if self.lease == "asked":
            return self.become(lease="held")

    @timeout(since=lambda node: node.lease == "none")
    def expire(self):
        if self.lease in ("asked", "held"):
            return self.become(lease="over")


@frozen
class Server(Node):
    requests: int = durable(0)
    is_lent: bool = durable(False)

    @on(Request)
    def grant(self):
        return self.become(requests=min(2, self.requests + 1), is_lent=True).send("holder", Grant())

    @timeout
    def reclaim(self):
        if self.is_lent:
            return self.become(is_lent=False)


class Lease(Protocol):
    timing = Timing("1ms..", timeouts={"holder": "10ms", "server": "10ms"})

    def nodes(self):
        return {"holder": Holder(), "server": Server()}


exclusive = always(lambda world: world["holder"].lease != "held" or world["server"].is_lent, name="exclusive")
asked_once = always(lambda world: world["server"].requests < 2, name="asked once")
answered = always(lambda world: world["holder"].lease != "asked" or bool(world.in_flight()), name="answered")


def outcomes(kind, protocol, timing, promises, **faults):
    system = System(protocol, Faults(**faults), timeouts="early")
    return [verdict.outcome for verdict in kind(system, timing, promises).run().verdicts()]


@pytest.mark.slow
def test_the_automatic_search_decides_any_number_of_message_faults():
    found = climb(Lease(), [exclusive, asked_once], within=math.inf, max_work=1.5, workers=1)
    cells = {promise["property"]: promise["by_fault"] for promise in as_json(found)["promises"]}
    assert [cells["exclusive"][kind]["survives"] for kind in ("losses", "duplicates")] == ["any", "any"]
    assert cells["exclusive"]["crashes"]["broken_by"] == 1
    assert cells["asked once"]["duplicates"]["broken_by"] == 1


def test_the_least_delay_counts():
    instant = Timing("0ms..", timeouts={"holder": "10ms", "server": "10ms"})
    assert outcomes(CoveringSearch, Lease(), Lease.timing, [exclusive]) == [Outcome.HOLDS]
    assert outcomes(CoveringSearch, Lease(), instant, [exclusive]) == [Outcome.VIOLATED]


def test_a_promise_that_reads_messages_is_left_undecided():
    arguments = Lease(), Lease.timing, [answered, exclusive]
    assert outcomes(TimedSearch, *arguments, losses=1) == [Outcome.VIOLATED, Outcome.HOLDS]
    assert outcomes(CoveringSearch, *arguments, losses=1) == [Outcome.UNKNOWN, Outcome.HOLDS]


def test_a_maximal_delay_rules_it_out_because_a_loss_then_matters():
    timing = Timing("1..2ms", timeouts={"holder": "10ms", "server": "10ms"})
    served = always(
        lambda world: world["holder"].lease != "over" or world["server"].requests > 0, name="served"
    )
    assert not can_cover(System(Lease(), Faults(losses=1), timeouts="early"), timing)
    assert outcomes(TimedSearch, Lease(), timing, [served], losses=1) == [Outcome.VIOLATED]


@frozen
class Insistent(Node):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("server", Request())
        return self.send("server", Request()).send("server", Request())


@frozen
class Deaf(Node):
    @on(Request)
    def ignore(self):
        return None


class Resending(Protocol):
    def nodes(self):
        return {"client": Insistent(), "server": Deaf()}


@pytest.mark.parametrize(
    ("kind", "outcome"), [(TimedSearch, Outcome.HOLDS), (CoveringSearch, Outcome.UNKNOWN)]
)
def test_nothing_holds_by_covering_if_a_resend_has_two_copies(kind, outcome):
    anything = always(lambda world: True, name="anything")
    assert outcomes(kind, Resending(), Timing("1ms.."), [anything]) == [outcome]
