"""Two-phase commit gives atomicity, but isolation needs locks."""

import pytest

from everyway.language import at_most
from everyway.models import acid
from everyway.models.acid import Acid
from everyway.testing import assert_holds, assert_violated

CRASH = {"crashes": 1, "restarts": 1}


def test_with_locks_all_promises_hold_even_if_readers_crash():
    assert_holds(Acid(readers=2), crashes=0)
    assert_holds(Acid(), crashes=at_most(1, "reader"), restarts=1)


@pytest.mark.parametrize(
    ("variant", "prop", "length", "faults"),
    [
        ("as-noted", acid.no_fractured_read, 11, {}),
        ("only-prepared-locked", acid.no_fractured_read, 11, {}),
        ("volatile-log", acid.durability, 7, CRASH),
        ("volatile-log", "agreement", 13, CRASH),
        ("no-timeout", acid.reads_end, 10, {}),
    ],
)
def test_a_variant_fails(variant, prop, length, faults):
    assert_violated(Acid.variants()[variant](), prop, length=length, **faults)


def test_a_single_server_has_no_fractured_reads():
    assert_holds(acid.Textbook(servers=1), acid.no_fractured_read, crashes=0)
