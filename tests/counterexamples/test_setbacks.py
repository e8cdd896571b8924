"""A run in which something never happens marks the step that prevents it, and a stall shows one round."""

import inspect

import pytest
from attrs import frozen
from testkit.causes import counterexample
from testkit.terminal_text import to_text

from everyway import (
    Message,
    Node,
    Protocol,
    Shared,
    action,
    always,
    always_eventually,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    leads_to,
    on,
    recoverable,
    timeout,
)
from everyway.answer.traces import _find_round, trace_for
from everyway.counterexamples.causes import prospects
from everyway.counterexamples.drawing.annotations import frame_of, step_notes
from everyway.counterexamples.drawing.mermaid import to_mermaid
from everyway.counterexamples.trace import Round
from everyway.explorer.verdict import Outcome, Stall, Verdict
from everyway.models import two_phase_commit
from everyway.reports.wording import describe_violation
from everyway.testing import load_module

UNREACHABLE = "After this step, the goal is unreachable."


@frozen
class Walk(Shared):
    """Follows edges such as "ab" from a. Capital letters are goals."""

    edges: str = ""

    def variables(self):
        return {"at": "a"}

    @action
    def move(self, now):
        if targets := [target for source, target in self.edges.split() if source == now.at]:
            now.at = now.pick(targets)


def arrived(state):
    return state.at.isupper()


@pytest.mark.parametrize(
    ("edges", "kind", "headline", "notes"),
    [
        ("ab bG bc cd", eventually, "never becomes true", {2: UNREACHABLE}),
        ("ab bG bc cd dc", eventually, "never becomes true", {2: UNREACHABLE}),
        ("ab bc", eventually, "never becomes true", {}),
        ("ab ba bG", eventually, "never becomes true", {}),
        ("aG Ga", eventually_always, "never stays true", {2: "This step makes the goal false again."}),
        ("aG Gb", always_eventually, "never becomes true again", {2: UNREACHABLE}),
        (
            "aH ab bG Gc",
            eventually_always,
            "never becomes true again",
            {1: "After this step, the goal can still become true, but cannot stay true."},
        ),
        ("aH ab bG Gb Gc", always_eventually, "never becomes true again", {3: UNREACHABLE}),
    ],
)
def test_the_headline_says_what_never_happens_and_the_mark_says_why(edges, kind, headline, notes):
    trace = counterexample(Walk(edges), kind(arrived))
    assert trace.title.partition(":")[0].partition(" (")[0] == f"“Arrived” {headline}"
    assert (step_notes(trace), trace.marked) == (notes, tuple(notes))


def test_a_goal_that_is_owed_but_cannot_hold_is_not_called_temporary():
    trace = counterexample(Walk("ab ac"), leads_to(lambda state: state.at == "b", arrived))
    assert step_notes(trace) == {1: UNREACHABLE}


def test_an_unfinished_search_claims_nothing(monkeypatch):
    monkeypatch.setattr(prospects, "MAX_WORK", 1)
    assert counterexample(Walk("ab bG bc cd"), eventually(arrived)).setbacks == ()


@pytest.mark.parametrize("limit", ["within_boundary", "state_constraint"])
def test_a_bound_of_the_model_does_not_make_the_goal_unreachable(limit):
    bounded = type("Bounded", (Walk,), {limit: lambda self, state: state.at != "x"})
    trace = counterexample(bounded("aG ab bc bx xy yz zH"), eventually(arrived))
    assert 1 not in trace.marked


def test_quotes_are_not_nested():
    promise = leads_to(lambda world: world["a"].waiting, arrived, name="served")
    assert promise.promise == "Whenever “world['a'].waiting” is true, 'arrived' is true then or later."


class Assign(Message):
    attempt: int


class Done(Message): ...


class Busy(Message): ...


@frozen
class Leader(Node):
    increment: int
    phase: str = durable("idle")
    attempt: int = durable(0)

    @choice
    def assign(self):
        if self.phase == "idle":
            attempt = self.attempt + self.increment
            return self.addressed(self.become(phase="waiting", attempt=attempt))

    def addressed(self, step, is_silent=False):
        if not is_silent:
            step = step.send("worker", Assign(self.attempt))
        return step

    @on(Done)
    def finish(self):
        return self.become(phase="finished")

    @on(Busy)
    def back_off(self):
        return self.become(phase="idle")

    @timeout
    def give_up(self):
        if self.phase == "waiting":
            return self.become(phase="idle")


@frozen
class Worker(Node):
    runs: int = durable(0)

    @on(Assign)
    def work(self):
        if self.runs == 0:
            return self.become(runs=1).send("leader", Done())
        return self.send("leader", Busy())


@frozen
class Dispatch(Protocol):
    increment: int = 1

    def nodes(self):
        return {"leader": Leader(self.increment), "worker": Worker()}


@eventually
def leader_finishes(world):
    return world["leader"].phase == "finished"


def stall(model, promise, **options):
    report = check(model, promise, deadlock=False, **options)
    return trace_for(report.check, report.verdicts[0].unconfirmed.verdict)


def test_after_a_fault_the_refusal_shows_its_guard():
    trace = counterexample(Dispatch(increment=0), leader_finishes, losses=1)
    assert [(setback.step, setback.note) for setback in trace.setbacks] == [(3, UNREACHABLE)]
    assert list(map(str, trace.steps[5].deciding)) == ["self.runs == 0 is false: 1 == 0"]


class ResigningLeader(Leader):
    def give_up(self):
        if self.phase == "waiting":
            return self.become(phase="resigned")


class Resigning(Dispatch):
    def nodes(self):
        return {"leader": ResigningLeader(0), "worker": Worker()}


def test_a_trap_that_ends_with_a_fault_cites_the_handlers_that_fail_to_recover():
    trace = counterexample(Resigning(), recoverable(leader_finishes.predicate), losses=1)
    assert "Later, for example, leader runs give_up (:" in to_text(trace)


class HesitantLeader(Leader):
    def give_up(self):
        if self.phase == "waiting":
            step = self.become(phase="retried")
            if self.attempt > 0:
                step = step.send("worker", Assign(self.attempt))
            return step


class Hesitant(Dispatch):
    def nodes(self):
        return {"leader": HesitantLeader(0), "worker": Worker()}


def test_a_run_that_stops_shows_the_guard_of_the_branch_that_sends_nothing():
    trace = counterexample(Hesitant(), leader_finishes, losses=1)
    assert [(setback.step, setback.note) for setback in trace.setbacks] == [(2, UNREACHABLE)]
    assert list(map(str, trace.steps[2].deciding)) == ["self.attempt > 0 is false: 0 > 0"]
    assert "3 steps: it never becomes true" in describe_violation(leader_finishes, trace)


@frozen
class Collector(Node):
    can_crash = False
    replies: int = durable(0)
    phase: str = durable("idle")

    @choice
    def assign(self):
        if self.phase == "idle":
            return self.become(phase="waiting").send(["A", "B"], Assign(0))

    @on(Done)
    def count(self):
        if self.replies < 1:
            return self.become(replies=1)
        return self.become(phase="finished")


class Unanimous(Protocol):
    def nodes(self):
        return {"leader": Collector(), "A": Worker(), "B": Worker()}


@pytest.mark.parametrize("fault", ["crashes", "losses"])
def test_counting_a_reply_is_not_marked_if_a_fault_stops_the_other(fault):
    trace = counterexample(Unanimous(), leader_finishes, **{fault: 1})
    assert [setback.note for setback in trace.setbacks] == [UNREACHABLE]


class PassiveLeader(Leader):
    def give_up(self):
        if self.phase == "waiting":
            return self.stay()


class Passive(Dispatch):
    def nodes(self):
        return {"leader": PassiveLeader(0), "worker": Worker()}


def test_a_run_that_stops_names_the_handler_that_has_no_effect():
    trace = counterexample(Passive(), leader_finishes, losses=1)
    assert [waiting.text for waiting in trace.waiting] == ["leader.give_up has no effect"]


def test_a_flag_of_a_helper_is_no_guard():
    trace = counterexample(Dispatch(), always(lambda world: world["leader"].attempt == 0, name="idle"))
    assert list(map(str, trace.deciding)) == ['self.phase == "idle" is true']


def test_a_stall_shows_one_round_with_its_counter_and_the_users_bound():
    trace = stall(Dispatch(), leader_finishes, losses=1, bound={"leader.attempt": 3})
    assert (trace.round, trace.all_marked) == (Round(5, 7, "leader.attempt rises"), [3])
    assert trace.title == (
        "“Leader finishes” does not become true: steps 5 to 7 repeat while leader.attempt rises, "
        "after the loss of done from worker to leader."
    )
    assert "leader.attempt ≤ 3" in frame_of(trace).scope
    assert "loop while leader.attempt rises" in to_mermaid(trace)
    for claim in ("stuck", "violat", "forever", "nreachable"):
        assert claim not in to_mermaid(trace) + to_text(trace)


@frozen
class Counter(Shared):
    limit: int = 100
    can_finish: bool = False

    def variables(self):
        return {"count": 0, "done": False}

    @action
    def count_up(self, now):
        if now.count < self.limit:
            now.count += 1

    @action
    def finish(self, now):
        if self.can_finish:
            now.done = True


@pytest.mark.parametrize(
    ("model", "expected"),
    [(Counter(), Round(1, 1, "count rises")), (Counter(limit=3), None), (Counter(can_finish=True), None)],
)
def test_a_round_can_be_repeated_and_is_fair(model, expected):
    run = [(None, next(iter(model.initial())))]
    for _ in range(2):
        run.append(next(step for step in model.steps(run[-1][1]) if step[0].name == "count_up"))
    stalled = Verdict(eventually(lambda state: state.done), Outcome.VIOLATED, stall=Stall())
    assert _find_round(stalled, model, run, 0) == expected


def edited_2pc(tmp_path, old, new):
    source = inspect.getsource(two_phase_commit)
    assert old in source
    (tmp_path / "mine.py").write_text(source.replace(old, new, 1), encoding="utf-8")
    return load_module(tmp_path / "mine.py").TwoPhaseCommit(participants=2)


def test_a_stuck_copy_names_the_step_that_only_the_library_can_take(tmp_path):
    model = edited_2pc(tmp_path, "return self.ask_for_decision()", "return None")
    trace = counterexample(model, "non-blocking", losses=1)
    assert trace.missing_step == (
        "In the library's model, stop_waiting is enabled after step 7: "
        "P1 times out and asks for the decision (nothing from C)."
    )
    assert trace.missing_step in frame_of(trace).notes


def test_a_stuck_copy_marks_the_message_whose_handler_was_removed(tmp_path):
    trace = counterexample(edited_2pc(tmp_path, "@on(Inquire)", ""), "non-blocking", losses=1)
    assert [setback.note for setback in trace.setbacks] == ["In the library's model, C answers."]


def test_an_unchanged_copy_differs_in_nothing(tmp_path):
    trace = counterexample(edited_2pc(tmp_path, "", ""), "non-blocking", crashes=1)
    assert (trace.setbacks, trace.missing_step) == ((), "")
