# Written by everyway, which may replace this file unless you edit it (checksum 3d003118).
from everyway.models.alternating_bit import NoBit
from everyway.testing import assert_kept


def test_in_order_and_once():
    # Delivered 1, 1.
    assert_kept(
        NoBit(),
        "in order and once",
        [
            "S: send next",
            "the network duplicates item 1, bit 0 from S to R",
            "R receives item 1, bit 0 from S: deliver item 1",
            "R receives item 1, bit 0 from S: deliver item 1",
        ],
        duplicates=1,
    )
