# Written by everyway, which may replace this file unless you edit it (checksum 8a361a99).
from everyway.models.three_phase_commit import AsNoted
from everyway.testing import assert_kept


def test_agreement():
    # P1 committed although C and P2 aborted.
    assert_kept(
        AsNoted(),
        "agreement",
        [
            "C: ask for votes",
            "P1 receives can-commit from C: vote yes",
            "C receives yes from P1: count vote",
            "P2 receives can-commit from C: vote yes",
            "C receives yes from P2: precommit",
            "P1 receives pre-commit from C: acknowledge",
            "C receives ack from P1: count ack",
            "P2 receives pre-commit from C: refuse",
            "C receives no from P2: decide to abort",
            "P2 receives abort from C: ignore it",
            "the network loses abort from C to P1",
            "P1 times out: commit alone",
        ],
        losses="1:abort",
    )
