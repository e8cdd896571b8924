"""TCC confirms or cancels all reservations, despite late, duplicated or lost messages."""

import pytest

from everyway.models import tcc
from everyway.models.tcc import Tcc
from everyway.testing import assert_holds, assert_violated


@pytest.mark.slow
@pytest.mark.parametrize(
    "faults",
    [
        {"crashes": 1, "restarts": 1},
        {"losses": 2},
        {"partitions": 1},
        {"crashes": 0, "timeouts": "late"},
    ],
    ids=["crash", "losses", "partition", "late timeouts"],
)
def test_every_promise_holds_whatever_fails(faults):
    assert_holds(Tcc(), **faults)


@pytest.mark.parametrize(
    ("variant", "prop", "length"),
    [
        ("hanging-try", tcc.nothing_stays_reserved, 8),
        ("empty-rollback", tcc.nothing_from_nowhere, 3),
        ("not-idempotent", tcc.nothing_from_nowhere, 5),
        ("expiring", tcc.all_or_none, 7),
    ],
)
def test_a_variant_fails(variant, prop, length):
    assert_violated(Tcc.variants()[variant](), prop, length=length)


@pytest.mark.parametrize("variant", ["not-idempotent", "expiring"])
def test_late_timeouts_hide_the_bugs_of_repeats_and_expiry(variant):
    assert_holds(Tcc.variants()[variant](), timeouts="late", crashes=0)
