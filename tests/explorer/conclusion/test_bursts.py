"""Under time bounds, a pass that has withheld a copy of a message is tried with more copies, by every route."""

import math

import pytest
from testkit.overflowing_designs import Burst, overflows

from everyway import Outcome, Timing, check, climb
from everyway.api.recheck import recheck_commands
from everyway.explorer.automatic.frontier.planning.stages import durations
from everyway.explorer.conclusion import more_copies
from everyway.explorer.conclusion.obligations import Obligation
from everyway.testing import CounterexampleFound, assert_survives


def lasting(length, delay="0s"):
    return Timing(delay, lasting={"partitions": length})


def searched(model, length):
    return climb(model, timing=lasting(length), within=math.inf, workers=1, quick=True)


@pytest.mark.parametrize(
    ("capacity", "length", "copies", "delay"),
    [
        (2, "8s", 2, "0s"),
        (2, "8s", 2, "0..50ms"),
        (4, "12s", 4, "0s"),
        (4, "12s", 4, "0..50ms"),
        (10, "40s", 16, "0s"),
    ],
)
def test_a_burst_is_found_and_replayed(capacity, length, copies, delay):
    report = check(Burst(capacity), partitions=1, losses=0, timing=lasting(length, delay))
    assert (report.outcome, report.system.copies) == (Outcome.VIOLATED, copies)
    assert report.trace(report.verdicts[0]).states[-1]["worker"].backlog == capacity + 1


def test_a_queue_with_room_for_the_burst_passes():
    assert check(Burst(4), partitions=1, losses=0, timing=lasting("9s")).outcome is Outcome.HOLDS


@pytest.mark.parametrize(
    ("copies", "outcome"), [(None, Outcome.UNKNOWN), (1, Outcome.HOLDS), (2, Outcome.HOLDS)]
)
def test_an_unfinished_search_with_two_copies_withholds_the_pass(monkeypatch, copies, outcome):
    monkeypatch.setattr(more_copies, "TIMED_WORK", 0.001)
    monkeypatch.setattr(more_copies, "TIMED_WORK_FACTOR", 0)
    [verdict] = check(Burst(4), partitions=1, losses=0, copies=copies, timing=lasting("9s")).verdicts
    assert (verdict.outcome, verdict.why) == (outcome, "" if copies else Obligation.TWO_COPIES.reason())


def test_an_analysis_that_is_cut_short_after_a_complete_search_withholds_the_pass(monkeypatch):
    decide = more_copies.decide

    def without_time_for_verdicts(prepared, *arguments, **options):
        decision = decide(prepared, *arguments, **options)
        if prepared.system.copies is None:
            return decision
        return decision.with_verdicts(
            decision.search.undecided(one, "no time") for one in prepared.properties
        )

    monkeypatch.setattr(more_copies, "decide", without_time_for_verdicts)
    [verdict] = check(Burst(4), partitions=1, losses=0, timing=lasting("9s")).verdicts
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, Obligation.TWO_COPIES.reason())


def test_the_search_with_two_copies_gets_more_work_after_a_larger_search(monkeypatch):
    monkeypatch.setattr(more_copies, "TIMED_WORK", 0)
    assert check(Burst(4), partitions=1, losses=0, timing=lasting("9s")).outcome is Outcome.HOLDS


@pytest.mark.slow
@pytest.mark.campaign
def test_assert_survives_finds_a_burst():
    with pytest.raises(CounterexampleFound):
        assert_survives(Burst(4), overflows, partitions=1, timing=lasting("12s"))


@pytest.mark.slow
def test_the_automatic_search_finds_a_burst_and_lets_a_fix_have_more_copies():
    found = searched(Burst(4), "12s")
    assert found.outcome is Outcome.VIOLATED
    command, *_ = recheck_commands(found, ["burst.py"], "", math.inf)
    assert "--partitions 1" in command
    assert "--copies" not in command


@pytest.mark.slow
def test_the_automatic_search_passes_only_after_a_search_with_two_copies(monkeypatch):
    assert searched(Burst(4), "9s").outcome is Outcome.HOLDS
    monkeypatch.setattr(durations, "needs_more_copies", lambda *_: False)
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.planning.stages.samples.may_withhold", lambda *_: False
    )
    found = searched(Burst(4), "9s")
    assert (found.outcome, found["overflows"].why) == (Outcome.UNKNOWN, Obligation.TWO_COPIES.reason())
