"""Multi-Paxos chooses one command per slot, even with gaps in the log."""

import pytest

from everyway.models import multi_paxos
from everyway.models.multi_paxos import MultiPaxos
from everyway.testing import assert_holds, assert_violated

SAFE = [multi_paxos.one_command_for_each_slot, multi_paxos.logs_agree]


@pytest.mark.slow
def test_one_slot_is_paxos():
    assert_holds(MultiPaxos(slots=1), crashes=0)


@pytest.mark.slow
def test_two_slots_are_a_log():
    assert assert_holds(MultiPaxos(acceptors=2), crashes=0).statistics.states == 4_746


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "shown_at", "prop", "length"),
    [
        ("reuse-own", {}, multi_paxos.one_command_for_each_slot, 16),
        ("reuse-own", {"acceptors": 2}, multi_paxos.logs_agree, 20),
        ("skip-gap", {"acceptors": 2}, multi_paxos.logs_agree, 20),
        ("overwrites-with-no-op", {"acceptors": 2}, multi_paxos.one_command_for_each_slot, 17),
        ("half-quorum", {}, multi_paxos.one_command_for_each_slot, 12),
    ],
)
def test_a_variant_fails(variant, shown_at, prop, length):
    assert_violated(MultiPaxos.variants()[variant](**shown_at), prop, length=length)


@pytest.mark.slow
def test_skipping_gaps_is_harmless_with_one_slot():
    assert_holds(multi_paxos.SkipGap(slots=1), SAFE, crashes=0)
