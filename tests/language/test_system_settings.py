"""A system never changes after it is built, and refuses sizes that no search could start on."""

import itertools

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Faults,
    Node,
    Protocol,
    System,
    Timing,
    UsageError,
    always,
    at_most,
    check,
    durable,
    parameter,
    timeout,
)
from everyway.models.two_phase_commit import Participant, TwoPhaseCommit


@frozen
class Alarm(Node):
    has_rung: bool = durable(False, survives_wipes=True)

    @timeout
    def ring(self):
        if not self.has_rung:
            return self.become(has_rung=True)


class Alarms(Protocol):
    timing = Timing("1ms", timeouts={"first": "10ms", "second": "15ms"})

    def nodes(self):
        return {"first": Alarm(), "second": Alarm()}


@always
def ring_in_order(world):
    return world["first"].has_rung or not world["second"].has_rung


def test_a_timed_check_leaves_its_system_alone():
    system = System(Alarms(), timeouts="early")
    before = dict(vars(system))
    timed = check(system, ring_in_order, timing=Alarms.timing).check.system
    assert vars(system) == before
    assert timed.is_timed
    assert not check(timed, ring_in_order).check.system.is_timed


def test_replace_keeps_the_other_settings():
    system = System(Alarms(), network="fifo", allows_resending=True)
    other = system.replace(faults=Faults(crashes=1))
    assert other.bounds == "crashes ≤ 1, early timeouts, fifo network"
    assert (other.declared_timing, other.allows_resending) == (Alarms.timing, True)
    assert system.replace(timeouts="late").declared_timing is None
    assert system.bounds == "no faults, early timeouts, fifo network"


@pytest.mark.parametrize(("wipes", "outcome"), [(0, "holds"), (1, "violated")])
def test_a_wipe_restarts_the_timers_of_its_node(wipes, outcome):
    assert one_search(Alarms(), ring_in_order, wipes=wipes).outcome.value == outcome


@pytest.mark.parametrize("targets", [(), ("C",), ("P2",), ("C", "P3"), ("participant",)])
def test_the_partitions_are_the_splits_with_one_side_of_targets(targets):
    system = System(TwoPhaseCommit(participants=3), Faults(partitions=at_most(1, *targets)))
    names = system.roster.names
    struck = {name for name in names if system.may_strike("partitions", name)}
    sides = [set(side) for size in (1, 2, 3) for side in itertools.combinations(names[1:], size)]
    assert list(system.splits) == [side for side in sides if side <= struck or set(names) - side <= struck]


def test_a_large_system_is_partitioned_only_at_named_nodes():
    large = TwoPhaseCommit(participants=30)
    assert System(large, Faults(partitions=at_most(1, "P7"))).splits == ({"P7"},)
    with pytest.raises(UsageError, match="31 nodes of 2pc may be cut off, but the limit is 16"):
        System(large, Faults(partitions=1))


def test_too_many_nodes_are_refused():
    with pytest.raises(UsageError, match="2pc has 1,001 nodes, but the limit is 1,000"):
        System(TwoPhaseCommit(participants=1000))


@frozen
class Fleet(Protocol):
    ships: int = parameter(1)
    sunk: int = parameter(0)
    cargo: int = parameter(0)

    def nodes(self):
        assert self.ships < 10**6, "these nodes would exhaust the memory"
        return {f"S{number}": Participant(coordinator="S0") for number in range(self.ships - self.sunk)}


def test_a_huge_size_is_refused_before_its_nodes_are_built():
    with pytest.raises(
        UsageError, match=r"more nodes than the limit of 1,000\. Choose a smaller value for ships"
    ):
        System(Fleet(ships=10**9))


@pytest.mark.parametrize("model", [Fleet(cargo=10**9), Fleet(ships=5001, sunk=5000)])
def test_a_huge_parameter_that_gives_few_nodes_is_accepted(model):
    assert System(model).roster.names == ("S0",)
