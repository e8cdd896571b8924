"""``losses="any:blocked"`` loses only what an outage blocks. A pass on the default network tries that one too."""

import math

import pytest
from testkit.outage_designs import Heartbeats, Receiver, SentOnce, ShortOutages

from everyway import Outcome, Timing, UsageError, check, climb
from everyway.explorer.conclusion import dropping_outages
from everyway.explorer.engines.timed import runner

DROPS = "a partition loses no message; one that does breaks 'never false failover' (see --losses any:blocked)"


def lasting(length, fault="partitions", **options):
    return check(Heartbeats(), timing=Timing(lasting={fault: length}), **{fault: 1}, **options)


def stated(result):
    return [(one.code, one.text) for one in result.findings if one.code.startswith("outage")]


@pytest.mark.parametrize("audited", [0, math.inf], ids=["compiled", "python"])
@pytest.mark.parametrize("fault", ["partitions", "cuts"])
def test_an_outage_that_drops_has_a_lower_border(fault, audited, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", audited)
    outcomes = [lasting(length, fault, losses="any:blocked").outcome for length in ("1999ms", "2s")]
    assert outcomes == [Outcome.HOLDS, Outcome.VIOLATED]
    assert [lasting(length, fault).outcome for length in ("2999ms", "3s")] == outcomes


@pytest.mark.parametrize("options", [{}, {"engine": "reference"}, {"reduce": True}], ids=str)
def test_a_blocked_loss_needs_an_outage_also_without_durations(options):
    def outcome(**faults):
        return check(SentOnce(), **faults, **options).outcome

    assert outcome(losses="any:blocked") is Outcome.HOLDS
    assert outcome(partitions=1, losses="any:blocked") is Outcome.VIOLATED
    assert outcome(cuts=1, duplicates=1, losses="1:blocked") is Outcome.VIOLATED


def test_a_pass_says_if_drops_would_break_it():
    assert stated(lasting("2s")) == [("outage-drops-messages", DROPS)]
    assert [code for code, _ in stated(check(SentOnce(), partitions=1))] == ["outage-drops-messages"]
    assert stated(lasting("1999ms")) == []


def test_a_check_with_losses_of_its_own_tries_the_drops_too():
    class Bystanding(Heartbeats):
        def nodes(self):
            return {**super().nodes(), "bystander": Receiver()}

    timing = Timing(lasting={"partitions": "2s"})
    report = check(Bystanding(), timing=timing, partitions=1, losses="1:bystander")
    assert stated(report) == [("outage-drops-messages", DROPS)]


def test_the_table_says_if_drops_would_break_a_cell():
    assert stated(climb(ShortOutages(), max_work=1, workers=1)) == [("outage-drops-messages", DROPS)]


def test_a_pass_states_the_default_network_if_the_other_is_undecided(monkeypatch):
    monkeypatch.setattr(dropping_outages, "TIMED_WORK", -1)
    expected = (
        "outage-delays-messages",
        "a partition loses no message; it is undecided whether that matters (see --losses any:blocked)",
    )
    assert stated(lasting("2s")) == [expected]


def test_blocked_losses_without_an_outage_cannot_occur():
    [notice] = check(SentOnce(), losses="any:blocked").notices
    assert notice.text == "losses cannot occur in this model: no partition or cut blocks a message"


@pytest.mark.parametrize("faults", [{"losses": "1:blocked,beat"}, {"duplicates": "1:blocked"}], ids=str)
def test_blocked_is_refused_beside_other_names_and_for_other_faults(faults):
    with pytest.raises(UsageError, match="must be the only name of a budget of losses"):
        check(SentOnce(), **faults)
