"""A long check also tries fewer faults. They only propose runs, which fill verdicts that would be undecided."""

import importlib
import math
from unittest.mock import Mock

import pytest
from attrs import frozen
from typer.testing import CliRunner

import everyway as ew
from everyway.api.check import run
from everyway.api.frontier import survival
from everyway.api.side_results import side_failure
from everyway.cli.program import app
from everyway.explorer import Check, Statistics
from everyway.explorer.automatic import side_checks
from everyway.explorer.automatic.frontier import dispatcher
from everyway.explorer.automatic.frontier.checks import tasks
from everyway.explorer.automatic.frontier.planning import plan
from everyway.explorer.automatic.frontier.smaller_checks import SmallerChecks
from everyway.explorer.conclusion.fewer_faults import replay_error, replay_violation
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.growth.parts import GrowingPart, Growth
from everyway.testing import CounterexampleFound, assert_holds, assert_survives, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


class Job(ew.Message): ...


class Hint(ew.Message): ...


class Done(ew.Message): ...


@frozen
class Client(ew.Node):
    retries: bool
    phase: str = ew.durable("idle")

    @ew.choice
    def ask(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send("server", Job()).send("server", Hint())

    @ew.timeout
    def expire(self):
        if self.phase == "waiting":
            return self.send("server", Job()) if self.retries else self.become(phase="gave up")

    @ew.on(Done)
    def finish(self):
        return self.become(phase="done") if self.phase == "waiting" else self.stay()


@frozen
class Server(ew.Node):
    @ew.on(Job)
    def work(self, job, sender):
        return self.send(sender, Done())

    @ew.on(Hint)
    def note(self):
        return self.stay()


@frozen
class Service(ew.Protocol):
    retries: bool = False

    def nodes(self):
        return {"client": Client(self.retries), "server": Server()}


def is_done(world):
    return world["client"].phase == "done"


def has_a_loss_left(world):
    return world["client"].phase in ("idle", "waiting") or world.faults_left("losses") > 0


@ew.always
def gives_up_only_when_quiet(world):
    return world["client"].phase != "gave up" or not world.in_flight(Job)


@frozen
class Walker(ew.Node):
    position: int = ew.durable(0)
    alarms: int = ew.durable(0)

    @ew.choice
    def walk(self):
        if self.position < 13:
            return self.become(position=self.position + 1)

    @ew.timeout(awaiting="id")
    def alarm(self):
        if self.position < 13:
            return self.become(alarms=self.alarms + 1)


@ew.always
def first(world):
    """Its violation takes 13 steps without faults, and 9 with two."""
    return world["walker"].position < (7 if world["walker"].alarms == 2 else 13)


@ew.always
def second(world):
    """Its violation needs two faults."""
    return (world["walker"].position, world["walker"].alarms) != (13, 2)


class TwoBugs(ew.Protocol):
    def nodes(self):
        return {"walker": Walker()}

    def promises(self):
        return [first, second]


@pytest.fixture
def at_once(monkeypatch):
    monkeypatch.setattr(side_checks, "WORK_SHARE", 1e6)


@pytest.fixture
def large(at_once, monkeypatch):
    monkeypatch.setattr(importlib.import_module("everyway.api.check"), "MAX_WORK_WITH_ALL_VIOLATED", 0)


@pytest.fixture
def after_any_limit(monkeypatch, without_growth_hint):
    monkeypatch.setattr(side_checks, "MIN_STATES", 0)


def results(report):
    return [(verdict.outcome.value, verdict.length, verdict.is_shortest) for verdict in report.verdicts]


@pytest.fixture
def tasks_run(monkeypatch):
    """The checks that the automatic search runs."""
    started = []

    def run_task(task, *arguments):
        started.append(task)
        return tasks.run(task, *arguments)

    monkeypatch.setattr(dispatcher, "run", run_task)
    return started


def finished(smaller, total_work=math.inf):
    while smaller.run_next(total_work):
        pass
    smaller.close()
    return smaller


@ew.always
def reads_budgets(world):
    """No result of it follows from another, so each budget gets a check."""
    return world.faults_left("losses") >= 0


def test_repairs_and_targets_are_never_lowered(tasks_run):
    repairs = {"restarts": 2, "heals": 3}
    check = Check.of(Service(), reads_budgets, losses="any:Hint", crashes="2:server", partitions=3, **repairs)
    finished(SmallerChecks(check, math.inf))
    counted = [{kind: budget for kind, budget in task.faults if budget} for task in tasks_run]
    singles = [{}, {"losses": "1:Hint"}, {"crashes": "1:server"}, {"partitions": 1}]
    assert [ew.Faults(**budgets) for budgets in counted[:4]] == [
        ew.Faults(**one, **repairs) for one in singles
    ]
    assert {(task.faults.restarts.count, task.faults.heals.count) for task in tasks_run} == {(2, 3)}


@pytest.mark.parametrize(
    ("options", "tried"),
    [
        ({"losses": 1}, {0}),
        ({"losses": 2}, {0, 1}),
        ({"losses": 0}, set()),
        ({"losses": 2, "timing": ew.Timing(delay="1ms", timeouts={"client": "9ms"})}, set()),
    ],
    ids=["one fault", "two faults", "no fault", "time bounds"],
)
def test_no_check_repeats_itself_or_ignores_its_time_bounds(tasks_run, options, tried):
    side = side_checks.SideChecks(
        Check.of(Service(), reads_budgets, **options), 0, None, needs_one_failure=True
    )
    side.keep_pace(100)
    side.close()
    assert {task.faults.losses.count for task in tasks_run} == tried


def test_each_check_waits_until_its_limit_fits_into_the_share(tasks_run):
    side = side_checks.SideChecks(Check.of(TwoBugs(), second, premature=2), 0, None, needs_one_failure=True)
    limits = []
    for work in (2.4, 2.5):
        side.keep_pace(work)
        limits.append([task.max_work for task in tasks_run])
    side.close()
    assert limits == [[], [0.5]]


def test_a_check_leaves_no_tables_behind(at_once, tasks_run):
    ew.check(TwoBugs(), premature=2)
    assert (bool(tasks_run), len(tasks._checkers)) == (True, 0)


@pytest.mark.parametrize(
    ("retries", "promise", "budgets", "lowered"),
    [
        (True, ew.recoverable(is_done), {"crashes": 1, "restarts": 1}, {"restarts": 0}),
        (True, ew.recoverable(is_done), {"partitions": 1, "heals": 1}, {"heals": 0}),
        (False, ew.always(has_a_loss_left), {"losses": 3}, {"losses": 1}),
        (False, ew.always_eventually(has_a_loss_left), {"losses": 3}, {"losses": 1}),
        (False, gives_up_only_when_quiet, {"crashes": "1:server", "restarts": 1}, {"restarts": 0}),
    ],
    ids=["restart", "heal", "safety reads a budget", "progress reads a budget", "a late timeout waits"],
)
def test_the_replay_rejects_a_run_that_needs_the_smaller_budget(retries, promise, budgets, lowered):
    model = Service(retries)
    smaller = Check.of(model, promise, **budgets | lowered)
    [proposed] = ew.check(model, promise, **budgets | lowered).verdicts

    def replayed_in(check):
        return replay_violation(check, proposed, smaller.system, has_withheld_copy=False)

    assert replayed_in(smaller).outcome is ew.Outcome.VIOLATED
    assert replayed_in(Check.of(model, promise, **budgets)) is None


@pytest.mark.parametrize("kind", [ew.recoverable, ew.eventually])
def test_a_run_that_only_leaves_the_tried_bound_is_no_violation(tasks_run, kind):
    arrives = kind(lambda world: world["walker"].position == 13, name="arrives")
    smaller = SmallerChecks(Check.of(TwoBugs(), arrives, premature=2, max_states=8), math.inf)
    smaller.add_growth(
        Growth("walker.position", 4, "3", parts=(GrowingPart("walker.position", (0, 1, 2, 3)),))
    )
    assert finished(smaller).violations == {}
    assert "walker.position=3" in {task.bound.argument for task in tasks_run}


@pytest.mark.parametrize("kind", [ew.recoverable, ew.eventually])
def test_one_loss_shows_a_violation_of_progress(large, kind):
    check = Check.of(Service(), kind(is_done), losses="any", duplicates=2, premature=2)
    report = run(check, max_states_with_violation=1)  # as in assert_holds, which returns no failed report
    assert (report.verdicts[0].is_shortest, report.statistics.states) == (False, 2)
    assert sum(step.action.is_fault for step in report.trace(report.verdicts[0]).steps) == 1


@pytest.mark.parametrize("options", [{}, {"engine": "reference"}], ids=str)
def test_a_run_fills_an_undecided_verdict_and_no_pass_is_taken_over(after_any_limit, options):
    report = ew.check(TwoBugs(), premature=5, max_states=30, **options)
    assert results(report) == [("violated", 13, False), ("unknown", None, True)]
    assert (report.statistics.states, report.stopped_by) == (30, "max_states")
    assert report["first"].path[-1].state.faults_left("premature") == 5


def test_a_low_limit_on_states_asks_for_a_short_check(without_growth_hint):
    assert ew.check(TwoBugs(), premature=5, max_states=30).outcome is ew.Outcome.UNKNOWN


@pytest.mark.parametrize(("engine", "work"), [("", 16), ("reduced", 2)])
def test_only_the_queue_of_a_plain_search_counts_as_work(engine, work):
    assert side_checks.expected_work(Statistics(states=100, queued=50, work=8, engine=engine)) == work


def test_a_complete_check_keeps_its_report(monkeypatch):
    plain = ew.check(TwoBugs(), premature=2)
    monkeypatch.setattr(side_checks, "WORK_SHARE", 1e6)
    tried = ew.check(TwoBugs(), premature=2)
    assert (tried.verdicts, tried.findings, tried.statistics.states) == (plain.verdicts, plain.findings, 42)


def test_the_search_goes_on_for_an_open_promise_and_its_own_runs_take_precedence(large):
    assert results(assert_violated(TwoBugs(), premature=2)) == [("violated", 9, True), ("violated", 15, True)]


def test_a_plain_check_still_builds_the_graph_for_progress(large):
    assert ew.check(Service(), ew.eventually(is_done), losses=2).is_complete
    assert assert_violated(Service(), ew.eventually(is_done), losses=2).is_complete


def test_a_pinned_length_or_a_raised_limit_keeps_the_shortest_run(large):
    assert results(ew.check(TwoBugs(), first, premature=2)) == [("violated", 13, False)]
    assert results(ew.check(TwoBugs(), first, premature=2, max_states="100M")) == [("violated", 9, True)]
    assert_violated(TwoBugs(), first, premature=2, length=9)


@pytest.mark.parametrize("options", [{}, {"reduce": True}], ids=str)
def test_one_run_ends_an_assertion(large, options):
    stays = ew.always_eventually(lambda world: world["walker"].position < 13, name="stays")
    with pytest.raises(
        CounterexampleFound, match=r"stays violated in 13 steps\n.*early timeouts ≤ 2"
    ) as failure:
        assert_holds(TwoBugs(), [stays, second], premature=2, **options)
    assert "shortest" not in failure.value.trace.summary


def test_assert_survives_decides_single_faults_if_its_own_budget_is_too_large(monkeypatch):
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.planning.state.PlanState.samples", lambda *_: []
    )
    stages = [stage for stage in plan.STAGES_FOR_GOALS if stage.name != "the given faults"]
    monkeypatch.setattr(plan, "STAGES_FOR_GOALS", stages)
    monkeypatch.setattr(plan, "PASS_SCALES", (1,))
    with pytest.raises(CounterexampleFound, match=r"is done is broken by 1 loss"):
        assert_survives(Service(), ew.recoverable(is_done), losses=2)


def test_a_long_search_of_assert_survives_ends_at_its_own_first_run(monkeypatch):
    def broken_promises():
        found, _ = survival(TwoBugs(), None, ew.Faults(premature=2), within=60)
        return [standing.property.name for standing in found.standings if standing.breaks]

    assert broken_promises() == ["first", "second"]
    monkeypatch.setattr("everyway.api.frontier.MAX_WORK_WITH_ALL_VIOLATED", 0)
    assert broken_promises() == ["first"]


def test_a_search_that_a_run_has_ended_can_be_resumed(large, tmp_path):
    assert ew.check(TwoBugs(), first, premature=2, checkpoints=tmp_path)["first"].length == 13
    resumed = ew.check(TwoBugs(), first, premature=2, checkpoints=tmp_path, resumes=True, max_states="100M")
    assert (results(resumed), resumed.statistics.states) == ([("violated", 9, True)], 42)


def test_ctrl_c_in_a_smaller_check_stops_the_search_and_saves_it(at_once, monkeypatch, tmp_path):
    with monkeypatch.context() as patch:
        patch.setattr(dispatcher, "run", Mock(side_effect=KeyboardInterrupt))
        report = ew.check(TwoBugs(), premature=2, checkpoints=tmp_path)
        with pytest.raises(KeyboardInterrupt):
            assert_holds(TwoBugs(), premature=2)
    assert (report.outcome.value, report.stopped_by) == ("unknown", "interrupt")
    assert ew.check(TwoBugs(), premature=2, checkpoints=tmp_path, resumes=True).statistics.states == 42


@frozen
class Hiker(ew.Node):
    max_falls: int
    position: int = ew.durable(0)
    falls: int = ew.durable(0)

    @ew.choice
    def walk(self):
        assert self.position < 30, "too far"
        assert self.falls <= self.max_falls
        return self.become(position=self.position + 1)

    @ew.restart
    def get_up(self):
        return self.become(falls=self.falls + 1)


@frozen
class Asserting(ew.Protocol):
    max_falls: int = 9

    def nodes(self):
        return {"hiker": Hiker(self.max_falls)}

    def promises(self):
        return [ew.always(lambda world: world["hiker"].position >= 0, name="forwards")]


def test_a_failed_assert_in_a_handler_is_found_under_fewer_faults(monkeypatch, without_growth_hint):
    options = {"crashes": 9, "restarts": 9, "max_states": 40}
    assert ew.check(Asserting(), **options).outcome is ew.Outcome.UNKNOWN
    monkeypatch.setattr(side_checks, "MIN_STATES", 0)
    with pytest.raises(ew.ModelError, match="too far") as failure:
        ew.check(Asserting(), **options)
    assert len(failure.value.run) == 30


def test_a_failed_assert_ends_only_a_search_that_needs_one_failure():
    check = Check.of(Asserting(), crashes=2)
    for needs_one_failure in (False, True):
        side = side_checks.SideChecks(check, 0, None, needs_one_failure=needs_one_failure)
        side.keep_pace(100)
        assert side.ends_search(is_large=True) == needs_one_failure
        with pytest.raises(ew.ModelError, match="too far"):
            side_failure(check, side)


def test_a_failed_assert_does_not_replace_an_expected_violation(large):
    steady = ew.always(lambda world: world["hiker"].falls < 2, name="steady")
    assert assert_violated(Asserting(), steady, crashes=2, restarts=2)["steady"].length == 4


def test_the_replay_rejects_an_error_that_the_check_does_not_reach():
    smaller = Check.of(Asserting(max_falls=0), crashes=1, restarts=1)
    with pytest.raises(ew.ModelError) as failure:
        run(smaller)

    def error_under(**budgets):
        check = Check.of(Asserting(max_falls=0), **budgets)
        return replay_error(check, schedule_of_error(failure.value), smaller.system)

    assert len(error_under(crashes=2, restarts=2).run) == 2
    assert error_under(crashes=2) is None


@pytest.mark.parametrize("error", [MemoryError, ZeroDivisionError])
def test_a_smaller_check_that_fails_leaves_the_search_alone(at_once, error):
    @ew.always
    def needs_its_budget(world):
        if world.faults_left("premature") + world["walker"].alarms < 2:
            raise error
        return True

    assert assert_holds(TwoBugs(), needs_its_budget, premature=2).statistics.states == 42


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    "option", ["-v", "--json", "--report=run.html", "--graph=states.dot", "--as-test=test_it.py"]
)
def test_a_run_outside_the_searched_states_is_reported(after_any_limit, monkeypatch, tmp_path, option):
    monkeypatch.chdir(tmp_path)
    words = ["check", f"{__file__}:TwoBugs", "--premature=5", "--max-states=30", option]
    result = CliRunner().invoke(app, words, catch_exceptions=False)
    assert result.exit_code == 1, result.output
    assert [file.name for file in tmp_path.iterdir()] == option.split("=")[1:]
