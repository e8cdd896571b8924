from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.testing import assert_kept


def test_agreement():
    # C and P2 committed although P1 aborted.
    assert_kept(
        ThreePhaseCommit(),
        "agreement",
        [
            "C: ask for votes",
            "P1 receives can-commit from C: vote yes",
            "C receives yes from P1: count vote",
            "P2 receives can-commit from C: vote yes",
            "C receives yes from P2: make all ready",
            "P2 receives pre-commit from C: get ready",
            "C receives ack from P2: count ack",
            "the link from C to P1 is cut",
            "P1 times out: take over",
            "the link from P1 to P2 is cut",
            "C times out: decide to commit",
            "P2 receives commit from C: commit",
            "P1 times out: decide to abort",
        ],
        cuts=2,
    )
