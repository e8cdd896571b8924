"""A pass says what a promise of the library does not require under the faults of the check."""

import pytest

from everyway import check, climb
from everyway.explorer.mistakes.vacuity import STATES_EXCUSED
from everyway.models.saga import Saga
from everyway.testing import assert_holds


def excuses(result):
    return [one.text for one in result.findings if one.code == STATES_EXCUSED and one.is_assumption]


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        ({"losses": 1}, []),
        ({"crashes": 1}, ["'eventual' is not required if a node stays down"]),
        ({"partitions": 1}, ["'eventual' is not required if a partition lasts"]),
    ],
)
@pytest.mark.filterwarnings("error::everyway.testing.AssumptionWarning")
@pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning")
def test_only_the_excuses_for_the_given_faults_are_stated_and_none_warns(faults, expected):
    assert excuses(assert_holds("outbox", "eventual", orders=1, max_states=5_000, **faults)) == expected


def test_a_violated_promise_states_no_excuse():
    assert excuses(check("outbox", "eventual", variant="poison", orders=1, max_states=5_000, crashes=1)) == []


def test_promises_with_the_same_excuse_share_a_line():
    assert excuses(check("tcc", services=1, crashes=1)) == [
        "'nothing stays reserved' and 'can end' are not required if a node stays down"
    ]


@pytest.mark.slow
def test_the_automatic_search_states_the_excuses_for_the_faults_that_it_tried():
    found = climb(Saga(steps=1), "ends", workers=1, max_work=0.5)
    assert excuses(found) == ["'ends' is not required if a node stays down or a partition lasts"]
