"""A pass within a bound must have seen enough. Wider searches confirm it, or else it is withheld."""

import math

import pytest
from attrs import frozen
from testkit import random_bounded_designs as designs
from testkit.one_search import one_search
from testkit.overflowing_designs import Backlog
from testkit.random_bounded_designs import BoundedCase, Ping
from testkit.timed_designs import model_of

from everyway import Node, Outcome, Timing, always_eventually, durable, on, timeout
from everyway.explorer.engines.timed import runner, wider_bounds


@pytest.fixture(params=[0, math.inf], ids=["compiled", "python"], autouse=True)
def engine(request, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", request.param)


@frozen
class Sweeper(Node):
    """Gives up on a node that has not been heard between two sweeps."""

    can_crash = False
    has_heard: bool = durable(True)
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(has_heard=True)

    @timeout(after="6s")
    def sweep(self):
        return self.become(has_heard=False, is_bad=self.is_bad or not self.has_heard)


@frozen
class Aging(Node):
    """Counts the seconds of a lease that nothing renews."""

    age: int = durable(0)
    is_bad: bool = durable(False)

    @on(Ping)
    def hear(self): ...

    @timeout(after="1s")
    def tick(self):
        if not self.is_bad:
            return self.become(age=self.age + 1, is_bad=self.age >= 10)


def beating(monitor, limit=3, *, is_own=False, others=None, **options):
    nodes = {"main": designs.Beater(5), "peer": monitor, **(others or {})}
    case = BoundedCase(nodes, designs.goes_wrong, {"crashes": 0, **options}, "main.n", limit, is_own)
    return case.check_within(limit, is_own=is_own)


def rebooting(forgets, length):
    nodes = {"main": designs.Primary(), "peer": designs.Replica(forgets, 1)}
    options = {"crashes": 1, "timing": Timing(lasting={"crashes": length})}
    return one_search(model_of(**nodes), designs.keeps_data, network="fifo", bound={"main.n": 5}, **options)


def codes(report):
    return [notice.code for notice in report.notices if "bound" in notice.code]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("monitor", [designs.Constant(5), designs.Told(5)], ids=["constant", "told"])
@pytest.mark.parametrize("is_own", [False, True], ids=["bound", "within_boundary"])
@pytest.mark.parametrize("others", [{}, {"janitor": designs.Janitor("1h")}], ids=["alone", "janitor"])
def test_losses_that_break_a_lease_beyond_the_bound_withhold_the_pass(monitor, is_own, others):
    assert beating(monitor, is_own=is_own, others=others, losses=4).outcome is Outcome.UNKNOWN
    survived = beating(monitor, is_own=is_own, others=others, losses=3)
    assert (survived.outcome, codes(survived)) == (Outcome.HOLDS, [])


@pytest.mark.parametrize(
    ("monitor", "faults"),
    [
        (designs.Counting(3), {"partitions": 1, "timing": Timing(lasting={"partitions": "1..3s"})}),
        (Sweeper(), {"partitions": 1}),
        (Aging(), {}),
    ],
    ids=["missed ticks", "a mark", "an age"],
)
def test_time_that_a_field_counts_needs_room_too(monitor, faults):
    assert beating(monitor, 2, **faults).outcome is Outcome.UNKNOWN


@pytest.mark.sampled(1)
@pytest.mark.parametrize("length", ["30..60s", "10..20min"])
def test_a_crash_that_cannot_end_within_the_bound_withholds_the_pass_only_if_its_end_matters(length):
    assert rebooting("at once", length).outcome is Outcome.UNKNOWN
    assert rebooting("never", length).outcome is Outcome.HOLDS


def test_a_pass_that_a_wider_search_breaks_names_that_bound():
    nodes = {"main": designs.Dialer(8), "peer": designs.Server()}
    in_time = always_eventually(designs.connected, within="20s")
    options = {"crashes": 2, "timing": Timing(lasting={"crashes": "8s"})}
    [verdict] = BoundedCase(nodes, in_time, options, "main.n", 1, False).check_within(1).verdicts
    assert verdict.outcome is Outcome.UNKNOWN
    assert verdict.why.startswith("a run beyond the bound seems to break it; widen that to main.n ≤ ")


def test_a_pass_that_is_neither_broken_nor_confirmed_is_withheld(monkeypatch):
    monkeypatch.setattr(wider_bounds, "MAX_DOUBLINGS", 0)
    assert beating(designs.Constant(60), is_own=True, losses=2, limit=2).outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(
    ("period", "outcome"), [("2s", Outcome.UNKNOWN), ("2.5s", Outcome.UNKNOWN), ("3.1s", Outcome.HOLDS)]
)
def test_a_boundary_is_doubled_twice_although_each_exit_has_a_twin(period, outcome):
    class Bounded(Backlog):
        def within_boundary(self, world):
            return world["producer"].sent <= 4

    assert one_search(Bounded(period)).outcome is outcome


@pytest.mark.sampled(1)
def test_a_bound_with_room_needs_no_further_search(monkeypatch):
    monkeypatch.setattr(wider_bounds, "MAX_DOUBLINGS", 0)
    report = beating(designs.Constant(60), 8, losses=2)
    assert (report.outcome, codes(report)) == (Outcome.HOLDS, [])
