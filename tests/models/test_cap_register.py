"""The CAP register: tests named after claim ids, and the classic bugs."""

import pytest
from explored import shortest

from everyway import Faults, Kind, Outcome, at_most, check
from everyway.models import cap_register
from everyway.models.cap_policies import PARTITION
from everyway.models.cap_register import (
    Cap,
    available,
    linearizable,
    majority_side_available,
    minority_side_available,
    returns,
    stale_read,
)

VARIANTS = Cap.variants()
CP, AP, CA = VARIANTS["cp"], VARIANTS["ap"], VARIANTS["ca"]


def length(model, prop, faults=None, **options):
    """Return the length of the shortest counterexample; None if the promise holds."""
    (verdict,) = check(model, [prop], faults=faults, **options).verdicts
    assert verdict.outcome is not Outcome.UNKNOWN
    return verdict.length if verdict.outcome is Outcome.VIOLATED else None


# The family of policies.


def test_cap_partial_synchrony():
    # With bounded delays a timeout reveals lost messages, but does not recover them. Late timeouts wait for
    # pending client requests, so clients must be fair.
    answering = VARIANTS["answer-anyway"](replicas=2)
    assert length(answering, linearizable) == 4
    whole = {"timeouts": "late", "fairness": "weak"}
    assert length(answering, linearizable, **whole) is None
    assert length(answering, available, **whole) is None
    assert length(answering, available, PARTITION, **whole) is None
    assert length(answering, linearizable, PARTITION, **whole) == 7


# The extreme policies.


def test_cap_cp_loses_minority():
    model = Cap(reads=1)
    assert shortest(model, minority_side_available, partitions=at_most(1, "N1"), heals=0) == [
        "N1: write 1",
        "partition: N1 | N2 N3",
    ]


@pytest.mark.slow
def test_cap_cp_keeps_majority():
    assert (
        check(Cap(reads=1), [linearizable, majority_side_available], faults=PARTITION).outcome
        is Outcome.HOLDS
    )


@pytest.mark.campaign
@pytest.mark.slow
def test_cap_cp_keeps_majority_with_two_reads():
    cut_off = Faults(partitions=at_most(1, "N3"), heals=0)
    assert check(Cap(), [linearizable, majority_side_available], faults=cut_off).outcome is Outcome.HOLDS


def test_cap_ap_always_answers():
    assert length(AP(), available, PARTITION) is None


def test_cap_ap_stale():
    # Reads are stale even without a partition.
    assert length(AP(), linearizable) == 2
    assert shortest(AP(), stale_read) == ["N1: write 1", "N2: read 0"]


def test_a_single_primary_is_consistent_and_available_until_a_partition_comes():
    assert length(CA(), linearizable, PARTITION) is None
    assert length(CA(), available) is None
    assert length(CA(), available, PARTITION) == 2


def test_a_majority_survives_a_crash_but_not_a_partition():
    # A crashed replica need not answer, but an isolated one must.
    assert length(Cap(reads=1), available, Faults(crashes=1)) is None
    assert length(Cap(reads=1), linearizable, Faults(crashes=1)) is None
    assert length(Cap(reads=1), available, PARTITION) == 2
    assert length(CA(reads=1), available, Faults(crashes=1)) == 2


def test_cp_refuses_without_a_partition_only_on_early_timeouts():
    assert length(CP(reads=1), available, timeouts="late") is None
    assert length(CP(reads=1), available) is not None


# The commonly taught definitions.


def test_cap_literal_a():
    # If an error counts as a response, all three properties hold together.
    verdicts = check(CP(reads=1), [linearizable, returns, available], faults=PARTITION).verdicts
    assert [one.outcome for one in verdicts] == [Outcome.HOLDS, Outcome.HOLDS, Outcome.VIOLATED]
    assert verdicts[-1].length == 3


def deliveries(model, prop):
    """Return how many messages are received on the shortest run that shows that something is possible."""
    (verdict,) = check(model, [prop], stop_when_decided=True).verdicts
    assert verdict.outcome is Outcome.HOLDS
    return sum(visit.action.kind is Kind.DELIVERY for visit in verdict.path[1:])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "write", "read"),
    [(Cap(), 2, 4), (AP(), 0, 0), (CA(), 0, 2), (VARIANTS["no-write-back"](), 2, 2)],
)
def test_cap_pacelc(model, write, read):
    # Two messages are one round trip. Without a partition, consistency costs latency.
    assert deliveries(model, cap_register.a_write_is_acknowledged) == write
    assert deliveries(model, cap_register.a_read_is_answered) == read


# The bugs.


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "steps"),
    [
        ("ap", 2),
        ("no-write-back", 7),
        ("write-all-read-local", 4),
        ("answer-anyway", 4),
        ("write-back-overwrites", 11),
    ],
)
def test_these_variants_are_not_linearizable_even_without_a_partition(variant, steps):
    assert length(VARIANTS[variant](), linearizable, stop_when_decided=True) == steps


@pytest.mark.parametrize("variant", ["no-write-back", "write-all-read-local"])
def test_one_reader_cannot_observe_a_new_old_inversion(variant):
    assert length(VARIANTS[variant](replicas=2), linearizable) is None


@pytest.mark.slow
def test_the_textbook_keeps_its_promises():
    report = check(Cap(), max_states=300_000)  # a limit on states keeps the exact count
    assert report.outcome is Outcome.HOLDS
    assert report.statistics.states == 242_057
    assert not report.findings
