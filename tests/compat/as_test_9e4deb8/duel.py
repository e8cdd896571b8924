# Written by everyway, which may replace this file unless you edit it (checksum f648ddfd).
from everyway.models.duel import Duel
from everyway.testing import assert_kept


def test_something_is_accepted():
    # No value was ever accepted: steps 4 to 11 repeat for ever.
    assert_kept(
        Duel(),
        "something is accepted",
        [
            "P1: begin",
            "P2: begin",
            "A receives prepare from P1: promise",
            "A receives prepare from P2: promise",
            "P1 receives promise from A: propose",
            "A receives accept from P1: refuse",
            "P1 receives refused from A: try again",
            "A receives prepare from P1: promise",
            "P2 receives promise from A: propose",
            "A receives accept from P2: refuse",
            "P2 receives refused from A: try again",
        ],
        loop=3,
    )
