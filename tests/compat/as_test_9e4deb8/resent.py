# Written by everyway, which may replace this file unless you edit it (checksum dd0b34b6).
from everyway.models.outbox import AsNoted
from everyway.testing import assert_kept


def test_exactly_once():
    # Order 1 was processed twice.
    assert_kept(
        AsNoted(orders=1),
        "exactly once",
        [
            "P: take order 1",
            "P: publish 1",
            "B receives publish 1 from P: keep 1",
            "B: deliver 1",
            "P receives confirm 1 from B: delete 1",
            "C receives deliver 1 from B: take 1",
            "C: carry out 1",
            "C: acknowledge",
            "the network loses acknowledge 1 from C to B",
            "B times out: deliver again",
            "C receives deliver 1 from B: take 1",
            "C: carry out 1",
        ],
        losses=1,
    )
