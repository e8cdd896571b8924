"""After a timed violation, further checks look for one duration whose change makes the promise hold."""

import runpy
from copy import copy
from fractions import Fraction
from pathlib import Path
from unittest import mock

import pytest
from attrs import evolve, frozen
from testkit import random_bounded_designs as bounded
from testkit.racing_designs import (
    HEARTBEAT,
    JOB,
    LEASE,
    PAYMENT,
    Backup,
    Primary,
    Request,
    charged_once,
    is_done,
    model_of,
    stale_lease,
    two_lead,
)
from testkit.random_cases import CAMPAIGN, campaign_except

from everyway import (
    EverywayError,
    ModelError,
    Node,
    Outcome,
    Process,
    Protocol,
    Timing,
    always_eventually,
    check,
    durable,
    eventually,
    leads_to,
    never,
    on,
    recoverable,
    suspect,
    timeout,
)
from everyway.answer import remedies
from everyway.answer.answer import answer_of
from everyway.answer.case import Case
from everyway.models import raft
from everyway.reports.check_json import as_json
from everyway.testing import CounterexampleFound, assert_holds, assert_survives, assert_violated


def remedied(model, promise, **options):
    report = check(model, promise, deadlock=False, **options)
    return report.trace_with_remedies(report.verdicts[0])


@pytest.fixture(scope="module")
def lease_report():
    return check(LEASE, stale_lease, partitions=1, deadlock=False)


@pytest.fixture(scope="module")
def replayed_case(lease_report):
    case = Case(lease_report, lease_report.verdicts[0])
    case.run()
    return case


def remedied_again(case, **options):
    """Search for remedies in a copy of a case, which caches those of its first search."""
    return copy(case).remedied(**options)


def test_the_race_counts_the_timer_that_the_run_does_not_reach(lease_report):
    trace = lease_report.trace_with_remedies(lease_report.verdicts[0])
    assert trace.advice == (
        "Holds with expire from 14 to 28 s (now 10 s).",
        "expire must outlast 3 × renew (4 s) + count_failure (1 s).",
    )
    values = as_json(lease_report)["verdicts"][0]["trace"]
    assert values["race"] == trace.advice[1]
    assert values["remedies"] == [
        {
            "text": trace.advice[0],
            "kind": "timeout",
            "names": ["store.expire"],
            "at_least": 14.0,
            "breaks": [],
        }
    ]


def test_drift_moves_the_border():
    trace = remedied(LEASE, stale_lease, partitions=1, timing=Timing(drift="5%"))
    assert trace.advice[0] == "Holds with expire from 15 to 30 s (now 10 s)."


@frozen
class Housekeeper(Node):
    is_tidy: bool = durable(False)

    @timeout(after="30s", awaiting="id")
    def tidy(self):
        if not self.is_tidy:
            return self.become(is_tidy=True)


def test_lost_heartbeats_need_a_longer_deadline_and_an_unrelated_timer_is_not_named():
    trace = remedied(model_of(A=Primary(), B=Backup(), H=Housekeeper()), two_lead, losses=4)
    assert trace.advice == (
        "Holds with take_over from 5.1 to 10.2 s (now 5 s).",
        "take_over must outlast 5 × beat (1 s).",
    )


def test_no_timeout_outlasts_an_unlimited_outage():
    assert remedied(PAYMENT, charged_once, crashes=1, restarts=1).advice == (
        "Holds if crashes last at most 23 h.",
        "The violation follows step 4, where forget of provider fires after 24 h.",
    )


def test_the_length_of_a_partition_allows_for_the_heartbeats_that_it_drops():
    [remedy] = remedied(HEARTBEAT, two_lead, partitions=1).remedies
    assert remedy.text == "Holds if partitions last at most 2.9 s."


@frozen
class BackingOff(Node):
    cap: float = 8
    attempt: int = durable(0)

    @timeout(after=lambda node: f"{min(2**node.attempt, node.cap)}s", awaiting="id")
    def retry(self):
        return self.become(attempt=min(self.attempt + 1, 3)).send("B", Request())


def test_a_backoff_gets_a_cap():
    assert remedied(model_of(A=BackingOff(), B=Backup()), two_lead).advice[0] == (
        "Holds with retry capped at 4.9 s (now up to 8 s)."
    )
    assert check(model_of(A=BackingOff(4.9), B=Backup()), two_lead, deadlock=False).outcome is Outcome.HOLDS


def test_a_missed_failover_is_not_cured_by_a_shorter_crash():
    in_time = leads_to(
        lambda world: not world.is_up("A"), lambda world: world["B"].leads, within="2s", name="soon"
    )
    trace = remedied(HEARTBEAT, in_time, crashes="1:A")
    assert [remedy.kind for remedy in trace.remedies] == ["timeout", "deadline"]


@frozen
class Acknowledging(Backup):
    @on(Request)
    def hear(self):
        return self.send("B2", Request())


def test_a_flaw_in_the_logic_gets_a_fact_and_no_advice():
    trace = remedied(model_of(A=Primary(), B=Acknowledging(), B2=Backup()), two_lead)
    assert trace.remedies == ()
    assert trace.race.endswith("where take_over of B fires after 5 s.")


@pytest.mark.parametrize(
    "limit",
    [{"MAX_STEPS": 3}, {"REMEDY_WORK": 0}, {"is_interrupted": lambda: True}],
    ids=["long", "no work", "Ctrl-C"],
)
def test_nothing_is_advised_without_a_check(replayed_case, limit):
    with mock.patch.multiple(remedies, **limit):
        assert remedied_again(replayed_case).remedies == ()


def test_only_a_failed_assertion_pays_for_the_remedy():
    with mock.patch.object(remedies, "with_remedies", side_effect=AssertionError):
        report = assert_violated(HEARTBEAT, two_lead, losses=4)
        assert report.trace(report.verdicts[0]).advice == ()
    for assertion in (assert_holds, assert_survives):
        with pytest.raises(CounterexampleFound) as failure:
            assertion(HEARTBEAT, two_lead, losses=4)
        assert "Holds with take_over from 5.1 to 10.2 s (now 5 s)." in failure.value.__notes__[-1]


@pytest.mark.parametrize(
    ("work", "is_enough"), [(0.05, False), (0.15, False), (remedies.QUICK_REMEDY_WORK, True)]
)
def test_after_a_quick_search_the_remedy_is_the_usual_one_or_is_left_open(
    replayed_case, work, is_enough, monkeypatch
):
    monkeypatch.setattr(remedies, "QUICK_REMEDY_WORK", work)
    trace = remedied_again(replayed_case, is_quick=True)
    expected = ["Holds with expire from 14 to 28 s (now 10 s)."] if is_enough else []
    assert ([one.text for one in trace.remedies], trace.has_untried_remedies) == (expected, not is_enough)


@pytest.mark.slow
@pytest.mark.campaign
def test_a_pass_draws_the_run_that_takes_longest():
    report = check(raft.Staggered(), "elected-in-time", crashes=1)
    trace = answer_of(report).for_pictures().pictured_run()
    assert (trace.property, trace.times[-1]) == (
        "elected in time takes 660 ms at worst",
        report.verdicts[0].worst_case.seconds,
    )
    assert raft.some_server_leads(trace.states[-1])
    assert "term" not in trace.subject


def test_a_wait_that_never_begins_has_no_length():
    in_time = leads_to(lambda world: not world.is_up("A"), lambda world: world["B"].leads, within="9s")
    report = check(HEARTBEAT, in_time, deadlock=False)
    assert str(report.verdicts[0].worst_case) == "no run has to wait for it"
    assert answer_of(report).for_pictures().result is report


@frozen
class Watcher(Backup):
    has_noticed: bool = durable(False)

    @suspect
    def notice(self, node):
        return self.become(has_noticed=True)


def test_a_missed_deadline_names_the_idle_failure_detector():
    in_time = leads_to(lambda world: not world.is_up("A"), lambda world: world["B"].has_noticed, within="3s")
    trace = remedied(model_of(A=Primary(), B=Watcher()), in_time, crashes="1:A")
    assert trace.notes[-1].startswith("notice of B could run throughout the wait.")


def test_a_duration_for_each_peer_is_refused_with_what_to_write():
    @frozen
    class Leader(Node):
        @timeout(after=lambda node, peer: "1s", awaiting=lambda node: ["B"])
        def beat(self, peer):
            return self.send(peer, Request())

    with pytest.raises(ModelError, match="For a duration for each peer, write a timeout for each"):
        check(model_of(A=Leader(), B=Backup()), never(lambda world: world["B"].leads))


@frozen
class Counting(Primary):
    sent: int = durable(0)

    def beat(self):
        return self.become(sent=self.sent + 1).send("B", Request())


def test_a_counter_gets_a_bound_for_the_remedy():
    trace = remedied(model_of(A=Counting(), B=Backup()), two_lead, losses=4, stop_when_decided=True)
    assert trace.advice[0] == "Holds with take_over from 5.1 to 10.2 s (now 5 s) while A.sent ≤ 4."


@frozen
class Balancer(Process):
    can_crash = False
    misses: int = durable(0)

    @timeout(after="5s")
    def probe(self):
        return self.call("A", Request())

    @on(Request)
    def hear(self):
        return self.become(misses=0)

    @timeout(after="2s", awaiting="calls")
    def miss(self):
        return self.become(misses=min(self.misses + 1, 3))


@frozen
class Backend(Process):
    @on(Request)
    def reply(self):
        return self.answer(Request())


def test_a_period_is_shortened_although_a_much_shorter_one_fails_again():
    in_time = leads_to(lambda world: not world.is_up("A"), lambda world: world["B"].misses == 3, within="15s")
    trace = remedied(model_of(A=Backend(), B=Balancer()), in_time, crashes=1)
    assert trace.advice[0] == "Holds with probe from 3.44 to 4.3 s (now 5 s)."


def test_a_fault_that_never_ends_gets_no_length():
    trace = remedied(JOB, eventually(is_done), crashes=1, fairness="strong")
    assert "length" not in [remedy.kind for remedy in trace.remedies]


def test_a_trap_at_the_start_has_no_advice():
    never_leads = recoverable(lambda world: world["B"].leads)
    assert remedied(HEARTBEAT, never_leads).advice == ()


def has_crashed(world):
    return not world.is_up("A")


def backup_leads(world):
    return world["B"].leads


@frozen
class Failover(Protocol):
    deadline: str

    def nodes(self):
        return {"A": Primary(), "B": Backup()}

    def promises(self):
        return [two_lead, leads_to(has_crashed, backup_leads, within=self.deadline, name="soon")]


@pytest.mark.parametrize(
    ("deadline", "text"),
    [
        pytest.param("60s", "Holds with take_over from 5.1 to 10.2 s (now 5 s).", marks=CAMPAIGN),
        ("8s", "Holds with take_over from 5.1 to 7.9 s (now 5 s)."),
        ("5.15s", "Holds with take_over of exactly 5.1 s (now 5 s)."),
    ],
)
def test_a_range_ends_before_it_breaks_another_promise(deadline, text):
    assert remedied(Failover(deadline), two_lead, losses=4, crashes="1:A").advice[0] == text


def test_a_promise_that_the_nearest_value_breaks_is_named():
    found = remedied(Failover("5.05s"), two_lead, losses=4, crashes="1:A").remedies
    assert "Holds with take_over from 5.1 to 10.2 s (now 5 s), but that breaks 'soon'." in [
        one.text for one in found
    ]


def test_no_remedy_lets_the_backup_depose_a_healthy_primary():
    in_time = leads_to(has_crashed, backup_leads, within="900ms", name="soon")
    assert [remedy.kind for remedy in remedied(HEARTBEAT, in_time, crashes="1:A").remedies] == ["deadline"]


def test_a_length_keeps_and_states_its_declared_minimum():
    [remedy] = remedied(
        HEARTBEAT, two_lead, partitions=1, timing=Timing(lasting={"partitions": "1s.."})
    ).remedies
    assert remedy.text == "Holds if partitions last 1 to 2.9 s."
    assert (remedy.as_json()["at_least"], remedy.as_json()["at_most"]) == (1, 2.9)


def test_a_message_gets_no_new_delay_after_a_heal():
    design = runpy.run_path(str(Path(__file__).parents[1] / "designs/pairs/timed_lease.py"))
    model = design["Right"]()
    report = check(
        model, design["promises"], partitions=1, losses=0, timing=evolve(model.timing, delay="1..4ms")
    )
    [verdict] = [one for one in report.verdicts if one.outcome is Outcome.VIOLATED]
    [length] = [one for one in report.trace_with_remedies(verdict).remedies if one.kind == "length"]
    assert length.change.seconds == Fraction("0.0059")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("search", ["decide_unaudited", "conclude_further"])
def test_an_internal_error_is_not_taken_for_a_lack_of_remedies(replayed_case, search):
    with (
        mock.patch.object(remedies, search, side_effect=EverywayError("a bug")),
        pytest.raises(EverywayError),
    ):
        remedied_again(replayed_case)
    with mock.patch.object(remedies, search, side_effect=ModelError("other durations")):
        assert remedied_again(replayed_case).remedies == ()


@pytest.mark.parametrize("limit", campaign_except([1, 3, 8], 1, 8))
def test_a_worst_case_is_drawn_wherever_it_was_found(limit):
    model = model_of(main=bounded.Dialer(8), peer=bounded.Server())
    in_time = always_eventually(bounded.connected, within="120s", name="connects")
    report = check(
        model, in_time, crashes=1, timing=Timing(lasting={"crashes": "8s"}), bound={"main.n": limit}
    )
    trace = answer_of(report).for_pictures().pictured_run()
    assert (report.verdicts[0].worst_case.seconds, trace.times[-1]) == (15, 15)
    assert trace.property == "connects takes 15 s at worst"
    assert bounded.connected(trace.states[-1])
