"""Walks skip equal rounds and judge progress, so a long timer hides no lock-out."""

from unittest import mock

import pytest
from testkit.long_timer_designs import Evicting, Pruning
from testkit.random_cases import CAMPAIGN
from testkit.random_timed_cases import random_extended_case, random_liveness_case

from everyway import Fairness, Outcome, Timing
from everyway.answer.traces import trace_for
from everyway.explorer import Check
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.timed import trails
from everyway.explorer.engines.timed.location import LocationGraph
from everyway.explorer.engines.timed.plain_table import PlainTable
from everyway.explorer.engines.timed.series import decide_timed
from everyway.explorer.engines.timed.walks import Walks
from everyway.explorer.shrinking.violations import SAFETY

RESTART, PARTITION = {"crashes": 1, "restarts": 1}, {"partitions": 1}


def walked(prepared, work):
    walks = Walks(PlainTable(LocationGraph.of(prepared.system, prepared.timing)), prepared.properties)
    walks.advance(work)
    return walks


@pytest.mark.sampled(1)
@pytest.mark.parametrize("faults", [RESTART, PARTITION], ids=["restart", "partition"])
@pytest.mark.parametrize("promise", ["all are listed", "all can be listed"])
def test_a_lock_out_is_found_and_replays_with_its_times(promise, faults):
    prepared = Check.of(Evicting(), [promise], **faults)
    [prop] = prepared.properties
    trace = trace_for(prepared, walked(prepared, 0.2).verdict(prop))
    assert trace.times[-1] >= 600
    assert len(trace.states[-1]["registry"].members) < 2


@pytest.mark.campaign
@pytest.mark.slow
def test_a_lock_out_that_needs_suspicions_and_drops_is_found():
    prepared = Check.of(Pruning(), **PARTITION)
    trace = trace_for(prepared, walked(prepared, 0.5).verdict(prepared.properties[0]))
    assert sorted(len(member.known) for member in trace.states[-1]) == [1, 2, 2]


@pytest.mark.parametrize(
    ("model", "faults"),
    [(Evicting(readmits=True), RESTART), (Evicting(readmits=True), PARTITION), (Pruning(True), PARTITION)],
)
def test_a_right_design_is_not_accused(model, faults):
    assert not walked(Check.of(model, **faults), 0.4).found


@pytest.mark.parametrize(("length", "violations"), [("0..9min", 0), ("0..11min", 2)])
def test_the_outage_must_be_able_to_outlast_the_timer(length, violations):
    prepared = Check.of(Evicting(), **RESTART, timing=Timing(lasting={"crashes": length}))
    assert len(walked(prepared, 0.2).found) == violations


def test_only_a_fair_repair_is_waited_for():
    prepared = Check.of(Evicting(readmits=True), **RESTART, fairness=Fairness(restarts="none"))
    assert [prop.name for prop in walked(prepared, 0.2).found] == ["all are listed"]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("promise", ["all are listed", "all can be listed"])
def test_a_single_check_needs_little_work(promise):
    search = decide_timed(Check.of(Evicting(), [promise], **PARTITION), Allowance(2), simulates=False)
    assert [verdict.outcome for verdict in search.verdicts()] == [Outcome.VIOLATED]


@pytest.mark.parametrize(
    "seeds", [range(8), pytest.param(range(8, 120), marks=CAMPAIGN)], ids=["first", "more"]
)
def test_zones_confirm_each_violation_of_progress(seeds):
    compared = 0
    for seed in seeds:
        case = (random_liveness_case, random_extended_case)[seed % 4 == 3](seed)
        prepared = Check.of(case.model, **case.options)
        with mock.patch.object(trails, "MIN_SKIPPED_STEPS", 1):
            walks = walked(prepared, 0.03)
        found = [prop for prop in walks.found if prop.kind not in SAFETY]
        exact = decide_timed(prepared, Allowance(1), simulates=False).verdicts() if found else ()
        held = [verdict.property for verdict in exact if verdict.outcome is Outcome.HOLDS]
        for prop in found:
            assert prop not in held, seed
            trace_for(prepared, walks.verdict(prop))
            compared += 1
    assert compared >= len(seeds) / 4
