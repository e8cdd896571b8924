"""Sleep sets: a step whose successor must already be known is counted, but not looked up."""

from unittest import mock

import pytest
from attrs import frozen

from everyway import Faults, Message, Node, Observer, Protocol, choice, volatile
from everyway.explorer.engines.reference.exploration import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.states import MemoryStore
from everyway.language import System
from everyway.models.gray_lamport import TwoPhase


def looked_up(system):
    """Return the statistics of a search, and how many successors it looked up."""
    total = 0

    def counting(store, successors, add=MemoryStore.add):
        nonlocal total
        total += len(successors.rows)
        add(store, successors)

    with mock.patch.object(MemoryStore, "add", counting):
        statistics = TableSearch(system).run().statistics
    return statistics, total - statistics.starts


@pytest.mark.slow
def test_most_steps_of_independent_nodes_sleep():
    statistics, found = looked_up(System(TwoPhase(managers=5)))
    assert (statistics.states, statistics.transitions) == (8_832, 58_145)
    # Counted by an implementation of the rule on worlds, without tables; 37,345 steps change the state.
    assert found == 14_456


class Hint(Message): ...


@frozen
class Talker(Node):
    @choice
    def hint(self):
        return self.send("A", Hint())


@frozen
class Sleeper(Node):
    is_awake: bool = volatile(False)

    @choice
    def wake_up(self):
        if not self.is_awake:
            return self.become(is_awake=True)


@frozen
class Bedroom(Protocol):
    network = "set"

    def nodes(self):
        return {"A": Talker(), "B": Sleeper()}


@pytest.mark.parametrize("faults", [Faults(), Faults(crashes=1)], ids=["no faults", "a crash"])
def test_a_step_that_only_sends_never_sleeps_because_it_may_be_the_only_step(faults):
    system = System(Bedroom(), faults)
    statistics, _ = looked_up(system)
    reference = Exploration(system).run().statistics
    assert (statistics.states, statistics.ends) == (reference.states, reference.ends)


@frozen
class Witness(Observer):
    def observe(self, event):
        return self


class Witnessed(TwoPhase):
    def observers(self):
        return {"witness": Witness()}


@pytest.mark.slow
def test_nothing_sleeps_where_every_step_is_observed():
    statistics, found = looked_up(System(Witnessed(managers=5)))
    assert (statistics.transitions, found) == (58_145, 37_345)
