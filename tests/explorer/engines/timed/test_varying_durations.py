"""A function given as ``after=`` is read whenever its timer starts or restarts."""

from datetime import timedelta
from fractions import Fraction

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.timed_designs import BackingOff, Payment, Ping, Pong, model_of

from everyway import (
    LATER,
    Message,
    ModelError,
    Node,
    Outcome,
    Timing,
    always,
    choice,
    durable,
    leads_to,
    never,
    on,
    recoverable,
    timeout,
    volatile,
)
from everyway.json_report import as_json

HOLDS, VIOLATED, UNKNOWN = Outcome.HOLDS, Outcome.VIOLATED, Outcome.UNKNOWN


def verdict_of(model, promise, **options):
    [verdict] = one_search(model, promise, deadlock=False, **options).verdicts
    return verdict


@frozen
class Retrier(Node):
    failures: int = durable(0)

    @timeout(after=lambda node: f"{2**node.failures}s", awaiting="id")
    def retry(self):
        if self.failures < 3:
            return self.become(failures=self.failures + 1)


@frozen
class Alarm(Node):
    duration: str
    has_rung: bool = durable(False)

    @timeout(after=lambda node: node.duration, awaiting="id")
    def ring(self):
        if not self.has_rung:
            return self.become(has_rung=True)


retries_in_time = never(lambda world: world["B"].has_rung and world["A"].failures < 3, name="late retry")


@pytest.mark.parametrize(("window", "expected"), [("7001ms", HOLDS), ("7s", VIOLATED)])
def test_waits_of_one_two_and_four_seconds_take_seven(window, expected):
    assert verdict_of(model_of(A=Retrier(), B=Alarm(window)), retries_in_time).outcome is expected


def test_a_counterexample_has_the_time_of_each_wait():
    assert verdict_of(model_of(A=Retrier(), B=Alarm("7s")), retries_in_time).times == (0, 1, 3, 7)


def test_a_payment_with_backoff_is_charged_once_whatever_is_lost():
    assert verdict_of(Payment(), "charged once", losses=5).outcome is HOLDS


@pytest.mark.parametrize(("cap", "expected"), [(789, HOLDS), (790, VIOLATED)])
def test_a_restarted_follower_hears_its_leader_only_if_the_backoff_is_capped(cap, expected):
    assert verdict_of(BackingOff(cap), "needless election", crashes=1, restarts=1).outcome is expected


@pytest.mark.parametrize(
    ("timing", "expected"), [(None, HOLDS), (Timing(timeouts={"leader.beat": "100..700ms"}), VIOLATED)]
)
def test_a_range_in_place_of_the_backoff_accuses_a_right_design(timing, expected):
    assert verdict_of(BackingOff(500), "needless election", losses=2, timing=timing).outcome is expected


@frozen
class Task(Message):
    minutes: int


@frozen
class Broker(Node):
    """It hands out a task again if no worker has acknowledged it for an hour."""

    minutes: int = durable()
    status: str = durable("ready")

    @timeout(after="0s")
    def hand_out(self):
        if self.status == "ready":
            return [self.become(status="unacked").send(worker, Task(self.minutes)) for worker in ("W1", "W2")]

    @timeout(after=timedelta(hours=1))
    def restore(self):
        if self.status == "unacked":
            return self.become(status="ready", minutes=max(self.minutes - 60, 0))

    @on(Pong)
    def remove(self):
        return self.become(status="done")


@frozen
class Worker(Node):
    """Its duration cannot be computed while it has no task."""

    task: Task | None = volatile(None)
    runs: int = durable(0)

    @on(Task)
    def hold(self, task):
        return LATER if self.task else self.become(task=task)

    @timeout(after=lambda node: timedelta(minutes=node.task.minutes))
    def run(self):
        if self.task:
            return self.become(task=None, runs=min(self.runs + 1, 2)).send("broker", Pong())


@pytest.mark.parametrize(("minutes", "expected"), [(59, HOLDS), (60, VIOLATED)])
def test_a_message_can_carry_the_duration(minutes, expected):
    runs_once = always(lambda world: sum(worker.runs for worker in world.nodes(Worker)) <= 1)
    model = model_of(W1=Worker(), broker=Broker(minutes), W2=Worker())
    assert verdict_of(model, runs_once).outcome is expected


@frozen
class Sleeper(Node):
    """While it sleeps, its setting may change to ``later``."""

    seconds: float = durable()
    later: float = 1.0
    phase: str = durable("idle")

    @choice
    def start(self):
        if self.phase == "idle":
            return self.become(phase="asleep")

    @choice
    def configure(self):
        if self.phase == "asleep" and self.seconds != self.later:
            return self.become(seconds=self.later)

    @timeout(after=lambda node: f"{node.seconds}s")
    def wake(self):
        if self.phase == "asleep":
            return self.become(phase="awake")


def is_in(phase):
    return lambda world: world["A"].phase == phase


wakes = leads_to(is_in("asleep"), is_in("awake"), within="60s", name="wakes")


@pytest.mark.parametrize(("first", "later"), [(5.0, 30.0), (1.2345, 30.0)])
def test_a_later_change_does_not_prolong_a_running_timer(first, later):
    verdict = verdict_of(model_of(A=Sleeper(first, later)), wakes)
    assert (verdict.outcome, verdict.worst_case.seconds) == (HOLDS, Fraction(str(first)))


@frozen
class WatchedSleeper(Sleeper):
    limit: str = "5s"
    has_overslept: bool = durable(False)

    @timeout(after=lambda node: node.limit)
    def oversleep(self):
        if self.phase == "asleep" and not self.has_overslept:
            return self.become(has_overslept=True)


@pytest.mark.parametrize(("limit", "expected"), [("4999ms", HOLDS), ("5s", VIOLATED)])
def test_a_later_change_does_not_shorten_a_running_timer(limit, expected):
    wakes_early = never(lambda world: world["A"].phase == "awake" and not world["A"].has_overslept)
    assert verdict_of(model_of(A=WatchedSleeper(5.0, 1.0, limit=limit)), wakes_early).outcome is expected


@frozen
class Racer(Node):
    """Both ways to fall asleep lead to the same node, but with other durations."""

    longest: int
    seconds: int = durable(0)
    phase: str = durable("idle")

    @choice
    def start(self):
        if self.phase == "idle":
            return [self.become(phase="armed", seconds=seconds) for seconds in (5, self.longest)]

    @choice
    def forget(self):
        if self.phase == "armed":
            return self.become(phase="asleep", seconds=0)

    @timeout(after=lambda node: f"{node.seconds}s")
    def wake(self):
        if self.phase in ("armed", "asleep"):
            return self.become(phase="awake", seconds=0)

    @timeout(after="10s")
    def oversleep(self):
        if self.phase == "asleep":
            return self.become(phase="overslept")


@pytest.mark.parametrize(("longest", "expected"), [(9, HOLDS), (10, VIOLATED)])
@pytest.mark.parametrize(
    ("promise", "options"),
    [
        pytest.param(never(is_in("overslept"), name="oversleeps"), {}, id="safety"),
        pytest.param(
            never(is_in("overslept"), name="oversleeps"),
            {"timing": Timing("any"), "reduce": True},
            id="reduced",
        ),
        pytest.param(recoverable(is_in("awake"), name="can wake"), {}, id="recoverable"),
    ],
)
def test_equal_nodes_keep_the_durations_that_their_timers_started_with(promise, options, longest, expected):
    assert verdict_of(model_of(A=Racer(longest)), promise, **options).outcome is expected


@frozen
class Spinner(Node):
    later: int
    seconds: int = durable(1)

    @timeout(after=lambda node: f"{node.seconds}s")
    def spin(self):
        return self.become(seconds=self.later)


def test_a_duration_that_becomes_zero_stops_time_and_withholds_a_pass():
    stays_silent = never(lambda world: world["B"].has_rung)
    assert verdict_of(model_of(A=Spinner(later=2), B=Alarm("10s")), stays_silent).outcome is VIOLATED
    verdict = verdict_of(model_of(A=Spinner(later=0), B=Alarm("10s")), stays_silent)
    assert verdict.outcome is UNKNOWN
    assert verdict.why.startswith("spin can repeat forever in no time")


@frozen
class Doubler(Node):
    attempt: int = durable(0)

    @timeout(after=lambda node: f"{2**node.attempt}s")
    def retry(self):
        return self.become(attempt=self.attempt + 1)


def test_a_duration_that_grows_without_end_needs_a_maximum_or_a_bound():
    model, counts = model_of(A=Doubler()), always(lambda world: world["A"].attempt >= 0)
    assert verdict_of(model, counts, bound={"A.attempt": 20}).outcome is HOLDS
    with pytest.raises(ModelError, match=r"Doubler\.retry.*maximum"):
        one_search(model, counts)


@frozen
class PlainRetrier(Retrier):
    failures: int = 0


def test_a_plain_field_that_changes_a_duration_is_refused():
    with pytest.raises(ModelError) as refusal:
        one_search(model_of(A=PlainRetrier()), [])
    assert str(refusal.value).endswith(
        "Retrier.retry: its 'after' is 1 s at the start, but also 2 s. "
        "Declare the fields that change it with durable(...) or volatile(...)."
    )


@frozen
class Cache(Node):
    keys: frozenset[str] = durable(frozenset({"order-1"}))

    @timeout(after="2min", awaiting="keys")
    def forget(self, key):
        return self.become(keys=self.keys - {key})


def test_the_refusal_of_a_timer_for_each_key_says_what_to_write():
    with pytest.raises(ModelError, match=r"Cache\.forget .* awaits 'order-1'") as refusal:
        one_search(model_of(A=Cache()), [])
    assert str(refusal.value).splitlines()[-1] == (
        "There is no timer for each key of a set. Model one or two keys, and write a timeout for each: "
        '@timeout(after="2min", awaiting="id") on def forget_first(self), which returns None while that key is absent.'
    )


@frozen
class Member(Node):
    period: int = durable(3)

    @timeout(after=lambda node: f"{node.period}s")
    def beat(self):
        return self.send("C", Ping())


@frozen
class Coordinator(Node):
    session: int = volatile(10)
    is_open: bool = durable(True)

    @on(Ping)
    def note(self):
        return self.stay()

    @timeout(after=lambda node: f"{node.session}s", awaiting=lambda node: "A")
    def evict(self):
        if self.is_open:
            return self.become(is_open=False)


@pytest.mark.parametrize(
    ("options", "added_bounds", "zones"),
    [
        ({"losses": 2}, "messages take no time", 8),
        ({"crashes": "1:C", "restarts": 1}, "messages take no time", 7),
        ({"partitions": 1}, "messages take no time", 32),
        (
            {"losses": 1, "timing": Timing("1..10ms", drift="1%")},
            "delay 1..10 ms, clocks drift by up to 1%",
            6,
        ),
    ],
)
def test_durations_from_fields_that_never_change_add_no_words_to_the_title_and_no_zones(
    options, added_bounds, zones
):
    stays_open = always(lambda world: world["C"].is_open)
    result = as_json(one_search(model_of(A=Member(), C=Coordinator()), stays_open, **options))
    assert result["bounds"]["timing"] == f"timers: beat 3 s, evict 10 s; {added_bounds}"
    assert (result["is_complete"], result["statistics"]["states"]) == (True, zones)
