"""CRDTs converge, and their variants do not."""

import itertools

import pytest

from everyway.models.crdt import (
    Counts,
    Entries,
    LwwMap,
    OrSet,
    PnCounter,
    Tagged,
    Update,
    convergence,
    everything_is_seen,
    nothing_is_made_up,
    strong_convergence,
)
from everyway.testing import assert_holds, assert_violated


@pytest.mark.parametrize("kind", [PnCounter, OrSet, LwwMap])
def test_crdts_converge_with_one_update_each(kind):
    assert_holds(
        kind(updates=1), [strong_convergence, nothing_is_made_up, convergence, everything_is_seen], crashes=0
    )


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "states"), [(OrSet, 11_573), (LwwMap, 11_125)])
def test_crdts_converge_with_two_updates_each(kind, states):
    report = assert_holds(kind(), [strong_convergence, nothing_is_made_up, convergence], crashes=0)
    assert report.statistics.states == states


def test_losses_duplicates_and_a_crash_do_not_affect_safety():
    """A set network already covers lost, late and duplicated messages."""
    assert_holds(OrSet(updates=1), [strong_convergence, nothing_is_made_up], crashes=1, restarts=1)


@pytest.mark.parametrize(
    ("kind", "variant", "updates", "prop", "length"),
    [
        (PnCounter, "sum-merge", 1, strong_convergence, 5),
        (PnCounter, "max-merge", 1, strong_convergence, 3),
        (PnCounter, "one-vector", 1, strong_convergence, 3),
        (OrSet, "plain-remove", 1, strong_convergence, 6),
        (OrSet, "plain-remove", 1, nothing_is_made_up, 5),
        (OrSet, "two-phase", 2, nothing_is_made_up, 5),
        (LwwMap, "no-tie-break", 1, strong_convergence, 6),
        (LwwMap, "no-tie-break", 1, convergence, 7),
        (LwwMap, "skewed-clocks", 1, nothing_is_made_up, 4),
    ],
)
def test_a_variant_fails(kind, variant, updates, prop, length):
    assert_violated(kind.variants()[variant](updates=updates), prop, length=length)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "variant", "updates", "prop"),
    [
        (OrSet, "two-phase", 1, nothing_is_made_up),
        (OrSet, "two-phase", 2, strong_convergence),
        (LwwMap, "skewed-clocks", 1, strong_convergence),
        (LwwMap, "no-tie-break", 1, nothing_is_made_up),
    ],
)
def test_variants_keep_their_other_properties(kind, variant, updates, prop):
    assert_holds(kind.variants()[variant](updates=updates), prop, crashes=0)


def runs(start, replica, length):
    """Yield every sequence of states that a single replica's updates can produce."""
    if length == 0:
        yield [start]
        return
    for run in runs(start, replica, length - 1):
        for _, after in run[-1].updates(replica, length):
            yield [*run, after]


@pytest.mark.parametrize("start", [Counts(), Tagged(), Entries()], ids=["counter", "set", "map"])
def test_merging_is_a_least_upper_bound(start):
    """Merging is commutative, associative and idempotent, and repeating a merge changes nothing."""
    for ours, theirs in itertools.product(runs(start, "A", 2), runs(start, "B", 2)):
        for one, other, third in itertools.product({*ours, *theirs}, repeat=3):
            assert one.merge(one) == one
            assert one.merge(other) == other.merge(one)
            assert one.merge(other).merge(other) == one.merge(other)
            assert one.merge(other).merge(third) == one.merge(other.merge(third))


def test_an_update_prints_its_operation_and_name():
    assert str(Update("R1", 2, "add x")) == "add x (R1.2)"


def test_replicas_converge_after_a_crash_in_the_middle_of_a_broadcast():
    assert_holds(PnCounter(updates=1), "convergence", crashes=1, restarts=1)
