"""The waits for a goal that leave the bound are searched, and no sample supports a pass."""

import pytest
from attrs import frozen

from everyway import (
    Fairness,
    Kind,
    Limits,
    Message,
    Node,
    Observer,
    Outcome,
    Protocol,
    Shared,
    action,
    always,
    always_eventually,
    check,
    choice,
    climb,
    durable,
    eventually,
    eventually_always,
    leads_to,
    on,
    timeout,
)
from everyway.api.compare import _decide as decide_other
from everyway.cli.check_summary import printing_report
from everyway.cli.frontier_grid import mark_of
from everyway.cli.frontier_summary import printing_frontier
from everyway.cli.options import ReportOptions
from everyway.explorer import Check, Waits
from everyway.explorer.control.time_limit import SearchAborted
from everyway.explorer.safeguards.regions.region import OutOfWorkError
from everyway.explorer.safeguards.regions.tables import TableRegion
from everyway.explorer.safeguards.stalls.beyond import Beyond
from everyway.explorer.safeguards.stalls.loops import LoopSearch
from everyway.reports.check_json import as_json
from everyway.reports.frontier_verdict import describe_outcome


@pytest.fixture(autouse=True)
def without_random_runs(monkeypatch):
    """The search alone must give these answers."""
    monkeypatch.setattr(LoopSearch, "find", lambda *_: None)
    monkeypatch.setattr(Beyond, "find_lockout", lambda *_: None)


class Steps:
    """A plain system. A state is a count and a phase, and each action is its own fairness class."""

    def __init__(self, steps, fairness="weak", limit=2):
        self._steps, self.fairness, self._limit = steps, Fairness(choices=fairness), limit

    def initial(self):
        return [(0, "start")]

    def steps(self, state):
        return [] if state[1] == "done" else [step for step in self._steps(*state).items() if step[1]]

    def fair(self, action):
        return action

    def within_boundary(self, state):
        return state[0] <= self._limit


DONE = (0, "done")
ENDS = eventually(lambda state: state == DONE, name="ends")


def waits_of(system, promise=ENDS, **options):
    return check(system, promise, deadlock=False, **options).verdicts[0].waits


def test_the_values_are_ordered_from_best_to_worst():
    assert Waits.ENDED < Waits.LEVEL < Waits.UNFOLLOWED < Waits.STARVED < Waits.GROWING


def test_a_wait_that_ends_within_a_wider_bound_needs_no_caveat():
    verdict = check(Steps(lambda n, phase: {"count": (n + 1, phase) if n < 50 else DONE}), ENDS)["ends"]
    assert (verdict.outcome, verdict.waits, verdict.why) == (Outcome.HOLDS, Waits.ENDED, "")


@pytest.mark.parametrize("last", [None, (3, "start")], ids=["stops", "loops"])
def test_a_run_that_stops_or_loops_beyond_the_bound_is_shown(last):
    report = check(Steps(lambda n, phase: {"count": (n + 1, phase) if n < 20 else last}), ENDS)
    assert report["ends"].why == "no progress in a fair run that loops or stops beyond the bound"
    trace = report.unconfirmed_trace(report["ends"])
    assert trace.states[-1] == (last or (20, "start"))
    assert trace.sentence.endswith("steps 4 to 21 repeat." if last else "This run stops after step 20.")


def test_an_unfair_loop_beyond_the_bound_is_no_stall():
    assert waits_of(Steps(lambda n, phase: {"count": ((n + 1) % 9, phase), "end": DONE})) is Waits.ENDED


@pytest.mark.parametrize(("fairness", "waits"), [("weak", Waits.GROWING), ("strong", Waits.LEVEL)])
def test_a_step_that_is_enabled_now_and_then_is_due_only_under_strong_fairness(fairness, waits):
    assert (
        waits_of(Steps(lambda n, phase: {"count": (n + 1, phase), "end": n % 3 == 0 and DONE}, fairness))
        is waits
    )


def test_a_strongly_fair_step_that_is_taken_is_no_longer_due():
    def steps(n, phase):
        return {"count": n % 3 and (n + 1, phase), "rare": n % 3 == 0 and (n + 1, phase)}

    assert waits_of(Steps(steps, "strong")) is Waits.GROWING


def test_a_fair_run_may_refuse_ever_new_strong_classes():
    assert (
        waits_of(Steps(lambda n, phase: {"count": (n + 1, phase), f"end {n}": DONE}, "strong"))
        is Waits.GROWING
    )


def test_a_round_of_many_clients_is_counted_and_shown_fairly():
    report = check(Steps(lambda n, phase: dict.fromkeys(range(70), (n + 1, phase)), limit=1), ENDS)
    beyond = [visit.action for visit in report["ends"].unconfirmed.verdict.path[3:]]
    assert (report["ends"].waits, len(set(beyond))) == (Waits.GROWING, len(beyond))


@pytest.mark.parametrize("period", [2, 30, 45])
def test_a_goal_that_is_lost_in_long_intervals_does_not_last(period):
    lasts = eventually_always(lambda state: state[0] % period > 0)
    assert waits_of(Steps(lambda n, phase: {"count": (n + 1, phase)}), lasts) is Waits.GROWING


def test_a_goal_that_is_lost_only_for_a_while_lasts():
    lasts = eventually_always(lambda state: state[0] > 20)
    assert waits_of(Steps(lambda n, phase: {"count": (n + 1, phase)}), lasts) is Waits.LEVEL


def test_a_large_bound_is_doubled_four_times():
    verdict = check(Steps(lambda n, phase: {"count": (n + 1, phase), "end": DONE}, limit=19), ENDS)["ends"]
    assert verdict.followed_to.limits == (("position 0", 320),)


def test_the_wider_bounds_follow_a_counter_that_jumps():
    assert waits_of(Steps(lambda n, phase: {"count": (10 * n + 1, phase)})) is Waits.GROWING


def long_wait_beside_a_livelock(last):
    def steps(n, phase):
        if phase == "start":
            return {"retry": (n + 1, phase), "wait": n == 0 and (3, "a")}
        if len(phase) < 150:
            return {"wait": (n, phase + "a")}
        return {"count": n < last and (n + 1, phase), "end": DONE}

    return Steps(steps)


@pytest.mark.parametrize("last", [60, 10**6])
def test_a_long_wait_hides_no_livelock(last):
    assert waits_of(long_wait_beside_a_livelock(last)) is Waits.GROWING


def test_a_wait_whose_last_rounds_raise_the_counter_is_level():
    def steps(n, phase):
        if phase == "start":
            return {"count": (n + 1, phase), "ask": (n, "a")}
        return {"serve": (n + 1, phase + "a") if len(phase) < 4 else DONE}

    assert waits_of(Steps(steps)) is Waits.LEVEL


def test_a_doubling_without_a_further_round_is_repeated():
    system = Steps(
        lambda n, phase: {"count": (n + 1, phase), "end": n not in (9, 27, 81, 243) and DONE}, limit=3
    )
    assert waits_of(system) is Waits.GROWING


def test_a_cycle_does_not_keep_a_strong_class_due_that_is_never_enabled_again(monkeypatch):
    def steps(n, phase):
        return {"count": (n + 1, phase), "toggle": (n, phase.swapcase()), (n, phase): DONE}

    monkeypatch.setattr("everyway.explorer.decide.weakening.REGION_WORK", 0.3)
    assert waits_of(Steps(steps, "strong")) is Waits.GROWING


@pytest.mark.parametrize(("may_end", "waits"), [(False, Waits.GROWING), (True, Waits.UNFOLLOWED)])
def test_one_of_too_many_waits_can_show_a_stall_but_no_pass(monkeypatch, may_end, waits):
    def steps(n, phase):
        if phase == "start":
            return {length: (3, "a" * length) for length in range(1, 40)}
        return {"count": (n + 1, phase), "end": (may_end or len(phase) != 20) and DONE}

    monkeypatch.setattr("everyway.explorer.decide.weakening.REGION_WORK", 0.08)
    assert waits_of(Steps(steps)) is waits


def test_a_stall_stands_if_its_run_cannot_be_built(monkeypatch):
    def fail(*_):
        raise MemoryError

    monkeypatch.setattr("everyway.explorer.safeguards.stalls.goal_waits.GoalWaits.endless_run", fail)
    assert waits_of(Steps(lambda n, phase: {"count": (n + 1, phase), "end": n % 2 and DONE})) is Waits.GROWING


def test_an_error_further_away_does_not_erase_a_stall():
    assert waits_of(Steps(lambda n, phase: {"count": (range(1, 30)[n], phase)})) is Waits.GROWING


@pytest.mark.parametrize("ticks_on", [False, True])
def test_a_backlog_that_builds_up_during_the_wait_is_neither_a_stall_nor_a_pass(ticks_on):
    def steps(n, phase):
        if phase == "start":
            return {"submit": (n + 1, phase), "mark": (n, "a" * (n // 8))}
        return {"serve": (n + 1, phase[1:]) if phase else DONE, "tick": ticks_on and (n + 1, phase)}

    verdict = check(Steps(steps), ENDS)["ends"]
    assert (verdict.outcome, verdict.waits) == (Outcome.UNKNOWN, Waits.UNFOLLOWED)


@pytest.mark.parametrize(("last", "waits"), [(40, Waits.UNFOLLOWED), (10**6, Waits.GROWING)])
def test_a_long_wait_that_ends_is_no_stall_although_other_waits_exhaust_the_work(monkeypatch, last, waits):
    def steps(n, phase):
        if phase == "healed":
            return {"count": (n + 1, phase) if n < last else DONE}
        return {"heal": (n, "healed"), "a": (n + 1, phase), "b": n > 8 and (n + 1, f"{phase} {n}")}

    monkeypatch.setattr("everyway.explorer.decide.weakening.REGION_WORK", 0.3)
    assert waits_of(Steps(steps)) is waits


class Attempt(Message):
    number: int


@frozen
class Retrying(Node):
    number: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def retry(self):
        if not self.is_done:
            return self.become(number=self.number + 1).send("echo", Attempt(self.number + 1))

    @on(Attempt)
    def finish(self, attempt):
        if attempt.number == self.number:
            return self.become(is_done=True)


class Echo(Node):
    @on(Attempt)
    def answer(self, attempt, sender):
        return self.send(sender, attempt)


class Retries(Protocol):
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"client": Retrying(), "echo": Echo()}


def test_a_round_that_the_first_bound_has_cut_short_is_not_counted_twice(monkeypatch):
    monkeypatch.setattr("everyway.explorer.decide.weakening.REGION_WORK", 0.2)
    monkeypatch.setattr(
        "everyway.explorer.safeguards.stalls.examination._Examination._must_heal", lambda *_: False
    )
    finishes = eventually(lambda world: world["client"].is_done)
    assert waits_of(Retries(), finishes, cuts=1, bound={"client.number": 1}) is Waits.UNFOLLOWED


def test_an_error_beyond_the_boundary_allows_no_full_pass():
    system = Steps(lambda n, phase: {"count": (range(1, 30)[n], phase), "end": DONE})
    assert waits_of(system) is Waits.UNFOLLOWED


EVEN = always_eventually(lambda state: state[0] % 2 == 0, name="even")
SMALL = always_eventually(lambda state: state[0] < 2, name="small")
STAYS_ODD = eventually_always(lambda state: state[0] % 2 == 1, name="stays odd")


@pytest.mark.parametrize(
    ("promise", "waits"),
    [
        (EVEN & always(lambda state: True), Waits.ENDED),
        (EVEN & STAYS_ODD, Waits.GROWING),
        (~SMALL & STAYS_ODD, Waits.GROWING),
        (~EVEN | SMALL, Waits.GROWING),
        (SMALL | ~EVEN, Waits.GROWING),
        (~(EVEN & SMALL) | SMALL, Waits.LEVEL),
        (STAYS_ODD | always(lambda state: state[0] == 0), Waits.UNFOLLOWED),
        (leads_to(lambda state: True, STAYS_ODD), Waits.UNFOLLOWED),
    ],
)
def test_a_combined_promise_is_not_judged_by_the_state_in_which_a_run_leaves_the_bound(promise, waits):
    report = check(Steps(lambda n, phase: {"count": (n + 1, phase)}), promise)
    [verdict] = report.verdicts
    assert (verdict.waits, report.unconfirmed_trace(verdict) is not None) == (waits, waits is Waits.GROWING)


# On the table engine.


@frozen
class Job(Shared):
    first: int = 0

    def variables(self):
        return {"n": self.first, "is_done": False}

    @action
    def count(self, now):
        now.n += 1

    @action
    def finish(self, now):
        now.is_done = True

    def promises(self):
        return [eventually(lambda now: now.is_done, name="ends")]


def test_doubling_a_bound_doubles_the_increase_since_the_start():
    [verdict] = as_json(check(Job(1_000), bound="n=1004"))["verdicts"]
    assert (verdict["waits"], verdict["followed_to"]) == ("level", {"n": 1_064})


def allow_bounds_up_to(monkeypatch, limit):
    set_bound = TableRegion.set_bound

    def limited(region, bound):
        if bound.limits[0][1] > limit:
            raise OutOfWorkError
        set_bound(region, bound)

    monkeypatch.setattr(TableRegion, "set_bound", limited)


def test_a_pass_states_the_last_bound_whose_search_has_finished(monkeypatch):
    allow_bounds_up_to(monkeypatch, 16)
    report = check(Job(), bound="n=4", strict=True)
    assert (report.outcome, str(report["ends"].followed_to)) == (Outcome.HOLDS, "n ≤ 16")


@pytest.mark.parametrize(
    ("reason", "words", "exit_code"),
    [("interrupt", "interrupted", 130), ("max_seconds", "the time was up", 3)],
)
def test_a_report_says_that_a_limit_has_ended_the_search_of_the_waits(
    monkeypatch, capsys, reason, words, exit_code
):
    def stop(examination):
        examination._time_limit.reason = reason
        raise SearchAborted

    monkeypatch.setattr("everyway.explorer.safeguards.stalls.examination._Examination.run", stop)
    report = check(Job(), bound="n=4")
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, reason)
    assert report["ends"].why == "the check stopped before it had followed the runs that leave the bound"
    assert as_json(report)["exit_code"] == exit_code
    with printing_report(report, ReportOptions()):
        pass
    assert f"{words} after the search within the bound" in capsys.readouterr().out


def test_one_wider_bound_allows_no_comparison(monkeypatch, capsys):
    allow_bounds_up_to(monkeypatch, 8)
    report = check(Job(), bound="n=4")
    values = as_json(report)
    assert (values["exit_code"], values["outcome"]) == (3, "unknown")
    with printing_report(report, ReportOptions()):
        pass
    lines = capsys.readouterr().out.splitlines()
    assert "? ends: undecided: a stall beyond the bound is not ruled out" in lines
    [advice] = values["advice"]
    assert advice.startswith("too many runs leave the bound. If n counts requests, let the handler")


def test_compare_takes_a_partial_pass_for_no_verdict(monkeypatch):
    allow_bounds_up_to(monkeypatch, 8)
    system = Check.of(Job(), bound="n=4").system
    assert decide_other("ends", None, system, None, Limits())[0] is Outcome.UNKNOWN


def test_the_automatic_search_leaves_a_wait_that_it_cannot_follow_undecided(monkeypatch, capsys):
    allow_bounds_up_to(monkeypatch, 8)
    found = climb(Job(), bound="n=4", quick=True, max_work=1, workers=1)
    assert (found.outcome, mark_of(found, found["ends"])[0]) == (Outcome.UNKNOWN, "?")
    assert describe_outcome(found).startswith("Undecided")
    with printing_frontier(found, ReportOptions(), ["job.py"]):
        pass
    assert capsys.readouterr().out.count("is not ruled out") == 1


def test_a_combined_promise_gets_the_worst_result_of_its_goals():
    system = Steps(lambda n, phase: {"count": (n + 1, phase)})
    assert waits_of(system, EVEN & ~SMALL) is waits_of(system, ~SMALL & EVEN) is Waits.LEVEL


def test_a_goal_that_was_never_seen_stays_undecided_if_its_waits_are_too_many(monkeypatch):
    def fail(*_):
        raise OutOfWorkError

    allow_bounds_up_to(monkeypatch, 8)
    far = always_eventually(lambda now: now.n > 99)
    assert check(Job(), ~always_eventually(lambda now: True) | far, bound="n=4").outcome is Outcome.UNKNOWN
    monkeypatch.setattr(Beyond, "find_lockout", fail)
    assert check(Job(), far, bound="n=4").outcome is Outcome.UNKNOWN


def test_the_audit_notices_a_step_that_the_tables_lack(monkeypatch):
    steps = TableRegion.steps
    monkeypatch.setattr(TableRegion, "steps", lambda region, numbers: steps(region, numbers)[1:])
    report = check(Job(), bound="n=4")
    assert (report["ends"].outcome, report.stopped_by) == (Outcome.UNKNOWN, "audit")
    assert report["ends"].why.startswith("the audit found the step")
    assert "engine-fault" in [finding.code for finding in report.findings]


@frozen
class Poller(Node):
    """Polls in a livelock, from which only its timeout leads on."""

    last: int
    n: int = durable(0)
    is_polling: bool = durable(False)

    @choice
    def poll(self):
        return self.become(is_polling=not self.is_polling)

    @timeout
    def retry(self):
        if self.n < self.last:
            return self.become(n=self.n + 1)


@frozen
class Polling(Protocol):
    last: int

    def nodes(self):
        return {"poller": Poller(self.last)}


@pytest.mark.parametrize(("last", "waits"), [(7, Waits.ENDED), (6, Waits.GROWING)])
def test_late_timeouts_fire_in_the_livelocks_beyond_the_bound(last, waits):
    assert (
        waits_of(Polling(last), eventually(lambda world: world["poller"].n == 7), bound="poller.n=2") is waits
    )


def test_no_fault_strikes_beyond_the_bound():
    ends = eventually(
        lambda world: world["poller"].n == 7 or (world["poller"].n < 4 and not world.is_up("poller"))
    )
    assert waits_of(Polling(7), ends, bound="poller.n=2", crashes=1) is Waits.ENDED


@frozen
class Polls(Observer):
    count: int = 0

    def observe(self, event):
        return Polls(self.count + (event.kind is Kind.CHOICE))


class Observed(Polling):
    def observers(self):
        return {"polls": Polls()}


@pytest.mark.parametrize(
    ("kind", "waits"), [(always_eventually, Waits.ENDED), (eventually_always, Waits.GROWING)]
)
def test_the_bound_and_the_goal_may_read_an_observer(kind, waits):
    assert (
        waits_of(Observed(0), kind(lambda world: world.observer("polls").count % 7 == 0), bound="polls=2")
        is waits
    )


@frozen
class Rival(Node):
    n: int = durable(0)
    has_won: bool = durable(False)

    @choice
    def bid(self):
        return self.become(n=self.n + 1)

    @choice
    def win(self):
        if self.n % 2:
            return self.become(has_won=True)


class Rivals(Protocol):
    def nodes(self):
        return {"a": Rival(), "b": Rival()}

    def interchangeable(self):
        return [["a", "b"]]


@pytest.mark.parametrize(("fairness", "waits"), [("weak", Waits.GROWING), ("strong", Waits.LEVEL)])
def test_the_waits_of_a_symmetric_search_are_followed_for_each_node(monkeypatch, fairness, waits):
    allow_bounds_up_to(monkeypatch, 8)
    wins = eventually(lambda world: any(rival.has_won for rival in world), name="wins")
    report = check(Rivals(), wins, bound="Rival.n=1", fairness=fairness, reduce=True)
    assert (bool(report.statistics.alike), report["wins"].waits) == (True, waits)
    assert (report.unconfirmed_trace(report["wins"]) is None) is (waits is Waits.LEVEL)
