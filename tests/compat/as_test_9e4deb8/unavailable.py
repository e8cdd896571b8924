# Written by everyway, which may replace this file unless you edit it (checksum 882032e5).
from everyway.models.cap_register import Cap
from everyway.testing import assert_kept


def test_available():
    # N1 never answers: the run can stop after step 2.
    assert_kept(
        Cap(),
        "available",
        [
            "N1: write 1",
            "partition: N1 | N2 N3",
        ],
        loop=2,
        partitions=1,
    )
