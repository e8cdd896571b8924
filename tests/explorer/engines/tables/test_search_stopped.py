"""A stopped search has consistent counts and verdicts."""

import math
import time

import pytest
from testkit.agreement import WAYS, assert_same_verdicts
from testkit.counters import Pair
from testkit.markets import PROMISES, Starting, busy, calm, in_debt, market

from everyway import Limits, System, always, never, possible
from everyway.explorer import Exploration
from everyway.explorer.control import time_limit
from everyway.explorer.engines.tables.search import TableSearch


class Interrupted(System):
    """A system that is interrupted after the steps of a given number of worlds were computed."""

    asked_at_most = 0

    def steps(self, world):
        if not self.asked_at_most:
            raise KeyboardInterrupt
        self.asked_at_most -= 1
        return super().steps(world)


@pytest.mark.slow
@pytest.mark.parametrize("way", [{"block": 1}, {"block": 7}])
def test_an_interrupt_by_the_watcher_leaves_consistent_counts(way):
    text = []

    def on_progress(statistics, frontier):
        text.append((statistics.states, frontier))
        if statistics.states >= 4:
            raise KeyboardInterrupt

    def dawdle(world):
        time.sleep(0.01)
        return sum(node.count for node in world) < 3

    properties = [always(dawdle, name="few"), possible(lambda world: world["A"].count == 4, name="four")]
    tables = TableSearch(System(Pair()), properties, on_progress=on_progress, **way).run()
    assert (tables.stopped_by, tables.is_complete) == ("interrupt", False)
    assert text == sorted(text)
    system = Interrupted(Pair())
    system.asked_at_most = tables.order.passed
    properties = [always(lambda world: sum(node.count for node in world) < 3, name="few"), properties[1]]
    reference = Exploration(system, properties).run()
    reference.statistics.seconds = tables.statistics.seconds = 0
    assert tables.statistics == reference.statistics
    for expected, verdict in zip(reference.verdicts(), tables.verdicts(), strict=True):
        assert (verdict.outcome, verdict.path, verdict.why) == (expected.outcome, expected.path, expected.why)
    assert [tables.path_to(number) for number in range(tables.statistics.states)] == [
        reference.path_to(number) for number in range(reference.statistics.states)
    ]


@pytest.mark.parametrize("way", WAYS)
def test_a_time_limit_of_zero_visits_only_the_initial_states(way, monkeypatch):
    monkeypatch.setattr(time_limit, "GRACE_SECONDS", math.inf)
    limits = Limits(max_seconds=0)
    calm_at_first = never(lambda world: world["B"].mood == 2, name="calm at first")
    tables = TableSearch(market(kind=Starting)(), [calm_at_first, busy, in_debt], limits=limits, **way).run()
    assert tables.stopped_by == "max_seconds"
    assert (tables.statistics.states, tables.statistics.starts, tables.statistics.transitions) == (3, 3, 0)
    assert [verdict.outcome.value for verdict in tables.verdicts()] == ["violated", "unknown", "unknown"]
    assert tables.limit_description == "stopped after 0 s, at 3 states"


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("max_states", [0, 1, 2])
def test_the_state_limit_applies_to_initial_states(way, max_states):
    limits = Limits(max_states=max_states)
    make = market(kind=Starting)
    reference = Exploration(make(), PROMISES, limits=limits).run()
    tables = TableSearch(make(), PROMISES, limits=limits, **way).run()
    reference.statistics.seconds = tables.statistics.seconds = 0
    assert tables.statistics == reference.statistics
    assert tables.statistics.states == max_states
    assert tables.stopped_by == reference.stopped_by == "max_states"
    assert_same_verdicts(reference, tables)


@pytest.mark.parametrize("way", WAYS)
def test_a_fractional_depth_limit_applies(way):
    reached = TableSearch(market()(), [], limits=Limits(max_depth=2.5), **way).run().statistics
    reference = Exploration(market()(), [], limits=Limits(max_depth=2.5)).run().statistics
    assert (reached.states, reached.depth, reached.cut) == (reference.states, 3, reference.cut)


@pytest.mark.parametrize("way", WAYS)
def test_stopping_because_all_is_decided_is_reported(way):
    tables = TableSearch(market()(), [calm], stop_when_decided=True, **way).run()
    whole = TableSearch(market()(), [calm], **way).run()
    assert (tables.stopped_by, whole.stopped_by) == ("decided", "")
    assert tables.statistics.states < whole.statistics.states
    assert tables.verdicts()[0].path == whole.verdicts()[0].path
