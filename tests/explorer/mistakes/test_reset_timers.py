"""A report names the message that keeps resetting a timer, but only where that may explain a result."""

import pytest
from attrs import frozen

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    possible,
    timeout,
)
from everyway.language.time.timing import Timing

HINT = "replica: message merge from repairer keeps resetting the timeout purge"


class Merge(Message): ...


@frozen
class Repairer(Node):
    @choice
    def repair(self):
        return self.send("replica", Merge())


@frozen
class PeriodicRepairer(Node):
    @timeout
    def repair(self):
        return self.send("replica", Merge())


@frozen
class Replica(Node):
    awaited: str | None = None
    has_tombstone: bool = durable(True)

    @on(Merge)
    def merge(self):
        return self.stay()

    @timeout(awaiting="awaited")
    def purge(self):
        if self.has_tombstone:
            return self.become(has_tombstone=False)


@frozen
class PatientReplica(Replica):
    @timeout(awaiting="id", since="has_tombstone")
    def purge(self):
        if self.has_tombstone:
            return self.become(has_tombstone=False)


@frozen
class Repair(Protocol):
    repairer: Node = Repairer()
    replica: Node = Replica()

    def nodes(self):
        return {"repairer": self.repairer, "replica": self.replica}


@possible
def tombstone_goes(world):
    return not world["replica"].has_tombstone


@always
def tombstone_stays(world):
    return world["replica"].has_tombstone or not world.is_up("repairer")


TIMED = {"timing": Timing(delay="1ms", timeouts={"repairer": "2ms", "replica": "9ms"})}


def hints(report):
    return [finding.text for finding in report.findings if finding.code == "timeout-waited"]


@pytest.mark.parametrize("promise", [tombstone_goes, tombstone_stays])
def test_the_timer_and_the_message_are_named(promise):
    assert hints(check(Repair(), promise)) == [HINT]


@pytest.mark.parametrize(
    ("options", "effect"),
    [({}, ""), (TIMED, ", so it never fires while that goes on")],
    ids=["late", "timed"],
)
def test_a_message_that_is_sent_on_a_timer_is_named(options, effect):
    report = check(Repair(PeriodicRepairer(), Replica("repairer")), tombstone_goes, **options)
    assert hints(report) == [HINT.replace("repairer", "periodic repairer") + effect]


def test_a_timer_that_fires_after_a_fault_is_not_named():
    assert hints(check(Repair(), [tombstone_goes, tombstone_stays], crashes=1)) == []


@pytest.mark.parametrize(
    ("repairer", "options"), [(Repairer(), {}), (PeriodicRepairer(), {}), (PeriodicRepairer(), TIMED)]
)
def test_no_message_resets_a_timer_that_awaits_its_own_node(repairer, options):
    report = check(Repair(repairer, PatientReplica()), tombstone_goes, **options)
    assert (report.outcome, hints(report)) == (Outcome.HOLDS, [])


@pytest.mark.slow
@pytest.mark.parametrize(("promise", "expected"), [(tombstone_goes, [HINT]), (tombstone_stays, [])])
def test_the_automatic_search_names_a_timer_only_if_a_goal_needs_a_fault(promise, expected):
    assert hints(climb(Repair(), [promise], max_work=0.3, workers=1)) == expected


def test_a_run_does_not_say_that_a_node_heard_nothing_from_itself():
    [verdict] = check(Repair(replica=PatientReplica()), tombstone_goes).verdicts
    assert verdict.path[-1].action.note == "timeout"
