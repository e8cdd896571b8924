"""A result that needs a late timeout in an early round of numbered traffic does not count."""

from collections.abc import Callable

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    choice,
    durable,
    eventually,
    never,
    on,
    possible,
    recoverable,
    timeout,
)
from everyway.explorer import Waits

BOUND = "worker.n=2"


@pytest.fixture(autouse=True)
def short_runs(monkeypatch):
    monkeypatch.setattr("everyway.explorer.growth.doubling.MIN_LAST_RISE", 0)
    for name in ("GROWTH_RUN_STEPS", "STEPS_FOR_TIMEOUT", "STEPS_FOR_TRAFFIC"):
        monkeypatch.setattr(f"everyway.language.semantics.timeouts.numbered_cycles.{name}", 100)


class Audit(Message):
    n: int


class Evict(Message): ...


class Admit(Message): ...


@frozen
class Worker(Node):
    """Its timeout only copies the counter. A later step compares the copy."""

    is_healthy: Callable[[int], bool]
    n: int = durable(0)
    status: str = durable("new")

    @choice
    def beat(self):
        return self.become(n=self.n + 1)

    @timeout
    def expire(self):
        if self.status == "new":
            return self.become(status="audited").send(self.id, self.first_message())

    def first_message(self):
        return Audit(self.n)

    @on(Audit)
    def judge(self, audit):
        return self.send(self.id, Admit() if self.is_healthy(audit.n) else Evict())

    @on(Admit)
    def join(self):
        return self.become(status="member")

    @on(Evict)
    def leave(self):
        return self.become(status="evicted")


class Direct(Worker):
    def first_message(self):
        return Admit() if self.is_healthy(self.n) else Evict()


class Raising(Worker):
    @on(Evict)
    def leave(self):
        raise ValueError("evicted")


@frozen
class Probation(Protocol):
    worker: Worker

    def nodes(self):
        return {"worker": self.worker}


def has_status(status):
    return lambda world: world["worker"].status == status


STAYS = never(has_status("evicted"), name="evicted")
PROMISES = [
    STAYS,
    possible(has_status("evicted"), name="may leave"),
    eventually(has_status("member"), name="joins"),
    recoverable(has_status("member"), name="can join"),
]


def verdicts_on(worker):
    return one_search(Probation(worker), PROMISES, bound=BOUND).verdicts


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "worker",
    [Worker(lambda n: n > 0), Raising(lambda n: n > 0), Direct(lambda n: n > 5)],
    ids=["compared later", "error", "threshold beyond the bound"],
)
def test_a_result_that_needs_an_early_round_leaves_the_timer_starved(worker):
    assert [(one.outcome, one.waits) for one in verdicts_on(worker)] == [(Outcome.UNKNOWN, Waits.STARVED)] * 4


def test_a_timeout_waits_until_it_would_always_send_the_same():
    outcomes = [verdict.outcome for verdict in verdicts_on(Direct(lambda n: n > 0))]
    assert outcomes == [Outcome.HOLDS, Outcome.UNKNOWN, Outcome.HOLDS, Outcome.HOLDS]


def test_a_result_that_recurs_in_some_later_rounds_counts():
    safety, goal, *progress = verdicts_on(Worker(lambda n: n % 7 > 0))
    assert (safety.outcome, goal.outcome) == (Outcome.VIOLATED, Outcome.HOLDS)
    assert [verdict.has_stalled for verdict in progress] == [True, True]


def test_an_error_that_recurs_in_some_later_rounds_counts():
    with pytest.raises(ModelError, match="evicted"):
        verdicts_on(Raising(lambda n: n % 7 > 0))


def test_replays_that_reach_their_limit_confirm_nothing(monkeypatch):
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.postponement.MAX_ALTERNATIVE_STEPS", 0)
    assert one_search(Probation(Worker(lambda n: n % 7 > 0)), STAYS, bound=BOUND).outcome is Outcome.UNKNOWN


class Refusing(Worker):
    """It is evicted in every round, but takes one more step if it is healthy."""

    @on(Admit)
    def join(self):
        return self.send(self.id, Evict())


class RefusingAndRaising(Refusing, Raising): ...


def audited_number(verdict):
    [number] = [visit.state["worker"].n for visit in verdict.path[1:] if visit.action.ignored_fields]
    return number


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_run_that_needs_an_early_round_hides_no_longer_one(engine):
    model = Probation(Refusing(lambda n: n > 2))
    safety, goal = one_search(model, PROMISES[:2], bound="worker.n=4", engine=engine).verdicts
    assert (safety.outcome, audited_number(safety), safety.is_shortest) == (Outcome.VIOLATED, 3, False)
    assert (goal.outcome, audited_number(goal)) == (Outcome.HOLDS, 3)


def test_a_stall_that_needs_an_early_round_hides_no_later_one():
    stays = recoverable(lambda world: world["worker"].status != "evicted", name="stays")
    report = one_search(Probation(Refusing(lambda n: n > 0)), stays, bound=BOUND)
    [verdict] = report.verdicts
    assert (verdict.has_stalled, audited_number(verdict.unconfirmed.verdict)) == (True, 1)
    assert report.unconfirmed_trace(verdict).stall == verdict.why


def test_an_error_that_needs_an_early_round_hides_no_later_one():
    with pytest.raises(ModelError, match="evicted") as raised:
        verdicts_on(RefusingAndRaising(lambda n: n > 0))
    assert raised.value.run[0] == "worker: beat"


def test_another_error_in_the_later_rounds_is_reported_in_place_of_the_early_one():
    class AlwaysRaising(Worker):
        @on(Audit)
        def judge(self, audit):
            if audit.n == 0:
                raise ValueError("too early")
            raise ValueError("too late")

    with pytest.raises(ModelError, match="too late"):
        verdicts_on(AlwaysRaising(bool))


def test_a_loop_in_the_early_rounds_is_unfair_to_a_delayed_timeout():
    @frozen
    class Idling(Raising):
        is_idle: bool = durable(False)

        @choice
        def beat(self):
            yield self.become(n=self.n + 1)
            yield self.become(is_idle=not self.is_idle)

    [verdict] = one_search(Probation(Idling(lambda n: n > 0)), PROMISES[2], bound=BOUND).verdicts
    assert (verdict.outcome, verdict.waits) == (Outcome.UNKNOWN, Waits.STARVED)
