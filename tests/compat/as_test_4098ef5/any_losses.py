from everyway.models.two_phase_commit import AsNoted
from everyway.testing import assert_kept


def test_non_blocking():
    # P1 and P2 wait for ever.
    assert_kept(
        AsNoted(),
        "non-blocking",
        [
            "C: ask for votes",
            "P1 receives prepare from C: vote yes",
            "the network loses prepare from C to P2",
        ],
        losses="any",
    )
