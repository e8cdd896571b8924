# Written by everyway, which may replace this file unless you edit it (checksum c01f995e).
from everyway.models.paxos import Paxos
from everyway.testing import assert_kept


def test_agreement():
    # v1 and v2 were both chosen.
    assert_kept(
        Paxos(),
        "agreement",
        [
            "P1: prepare",
            "A1 receives prepare 1 from P1: promise",
            "P1 receives promise 1 from A1: count promise",
            "A2 receives prepare 1 from P1: promise",
            "P1 receives promise 1 from A2: propose v1",
            "A2 receives accept (1, v1) from P1: accept",
            "A3 receives accept (1, v1) from P1: accept",
            "P2: prepare",
            "A1 receives prepare 2 from P2: promise",
            "P2 receives promise 2 from A1: count promise",
            "A3 restarts with an empty disk",
            "A3 receives prepare 2 from P2: promise",
            "P2 receives promise 2 from A3: propose v2",
            "A3 receives accept (2, v2) from P2: accept",
            "A1 receives accept (2, v2) from P2: accept",
        ],
        wipes=1,
    )
