"""The bully algorithm and its assumptions."""

import pytest

from everyway.models import bully
from everyway.models.bully import Bully
from everyway.testing import assert_holds, assert_violated


def test_the_highest_live_process_leads_despite_crashes():
    assert_holds(Bully(), crashes=2)


def test_a_wrong_suspicion_changes_nothing():
    assert_holds(Bully(), suspicions=1)


def test_early_timeouts_give_two_coordinators():
    assert_violated(Bully(), bully.one_coordinator, timeouts="early", length=3)


def test_a_restart_races_with_the_previous_announcement():
    assert_violated(Bully(), bully.one_coordinator, crashes=1, restarts=1, length=7)
    assert_violated(Bully(), bully.the_greatest_leads, crashes=1, restarts=1, length=10)


@pytest.mark.parametrize(
    ("variant", "prop", "length"),
    [
        ("no-election", bully.one_coordinator, 2),
        ("tells-nobody", bully.a_coordinator_is_known, None),
    ],
)
def test_a_variant_fails(variant, prop, length):
    assert_violated(Bully.variants()[variant](), prop, length=length, crashes=0)
