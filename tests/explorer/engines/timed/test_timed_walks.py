"""Random walks under time bounds: they find real violations, without needless faults, and never give a pass."""

from unittest import mock

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN
from testkit.random_timed_cases import random_case, random_extended_case
from testkit.timed_designs import Failover

from everyway import (
    PASSED,
    Deadline,
    Node,
    Outcome,
    Protocol,
    Timing,
    choice,
    deadline,
    durable,
    never,
    suspect,
    timeout,
)
from everyway.answer.traces import trace_for
from everyway.explorer import Check
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.timed import reachable, runner
from everyway.explorer.engines.timed.location import LocationGraph
from everyway.explorer.engines.timed.plain_table import PlainTable
from everyway.explorer.engines.timed.series import decide_timed
from everyway.explorer.engines.timed.walks import Walks


@pytest.fixture
def keeps_first_run(monkeypatch):
    """Skips the walks that look for a violation with fewer faults or steps. They use all their work if none exists."""
    for name in ("FEWER_FAULTS_WORK", "SHORTENING_WORK"):
        monkeypatch.setattr(f"everyway.explorer.engines.timed.walks.{name}", 0)


def walked(prepared, work):
    walks = Walks(PlainTable(LocationGraph.of(prepared.system, prepared.timing)), prepared.properties)
    walks.advance(work)
    return [walks.verdict(prop) for prop in list(walks.found)]


@pytest.mark.parametrize(
    "seeds",
    [range(6), *(pytest.param(range(first, first + 48), marks=CAMPAIGN) for first in range(6, 150, 48))],
    ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}",
)
def test_the_search_over_zones_confirms_each_violation(seeds):
    compared = 0
    for seed in seeds:
        case = (random_case, random_extended_case)[seed % 2](seed)
        prepared = Check.of(case.model, **case.options)
        found = walked(prepared, 0.03)
        decided = decide_timed(prepared, Allowance(1), simulates=False).verdicts() if found else ()
        exact = {one.property: one.outcome for one in decided}
        for verdict in found:
            trace_for(prepared, verdict)
            assert exact[verdict.property] is not Outcome.HOLDS, seed
            compared += 1
    assert compared >= len(seeds) / 3


def test_a_run_has_only_the_fault_that_it_needs():
    faults = {"losses": 2, "duplicates": 1, "crashes": 1, "restarts": 1, "partitions": 1}
    [verdict] = walked(Check.of(Failover(), ["two primaries"], deadlock=False, **faults), 1)
    assert sum(visit.action.is_fault for visit in verdict.path[1:]) == 1


def test_walks_alone_give_no_pass():
    prepared = Check.of(Failover(), ["two primaries"], deadlock=False, crashes=1)
    [verdict] = decide_timed(prepared, Allowance(0.05, only_walks=True), simulates=False).verdicts()
    assert verdict.outcome is Outcome.UNKNOWN


def test_a_long_search_ends_with_the_violation_of_a_walk():
    with mock.patch.multiple(runner, WORK_BEFORE_WALKS=-1, WALK_SHARE=1000):
        [verdict] = one_search(Failover(), ["two primaries"], deadlock=False, partitions=1).verdicts
    assert (verdict.outcome, verdict.is_shortest) == (Outcome.VIOLATED, False)


def test_an_unfinished_check_counts_the_zones_of_all_its_searches():
    prepared = Check.of(Failover(), ["two primaries"], deadlock=False, losses=1, crashes=1, restarts=1)
    with mock.patch.multiple(reachable, MIN_ZONES=10, ZONES_PER_WORLD=0):
        short, long = (decide_timed(prepared, Allowance(work), simulates=False) for work in (0.03, 0.08))
    assert not long.is_complete
    assert long.statistics.states > short.statistics.states > 11


@frozen
class Holder(Node):
    lease = deadline("8s")
    until: Deadline | None = durable(None)
    has_saved: bool = durable(False)
    has_suspected: bool = durable(False)

    @choice
    def acquire(self, now):
        if self.until is None:
            now.expires = until = self.lease()
            return self.become(until=until)

    @choice
    def save(self, now):
        if self.until and not self.has_saved and not self.until.has_passed:
            now.is_late = now.expires.has_passed
            return self.become(has_saved=True)

    @suspect(after="4..5s")
    def notice(self, _):
        if not self.has_suspected:
            return self.become(has_suspected=True)


class Bystander(Node):
    can_fail = False

    @timeout(after="5s")
    def tick(self):
        return self.stay()


class Paused(Protocol):
    def variables(self):
        return {"expires": PASSED, "is_late": False}

    def nodes(self):
        return {"A": Holder(), "B": Bystander()}


@pytest.mark.usefixtures("keeps_first_run")
def test_walks_find_what_a_node_does_after_a_long_pause():
    promises = [
        never(lambda world: world.is_late, name="late write"),
        never(lambda world: world["A"].has_suspected, name="suspicion"),
    ]
    prepared = Check.of(Paused(), promises, pauses=1, timing=Timing("0s"))
    verdicts = walked(prepared, 0.2)
    assert {verdict.property for verdict in verdicts} == set(promises)
    for verdict in verdicts:
        trace_for(prepared, verdict)
