"""A pass does not rest on a timer that the boundary keeps from firing."""

import pytest
from attrs import frozen

from everyway import (
    Envelope,
    Kind,
    Message,
    Node,
    Observer,
    Outcome,
    Protocol,
    Timing,
    always,
    check,
    choice,
    climb,
    durable,
    eventually,
    on,
    possible,
    timeout,
)

ENGINES = [{}, {"engine": "reference"}, {"reduce": True}, {"search": "dfs"}]
REASON = "timeout ring of alarm does not fire in some runs"


class Beat(Message): ...


@frozen
class Alarm(Node):
    has_rung: bool = durable(False)

    @timeout
    def ring(self):
        if not self.has_rung:
            return self.become(has_rung=True)

    @on(Beat)
    def hear(self):
        return self.stay()


@frozen
class Counter(Node):
    listeners: tuple = ()
    count: int = durable(0)

    @choice
    def tick(self):
        return self.become(count=self.count + 1).send(self.listeners, Beat())


@frozen
class Bounded(Protocol):
    others: tuple = (Counter(),)
    bound: int = 2

    def nodes(self):
        return {"alarm": Alarm()} | {f"N{number}": node for number, node in enumerate(self.others)}

    def within_boundary(self, world):
        return all(counter.count <= self.bound for counter in world.nodes(Counter))


@always
def silent(world):
    return not world["alarm"].has_rung


def assert_undecided(report):
    [verdict] = report.verdicts
    assert (verdict.outcome, verdict.why.partition(",")[0]) == (Outcome.UNKNOWN, REASON)


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("bound", [0, 1, 3])
def test_a_counter_keeps_an_unrelated_timer_waiting(bound, options):
    assert_undecided(check(Bounded(bound=bound), silent, **options))


def test_a_search_on_disk_finds_the_timer(tmp_path):
    assert_undecided(check(Bounded(), silent, spill=tmp_path))


@pytest.mark.parametrize("options", ENGINES, ids=str)
def test_heartbeats_that_reach_the_boundary_before_another_counter_cast_no_doubt(options):
    assert check(Bounded((Counter(("alarm",)), Counter())), silent, **options).outcome is Outcome.HOLDS


def test_a_fault_can_start_the_wait():
    assert_undecided(check(Bounded((Counter(("alarm",)), Counter())), silent, crashes=1))


def test_a_counterexample_stands():
    assert check(Bounded(), silent, premature=1).outcome is Outcome.VIOLATED


@frozen
class Ticks(Observer):
    count: int = 0

    def observe(self, event):
        return Ticks(self.count + (event.kind is Kind.CHOICE))


@frozen
class Blinker(Counter):
    is_on: bool = durable(False)

    @choice
    def tick(self):
        yield self.become(is_on=not self.is_on)
        yield self.become(count=self.count + 1)


def test_a_loop_in_which_the_timer_waits_is_no_counterexample():
    rings = eventually(lambda world: world["alarm"].has_rung, name="rings")
    assert_undecided(check(Bounded((Blinker(),)), rings))


@frozen
class Metronome(Counter):
    @timeout
    def tick(self):
        return self.become(count=self.count + 1).send(self.listeners, Beat())


TIMING = Timing("1ms", timeouts={"alarm": "9ms", "N0": "2ms"})


def test_under_time_bounds_the_boundary_must_outlast_the_timer():
    assert_undecided(check(Bounded((Metronome(),)), silent, timing=TIMING))
    assert check(Bounded((Metronome(),), bound=4), silent, timing=TIMING).outcome is Outcome.VIOLATED


def test_under_time_bounds_heartbeats_cast_no_doubt():
    assert check(Bounded((Metronome(("alarm",)),)), silent, timing=TIMING).outcome is Outcome.HOLDS


@frozen
class Poller(Node):
    @choice
    def poll(self):
        return self.send(self.id, Beat())


def test_a_violation_with_two_copies_is_still_found():
    one_copy = always(lambda world: len(world.in_flight()) <= 1, name="one copy")
    assert check(Bounded((Counter(), Poller())), one_copy).outcome is Outcome.VIOLATED


class BoundedByObserver(Bounded):
    def observers(self):
        return {"ticks": Ticks()}

    def within_boundary(self, world):
        return world.observer("ticks").count <= self.bound


def test_a_boundary_on_an_observer_keeps_a_timer_waiting():
    assert check(BoundedByObserver((Poller(),)), silent).outcome is not Outcome.HOLDS


@pytest.mark.slow
def test_the_automatic_search_still_reaches_a_goal_with_a_fault():
    rings = possible(lambda world: world["alarm"].has_rung, name="rings")
    assert climb(Bounded(), [rings], max_work=0.2)["rings"].outcome is Outcome.HOLDS


@pytest.mark.slow
def test_a_wait_under_some_faults_puts_no_caveat_on_the_others():
    counts = always(lambda world: world["N0"].count >= 0, name="counts")
    standing = climb(Bounded((Counter(("alarm",)), Counter()), bound=1), [counts], max_work=0.2)["counts"]
    assert (standing.outcome, standing.boundary_note) == (Outcome.HOLDS, "")


@frozen
class LateAlarm(Alarm):
    is_set: bool = durable(False)

    @timeout(awaiting=lambda self: "N0")
    def ring(self):
        if self.is_set and not self.has_rung:
            return self.become(has_rung=True)

    @on(Beat)
    def hear(self):
        return self.become(is_set=True)


@frozen
class Starter(Counter):
    """Sets the alarm in its second round."""

    @choice
    def tick(self):
        return self.become(count=self.count + 1).send(["alarm"] if self.count == 1 else [], Beat())


@frozen
class PeriodicStarter(Starter):
    @timeout
    def tick(self):
        return super().tick()


class StartedLate(Bounded):
    def nodes(self):
        return super().nodes() | {"alarm": LateAlarm()}


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("starter", [Starter(), PeriodicStarter()], ids=["busy", "held"])
def test_a_wait_that_begins_in_the_last_round_counts(starter, options):
    assert_undecided(check(StartedLate((starter,)), silent, **options))


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("sender", [Counter, Metronome], ids=["busy", "held"])
def test_one_round_that_resets_the_timer_excuses_the_last(sender, options):
    assert check(StartedLate((sender(("alarm",)),)), silent, **options).outcome is Outcome.HOLDS


@frozen
class Echo(Counter):
    @on(Beat)
    def tick(self):
        return self.become(count=self.count + 1).send(self.id, Beat())


class StartedByAlarm(Bounded):
    def in_flight(self):
        return [Envelope("alarm", "N0", Beat())]


@pytest.mark.parametrize("options", ENGINES, ids=str)
def test_the_only_round_may_have_another_sender_than_the_exit(options):
    assert_undecided(check(StartedByAlarm((Echo(),), bound=1), silent, **options))
