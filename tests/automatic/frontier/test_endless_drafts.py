"""A search that cannot end names what grows, and an open cell names the smaller instance that holds."""

import math
from types import SimpleNamespace

import pytest
from attrs import frozen
from testkit.planning import set_limits

from everyway import (
    Envelope,
    Message,
    Node,
    Outcome,
    Protocol,
    Timing,
    always,
    check,
    climb,
    durable,
    on,
    timeout,
)
from everyway.answer.frontier_commands import deciding_commands
from everyway.explorer.automatic.frontier.knowledge.bounding import Bounding
from everyway.explorer.automatic.frontier.results import undecided
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.growth.parts import GrowingPart, Growth, MessageCount, steadily_growing
from everyway.reports.frontier_verdict import describe_outcome

FINE = always(lambda world: world["A"].count >= 0, name="fine")


@pytest.fixture(autouse=True)
def short_searches_without_the_random_probe(monkeypatch):
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.results.undecided.probe_growth", lambda *_, **__: None
    )
    set_limits(monkeypatch, MAX_DEPTH=1, MIN_SLICE_WORK=0.1, CELL_WORK=0.1)


def search(model, max_work, promise=FINE, **options):
    return climb(model, promise, within=math.inf, max_work=max_work, workers=1, **options)


@frozen
class Ticker(Node):
    can_fail = False
    count: int = durable(0)

    @timeout
    def tick(self):
        return self.become(count=self.count + 1)


class Ticking(Protocol):
    def nodes(self):
        return {"A": Ticker()}


@pytest.mark.slow
@pytest.mark.parametrize("timing", [None, Timing("1ms", timeouts={"A": "1s"})])
def test_the_verdict_states_the_bound_on_the_counter(timing):
    found = search(Ticking(), 1, timing=timing, quick=True)
    assert describe_outcome(found) == "No bug found while A.count ≤ 4."
    assert list(deciding_commands(found, ["m.py"])) == []


@pytest.mark.slow
def test_a_small_budget_also_bounds_the_sample_of_one_endless_run(monkeypatch):
    set_limits(monkeypatch, MAX_DEPTH=200)
    assert search(Ticking(), 1).work < 3


@pytest.mark.parametrize(
    ("value_at", "name"),
    [
        (lambda depth: depth // 3, "part"),
        (lambda depth: ("put",) * depth, "part"),
        (MessageCount, "the number of part"),
        (lambda depth: min(depth, 20), None),  # it has reached its bound
        (lambda depth: f"req-{depth}", "part"),
        (lambda depth: chr(ord("A") + depth), None),  # new values, but no larger ones
    ],
)
def test_only_a_size_that_increases_throughout_is_growth(value_at, name):
    growth = steadily_growing((("part", value_at(depth), depth) for depth in range(41)), 40)
    assert (growth and growth.name) == name


class Put(Message): ...


@frozen
class Store(Node):
    can_crash = False
    count: int = durable(0)

    @on(Put)
    def add(self):
        return self.become(count=min(self.count + 1, 70))


class Putting(Protocol):
    def nodes(self):
        return {"A": Store(), "B": Store()}

    def in_flight(self):
        return [Envelope("B", "A", Put())]


def test_any_number_of_duplicates_is_given_up_if_each_copy_changes_a_field():
    [standing] = search(Putting(), 0.6).standings
    assert 0 < standing.most_survived("duplicates") < ANY


def test_a_single_check_follows_the_duplicates_to_the_cap():
    assert check(Putting(), FINE, duplicates="any", reduce=True).outcome is Outcome.HOLDS


@pytest.mark.parametrize(
    ("bounded", "reason"),
    [("A.count", "the search ended before a complete check"), ("A.other", "A.count keeps growing")],
)
def test_growth_is_no_reason_once_the_part_has_a_bound(monkeypatch, bounded, reason):
    growth = Growth("node A, field count", 9, "8", parts=(GrowingPart("A.count", (0, 1)),))
    monkeypatch.setattr(undecided, "find_growth", lambda *_: growth)
    bounding = Bounding()
    bounding.is_enabled, bounding.parts = True, (GrowingPart(bounded, (0, 1)),)
    ended = SimpleNamespace(
        evidence=SimpleNamespace(boundary_notes={}, properties={}, bounding=bounding, axes=()),
        history=SimpleNamespace(unfinished_bounds={}),
    )
    assert undecided._limit_reached(ended, (1,)) == reason
