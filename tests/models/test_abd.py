"""The ABD register is atomic, and each variant shows why one of its rules is needed."""

import pytest

from everyway import Faults, Outcome, at_most, check
from everyway.invariants.consistency import is_linearizable
from everyway.models.abd import Abd, operations_can_end, versions_only_grow

VARIANTS = Abd.variants()


def length(model, prop=None, **faults):
    """Return the length of the shortest counterexample; None if the promise holds."""
    (verdict,) = check(
        model, [is_linearizable() if prop is None else prop], faults=Faults(**faults), stop_when_decided=True
    ).verdicts
    assert verdict.outcome is not Outcome.UNKNOWN
    return verdict.length if verdict.outcome is Outcome.VIOLATED else None


def test_the_register_is_atomic_and_operations_can_finish():
    report = check(Abd(reads=1))
    assert report.outcome is Outcome.HOLDS
    assert report.statistics.states == 1_233


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    "faults",
    [
        {"crashes": at_most(1, "server")},
        pytest.param({"crashes": at_most(1, "server"), "restarts": 1}, marks=pytest.mark.slow),
        pytest.param({"crashes": at_most(1, "reader"), "restarts": 1}, marks=pytest.mark.slow),
        pytest.param({"crashes": at_most(1, "writer")}, marks=pytest.mark.slow),
    ],
)
def test_it_tolerates_the_crash_of_a_minority_and_of_clients(faults):
    assert check(Abd(reads=1), faults=Faults(**faults)).outcome is Outcome.HOLDS


def test_without_a_majority_it_is_atomic_but_blocks():
    assert length(Abd(servers=2, reads=1), crashes=at_most(1, "server")) is None
    assert length(Abd(servers=2, reads=1), operations_can_end, crashes=at_most(1, "server")) == 1


def test_one_lost_message_is_no_worse_than_a_crash():
    assert length(Abd(reads=1), operations_can_end, losses=at_most(1, "Store")) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "shown_at", "steps"),
    [
        ("no-write-back", {}, 12),
        ("half-quorum", {}, 8),
        ("own-count", {"servers": 3}, 19),
    ],
)
def test_these_variants_are_not_atomic(variant, shown_at, steps):
    assert length(VARIANTS[variant](**shown_at)) == steps


def test_the_missing_write_back_needs_two_reads_to_show():
    assert length(VARIANTS["no-write-back"](reads=1)) is None


@pytest.mark.slow
def test_a_server_without_the_tag_check_returns_to_an_old_version():
    assert length(VARIANTS["no-tag-check"](reads=1), versions_only_grow) == 8
    assert length(VARIANTS["no-tag-check"](reads=1)) is None


@pytest.mark.slow
def test_a_version_that_is_not_on_disk_is_forgotten_in_a_crash():
    faults = {"crashes": at_most(1, "server"), "restarts": 1}
    assert length(VARIANTS["forget-on-crash"](), **faults) == 16
    assert length(VARIANTS["forget-on-crash"]()) is None


@pytest.mark.slow
def test_writing_to_all_is_blocked_by_one_crash():
    crash = at_most(1, "server")
    assert length(VARIANTS["write-all"](), operations_can_end) is None
    assert length(VARIANTS["write-all"](), operations_can_end, crashes=crash) == 1
    assert length(Abd(reads=1), operations_can_end, crashes=crash) is None


@pytest.mark.slow
def test_several_writers_ask_for_the_highest_tag_first():
    assert check(VARIANTS["multi-writer"]()).outcome is Outcome.HOLDS
