"""A saga is eventually atomic, but not isolated."""

import pytest

from everyway.language import at_most
from everyway.models import saga
from everyway.models.saga import Saga
from everyway.testing import assert_holds, assert_violated


@pytest.mark.parametrize(
    "faults",
    [
        {"crashes": 1, "restarts": 1},
        {"losses": 2},
        {"duplicates": 1},
        {"crashes": 0, "timeouts": "early", "steps": 2},
    ],
    ids=["crash", "losses", "duplicate", "early timeouts"],
)
def test_every_promise_holds_whatever_fails(faults):
    assert_holds(Saga, **faults)


@pytest.mark.parametrize(
    ("variant", "prop", "length", "faults"),
    [
        ("fire-and-forget", saga.ends, 6, {"losses": 1}),
        ("forward-compensation", saga.in_reverse_order, 8, {}),
        ("volatile-log", saga.ends, 4, {"crashes": at_most(1, "O"), "restarts": 1}),
        ("not-idempotent", saga.once, 5, {"losses": 1}),
    ],
)
def test_a_variant_fails(variant, prop, length, faults):
    assert_violated(Saga.variants()[variant](), prop, length=length, **faults)


def test_with_two_steps_the_order_of_compensation_cannot_be_wrong():
    assert_holds(saga.ForwardCompensation(steps=2), saga.in_reverse_order, crashes=0)
