"""A pass within a given bound is withheld if a short search beyond the bound finds a violation."""

import math
import shlex

import pytest
from attrs import frozen
from testkit.overflowing_designs import Backlog, Job, Producer, Worker, overflows
from testkit.random_cases import CAMPAIGN

from everyway import Outcome, Timing, check, climb, on
from everyway.api.recheck import recheck_commands
from everyway.testing import assert_holds, assert_survives

BOUND = {"producer.sent": 4}


def why_undecided(model, **options):
    [verdict] = check(model, bound=BOUND, **options).verdicts
    assert verdict.outcome is Outcome.UNKNOWN
    return verdict.why


def beyond(limit):
    return f"a run beyond the bound seems to break it; widen that to producer.sent ≤ {limit}"


@pytest.mark.parametrize(("period", "limit"), [("2s", 8), ("2.9s", 61)])
def test_a_queue_that_fills_slowly_does_not_pass(period, limit):
    assert why_undecided(Backlog(period)) == beyond(limit)
    assert check(Backlog(period), bound={"producer.sent": limit}).outcome is Outcome.VIOLATED


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_bound_hides_no_overflow_without_durations(engine):
    assert why_undecided(Backlog(capacity=4), timeouts="early", network="fifo", engine=engine) == beyond(5)


@pytest.mark.parametrize(("error", "outcome"), [(AssertionError, Outcome.UNKNOWN), (KeyError, Outcome.HOLDS)])
def test_of_the_errors_beyond_the_bound_only_a_failed_assert_counts(error, outcome):
    @frozen
    class Picky(Worker):
        @on(Job)
        def enqueue(self, job):
            if job.number > 6:
                raise error
            return super().enqueue()

    class Design(Backlog):
        def nodes(self):
            return {"producer": Producer("2s"), "worker": Picky(3, "1s")}

    assert check(Design(), bound=BOUND).outcome is outcome


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_no_assertion_passes(assertion):
    with pytest.raises(AssertionError, match="a run beyond the bound seems to break it"):
        assertion(Backlog("2s"), overflows, bound=BOUND, losses=0)


@pytest.mark.slow
@pytest.mark.parametrize(("period", "why"), [("2s", beyond(8)), pytest.param("3.1s", "", marks=CAMPAIGN)])
def test_the_automatic_search_looks_beyond_a_given_bound(period, why):
    found = climb(Backlog(period), bound=BOUND, within=math.inf, max_work=1, workers=1, quick=True)
    assert (found.outcome, found["overflows"].why) == (Outcome.UNKNOWN if why else Outcome.HOLDS, why)


@pytest.mark.slow
def test_the_command_for_a_fix_passes_only_if_the_bug_is_gone():
    found = climb(Backlog(), within=math.inf, workers=1, quick=True)
    words = shlex.split(recheck_commands(found, ["queue.py"], "", math.inf)[0])
    part, limit = words[words.index("--bound") + 1].split("=")
    fixes = [Backlog("2.5s"), Backlog(capacity=12), Backlog("3.1s")]
    outcomes = [check(fix, bound={part: int(limit)}).outcome for fix in fixes]
    assert outcomes == [Outcome.UNKNOWN, Outcome.UNKNOWN, Outcome.HOLDS]


@pytest.mark.campaign
@pytest.mark.slow
def test_no_remedy_only_moves_the_overflow():
    report = check(Backlog(), bound={"producer.sent": 7})
    [remedy] = report.trace_with_remedies(report.verdicts[0]).remedies
    # A job that takes at most one period never adds to the backlog.
    assert remedy.text == "Holds with finish from 1 to 2 s (now 1..3 s) while producer.sent ≤ 7."
    remedied = check(Backlog(), bound={"producer.sent": 60}, timing=Timing(timeouts={"finish": "1..2s"}))
    assert remedied.outcome is Outcome.HOLDS
