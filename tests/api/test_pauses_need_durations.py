"""No route searches pauses in a model without durations, whose engines do not know them."""

from functools import partial

import pytest

from everyway import UsageError, assume, check, climb
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import assert_holds, assert_survives

QUICK = {"quick": True, "workers": 1}


class Pausing(TwoPhaseCommit):
    assumes = (*TwoPhaseCommit.assumes, assume(pauses=1))


@pytest.mark.parametrize("route", [check, assert_holds, assert_survives, partial(climb, **QUICK)])
def test_a_budget_of_pauses_is_refused(route):
    with pytest.raises(UsageError, match="pauses need a check in which the timers have durations"):
        route(TwoPhaseCommit(), "agreement", pauses=1)


@pytest.mark.parametrize("route", [assert_holds, partial(climb, **QUICK)])
def test_assumed_pauses_are_refused(route):
    with pytest.raises(UsageError, match="pauses need a check in which the timers have durations"):
        route(Pausing(), "agreement")


def test_the_automatic_search_refuses_deadlines_if_it_must_ignore_the_durations():
    with pytest.raises(UsageError, match="deadlines need timers with durations"):
        climb("lease-lock", variant="timed", timeouts="late", **QUICK)
