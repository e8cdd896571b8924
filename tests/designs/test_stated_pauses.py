"""Without a budget, pauses are tried only if the protocol states their number or their length."""

import pytest
from testkit.outage_designs import Heartbeats

from everyway import Timing, assume
from everyway.testing import CounterexampleFound, assert_holds, assert_survives

NO_OTHER_FAULTS = assume(losses=0, duplicates=0, crashes=0, partitions=0)


@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
@pytest.mark.parametrize(
    ("stated", "is_broken"),
    [
        ({}, False),
        ({"assumes": (NO_OTHER_FAULTS, assume(pauses=0))}, False),
        ({"assumes": (NO_OTHER_FAULTS, assume(pauses=1))}, True),
        ({"timing": Timing(lasting={"pauses": "2s"})}, False),
        ({"timing": Timing(lasting={"pauses": "3s"})}, True),
    ],
)
def test_an_assertion_tries_a_pause_only_if_its_number_or_length_is_stated(assertion, stated, is_broken):
    model = type("Stated", (Heartbeats,), {"assumes": (NO_OTHER_FAULTS,)} | stated)()
    if is_broken:
        with pytest.raises(CounterexampleFound, match="pause"):
            assertion(model)
    else:
        assertion(model)
