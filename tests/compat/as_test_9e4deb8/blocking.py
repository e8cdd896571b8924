# Written by everyway, which may replace this file unless you edit it (checksum 2170bc7f).
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import assert_kept


def test_non_blocking():
    # P1 waits for ever while C is down.
    assert_kept(
        TwoPhaseCommit(),
        "non-blocking",
        [
            "C: ask for votes but crashes before sending prepare to P2",
            "P1 receives prepare from C: vote yes",
        ],
        crashes=1,
    )
