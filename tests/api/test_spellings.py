"""A name that is accepted in several spellings has the same effect in each."""

import math

import pytest
from attrs import frozen

from everyway import (
    Faults,
    Message,
    Node,
    Protocol,
    System,
    assume,
    check,
    choice,
    climb,
    compare,
    durable,
    eventually,
    on,
)
from everyway.explorer.provenance.corrections import corrections_since


class StatusUpdate(Message): ...


class Ready(StatusUpdate): ...


@frozen
class Sender(Node):
    can_crash = False
    has_sent: bool = durable(False)

    @choice
    def start(self):
        return None if self.has_sent else self.become(has_sent=True).send("R", Ready())


@frozen
class Receiver(Node):
    can_crash = False
    has_heard: bool = durable(False)

    @on(StatusUpdate)
    def hear(self):
        return self.become(has_heard=True)


@frozen
class Greeting(Protocol):
    def nodes(self):
        return {"S": Sender(), "R": Receiver()}

    def promises(self):
        return [eventually(lambda world: world["R"].has_heard, name="is heard")]


@pytest.mark.parametrize("spelling", ["is heard", "is_heard", "Is-Heard"])
def test_an_assumption_applies_to_its_promise(spelling):
    assumption = assume(spelling, losses=0)
    assert not assumption.allows("is heard", Faults(losses=1))
    assert assumption.allows("is heard twice", Faults(losses=1))


@pytest.mark.slow
@pytest.mark.campaign
def test_a_violation_outside_an_assumption_is_no_bug():
    class Assuming(Greeting):
        assumes = assume("is_heard", losses=0, partitions=0)

    frontier = climb(Assuming(), workers=1)
    assert {"losses": 1} in [found.combination.faults for found in frontier["is heard"].breaks]
    assert not frontier.mistakes


@pytest.mark.slow
def test_a_comparison_pairs_promises_that_are_spelled_differently():
    class Careful(Greeting):
        def promises(self):
            return [eventually(lambda world: world["S"].has_sent, name="Is-heard")]

    comparison = compare(Careful(), Greeting(), within=math.inf, max_work=0.3, workers=1)
    assert {difference.promise for difference in comparison.differences} == {"is heard"}
    assert comparison.alike == ()


@pytest.mark.parametrize("spelling", ["Ready", "ready", "StatusUpdate", "status-update"])
def test_a_budget_for_a_class_of_messages_covers_its_subclasses(spelling):
    assert check(Greeting(), losses=f"1:{spelling}")["is heard"].length == 2


@pytest.mark.parametrize(("spelling", "is_corrected"), [("status-update", True), ("StatusUpdate", False)])
def test_a_stored_search_that_missed_those_subclasses_is_not_resumed(spelling, is_corrected):
    system = System(Greeting(), Faults(losses=f"1:{spelling}"))
    assert bool(corrections_since(3, system, [])) == is_corrected
