"""Covering under time bounds: what it decides, that its conditions are needed, and how runs are reported."""

import math

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Faults,
    Limits,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    timeout,
)
from everyway.answer.case import case_of
from everyway.explorer.engines.timed.covering import CoveringSearch, obstacle_to_covering
from everyway.explorer.engines.timed.search import TimedSearch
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
    assert all(len(bug.combination.faults) == 1 for bug in found.mistakes)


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
    assert obstacle_to_covering(System(Lease(), Faults(losses=1), timeouts="early"), timing)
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


@frozen
class Beating(Node):
    @timeout
    def beat(self):
        return self.send("server", Request())


class Heartbeats(Protocol):
    """The period is shorter than the least delay, so a beat is withheld, and only resets the timer."""

    timing = Timing("3ms..", timeouts={"holder": "2ms", "server": "10ms"})

    def nodes(self):
        return {"holder": Beating(), "server": Server()}


def test_a_run_of_the_automatic_search_keeps_its_times_and_withheld_resends():
    found = climb(Heartbeats(), [asked_once], within=math.inf, max_work=1, workers=1, stop_at_bug=True)
    assert case_of(found.mistakes[0]).counterexample().steps[-1].time > 0


def test_a_single_check_says_that_a_resend_was_withheld():
    report = check(Heartbeats(), asked_once, limits=Limits(max_states=20))
    assert [finding.code for finding in report.assumptions] == ["copy-withheld"]
    assert not check(Lease(), asked_once).assumptions


def test_a_timeout_within_its_bounds_is_not_named_as_a_cause():
    report = one_search(
        Lease(), exclusive, timing=Timing("1ms..", timeouts={"holder": "10ms", "server": "5ms"})
    )
    assert report.trace(report.verdicts[0]).root_causes == ()
