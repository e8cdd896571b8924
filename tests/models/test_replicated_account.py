"""Some data invariants are compatible with availability under partitions."""

import pytest
from explored import shortest

from everyway import Outcome
from everyway.models.replicated_account import (
    ReplicatedAccount,
    available,
    converges,
    never_overdrawn,
)
from everyway.testing import assert_holds, assert_violated

VARIANTS = ReplicatedAccount.variants()
PERMANENT_PARTITION = {"partitions": 1, "heals": 0}


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [2, 3])
def test_cap_literal_c(replicas):
    # With consistency in the sense of ACID, deposits have all three CAP properties.
    assert_holds(ReplicatedAccount(replicas=replicas), [never_overdrawn, available], **PERMANENT_PARTITION)
    # Withdrawals do not: two replicas can pay out the same money.
    assert_violated(
        VARIANTS["withdraw-locally"](replicas=replicas), never_overdrawn, length=3, **PERMANENT_PARTITION
    )


def test_the_overdraft_shows_once_a_replica_knows_both_withdrawals():
    assert shortest(VARIANTS["withdraw-locally"](), never_overdrawn) == [
        "N1: withdraw 1",
        "N2: withdraw 1",
        "N1 receives -1 from N2: add",
    ]


def test_a_large_enough_balance_is_never_overdrawn():
    assert_holds(VARIANTS["withdraw-locally"](opening=2), never_overdrawn, crashes=0)


@pytest.mark.parametrize("replicas", [2, 3])
def test_the_textbook_keeps_its_promises_and_converges_once_a_partition_has_ended(replicas):
    report = assert_holds(ReplicatedAccount(replicas=replicas), partitions=1)
    assert report.outcome is Outcome.HOLDS
    assert_violated(ReplicatedAccount(), converges, **PERMANENT_PARTITION)


@pytest.mark.slow
@pytest.mark.parametrize("replicas", [2, 3])
def test_escrow_makes_withdrawals_safe_and_available(replicas):
    model = VARIANTS["escrow"](replicas=replicas, opening=2)
    assert_holds(model, [never_overdrawn, available], **PERMANENT_PARTITION)


def test_escrow_needs_fifo_links():
    assert_violated(VARIANTS["escrow"](), never_overdrawn, length=4, network="bag")
    assert_holds(VARIANTS["escrow"](deposits=0), never_overdrawn, network="bag", crashes=0)


@pytest.mark.slow
def test_asking_first_is_safe_but_not_available():
    model = VARIANTS["ask-first"]()
    assert_holds(model, crashes=0)
    assert_holds(model, never_overdrawn, **PERMANENT_PARTITION)
    assert_violated(model, available, length=5, **PERMANENT_PARTITION)
    assert_holds(model, available, partitions=1)


@pytest.mark.slow
def test_a_withdrawal_is_not_booked_before_the_deposit_that_covers_it():
    assert_holds(VARIANTS["ask-first"](replicas=3), [never_overdrawn, converges], crashes=0)
