# Written by everyway, which may replace this file unless you edit it (checksum 73e388a6).
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.testing import assert_kept


def test_agreement():
    # C committed although P1 aborted.
    assert_kept(
        ThreePhaseCommit(),
        "agreement",
        [
            "C: ask for votes",
            "P1 receives can-commit from C: vote yes",
            "C receives yes from P1: count vote",
            "P2 receives can-commit from C: vote yes",
            "C receives yes from P2: precommit",
            "the network loses pre-commit from C to P1",
            "the network loses pre-commit from C to P2",
            "C times out: decide to commit",
            "P1 times out: take over",
            "P2 receives state-request from P1: report",
            "P1 receives state-report waiting from P2: decide to abort",
        ],
        losses=2,
    )
