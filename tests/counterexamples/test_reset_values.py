"""A counterexample says so if a crash resets a field to another value than its declaration shows."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Protocol, always, choice, never, on, volatile


class TakeOver(Message): ...


@frozen
class Server(Node):
    role: str = volatile("follower")

    @choice
    def hand_over(self):
        if self.role == "leader" and self.id == "A":
            return self.become(role="follower").send("B", TakeOver())

    @on(TakeOver)
    def lead(self):
        return self.become(role="leader")


@always
def one_leader(world):
    return sum(server.role == "leader" for server in world.live()) <= 1


class Handover(Protocol):
    def nodes(self):
        return {"A": Server(role="leader"), "B": Server()}

    def promises(self):
        return [one_leader]


@pytest.mark.parametrize("faults", [{"crashes": 1, "restarts": 1}, {"wipes": 1}])
def test_the_step_names_the_value_that_comes_from_nodes(faults):
    report = one_search(Handover(), **faults)
    trace = report.trace(report["one leader"])
    notes = [step.note for step in trace.steps if step.is_fault]
    assert notes == ["resets to role = leader from nodes(), not to the default"]


def test_a_reset_to_the_default_needs_no_note():
    b_is_down = never(lambda world: not world.is_up("B"), name="down")
    report = one_search(Handover(), b_is_down, crashes=1)
    trace = report.trace(report["down"])
    assert [step.story for step in trace.steps] == ["B crashes"]
