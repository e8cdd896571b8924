"""Without a budget, pauses are tried if the protocol states them or stores a deadline, unless it excludes them.

Every route also withholds a pass that lacks the skew between the readers of a deadline.
"""

import math
from contextlib import nullcontext

import pytest
from designs.design import DESIGNS
from testkit.handover import Handover
from testkit.outage_designs import Heartbeats

from everyway import Protocol, Timing, UsageError, assume, check, climb
from everyway.answer import remedies
from everyway.api.recheck import recheck_commands
from everyway.explorer.provenance.stored_request import StoredRequest, current_words
from everyway.testing import CounterexampleFound, assert_holds, assert_proved, assert_survives

NO_OTHER_FAULTS = assume(losses=0, duplicates=0, crashes=0, partitions=0)


@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
@pytest.mark.parametrize(
    ("stated", "is_broken"),
    [
        ({}, False),
        ({"assumes": (NO_OTHER_FAULTS, assume(pauses=0))}, False),
        ({"assumes": (NO_OTHER_FAULTS, assume(pauses=1))}, True),
        ({"assumes": (NO_OTHER_FAULTS, assume("no deadlock", pauses=0))}, True),
        ({"timing": Timing(lasting={"pauses": "2s"}), "assumes": (NO_OTHER_FAULTS, assume(pauses=1))}, False),
        ({"timing": Timing(lasting={"pauses": "2s"})}, True),  # by two pauses
        ({"timing": Timing(lasting={"pauses": "3s"})}, True),
    ],
)
def test_without_a_deadline_an_assertion_tries_a_pause_only_if_pauses_are_stated(stated, is_broken):
    model = type("Stated", (Heartbeats,), {"assumes": (NO_OTHER_FAULTS,)} | stated)()
    if is_broken:
        with pytest.raises(CounterexampleFound, match="pause"):
            assert_holds(model)
    else:
        codes = [finding.code for finding in assert_holds(model).findings]
        assert ("no-pauses" in codes) == ("timing" not in stated)


WRITER = DESIGNS["timed_paused_writer"].variables


class FencingStore(WRITER["Store"]):
    def write(self):
        if not self.until.has_passed:
            return super().write()


def lease(*assumed, store=WRITER["Store"]):
    """Return a lease with a margin of 5 s for a write that takes up to 1 s, and no limit on the length of pauses."""

    class Lease(Protocol):
        timing = Timing("0..1s")
        assumes = (NO_OTHER_FAULTS, *assumed)

        def nodes(self):
            return {"S": store(5), "W": WRITER["Worker"]()}

        def promises(self):
            return [WRITER["late_write"]]

    return Lease()


@pytest.mark.parametrize(
    ("model", "outcome"),
    [
        (lease(), "violated"),
        (lease(assume("no deadlock", pauses=0)), "violated"),
        (lease(assume("late write", pauses=0)), "holds"),
        (lease(assume(pauses=0)), "holds"),
        (lease(store=FencingStore), "holds"),
    ],
    ids=["not mentioned", "excluded for another promise", "excluded for it", "excluded for all", "fenced"],
)
@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
@pytest.mark.slow
def test_a_deadline_must_survive_a_pause_unless_its_promise_excludes_pauses(model, outcome):
    assert climb(model, max_work=1, workers=1).outcome.value == outcome
    with pytest.raises(CounterexampleFound, match="pause") if outcome == "violated" else nullcontext():
        assert_holds(model)


@pytest.mark.parametrize(
    ("model", "command"),
    [
        (lease(), "the same search"),
        (lease(assume(pauses=1)), "everyway check lease.py --pauses 1 -p late-write"),
    ],
    ids=["not mentioned", "stated"],
)
def test_the_test_of_a_fix_forces_no_pause_that_the_fix_may_exclude(model, command):
    found = climb(model, max_work=1, workers=1)
    assert recheck_commands(found, ["lease.py"], "the same search", math.inf) == (command,)


def test_the_failure_gives_the_longest_safe_pause_and_how_to_exclude_pauses():
    with pytest.raises(CounterexampleFound, match=r"assume\(pauses=0\)") as raised:
        assert_survives(lease())
    assert [one.text for one in raised.value.trace.remedies] == ["Holds if pauses last at most 3.9 s."]


def test_a_failure_says_how_to_search_longer_if_the_remedy_needs_more_work(monkeypatch):
    monkeypatch.setattr(remedies, "QUICK_REMEDY_WORK", 0.01)
    with pytest.raises(CounterexampleFound) as raised:
        assert_holds(lease())
    assert raised.value.trace.remedies == ()
    assert raised.value.__notes__[-1].endswith("run `everyway check` on this model, without --quick.")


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


def test_no_assertion_passes_a_deadline_that_lacks_skew():
    with pytest.raises(CounterexampleFound, match="no skew"):
        assert_holds(Handover())


@pytest.mark.parametrize(
    ("run", "message"),
    [
        (assert_proved, "a proof ignores durations, which deadlines need"),
        (
            lambda model: check(model, search="dfs"),
            "leave out the search 'dfs'. Deadlines need the timed search",
        ),
    ],
)
def test_a_route_without_clocks_refuses_deadlines(run, message):
    with pytest.raises(UsageError, match=message):
        run(Handover())


@pytest.mark.parametrize(("revision", "words"), [(16, ["--param", "pauses=2"]), (17, ["--pauses", "2"])])
def test_a_stored_command_of_an_earlier_release_keeps_setting_a_parameter_called_pauses(revision, words):
    assert current_words(StoredRequest(["--pauses", "2"], "", "", ["pauses"], revision)) == words
