from everyway.models.two_phase_commit import CoordinatorLogLost
from everyway.testing import assert_kept


def test_agreement():
    # P1 committed although C aborted.
    assert_kept(
        CoordinatorLogLost(),
        "agreement",
        [
            "C: ask for votes",
            "P1 receives prepare from C: vote yes",
            "C receives yes from P1: count vote",
            "P2 receives prepare from C: vote yes",
            "C receives yes from P2: decide to commit but crashes before sending commit to P2",
            "P1 receives commit from C: commit",
            "C restarts: decide to abort",
        ],
        losses=1,
        crashes=1,
        restarts=1,
    )
