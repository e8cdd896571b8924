"""Which theories are in the decidable fragment."""

import pytest
from endless import Endless

from everyway.proofs.catalogue import THEOREMS
from everyway.proofs.induction.fragment import leaves_fragment

CYCLES = {
    "raft": "majority -> server -> majority, in the consecution of granted-was-voted under stand-for-election",
}
"""Theories outside the fragment, which z3 decides anyway."""


@pytest.mark.parametrize("name", [name for name, one in THEOREMS.items() if one.kind == "induction"])
def test_most_theories_are_within_the_decidable_fragment(name):
    cycle = leaves_fragment(THEOREMS[name].load().specification())
    assert (None if cycle is None else str(cycle)) == CYCLES.get(name)


def test_quantifier_alternation_within_one_sort_is_outside_the_fragment():
    cycle = leaves_fragment(Endless.specification())
    assert str(cycle) == "moment -> moment, in the initiation of nothing-gets-marked"


@pytest.mark.parametrize("variant", THEOREMS["paxos"].load().variants())
def test_the_variants_of_paxos_are_within_the_fragment(variant):
    assert leaves_fragment(THEOREMS["paxos"].load().variants()[variant].specification()) is None
