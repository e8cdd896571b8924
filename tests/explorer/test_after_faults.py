"""The search after the last fault. Each wrong design here gets a pass if one condition or guard is removed."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    LATER,
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    leads_to,
    on,
    timeout,
    volatile,
)
from everyway.explorer.check import Check
from everyway.explorer.decide import decide
from everyway.explorer.decide.after_faults import AFTER_FAULTS, search
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.reduction import drained
from everyway.explorer.engines.reduction.bursts import Traffic
from everyway.explorer.portfolio import overtaking


class Ask(Message):
    number: int = 0


class Echo(Message): ...


@frozen
class Waiter(Node):
    has_asked: bool = durable(False)
    is_done: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("b", Ask())

    @on(Echo)
    def echo(self):
        return self.stay().send("b", Echo())

    @timeout(awaiting=lambda self: {"b"})
    def finish(self):
        return None if self.is_done else self.become(is_done=True)


@frozen
class Echoer(Node):
    has_heard: bool = durable(False)

    @on(Ask)
    def hear(self):
        return self.send("a", Echo()) if self.has_heard else self.become(has_heard=True)

    @on(Echo)
    def echo(self):
        return self.send("a", Echo())


class DuplicateStartsEndlessEchoes(Protocol):
    def nodes(self):
        return {"a": Waiter(), "b": Echoer()}

    def promises(self):
        return [eventually(lambda world: world["a"].is_done, name="done")]


@frozen
class Forgetter(Node):
    has_asked: bool = durable(False)
    is_waiting: bool = volatile(False)
    is_done: bool = durable(False)

    @choice
    def act(self):
        if not self.has_asked:
            return self.become(has_asked=True, is_waiting=True)
        return self.become(is_waiting=False, is_done=True) if self.is_waiting else None


class CrashForgetsTheRequest(Protocol):
    fairness = Fairness(restarts="weak")

    def nodes(self):
        return {"a": Forgetter()}

    def promises(self):
        return [leads_to(lambda world: world["a"].is_waiting, lambda world: world["a"].is_done, name="done")]


@frozen
class Client(Node):
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def retry(self):
        if not self.is_done:
            return self.become(attempt=self.attempt + 1).send("b", Ask(self.attempt + 1))

    @on(Ask)
    def finish(self, message):
        return self.become(is_done=True) if message.number == self.attempt else None


@frozen
class Server(Node):
    @on(Ask)
    def answer(self, message):
        return self.send("a", message) if message.number <= 6 else None


class LongPartitionLeavesTheWindow(DuplicateStartsEndlessEchoes):
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"a": Client(), "b": Server()}


class Repaired(LongPartitionLeavesTheWindow):
    def nodes(self):
        return {"a": Client(), "b": PatientServer()}


@frozen
class PatientServer(Node):
    @on(Ask)
    def answer(self, message):
        return self.send("a", message)


@frozen
class Toggler(Node):
    """After a duplicate it is busy forever, and may never choose to finish."""

    asked: int = durable(0)
    is_on: bool = durable(False)
    is_done: bool = durable(False)

    @on(Ask)
    def hear(self):
        return self.become(asked=min(2, self.asked + 1))

    @choice
    def work(self):
        if self.asked == 2:
            return self.become(is_on=not self.is_on)

    @choice
    def finish(self):
        return self.become(is_done=True) if self.asked and not self.is_done else None


@frozen
class Asker(Node):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        return None if self.has_asked else self.become(has_asked=True).send("a", Ask())


class BusyAfterDuplicate(DuplicateStartsEndlessEchoes):
    def nodes(self):
        return {"a": Toggler(), "b": Asker()}


@frozen
class Deferrer(Node):
    """A duplicate waits until the work is done, and then undoes it."""

    phase: str = durable("idle")

    @property
    def is_done(self):
        return self.phase == "done"

    @on(Ask)
    def hear(self):
        return (
            LATER
            if self.phase == "working"
            else self.become(phase="working" if self.phase == "idle" else "lost")
        )

    @timeout
    def finish(self):
        return self.become(phase="done") if self.phase == "working" else None


class DeferredDuplicate(Protocol):
    def nodes(self):
        return {"a": Deferrer(), "b": Asker()}

    def promises(self):
        return [eventually_always(lambda world: world["a"].is_done, name="done")]


@frozen
class Beater(Node):
    @choice
    def beat(self):
        return self.send("a", Echo())


@frozen
class Listener(Node):
    is_done: bool = volatile(False)

    @on(Echo)
    def hear(self):
        return self.become(is_done=True)


@frozen
class Heartbeats(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")
    goal: object = lambda world: world["a"].is_done

    def nodes(self):
        return {"a": Listener(), "b": Beater()}

    def promises(self):
        return [eventually(self.goal, name="done")]


def heard_with_empty_network(world):
    return world["a"].is_done and not world.in_flight()


def heard_without_budget(world):
    return world["a"].is_done and not world.faults_left("losses")


def verdict_of(model, **options):
    one = Check.of(model, ["done"], **options)
    assert not AFTER_FAULTS.obstacle(one, one.properties[0])
    return decide(one, AFTER_FAULTS, Allowance(2)).verdicts[0]


PARTITION = {"partitions": 1, "bound": {"a.attempt": 2}}


@pytest.mark.parametrize(
    ("model", "options", "why"),
    [
        (DuplicateStartsEndlessEchoes(), {"duplicates": 1}, "messages may keep causing each other"),
        (BusyAfterDuplicate(), {"duplicates": 1}, "choices may keep changing a node or an observer"),
        (DeferredDuplicate(), {"duplicates": 1}, "a may leave ask for LATER"),
        (
            CrashForgetsTheRequest(),
            {"crashes": 1, "restarts": 1},
            "the premise of a leads_to may end before its goal",
        ),
        (Heartbeats(heard_without_budget), {"losses": 1}, "the promise reads the fault budgets"),
        (LongPartitionLeavesTheWindow(), PARTITION, "it may fail after a long outage"),
    ],
)
def test_a_design_that_fails_a_condition_gets_no_pass(model, options, why):
    verdict = verdict_of(model, **options)
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, why)


@pytest.mark.parametrize(
    ("model", "options"),
    [
        (DuplicateStartsEndlessEchoes(), {"duplicates": 1}),
        (DeferredDuplicate(), {"duplicates": 1}),
        (CrashForgetsTheRequest(), {"crashes": 1, "restarts": 1}),
        (Heartbeats(heard_without_budget), {"losses": 1}),
    ],
)
def test_these_designs_are_wrong(model, options):
    assert one_search(model, ["done"], **options).outcome is Outcome.VIOLATED


@pytest.mark.parametrize(
    ("options", "why"),
    [
        ({"crashes": 1}, "a crashed node may stay down"),
        ({"crashes": 1, "restarts": 1, "fairness": "restarts=none"}, "a crashed node may stay down"),
        ({"partitions": 1, "fairness": "heals=none"}, "a partition may last forever"),
        ({"partitions": 1, "heals": 0}, "a partition may last forever"),
    ],
)
def test_an_outage_that_need_not_end_is_refused(options, why):
    one = Check.of(Heartbeats(), ["done"], **options)
    assert AFTER_FAULTS.obstacle(one, one.properties[0]) == why
    assert one_search(Heartbeats(), ["done"], **options).outcome is Outcome.VIOLATED


def test_a_node_that_may_stay_down_is_refused():
    class Permanent(Heartbeats):
        may_stay_down = ("b",)

    one = Check.of(Permanent(), ["done"], crashes=1, restarts=1)
    assert AFTER_FAULTS.obstacle(one, one.properties[0]) == "a crashed node may stay down"
    assert one_search(Permanent(), ["done"], crashes=1, restarts=1).outcome is Outcome.VIOLATED


@pytest.mark.parametrize("guard", ["_sample_outages", "_check_outages"])
def test_each_guard_finds_a_bug_behind_a_long_partition(guard, monkeypatch):
    monkeypatch.setattr(search.AfterFaultsSearch, guard, lambda _: None)
    assert verdict_of(LongPartitionLeavesTheWindow(), **PARTITION).why == "it may fail after a long outage"


def test_without_both_guards_that_bug_would_pass(monkeypatch):
    for guard in ("_sample_outages", "_check_outages"):
        monkeypatch.setattr(search.AfterFaultsSearch, guard, lambda _: None)
    assert verdict_of(LongPartitionLeavesTheWindow(), **PARTITION).outcome is Outcome.HOLDS


def test_a_guard_that_is_cut_short_grants_no_pass(monkeypatch):
    monkeypatch.setattr(search, "SAMPLING_WORK", 0)
    verdict = verdict_of(Repaired(), **PARTITION)
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, "long outages were too slow to sample")


@pytest.mark.slow
def test_a_pass_within_a_bound_says_which_outages_it_covers():
    verdict = verdict_of(Repaired(), **PARTITION)
    scope = "all faults and outages end, and the messages in flight arrive, while a.attempt ≤ 2"
    assert (verdict.outcome, str(verdict.early_heal)) == (Outcome.HOLDS, scope)


def test_heartbeats_that_are_a_choice_may_go_on_forever():
    faults = dict.fromkeys(["losses", "duplicates", "crashes", "restarts", "partitions"], "any")
    verdict = verdict_of(Heartbeats(), **faults)
    assert (verdict.outcome, verdict.early_heal) == (Outcome.HOLDS, None)


def test_beside_heartbeats_a_promise_must_not_read_the_messages():
    verdict = verdict_of(Heartbeats(heard_with_empty_network), losses=1)
    assert verdict.why == "the promise reads the messages in flight, and heartbeats never end"


def test_endless_echoes_would_pass_without_their_condition(monkeypatch):
    monkeypatch.setattr(drained, "endless_traffic", lambda _: Traffic.NONE)
    monkeypatch.setattr("everyway.explorer.engines.reference.sample.Sample.refutation", lambda *_: None)
    assert verdict_of(DuplicateStartsEndlessEchoes(), duplicates=1).outcome is Outcome.HOLDS


def test_the_audit_notices_a_state_that_the_list_lacks(monkeypatch):
    judge = drained._Collector.judge

    def keep_only_the_first(self, *case):
        return drained.SATISFIED if self.found else judge(self, *case)

    monkeypatch.setattr(drained._Collector, "judge", keep_only_the_first)
    verdict = verdict_of(Heartbeats(), losses=1)
    assert (verdict.outcome, verdict.why) == (
        Outcome.UNKNOWN,
        "the audit reached a state in 2 steps that the search missed",
    )


def test_a_long_single_check_changes_to_this_method(monkeypatch):
    for name in ("MIN_WORK", "MIN_PROGRESS_WORK", "MIN_TURN_WORK"):
        monkeypatch.setattr(overtaking, name, 0)
    monkeypatch.setattr(overtaking, "SHARE", 1e6)
    safe = always(lambda world: world["a"].is_done in (True, False), name="safe")
    report = check(Heartbeats(), ["done", safe], losses=2, crashes=2, restarts=2, partitions=2)
    assert [verdict.outcome for verdict in report.verdicts][:1] == [Outcome.HOLDS]
    decided = {attempt.engine: attempt.decided for attempt in report.statistics.attempts}
    assert decided[AFTER_FAULTS.name] == ("done",)
