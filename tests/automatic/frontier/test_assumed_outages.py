"""For ``assume``, a dropped message is a loss, and a suspicion in an outage is a false one."""

import math

import pytest
from attrs import evolve, frozen
from testkit.outage_designs import Beat, Failover, Primary, SentOnce, Standby
from testkit.planning import bare_climb, omit_stages

from everyway import Outcome, assume, choice, climb, durable, on, timeout
from everyway.answer.frontier_commands import deciding_commands


def searched(model):
    [standing] = climb(model, quick=True, workers=1, max_work=5).standings
    breaks = {one.combination.describe(): one.is_mistake for one in standing.breaks}
    return standing.outcome, breaks


class NeedsDelivery(SentOnce):
    assumes = assume("arrives", losses=0, crashes=0)


class NeedsDetector(Failover):
    assumes = assume("two primaries", suspicions=0, restarts=0)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("model", [NeedsDelivery, NeedsDetector])
def test_a_run_with_an_effect_that_is_assumed_away_is_a_known_limit(model, monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    outcome, breaks = searched(model())
    assert (outcome, breaks["1 partition"]) == (Outcome.HOLDS, False)


def test_an_effect_that_all_promises_assume_away_does_not_occur():
    class PerfectDetector(Failover):
        assumes = assume(suspicions=0, restarts=0)

    outcome, breaks = searched(PerfectDetector())
    assert (outcome, "1 partition" in breaks) == (Outcome.HOLDS, False)


def test_the_check_of_an_open_cell_leaves_out_the_effects_that_are_assumed_away():
    found = climb(NeedsDelivery(), quick=True, workers=1, within=math.inf, max_work=1e-9)
    assert list(deciding_commands(evolve(found, kinds=("partitions",)), ["m.py"])) == [
        "everyway check m.py --outage-effects suspicions --partitions 1 -p arrives"
    ]


def test_without_the_assumption_it_is_a_bug():
    class AssumesOthers(Failover):
        assumes = assume(losses=0, restarts=0)

    outcome, breaks = searched(AssumesOthers())
    assert (outcome, breaks["1 partition"]) == (Outcome.VIOLATED, True)


@frozen
class Greeting(Primary):
    has_greeted: bool = durable(False)

    @choice
    def greet(self):
        if not self.has_greeted:
            return self.become(has_greeted=True).send("B", Beat())


@frozen
class Impatient(Standby):
    has_heard: bool = durable(False)
    waits: int = durable(0)

    @on(Beat)
    def hear(self):
        return self.become(has_heard=True)

    @timeout
    def give_up(self):
        if not (self.has_heard or self.is_primary):
            return self.become(waits=1) if not self.waits else self.become(is_primary=True)


class BreaksByDelay(Failover):
    """Its shortest run under a partition has a suspicion, but a delayed greeting breaks it too."""

    assumes = assume("two primaries", suspicions=0, losses=0, premature=0, crashes=0)

    def nodes(self):
        return {"A": Greeting(), "B": Impatient()}


def test_a_known_limit_does_not_hide_a_bug_that_needs_only_delays(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    found = climb(BreaksByDelay(), quick=True, workers=1, max_work=5)
    [bug] = found.mistakes
    assert (found.outcome, bug.combination.describe()) == (Outcome.VIOLATED, "1 partition")
    assert not any(visit.action.by_outage for visit in bug.verdict.path[1:])


def test_the_promise_is_undecided_until_the_second_search_has_decided_it():
    [standing] = bare_climb(NeedsDetector(), quick=True, max_work=5).standings
    assert standing.outcome is Outcome.UNKNOWN
