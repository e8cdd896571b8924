"""The service's tests: with real SQL and a fake provider, in every order and with every fault."""

import asyncio

import pytest
import run
from payment_model import Payment, Refund, Update, WithoutKey

from everyway import at_most
from everyway.testing import assert_explained, assert_holds, assert_violated


@pytest.mark.slow
def test_all_promises_hold_without_faults():
    assert_holds(Payment(), crashes=0)


@pytest.mark.slow
def test_neither_a_crash_nor_a_lost_answer_costs_money():
    assert_holds(Payment(), crashes=at_most(1, "api"), restarts=1, losses=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "promise", "faults", "length"),
    [
        (WithoutKey(), "charged once", {"crashes": 1, "restarts": 1}, 11),
        (Refund(), "refused leads to no money kept", {"crashes": 1}, 15),
        (Update(), "answered", {}, 5),
    ],
)
def test_the_bugs_of_the_variants_are_found(variant, promise, faults, length):
    assert_violated(variant, promise, length=length, **faults)


def test_the_model_explains_a_real_run(tmp_path):
    ((paid, cancelled),) = asyncio.run(run.main(tmp_path))
    assert {paid, cancelled} <= {"paid", "declined", "cancelled"}
    assert_explained(Payment, *tmp_path.glob("*.jsonl"))
