"""The work budget, the early end after a bug, and the safety limits."""

import math
import random
import time
from concurrent.futures import Executor, Future

import pytest
from attrs import frozen
from testkit.fast_clock import fast_clock
from testkit.transfer import Careful, Transfer

from everyway import Faults, Node, Outcome, Protocol, UsageError, always, choice, climb, durable, parameter
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks import tasks, work
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.frontier import Ending
from everyway.explorer.control import deadline, stuck_calls
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_verdict import describe_outcome
from everyway.reports.frontier_wording import describe_standing


def search(model, max_work, workers=1, **options):
    return climb(model, within=math.inf, max_work=max_work, workers=workers, **options)


def without_time(frontier):
    return as_json(frontier) | {"seconds": 0}


class ForgetfulExecutor(Executor):
    """Runs each task at once, and often without the cached tables, like a task that goes to another worker."""

    def __init__(self):
        self.random = random.Random(0)

    def submit(self, fn, /, *args, **kwargs):
        if self.random.random() < 0.3:
            tasks.clear_cache()
        future = Future()
        future.set_result(fn(*args, **kwargs))
        return future


@pytest.mark.campaign
@pytest.mark.slow
def test_the_result_does_not_depend_on_the_workers_caches():
    found = search(TwoPhaseCommit(), 0.7)
    assert (found.ended_by, found.is_done, found.is_interrupted) == (Ending.MAX_WORK, False, False)
    assert 0.5 < found.work < 0.8
    assert without_time(search(TwoPhaseCommit(), 0.7, ForgetfulExecutor())) == without_time(found)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("variant", [None, "commit-on-majority"])
def test_the_result_does_not_depend_on_the_number_of_workers(variant):
    model = TwoPhaseCommit.variants().get(variant, TwoPhaseCommit)()
    one, three = (without_time(search(model, 1, workers, stop_at_bug=True)) for workers in (1, 3))
    assert one == three


def test_a_sampled_check_does_not_depend_on_earlier_checks():
    def effort_after(*earlier):
        checker = CachedChecker(Check.of(TwoPhaseCommit(participants=3)), tests_purity=False)
        for faults in earlier:
            checker.run(faults, width=10)
        result = checker.run(Faults(losses=1, crashes=1), width=20)
        assert result.is_cut
        return result.effort

    assert effort_after(Faults(duplicates=1), Faults(crashes=1, restarts=1)) == effort_after()


def test_a_tiny_budget_still_runs_the_first_check():
    found = search(Careful(), 1e-9)
    assert (found.checks, found.outcome, found.ended_by) == (1, Outcome.UNKNOWN, Ending.MAX_WORK)


def test_a_resumed_search_has_its_whole_budget_for_new_checks(tmp_path):
    first = search(Careful(), 0.1, checkpoints=tmp_path)
    resumed = search(Careful(), 0.1, checkpoints=tmp_path, resumes=True)
    assert first.ended_by is Ending.MAX_WORK
    assert resumed.checks > first.checks


@pytest.mark.parametrize("budget", [0, -1, math.nan, "10", True])
def test_an_invalid_budget_is_refused(budget):
    with pytest.raises(UsageError, match="max_work must be a positive number"):
        search(Careful(), budget)


def test_the_search_ends_soon_after_a_minimal_bug(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.ending.WORK_AFTER_BUG", 0)
    found, complete = search(Transfer(), 1000, stop_at_bug=True), search(Transfer(), 1000)
    assert (found.ended_by, complete.ended_by) == (Ending.BUG, Ending.DONE)
    assert found.checks < complete.checks
    assert [(str(one.combination), one.length) for one in found.mistakes] == [("1 duplicate", 4)]


def test_a_known_limit_does_not_end_the_search(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.ending.WORK_AFTER_BUG", 0)
    found = search(Careful(), 1000, stop_at_bug=True)
    assert found.ended_by is Ending.DONE
    assert [str(one.combination) for one in found.known_limits] == ["1 duplicate"]


@frozen
class Picker(Node):
    """Picks one of ``choices`` numbers."""

    can_fail = False
    choices: int
    picked: int = durable(-1)

    @choice
    def pick(self):
        return [self.become(picked=number) for number in range(self.choices) if self.picked < 0]


@frozen
class NeedsRoom(Protocol):
    """Its promise fails without room. With room it holds, but the first beam is too narrow to show that."""

    room: int = parameter(1, at_least=0, no_more_than=1)

    def nodes(self):
        return {"P": Picker(300 * self.room)}

    def promises(self):
        return [always(lambda world: world["P"].choices > 0, name="has a choice")]


def test_a_violation_below_the_default_parameters_does_not_end_the_search(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.ending.WORK_AFTER_BUG", 0)
    found = search(NeedsRoom(), 1000, stop_at_bug=True)
    assert (found.outcome, found.ended_by) == (Outcome.HOLDS, Ending.DONE)


@frozen
class Spinner(Node):
    count: int = durable(0)

    @choice
    def spin(self):
        while True:
            pass


class Hanging(Protocol):
    def nodes(self):
        return {"S": Spinner()}

    def promises(self):
        return [always(lambda world: True, name="anything")]


@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_a_handler_that_never_returns_hits_the_safety_limit(monkeypatch, workers):
    monkeypatch.setattr(work, "MIN_CHECK_SECONDS", 0.1)
    monkeypatch.setattr(work, "CHECK_SECONDS_PER_WORK", 0)
    found = search(Hanging(), 1000, workers)
    assert (found.outcome, found.ended_by) == (Outcome.UNKNOWN, Ending.SLOW_MODEL)
    assert "some checks were too slow, and ran out of time" in describe_outcome(found)


@frozen
class Sleeper(Node):
    nap: float

    @choice
    def sleep(self):
        while True:
            time.sleep(self.nap)


@frozen
class Blocking(Hanging):
    nap: float = 0.01

    def nodes(self):
        return {"S": Sleeper(self.nap)}


@pytest.mark.parametrize(("nap", "workers"), [(0.01, 1), pytest.param(10_000, 2, marks=pytest.mark.slow)])
def test_a_handler_that_blocks_is_ended_and_named(monkeypatch, nap, workers):
    monkeypatch.setattr(stuck_calls, "MAX_CALL_SECONDS", 0.3)
    monkeypatch.setattr(stuck_calls, "STUCK_SECONDS", 0)
    monkeypatch.setattr(deadline, "SAFETY_GRACE_SECONDS", 1000)
    found = search(Blocking(nap), 1000, workers)
    assert (found.outcome, found.ended_by) == (Outcome.UNKNOWN, Ending.SLOW_MODEL)
    assert found.stuck_call.startswith("Sleeper.sleep (test_work_budget.py:")


@pytest.mark.slow
def test_the_wall_clock_does_not_end_a_check_in_a_worker(monkeypatch):
    monkeypatch.setattr(time, "monotonic", fast_clock(200))
    assert search(Careful(), 1000, 2).ended_by is Ending.DONE


@pytest.mark.parametrize(("slow", "goes_on"), [({3}, True), ({3, 4}, False)])
def test_one_slow_check_does_not_end_the_plan(monkeypatch, slow, goes_on):
    run, started = tasks._run, []

    def run_slowly(task, on_progress):
        started.append(task)
        return tasks.CheckResult.aborted("max_seconds") if len(started) in slow else run(task, on_progress)

    monkeypatch.setattr(tasks, "_run", run_slowly)
    assert search(Careful(), 1).ended_by is Ending.SLOW_MODEL
    assert (len(started) > max(slow)) is goes_on


def test_slow_checks_hit_the_limit_on_cpu_time(monkeypatch):
    clock = iter(range(0, 10**9, 50))
    monkeypatch.setattr(
        tasks, "time", type("Clock", (), {"monotonic": time.monotonic, "process_time": clock.__next__})
    )
    found = search(Careful(), 10)  # the limit is 60 + 4 * 10 s
    assert (found.checks, found.ended_by) == (3, Ending.SLOW_MODEL)


def test_the_preview_fills_in_as_results_arrive():
    previews = []

    def record(running):
        preview = running.preview()
        previews.append(tuple(line for line, _ in describe_standing(preview, preview.standings[0])))

    search(Careful(), 1000, on_progress=record)
    distinct = list(dict.fromkeys(previews))
    assert distinct[:2] == [("checking",), ("holds without faults",)]
    assert distinct[-1][-1] == "known limit: broken by 1 duplicate, 4 steps"
