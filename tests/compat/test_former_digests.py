"""The description of a promise is no part of a stored search, although earlier releases digested it."""

from pathlib import Path

import pytest
from attrs import evolve

from everyway import System, leads_to
from everyway.explorer.provenance.provenance import OutdatedError, Provenance
from everyway.models import paxos
from everyway.models.two_phase_commit import TwoPhaseCommit


@leads_to(lambda world: world["C"].decision)
def is_told(world):
    return world["P1"].decision is not None


DIGESTS = {"0.10": "1fda807887d6b60a850e691ec663898c", "0.11": "6792ea5ec74d0dd6f8a8cf66a603409d"}
"""What each release stored for that promise. They put different quotes around the source of the lambda."""


def provenance_of(promise):
    return Provenance.of(System(TwoPhaseCommit()), [promise])


def test_a_description_changes_no_digest():
    assert provenance_of(evolve(is_told, promise="Other words.")) == provenance_of(is_told)


@pytest.mark.parametrize("release", DIGESTS)
def test_the_digest_of_a_release_is_accepted_for_the_same_promise_only(release):
    stored = evolve(provenance_of(is_told), constants={"the promises": DIGESTS[release]}, build=release)
    stored.require_unchanged(provenance_of(is_told), Path("kept"))
    with pytest.raises(OutdatedError, match="other values in the promises"):
        stored.require_unchanged(provenance_of(evolve(is_told, repairs=False)), Path("kept"))


def test_a_textbook_variant_has_the_digest_of_its_former_class():
    stored_by_0_18 = "afab65d97ffb050cf66367ce1c5dd04d"
    assert Provenance.of(System(paxos.Textbook()), []).constants["the parameters"] == stored_by_0_18
