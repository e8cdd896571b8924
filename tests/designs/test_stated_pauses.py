"""Without a budget, pauses are tried only if the protocol states their number or their length.

Every route also withholds a pass that lacks the skew between the readers of a deadline.
"""

import pytest
from testkit.handover import Handover
from testkit.outage_designs import Heartbeats

from everyway import Timing, assume, check, climb
from everyway.explorer.provenance.stored_request import StoredRequest, current_words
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
        codes = [finding.code for finding in assertion(model).findings]
        assert ("no-pauses" in codes) == ("timing" not in stated)


@pytest.mark.parametrize(
    "run",
    [
        lambda model: check(model, crashes=1, timing=Timing("0s", lasting={"crashes": "1s"})),
        lambda model: check(model, losses=1, reduce=True, timing=Timing("1s..")),
        lambda model: climb(model, max_work=0.1, workers=1),
    ],
)
def test_no_search_passes_a_deadline_that_lacks_skew(run):
    result = run(Handover())
    assert result.outcome.value == "unknown"
    assert "skew-not-checked" in [finding.code for finding in result.findings]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_no_assertion_passes_a_deadline_that_lacks_skew(assertion):
    with pytest.raises(CounterexampleFound, match="no skew"):
        assertion(Handover())


@pytest.mark.parametrize(("revision", "words"), [(16, ["--param", "pauses=2"]), (17, ["--pauses", "2"])])
def test_a_stored_command_of_an_earlier_release_keeps_setting_a_parameter_called_pauses(revision, words):
    assert current_words(StoredRequest(["--pauses", "2"], "", "", ["pauses"], revision)) == words
