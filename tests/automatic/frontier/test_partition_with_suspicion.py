"""A quick search finds a split brain. After a cut it needs a false suspicion, because one link still works."""

import math

import pytest
from attrs import frozen

from everyway import Message, Node, Protocol, assume, climb, durable, eventually_always, on, suspect


class StepDown(Message): ...


@frozen
class Server(Node):
    can_crash = False
    is_primary: bool = durable(False)
    has_been_primary: bool = durable(False)

    @suspect
    def take_over(self, node):
        if not self.has_been_primary:
            return self.become(is_primary=True, has_been_primary=True).send(node, StepDown())

    @on(StepDown)
    def step_down(self):
        return self.become(is_primary=False)


@eventually_always
def one_primary(world):
    return sum(server.is_primary for server in world.nodes(Server)) == 1


class Failover(Protocol):
    """The old primary steps down, unless it never hears of its successor."""

    assumes = (assume(losses=0, duplicates=0),)

    def nodes(self):
        return {"a": Server(True, True), "b": Server()}

    def promises(self):
        return [one_primary]


class WithCuts(Failover):
    assumes = (assume(losses=0, duplicates=0, partitions=0, cuts=1),)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("model", "faults"), [(Failover, {"partitions": 1}), (WithCuts, {"cuts": 1, "suspicions": 1})]
)
def test_a_quick_search_finds_the_split_brain(model, faults):
    found = climb(model(), within=math.inf, max_work=30, workers=1, quick=True, stop_at_bug=True)
    assert [dict(bug.combination.faults) for bug in found.mistakes] == [faults]
