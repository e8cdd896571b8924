"""A single check tries the bound that it advises. That may show a failure, but never gives a pass."""

import importlib
import json
import logging
import runpy
from unittest.mock import Mock

import pytest
from attrs import frozen
from testkit.random_cases import campaign_except
from typer.testing import CliRunner

import everyway as ew
from everyway.answer.answer import answer_of
from everyway.cli.program import app
from everyway.explorer.safeguards.stalls.persistence import CounterRun
from everyway.testing import CounterexampleFound, assert_holds, assert_kept, assert_survives, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


class Ask(ew.Message):
    attempt: int


class Grant(ew.Message): ...


@frozen
class Client(ew.Node):
    most: int
    attempt: int = ew.durable(0)
    is_done: bool = ew.durable(False)

    @ew.timeout
    def ask(self):
        if not self.is_done and self.attempt != self.most:
            return self.become(attempt=self.attempt + 1).send("server", Ask(self.attempt + 1))

    @ew.on(Grant)
    def finish(self):
        return self.become(is_done=True)


@frozen
class Server(ew.Node):
    second_chance: int

    @ew.on(Ask)
    def grant(self, ask):
        if ask.attempt in (1, self.second_chance):
            return self.send("client", Grant())
        return self.stay()


@ew.eventually
def finishes(world):
    return world["client"].is_done


@ew.always
def counts_up(world):
    return world["client"].attempt >= 0


@frozen
class Retry(ew.Protocol):
    """One loss locks the client out, until its attempt has the number ``second_chance``."""

    second_chance: int = 0
    most: int = -1

    def nodes(self):
        return {"client": Client(self.most), "server": Server(self.second_chance)}

    def promises(self):
        return [counts_up, finishes]


@frozen
class Walker(ew.Node):
    """Has a deep mistake, and counters whose combinations keep a breadth-first search from getting there."""

    has_typo: bool
    left: int = ew.durable(0)
    right: int = ew.durable(0)
    phase: str = ew.durable("a")

    @ew.choice
    def count(self):
        if self.phase == "a":
            return [self.become(left=self.left + 1), self.become(right=self.right + 1)]

    @ew.choice
    def advance(self):
        if self.phase == "y" and self.has_typo and self.left == 3:
            return self.become(phase=self.fase)
        if self.phase < "z":
            return self.become(phase=chr(ord(self.phase) + 1))


@frozen
class Walk(ew.Protocol):
    has_typo: bool = False

    def nodes(self):
        return {"walker": Walker(self.has_typo)}

    def promises(self):
        return [
            ew.always(lambda world: world["walker"].phase < "z", name="early"),
            ew.always(lambda world: world["walker"].left < 100, name="small"),
        ]


@pytest.fixture(autouse=True)
def early_probe(monkeypatch):
    monkeypatch.setattr("everyway.explorer.growth.probe.PROBE_AFTER_WORK", (0,))
    # A search reports its progress after each batch, however fast the machine is.
    long_ago = property(lambda _: 0.0, lambda *_: None)
    monkeypatch.setattr("everyway.explorer.control.time_limit.TimeLimit._reported", long_ago, raising=False)
    monkeypatch.setattr(logging.getLogger("everyway"), "filters", [])  # the plugin would print the notes


@pytest.fixture
def early_end(monkeypatch):
    monkeypatch.setattr(importlib.import_module("everyway.api.check"), "MAX_WORK_WITH_ALL_VIOLATED", 0.01)
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.persistence.MIN_WORK", 0)
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.persistence.MIN_INCREASES", 100)


@pytest.fixture
def little_patience(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.side_checks.MAX_WORK_WITH_OPEN_STALL", 0.05)
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.persistence.INITIAL_WORK", 0.02)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("limit", [{}, {"max_states": "1M"}], ids=str)
def test_a_stall_beside_a_large_number_ends_the_search_undecided(little_patience, limit):
    with pytest.raises(CounterexampleFound) as failure:
        assert_holds(Retry(most=-30_000_000), "finishes", losses=1, **limit)
    headline, _, advice, *_ = str(failure.value).splitlines()
    assert headline.startswith("finishes is undecided: no progress while")
    assert headline.endswith("the counter may end near 30,000,000 (client.most), so check a smaller number")
    assert advice == 'if the counter has an end, give a limit such as max_states="100M" to search on'
    assert sum(step.action.is_fault for step in failure.value.trace.steps) == 1


@pytest.mark.campaign
@pytest.mark.slow
def test_a_search_that_is_given_up_at_a_stall_can_be_resumed_with_a_raised_limit(little_patience, tmp_path):
    model = Retry(second_chance=4_000, most=-30_000_000)
    first = ew.check(model, "finishes", losses=1, checkpoints=tmp_path)
    assert (first.outcome, first.stopped_by) == (ew.Outcome.UNKNOWN, "max_work")
    resumed = ew.check(model, "finishes", losses=1, checkpoints=tmp_path, resumes=True, max_states="100M")
    assert resumed.outcome is ew.Outcome.HOLDS


@pytest.mark.sampled(1)
@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_a_lasting_stall_fails_an_assertion_with_its_run_and_the_bound(early_end, assertion):
    with pytest.raises(
        CounterexampleFound, match=r"no progress.*\n.*bound=\{'client.attempt': 3\}"
    ) as failure:
        assertion(Retry(), losses=1)
    assert sum(step.action.is_fault for step in failure.value.trace.steps) == 1


def test_a_violation_within_the_bound_is_reported_but_no_pass(early_end):
    report = ew.check(Walk())
    assert (report.is_trial, report.is_complete, report.stopped_by) == (True, False, "decided")
    assert (report["early"].length, report["early"].is_shortest) == (25, False)
    assert report["small"].outcome is ew.Outcome.UNKNOWN


@pytest.mark.slow
def test_the_bound_is_also_tried_after_the_limit_on_states(monkeypatch):
    monkeypatch.setattr("everyway.explorer.growth.probe.PROBE_AFTER_WORK", ())
    assert ew.check(Walk(), max_states=1000)["early"].length == 25


def test_a_pass_within_the_bound_is_only_logged(caplog):
    late = ew.always(lambda world: world["client"].attempt < 50, name="late")
    assert ew.check(Retry(), late, losses=1, stop_when_decided=True).outcome is ew.Outcome.VIOLATED
    assert caplog.messages == [
        "client.attempt keeps growing, so the search may never end. No bug lies within a small bound. "
        "To end the check at that bound, and miss any bug beyond that, add bound={'client.attempt': 3}"
    ]


@pytest.mark.slow
def test_a_stall_that_ends_is_printed_and_a_finite_model_still_passes(early_end, little_patience, caplog):
    assert assert_holds(Retry(second_chance=300), losses=1).is_complete
    announcement, note = caplog.messages
    assert announcement.startswith("finishes: no progress while")
    assert "The network loses" in note
    assert "may progress later" in note


@pytest.mark.slow
def test_a_finite_model_with_a_violation_keeps_its_verdicts_and_counts(monkeypatch):
    promises = [counts_up, ew.never(lambda world: world["client"].attempt == 3, name="third")]
    tried = ew.check(Retry(most=300), promises, losses=1)
    monkeypatch.setattr("everyway.explorer.growth.probe.PROBE_AFTER_WORK", ())
    plain = ew.check(Retry(most=300), promises, losses=1)
    assert (tried.verdicts, tried.statistics.states) == (plain.verdicts, plain.statistics.states)


@pytest.mark.slow
@pytest.mark.parametrize(
    "assertion", [assert_holds, pytest.param(assert_survives, marks=pytest.mark.campaign)]
)
def test_a_raised_limit_on_states_searches_on_after_a_lasting_stall(
    early_end, monkeypatch, caplog, assertion
):
    monkeypatch.setattr(
        "everyway.explorer.safeguards.stalls.persistence.follow_stall", lambda *_: CounterRun.LASTS
    )
    assertion(Retry(second_chance=300), losses=1, max_states="100M")
    assert "The run above stalls within a small bound." in caplog.text


@pytest.mark.slow
def test_an_error_within_the_bound_is_raised_with_its_run():
    with pytest.raises(ew.ModelError, match="fase") as error:
        ew.check(Walk(has_typo=True), "small", max_states=1000)
    assert error.value.run.count("walker: advance") == 24


def test_a_stall_counts_as_a_violation_only_on_request():
    options = {"losses": 1, "bound": "client.attempt=3"}
    assert assert_violated(Retry(), "finishes", accept_stall=True, **options)["finishes"].has_stalled
    with pytest.raises(AssertionError, match="pass accept_stall=True"):
        assert_violated(Retry(), "finishes", **options)
    with pytest.raises(AssertionError, match="but it holds"):
        assert_violated(Retry(second_chance=2), "finishes", accept_stall=True, **options)
    with pytest.raises(AssertionError, match="stopped at the limit"):
        assert_violated(Retry(), "finishes", accept_stall=True, max_states=2, **options)


@pytest.mark.parametrize("limit", [{}, {"max_states": "100M"}], ids=str)
def test_an_expected_stall_need_not_outlast_a_large_number(early_end, caplog, limit):
    report = assert_violated(Retry(most=-3_600_000), "finishes", losses=1, accept_stall=True, **limit)
    assert "may never end" not in caplog.text
    expected = "raise --max-states" if limit else "give a limit such as --max-states 100M"
    assert f"If the counter has an end, {expected} to search on" in answer_of(report).advice()[0]


@pytest.mark.slow
def test_a_stall_that_may_end_stays_in_the_report_but_passes_no_assertion(monkeypatch):
    monkeypatch.setattr(
        "everyway.explorer.safeguards.stalls.persistence.follow_stall", lambda *_: CounterRun.ENDS
    )
    model = Retry(second_chance=300)
    options = {"losses": 1, "max_states": 300}
    report = ew.check(model, "finishes", **options)
    assert (report.outcome, report.stopped_by) == (ew.Outcome.UNKNOWN, "max_states")
    assert report.unconfirmed_trace(report["finishes"]).is_unconfirmed
    with pytest.raises(AssertionError, match="may progress later"):
        assert_violated(model, "finishes", accept_stall=True, **options)
    with pytest.raises(AssertionError, match="finishes is undecided"):
        assert_kept(model, "finishes", ["client crashes"], **options)


@pytest.mark.slow
def test_a_stall_stays_in_the_report_after_ctrl_c(monkeypatch):
    interrupt = Mock(side_effect=KeyboardInterrupt)
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.persistence.follow_stall", interrupt)
    result = CliRunner().invoke(app, ["check", f"{__file__}:Retry", "--losses=1", "--brief"])
    assert json.loads(result.stdout)["stall"]["promise"] == "finishes"


@pytest.mark.parametrize("options", [{"accept_stall": "yes"}, {"accept_stall": True, "length": 3}], ids=str)
def test_a_wrong_use_of_accept_stall_is_refused(options):
    with pytest.raises(ew.UsageError, match="accept_stall"):
        assert_violated(Retry(), **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", campaign_except([[], ["--bound=client.attempt=3"], ["--max-work=1", "--on=1"]], []), ids=str
)
def test_the_written_test_of_a_stall_fails_on_the_draft_and_passes_on_its_repair(
    early_end, tmp_path, options
):
    file = tmp_path / "test_bug.py"
    words = ["check", f"{__file__}:Retry", "--losses=1", f"--as-test={file}", *options]
    assert CliRunner().invoke(app, words, catch_exceptions=False).exit_code in (1, 3)
    with pytest.raises(CounterexampleFound, match="no progress"):
        runpy.run_path(str(file))["test_finishes"]()
    file.write_text(file.read_text("utf-8").replace("Retry()", "Retry(second_chance=2)"), "utf-8")
    runpy.run_path(str(file))["test_finishes"]()


@pytest.mark.parametrize("assertion", [assert_holds, assert_violated, assert_survives])
def test_ctrl_c_during_a_trial_stops_the_test_run(monkeypatch, assertion):
    monkeypatch.setattr(
        "everyway.explorer.automatic.growth_trial.try_bound", Mock(side_effect=KeyboardInterrupt)
    )
    with pytest.raises(KeyboardInterrupt):
        assertion(Retry(), counts_up, losses=1)
