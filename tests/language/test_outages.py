"""While a partition or a cut keeps B from hearing A, it may drop what A sends to B, and B may suspect A."""

import math

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.outage_designs import Failover, Heartbeats, Receiver, Sender, SentOnce, Standby

from everyway import (
    Kind,
    Network,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    UsageError,
    assume,
    check,
    choice,
    durable,
    eventually_always,
    suspect,
)
from everyway.api.schedules import follow, spell, unknown_name
from everyway.explorer.engines.timed import runner
from everyway.language import Faults
from everyway.reports.check_json import as_json

OUTAGES = pytest.mark.parametrize("outage", ["partitions", "cuts"])
ENGINES = pytest.mark.parametrize("options", [{}, {"engine": "reference"}, {"reduce": True}], ids=str)


def trace_of(report):
    return report.trace(report.verdicts[0])


def steps(report):
    return [step.text for step in trace_of(report).steps]


@ENGINES
@OUTAGES
def test_a_blocked_message_may_be_dropped_without_a_budget(outage, options):
    report = one_search(SentOnce(), **{outage: 1}, **options)
    assert f"the {outage[:-1]} drops beat from A to B" in steps(report)


@ENGINES
@OUTAGES
def test_a_node_that_cannot_be_heard_may_be_suspected_without_a_budget(outage, options):
    assert steps(one_search(Failover(), **{outage: 1}, **options))[1:] == [
        "B cannot hear A and suspects it: take over"
    ]


def test_a_cut_has_effects_only_in_its_direction():
    system = System(Failover(), Faults(cuts=1))
    [start] = system.initial()
    effects = {
        cut.link: [(action.node, action.about) for action, _ in system.steps(world) if action.by_outage]
        for cut, world in system.steps(start)
    }
    assert effects == {("A", "B"): [("B", "A")], ("B", "A"): []}


class AtLeastOnce(SentOnce):
    network = Network.AT_LEAST_ONCE


class AssumesNoLosses(SentOnce):
    assumes = assume(losses=0)


@pytest.mark.parametrize("model", [AtLeastOnce, AssumesNoLosses])
def test_a_reliable_link_only_delays_unless_the_check_says_otherwise(model):
    assert one_search(model(), partitions=1).outcome is Outcome.HOLDS
    assert one_search(model(), partitions=1, losses="any:blocked").outcome is Outcome.VIOLATED


def test_a_pass_says_that_partitions_only_delay():
    system = System(AssumesNoLosses(), Faults(partitions=1))
    assert system.network_conditions == "messages may be reordered (a partition only delays them)"
    assert system.bounds == "partitions ≤ 1, late timeouts, bag network (outages only delay)"


def test_an_assumption_of_one_promise_does_not_change_the_network():
    class OnePromise(SentOnce):
        assumes = assume("arrives", losses=0)

    assert one_search(OnePromise(), partitions=1).outcome is Outcome.VIOLATED


def test_the_messages_of_a_node_that_cannot_fail_only_wait():
    class Reliable(Sender):
        can_fail = False

    class FromReliable(SentOnce):
        def nodes(self):
            return {"A": Reliable(), "B": Receiver()}

    assert one_search(FromReliable(), partitions=1).outcome is Outcome.HOLDS


def test_a_node_that_cannot_fail_still_suspects():
    class Reliable(Standby):
        can_fail = False

    class WithReliableStandby(Failover):
        def nodes(self):
            return super().nodes() | {"B": Reliable()}

    assert one_search(WithReliableStandby(), partitions=1).outcome is Outcome.VIOLATED


class PerfectDetector(Failover):
    assumes = assume(suspicions=0)


@ENGINES
@OUTAGES
def test_an_outage_causes_no_suspicion_if_all_promises_assume_so(outage, options):
    report = one_search(PerfectDetector(), **{outage: 1}, **options)
    assert report.outcome is Outcome.HOLDS
    assert f"a {outage[:-1]} causes no suspicion" in report.system.network_conditions


@pytest.mark.parametrize(
    "assumption",
    [assume("two primaries", suspicions=0), assume(suspicions=1), assume(suspicions=0, partitions=0)],
    ids=["one promise", "one suspicion", "no partitions"],
)
def test_other_assumptions_leave_the_suspicions(assumption):
    model = type("Assuming", (Failover,), {"assumes": assumption})
    assert one_search(model(), partitions=1).outcome is Outcome.VIOLATED


@pytest.mark.parametrize(
    ("effects", "broken"),
    [
        ("none", []),
        ("losses", [SentOnce, AssumesNoLosses]),
        ("suspicions", [Failover, PerfectDetector]),
        ("Losses, suspicions", [SentOnce, AssumesNoLosses, Failover, PerfectDetector]),
    ],
)
def test_a_check_can_name_the_effects(effects, broken):
    models = [SentOnce, AssumesNoLosses, Failover, PerfectDetector]
    assert [one for one in models if not one_search(one(), partitions=1, outage_effects=effects)] == broken


@pytest.mark.parametrize("effects", ["loss", "none,losses", "", 3, [["losses"]]])
def test_unknown_effects_are_refused(effects):
    with pytest.raises(UsageError, match="the effects of an outage are"):
        check(SentOnce(), partitions=1, outage_effects=effects)


@frozen
class Doubting(Node):
    is_unsure: bool = durable(False)

    @choice
    def calm_down(self):
        if self.is_unsure:
            return self.become(is_unsure=False)

    @suspect
    def doubt(self, node):
        if node == "B":
            return self.become(is_unsure=True)


@eventually_always
def settles(world):
    return not world["A"].is_unsure


class Doubts(Protocol):
    def nodes(self):
        return {"A": Doubting(), "B": Doubting()}

    def promises(self):
        return [settles]


@ENGINES
def test_suspicions_may_go_on_for_as_long_as_the_outage(options):
    trace = trace_of(one_search(Doubts(), partitions=1, **options))
    assert {step.kind for step in trace.steps[trace.loop :]} == {Kind.SUSPICION, Kind.CHOICE}
    assert one_search(Doubts(), partitions=1, fairness="heals=weak", **options).outcome is Outcome.HOLDS
    assert one_search(Doubts(), suspicions="any", **options).outcome is Outcome.HOLDS


@pytest.mark.parametrize("audited", [0, math.inf], ids=["compiled", "python"])
@OUTAGES
def test_dropped_heartbeats_lower_the_border(outage, audited, monkeypatch):
    def outcomes(lengths, **options):
        timings = [Timing(lasting={outage: length}) for length in lengths]
        return [one_search(Heartbeats(), timing=one, **{outage: 1}, **options).outcome for one in timings]

    monkeypatch.setattr(runner, "AUDITED_ZONES", audited)
    assert outcomes(["1999ms", "2s"]) == [Outcome.HOLDS, Outcome.VIOLATED]
    assert outcomes(["2999ms", "3s"], network="at-least-once") == [Outcome.HOLDS, Outcome.VIOLATED]


def test_blocked_losses_without_an_outage_cannot_occur():
    [notice] = check(SentOnce(), losses="any:blocked").notices
    assert notice.text == "losses cannot occur in this model: no partition or cut blocks a message"


@pytest.mark.parametrize(
    ("faults", "error"),
    [
        ({"losses": "1:blocked"}, "may drop any number of messages, so write any:blocked"),
        ({"losses": "0:blocked"}, "To let it only delay them, declare assumes"),
        ({"losses": "any:blocked,beat"}, "must be the only name of a budget of losses"),
        ({"duplicates": "1:blocked"}, "must be the only name of a budget of losses"),
    ],
)
def test_other_budgets_of_blocked_messages_are_refused(faults, error):
    with pytest.raises(UsageError, match=error):
        check(SentOnce(), partitions=1, **faults)


@pytest.mark.parametrize(
    ("model", "spelling"),
    [(SentOnce, "the outage drops beat from A to B"), (Failover, "B cannot hear and suspects A: take over")],
)
def test_schedules_and_json_mark_the_effects(model, spelling):
    report = one_search(model(), partitions=1)
    assert [spell(step.action) for step in trace_of(report).steps if step.by_outage] == [spelling]
    assert unknown_name(report.system, spelling) == ""
    stored = as_json(report)["verdicts"][0]["trace"]["steps"]
    assert [step["by_outage"] for step in stored] == [step.by_outage for step in trace_of(report).steps]


@pytest.mark.parametrize("losses", ["any:blocked", 1])
def test_a_schedule_of_release_0_17_with_a_blocked_loss_is_followed(losses):
    schedule = ["A: tell", "partition: A | B", "the network loses beat from A to B", "the partition heals"]
    *_, run = follow(System(SentOnce(), Faults(partitions=1, losses=losses)), schedule)
    assert (len(run.path) - 1, run.is_exact) == (4, True)
