"""``reduce=True`` divides a check between the reduced search and the table engine, and says why."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Limits, ModelError, Node, Outcome, Protocol, UsageError, always, check, choice, possible
from everyway.explorer.portfolio import roles, routes
from everyway.explorer.portfolio.adapters.decision_diagrams import DiagramEngine
from everyway.models.abd import Abd
from everyway.models.multi_paxos import MultiPaxos
from everyway.models.paxos import Paxos
from everyway.models.raft import Raft, VoteTwice
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports import wording

RAFT_SAFETY = ["election safety", "leader append only", "log matching", "state machine safety"]


def outcomes(report):
    return {verdict.property.name: verdict.outcome for verdict in report.verdicts}


def test_promises_about_nodes_need_only_the_reduced_search():
    report = one_search(Raft(), RAFT_SAFETY, reduce=True)
    statistics = report.statistics
    assert (report.outcome, report.is_complete) == (Outcome.HOLDS, True)
    assert (statistics.engine, statistics.states, statistics.is_reduced) == ("reduced", 436, True)
    assert statistics.alike == "S1, S2 and S3"


@pytest.mark.campaign
@pytest.mark.slow
def test_multi_paxos_survives_any_number_of_crashes_and_restarts():
    report = check(MultiPaxos(), crashes="any", restarts="any", copies=1, reduce=True)
    assert (report.outcome, report.is_complete, report.notices) == (Outcome.HOLDS, True, ())


def test_a_recoverable_promise_gets_the_table_engine_without_dead_messages():
    report = one_search(Raft(), ["election safety", "everybody can catch up"], reduce=True)
    assert (report.outcome, report.statistics.states, report.statistics.is_reduced) == (
        Outcome.HOLDS,
        1_032,
        True,
    )
    assert report.statistics.engine_note == (
        "the reduced search decided 'election safety' in 436 states; the table engine checked "
        "'everybody can catch up': it is about blocking or liveness"
    )


def test_a_small_model_gets_its_shortest_counterexample_which_can_be_drawn(tmp_path, monkeypatch):
    monkeypatch.setattr("everyway.api.views.run_page.MAX_EXPANDED_STATES", 10)
    reduced, plain = (one_search(VoteTwice(), "election safety", reduce=reduce) for reduce in (True, False))
    verdict = reduced["election safety"]
    assert (len(reduced.trace(verdict).steps), verdict.is_shortest) == (plain["election safety"].length, True)
    assert "<html" in reduced.draw(tmp_path / "run.html").read_text(encoding="utf-8")


@pytest.mark.campaign
@pytest.mark.slow
def test_a_large_model_gets_the_shrunk_run_of_the_reduced_search(tmp_path, monkeypatch):
    monkeypatch.setattr(routes, "SMALL_STATES", 5)
    report = check(VoteTwice(), "election safety", reduce=True)
    verdict = report["election safety"]
    assert (verdict.outcome, len(report.trace(verdict).steps), verdict.is_shortest) == (
        Outcome.VIOLATED,
        6,
        False,
    )
    assert "<html" in report.draw(tmp_path / "run.html").read_text(encoding="utf-8")


def test_a_promise_that_reads_messages_does_not_switch_it_off_for_the_others():
    busy = possible(lambda world: len(world.in_flight()) > 6, name="busy")
    report = one_search(Paxos(acceptors=2, learners=0), ["agreement", busy], reduce=True)
    assert outcomes(report) == {"agreement": Outcome.HOLDS, "busy": Outcome.HOLDS}
    assert (report.statistics.engine, report.is_complete) == ("reduced", True)
    assert report.statistics.engine_note.endswith(
        "the table engine checked 'busy': it reads the messages in flight"
    )


def test_ordered_networks_are_reduced():
    report = one_search(TwoPhaseCommit(), "agreement", network="fifo", crashes=1, reduce=True)
    assert (report.outcome, report.statistics.engine) == (Outcome.HOLDS, "reduced")


@pytest.mark.parametrize(("timeouts", "outcome"), [("late", Outcome.HOLDS), ("early", Outcome.VIOLATED)])
def test_a_violation_that_needs_an_early_timeout_is_reported_only_for_early_ones(timeouts, outcome):
    report = one_search(ThreePhaseCommit(), "agreement", timeouts=timeouts, reduce=True)
    assert report.outcome is outcome
    assert ("the reduced run needs an early timeout" in report.statistics.engine_note) == (timeouts == "late")


def test_calls_are_left_to_the_table_engine():
    report = one_search(Abd(), reduce=True, limits=Limits(max_states=50))
    assert (
        report.statistics.engine_note
        == "the reduced search was not used: both ends of a call share its state"
    )


def test_the_limit_on_states_stops_it():
    report = one_search(Raft(), "election safety", reduce=True, limits=Limits(max_states=200))
    assert (report.outcome, report.stopped_by, report.statistics.states) == (
        Outcome.UNKNOWN,
        "max_states",
        200,
    )


def test_the_limits_on_time_and_memory_stop_it_and_leave_every_promise_unknown():
    for limits, reason in ((Limits(max_seconds=0), "max_seconds"), (Limits(max_memory=1), "max_memory")):
        report = check(Raft(), reduce=True, limits=limits)
        assert (set(outcomes(report).values()), report.stopped_by) == ({Outcome.UNKNOWN}, reason)
        assert len(report.verdicts) == len(list(Raft().promises()))


def test_a_progress_callback_can_interrupt_it(monkeypatch):
    monkeypatch.setattr("everyway.explorer.control.time_limit.TICK_SECONDS", 0.001)

    def interrupt(statistics, waiting):
        raise KeyboardInterrupt

    report = check(Raft(terms=9), "election safety", reduce=True, on_progress=interrupt)
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "interrupt")


def test_the_table_engine_takes_over_when_the_work_is_used_up(monkeypatch):
    monkeypatch.setattr("everyway.explorer.portfolio.adapters.reduced.MIN_OPERATIONS", 1)
    monkeypatch.setattr("everyway.explorer.portfolio.adapters.reduced.OPERATIONS_PER_ALLOWED_STATE", 0)
    report = one_search(Raft(), "election safety", reduce=True)
    assert (report.outcome, report.statistics.states) == (Outcome.HOLDS, 1_032)
    assert "the reduced search gave up" in report.statistics.engine_note


@pytest.mark.slow
def test_at_the_default_limit_on_states_it_is_tried_without_being_asked_for(monkeypatch):
    monkeypatch.setattr(roles, "DEFAULT_MAX_STATES", 1_000)
    monkeypatch.setattr(DiagramEngine, "obstacle", lambda *_: "it is off")
    report = one_search(Raft(), "election safety", limits=Limits(max_states=1_000))
    assert (report.outcome, report.is_complete, report.statistics.states) == (Outcome.HOLDS, True, 436)
    assert report.statistics.engine_note == (
        "the table engine stopped at the limit of 1,000 states; the reduced search took over"
    )
    mixed = one_search(Raft(), ["election safety", "everybody can catch up"], limits=Limits(max_states=1_000))
    assert (list(outcomes(mixed).values()), mixed.is_complete) == ([Outcome.HOLDS, Outcome.UNKNOWN], False)


@pytest.mark.campaign
@pytest.mark.slow
def test_a_large_check_names_the_option(monkeypatch):
    monkeypatch.setattr(wording, "MIN_STATES_TO_SUGGEST_REDUCTIONS", 1_000)
    advice = "--reduce may decide the promises about nodes with far fewer states"
    assert advice in wording.describe_coverage(check(Raft(), "election safety", max_states=2_000))
    assert advice not in wording.describe_coverage(check(Raft(), "everybody can catch up", max_states=2_000))
    assert advice not in wording.describe_coverage(check(Raft(), "election safety"))


def test_reduction_is_refused_with_checkpoints(tmp_path):
    with pytest.raises(UsageError, match="reduce can neither use checkpoints"):
        check(Raft(), reduce=True, checkpoints=tmp_path)


def test_a_limit_that_only_early_timeouts_exceed_does_not_leave_a_promise_unknown():
    limits = Limits(max_states=one_search(ThreePhaseCommit(), "commit validity").statistics.states + 1)
    assert (
        one_search(ThreePhaseCommit(), "commit validity", limits=limits, reduce=True).outcome is Outcome.HOLDS
    )


def test_an_error_of_a_handler_is_reported_with_its_schedule():
    @frozen
    class Divider(Node):
        count: int = 2

        @choice
        def divide(self):
            return self.become(count=self.count - self.count // self.count)

    class Division(Protocol):
        def nodes(self):
            return {"A": Divider()}

    with pytest.raises(ModelError, match=r"(?s)ZeroDivisionError.*It occurs in the step after this schedule"):
        check(Division(), always(lambda world: True, name="anything"), reduce=True)


def test_a_strict_check_with_late_timeouts_has_the_same_notices():
    reduced, plain = (
        check(TwoPhaseCommit(), "agreement", strict=True, reduce=reduce) for reduce in (True, False)
    )
    assert (reduced.outcome, reduced.findings) == (plain.outcome, plain.findings)
