# Written by everyway, which may replace this file unless you edit it (checksum e41642ec).
from everyway.models.two_phase_commit import AsNoted
from everyway.testing import assert_kept


def test_non_blocking():
    # P1 waits for ever.
    assert_kept(
        AsNoted(),
        "non-blocking",
        [
            "C: ask for votes",
            "P1 receives prepare from C: vote yes",
            "C receives yes from P1: count vote",
            "P2 receives prepare from C: vote yes",
            "C receives yes from P2: decide to commit",
            "the network loses commit from C to P1",
        ],
        losses="1:commit",
    )
