"""The transactional outbox, and the shortest counterexample of each variant."""

import pytest

from everyway import Faults, Outcome, check
from everyway.models import outbox
from everyway.models.outbox import Outbox
from everyway.testing import assert_holds, assert_violated

CRASH = {"crashes": 1, "restarts": 1}


@pytest.mark.slow
@pytest.mark.parametrize(
    "faults",
    [CRASH, {"losses": 2}, {"duplicates": 1}, {"premature": 2}],
    ids=["crash", "losses", "duplicate", "premature timeouts"],
)
def test_every_promise_holds_whatever_fails(faults):
    assert_holds(Outbox(), **faults)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "prop", "length", "faults"),
    [
        ("as-noted", outbox.exactly_once, 12, CRASH),
        ("noted-separately", outbox.exactly_once, 16, CRASH),
        ("acknowledge-first", outbox.no_loss, 7, {}),
        ("acknowledge-first", outbox.eventual, 18, CRASH),
        ("delete-first", outbox.no_loss, 2, {}),
        ("delete-first", outbox.eventual, 12, CRASH),
        ("volatile-broker", outbox.no_loss, 5, CRASH),
        ("database-first", outbox.eventual, 6, CRASH),
        ("broker-first", outbox.no_phantom, 5, {}),
        ("two-databases", outbox.row_iff_message, 1, {}),
        ("two-databases", outbox.eventual, 13, CRASH),
        ("poison", outbox.eventual, 12, {}),
    ],
)
def test_a_variant_fails(variant, prop, length, faults):
    assert_violated(Outbox.variants()[variant](), prop, length=length, **faults)


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "length"), [("duplicates", 10), ("losses", 15)])
def test_as_noted_violates_only_exactly_once_under_one_fault(fault, length):
    report = check(Outbox.variants()["as-noted"](), faults=Faults(**{fault: 1}))
    broken = [(one.property.name, one.length) for one in report.verdicts if one.outcome is Outcome.VIOLATED]
    assert broken == [("exactly once", length)]


def test_crashes_relays_and_premature_timeouts_reorder_messages():
    assert_holds(outbox.Textbook(), outbox.in_order, losses=1)
    assert_violated(outbox.Textbook(), outbox.in_order, length=20, **CRASH)
    assert_violated(outbox.Textbook(relays=2), outbox.in_order, length=22)
    assert_violated(outbox.Textbook(), outbox.in_order, premature=1, length=19)
