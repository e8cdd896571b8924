# Written by everyway, which may replace this file unless you edit it (checksum b0b754db).
from everyway.models.raft import AsNoted
from everyway.testing import assert_kept


def test_election_safety():
    # S1 and S3 both led term 1.
    assert_kept(
        AsNoted(),
        "election safety",
        [
            "S1 times out: stand for election",
            "S2 receives request-vote term=1 from S1: vote",
            "S1 receives vote-granted term=1 from S2: become leader",
            "S3 times out: stand for election",
            "S2 receives request-vote term=1 from S3: vote",
            "S3 receives vote-granted term=1 from S2: become leader",
        ],
    )
