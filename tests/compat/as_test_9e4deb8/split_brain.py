# Written by everyway, which may replace this file unless you edit it (checksum 0a22a5ec).
from everyway.models.split_brain import AsNoted
from everyway.testing import assert_kept


def test_smaller_stops():
    # N1 and N3 lead.
    assert_kept(
        AsNoted(),
        "smaller stops",
        [
            "net: cut N1 N2 | N3 N4",
            "N1 receives reaches N1 N2 from net: notice",
            "N2 receives reaches N1 N2 from net: notice",
            "N3 receives reaches N3 N4 from net: notice",
            "N4 receives reaches N3 N4 from net: notice",
        ],
    )
