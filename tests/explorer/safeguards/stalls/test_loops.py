"""A loop that closes when numbers are ignored is a stall only if it repeats fairly for thousands of steps."""

import math

import pytest
from attrs import frozen
from testkit.unread_counters import is_unfollowed

from everyway import (
    Fairness,
    Node,
    Protocol,
    Shared,
    action,
    always_eventually,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    recoverable,
    timeout,
)
from everyway.explorer import Waits
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.safeguards.regions.region import OutOfWorkError
from everyway.explorer.safeguards.stalls import fair_runs, loops, persistence
from everyway.explorer.safeguards.stalls.beyond import Beyond
from everyway.explorer.safeguards.stalls.examination import TOO_MANY_WAITS

DONE = (0, "done")
ENDS = eventually(lambda state: state == DONE, name="ends")


class Phases:
    """A plain system. A state is a count and a phase, and each action is its own fairness class."""

    def __init__(self, steps, fairness="weak"):
        self._steps = steps
        self.fairness = Fairness(choices=fairness)

    def initial(self):
        return [(0, "start")]

    def steps(self, state):
        return [] if state == DONE else [step for step in self._steps(*state).items() if step[1]]

    def fair(self, action):
        return action

    def within_boundary(self, state):
        return state[0] <= 2


@frozen
class Attempts(Shared):
    """The attempt with the ``last`` number succeeds. With ``may_finish``, every second one can."""

    last: int = 10**9
    may_finish: bool = False

    def variables(self):
        return {"n": 0, "is_done": False}

    @action
    def attempt(self, now):
        if not now.is_done:
            now.n += 1
            now.is_done = now.n == self.last

    @action
    def finish(self, now):
        if self.may_finish and now.n % 2:
            now.is_done = True


def is_done(now):
    return now.is_done


def verdict_on(model, promise=ENDS, **options):
    return check(model, promise, deadlock=False, **options).verdicts[0]


@pytest.fixture
def without_lockouts(monkeypatch):
    monkeypatch.setattr(Beyond, "find_lockout", lambda *_: None)


@pytest.fixture
def only_loops(monkeypatch, without_lockouts):
    monkeypatch.setattr("everyway.explorer.decide.weakening.MAX_REGION_WORK", 0)


def test_the_loop_is_the_round_and_begins_as_early_as_it_can():
    report = check(Attempts(may_finish=True), eventually(is_done), bound="n=6")
    trace = report.unconfirmed_trace(report.verdicts[0])
    assert trace.stall == "no progress in 1,000 repetitions of a fair loop"
    assert (len(trace.steps), trace.round.first, trace.round.last, trace.round.growth) == (2, 1, 2, "n rises")


@pytest.mark.parametrize("follows_the_wait", [False, True])
def test_a_livelock_behind_a_longer_finite_wait_is_shown(monkeypatch, without_lockouts, follows_the_wait):
    """The search follows only the longest wait beyond its last bound, and that ends."""

    def steps(n, phase):
        if phase == "start":
            return {"wait": (n + 1, "waiting"), "retry": not follows_the_wait and (n + 1, "retrying")}
        if phase == "waiting":
            return {"count": (n + 1, phase) if n < 100 else (n, "retrying") if follows_the_wait else DONE}
        return {"ask": (n + 3, phase), "refuse": (n + 3, phase)}

    if not follows_the_wait:
        with monkeypatch.context() as without_loops:
            without_loops.setattr(loops.LoopSearch, "find", lambda *_: None)
            without_loops.setattr(fair_runs, "MAX_TRIES", 0)
            assert is_unfollowed(verdict_on(Phases(steps)))
    verdict = verdict_on(Phases(steps))
    assert verdict.why == "no progress in 1,000 repetitions of a fair loop"
    assert verdict.unconfirmed.verdict.path[-1].state[1] == "retrying"


@pytest.mark.parametrize(("wait", "increase"), [(100, 1), (40, 8)])
@pytest.mark.parametrize("last_attempt", [1_000, math.inf])
def test_a_livelock_whose_rounds_lengthen_is_shown_beside_a_longer_finite_wait(wait, increase, last_attempt):
    def steps(n, phase):
        if phase == "start":
            return {"go": (n + 1, phase)} if n < 4 else {"wait": (n, "waiting"), "retry": (n, "retrying")}
        if phase == "waiting":
            return {"count": (n + 1, phase) if n < wait else DONE}
        ticks = n // increase
        if math.isqrt(ticks) ** 2 != ticks:
            return {"tick": (n + increase, phase)}
        return {"collide": ticks < last_attempt and (n + increase, phase), "succeed": DONE}

    why = verdict_on(Phases(steps)).why
    assert (why == "no progress in 2,000 steps of a fair run beyond the bound") is (last_attempt == math.inf)


@pytest.mark.parametrize("phases", [("waiting", "retrying"), ("retrying", "waiting")])
def test_loops_are_looked_for_after_each_way_out_of_the_bound(only_loops, phases):
    def steps(n, phase):
        if phase == "start":
            return {name: (3, name) for name in phases}
        return {"go on": (n + 1, phase) if phase == "retrying" else DONE}

    assert verdict_on(Phases(steps)).why == "no progress in 2,000 repetitions of a fair loop"


def test_a_loop_that_ends_after_a_thousand_rounds_is_no_stall(only_loops):
    assert is_unfollowed(verdict_on(Attempts(1_000), eventually(is_done), bound="n=2"))


def test_a_search_in_which_all_waits_end_refutes_a_loop(monkeypatch, without_lockouts):
    monkeypatch.setattr(loops, "MIN_STEPS", 100)
    assert verdict_on(Attempts(150), eventually(is_done), bound="n=20").waits is Waits.ENDED


@pytest.mark.parametrize(
    ("fairness", "period", "stalls"), [("weak", 1, False), ("weak", 9, True), ("strong", 9, False)]
)
def test_a_loop_must_stay_fair_to_a_step_that_is_enabled_only_later(only_loops, fairness, period, stalls):
    system = Phases(
        lambda n, phase: {"count": (n + 1, phase), "end": n > 200 and n % period == 0 and DONE}, fairness
    )
    assert verdict_on(system).has_stalled is stalls


@pytest.mark.parametrize(
    "promise",
    [
        eventually_always(lambda state: state[0] > 200),
        ~always_eventually(lambda state: state[0] < 200) | ENDS,
    ],
    ids=["the goal lasts", "the excuse lasts"],
)
def test_each_round_must_violate_the_promise(only_loops, promise):
    assert not verdict_on(Phases(lambda n, phase: {"count": (n + 1, phase)}), promise).has_stalled


def test_a_run_that_stops_after_a_loop_is_shown(only_loops):
    verdict = verdict_on(Phases(lambda n, phase: {"count": n < 300 and (n + 1, phase)}))
    assert verdict.why == "no progress in a fair run that stops beyond the bound"
    assert verdict.unconfirmed.verdict.path[-1].state == (300, "start")


def test_an_error_beyond_the_boundary_ends_a_loop(only_loops):
    assert is_unfollowed(verdict_on(Phases(lambda n, phase: {"count": (range(1, 50)[n], phase)})))


@frozen
class Spinner(Node):
    """Counts to 4, and then spins until its late timeout fires."""

    n: int = durable(0)
    is_done: bool = durable(False)

    @choice
    def spin(self):
        return self.become(n=self.n + 1 if self.n < 40 else 4)

    @timeout
    def finish(self):
        if self.n == 4:
            return self.become(is_done=True)


class Spinning(Protocol):
    def nodes(self):
        return {"node": Spinner()}


def test_a_loop_that_refuses_a_late_timeout_is_no_stall(only_loops):
    assert not verdict_on(
        Spinning(), eventually(lambda world: world["node"].is_done), bound="node.n=2"
    ).has_stalled


@pytest.mark.parametrize("kind", [eventually, recoverable])
def test_a_lockout_in_the_initial_state_has_steps(monkeypatch, kind):
    def fail(*_):
        raise OutOfWorkError

    monkeypatch.setattr(Beyond, "_search_regions", fail)
    report = check(Attempts(), kind(is_done), bound="n=2")
    trace = report.unconfirmed_trace(report.verdicts[0])
    assert ([str(step.action) for step in trace.steps], trace.round.growth) == (["attempt"], "n rises")


@pytest.mark.parametrize("size", ["GRAPH_BYTES_PER_STEP", "ROUNDS_BYTES_PER_STEP"])
def test_waits_that_do_not_fit_into_the_memory_limit_allow_no_full_pass(monkeypatch, size):
    monkeypatch.setattr(f"everyway.explorer.safeguards.stalls.goal_waits.{size}", 1 << 40)
    verdict = verdict_on(Attempts(20), eventually(is_done), bound="n=2", memory="100G")
    assert is_unfollowed(verdict)
    assert verdict.why == f"{TOO_MANY_WAITS}; that needs more memory"


@pytest.mark.parametrize(("last", "expected"), [(1_500, "ENDS"), (10**9, "LASTS")])
@pytest.mark.parametrize(
    ("kind", "may_finish"), [(recoverable, False), (eventually, False), (eventually, True)]
)
def test_only_a_stall_that_goes_on_for_thousands_of_increases_persists(
    monkeypatch, kind, may_finish, last, expected
):
    monkeypatch.setattr(loops, "MIN_STEPS", 100)
    monkeypatch.setattr(persistence, "MIN_WORK", 0)
    report = check(Attempts(last, may_finish), kind(is_done), bound="n=2", deadlock=False)
    assert report.verdicts[0].has_stalled
    assert persistence.follow_stall(report.verdicts[0], report.system, TimeLimit()).name == expected
