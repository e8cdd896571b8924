"""A pass does not rest on a timer that the boundary keeps from firing."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.random_cases import campaign_except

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
    assume,
    check,
    choice,
    climb,
    durable,
    eventually,
    on,
    possible,
    timeout,
)
from everyway.answer.case import case_of
from everyway.cli.frontier_summary import printing_frontier
from everyway.cli.options import ReportOptions
from everyway.explorer import Check, Verdict, Waits
from everyway.explorer.safeguards.regions.region import OutOfWorkError
from everyway.explorer.safeguards.regions.tables import TableRegion
from everyway.explorer.safeguards.stalls.held_timers import WaitingTimers, doubt_if_held
from everyway.reports.frontier_verdict import describe_outcome

ENGINES = [{}, {"engine": "reference"}, {"reduce": True}, {"search": "dfs"}]
REASON = "timeout ring of alarm does not fire in some runs"


@pytest.fixture(autouse=True)
def narrow_regions(monkeypatch):
    """Four doublings of these small bounds are enough."""
    monkeypatch.setattr("everyway.explorer.growth.doubling.MIN_LAST_RISE", 0)


@pytest.fixture(autouse=True)
def no_numbered_cycles(monkeypatch):
    """These rules apply where the timeouts of ``test_numbered_traffic.py`` decide nothing, as in a large search."""
    monkeypatch.setattr("everyway.explorer.decide.procedure.MAX_NUMBERED_STATES", 0)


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
    assert verdict.waits is Waits.STARVED
    last = report.unconfirmed_trace(verdict).states[-1]
    assert (last["alarm"].has_rung, report.system.protocol.within_boundary(last)) == (False, False)


@pytest.mark.parametrize(("bound", "options"), [*((1, one) for one in ENGINES), (0, {}), (3, {})], ids=str)
def test_a_counter_keeps_an_unrelated_timer_waiting(bound, options):
    assert_undecided(one_search(Bounded(bound=bound), silent, **options))


@pytest.mark.parametrize(("bound", "has_advice"), [("messages=2", False), ("N0.count=2", True)])
def test_a_cap_is_advised_only_if_a_counter_grows(bound, has_advice):
    class Unbounded(Protocol):
        def nodes(self):
            return Bounded().nodes()

    report = one_search(Unbounded(), silent, bound="N0.count=2")
    timers = WaitingTimers(dict.fromkeys(report.statistics.waiting_timers))
    system = Check.of(Unbounded(), silent, bound=bound).system
    verdict = doubt_if_held(Verdict(silent, Outcome.HOLDS), system, report.search, timers)
    assert (verdict.why.partition(",")[0], "min(n + 1, 3)" in verdict.why) == (REASON, has_advice)


def test_a_search_on_disk_finds_the_timer(tmp_path):
    assert_undecided(one_search(Bounded(), silent, spill=tmp_path))


@pytest.mark.parametrize("options", ENGINES, ids=str)
def test_heartbeats_that_reach_the_boundary_before_another_counter_cast_no_doubt(options):
    assert one_search(Bounded((Counter(("alarm",)), Counter())), silent, **options).outcome is Outcome.HOLDS


def test_a_fault_can_start_the_wait():
    assert_undecided(check(Bounded((Counter(("alarm",)), Counter())), silent, crashes=1))


def test_a_counterexample_stands():
    assert one_search(Bounded(), silent, premature=1).outcome is Outcome.VIOLATED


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
    assert_undecided(one_search(Bounded((Blinker(),)), rings))


@frozen
class Metronome(Counter):
    @timeout
    def tick(self):
        return self.become(count=self.count + 1).send(self.listeners, Beat())


TIMING = Timing("1ms", timeouts={"alarm": "9ms", "N0": "2ms"})


def test_under_time_bounds_the_boundary_must_outlast_the_timer():
    [verdict] = check(Bounded((Metronome(),)), silent, timing=TIMING).verdicts
    assert verdict.why.startswith("a run beyond within_boundary seems to break it")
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
    assert climb(Bounded(), [rings], max_work=1, quick=True, workers=1)["rings"].outcome is Outcome.HOLDS


@pytest.mark.slow
def test_a_wait_under_some_faults_puts_no_caveat_on_the_others():
    counts = always(lambda world: world["N0"].count >= 0, name="counts")
    standing = climb(Bounded((Counter(("alarm",)), Counter()), bound=1), [counts], max_work=0.2, workers=1)[
        "counts"
    ]
    assert (standing.holds_without_faults, standing.boundary_note) == (True, "")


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


@pytest.mark.parametrize("options", campaign_except(ENGINES, *ENGINES[:2]), ids=str)
@pytest.mark.parametrize("starter", [Starter(), PeriodicStarter()], ids=["busy", "held"])
def test_a_wait_that_begins_in_the_last_round_counts(starter, options):
    assert_undecided(one_search(StartedLate((starter,)), silent, **options))


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("sender", [Counter, Metronome], ids=["busy", "held"])
def test_one_round_that_resets_the_timer_excuses_the_last(sender, options):
    assert one_search(StartedLate((sender(("alarm",)),)), silent, **options).outcome is Outcome.HOLDS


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
    assert_undecided(one_search(StartedByAlarm((Echo(),), bound=1), silent, **options))


# The waits that the boundary has cut off are followed beyond it.


@frozen
class Worker(Node):
    """Its timer runs while the count is below ``busy``, modulo the period. It rests at ``last``."""

    busy: int
    period: int = 2_000
    last: int = 1_000
    count: int = durable(0)
    gave_up: bool = durable(False)

    @choice
    def work(self):
        if self.count < self.last:
            return self.become(count=self.count + 1)

    @timeout
    def give_up(self):
        if self.count % self.period < self.busy and not self.gave_up:
            return self.become(gave_up=True)


@frozen
class Working(Protocol):
    worker: Worker

    def nodes(self):
        return {"worker": self.worker}


PATIENT = always(lambda world: not world["worker"].gave_up, name="patient")


@pytest.mark.parametrize(
    ("worker", "waits"),
    [
        pytest.param(Worker(1), Waits.ENDED, id="stops within the bound"),
        pytest.param(Worker(20), Waits.ENDED, id="stops beyond it"),
        pytest.param(Worker(1, period=2), Waits.STARVED, id="goes on and off"),
        pytest.param(Worker(1, period=3), Waits.STARVED, id="is off at each bound"),
        pytest.param(Worker(100), Waits.STARVED, id="runs on"),
    ],
)
def test_a_timer_starves_unless_its_wait_can_end(worker, waits):
    report = one_search(Working(worker), PATIENT, bound="worker.count=4")
    assert report["patient"].waits is waits
    assert len(report.statistics.waiting_timers) == (waits is Waits.STARVED)


class PatientWorker(Worker):
    """Its timer awaits its own work, so the timeout does not overtake a slow choice."""

    @timeout(awaiting="id")
    def give_up(self):
        return super().give_up()


def test_a_timer_that_fires_beyond_the_bound_withholds_the_pass_that_it_breaks():
    verdict = check(Working(PatientWorker(100, last=20)), PATIENT, bound="worker.count=4")["patient"]
    assert verdict.why == "a run beyond the bound seems to break it; widen that to worker.count ≤ 20"


@pytest.mark.parametrize("busy", [1, 6])
def test_a_wait_that_cannot_be_followed_gets_no_tick(monkeypatch, busy):
    def fail(*_):
        raise OutOfWorkError

    monkeypatch.setattr(TableRegion, "set_bound", fail)
    verdict = check(Working(PatientWorker(busy)), PATIENT, bound="worker.count=4")["patient"]
    assert (verdict.outcome, verdict.waits) == (Outcome.UNKNOWN, Waits.UNFOLLOWED)


@frozen
class Gambler(Worker):
    @choice
    def work(self):
        if self.count < self.last:
            yield self.become(count=self.count + 1)
            yield self.become(last=0, busy=0)


def test_one_way_out_of_a_wait_is_enough():
    assert one_search(Working(Gambler(100)), PATIENT, bound="worker.count=4")["patient"].waits is Waits.ENDED


@frozen
class Answerer(LateAlarm):
    is_set: bool = durable(True)

    @on(Beat)
    def hear(self):
        return self.send("N0", Beat())


@frozen
class Pinger(Counter):
    @on(Beat)
    def tick(self):
        return self.become(count=self.count + 1).send("alarm", Beat())


@pytest.mark.parametrize("sender", [Metronome(("alarm",)), Pinger()], ids=["on a timer", "on each reply"])
def test_a_mere_reply_resets_no_timer(sender):
    class Answering(StartedByAlarm):
        def nodes(self):
            return {"alarm": Answerer(), "N0": sender}

    assert one_search(Answering(), silent)["silent"].waits is Waits.STARVED


def test_a_goal_behind_a_starved_timer_names_it():
    assert_undecided(check(Bounded(), possible(lambda world: world["alarm"].has_rung)))


def test_a_starved_timer_hides_no_stall():
    stops = eventually(lambda world: world["N0"].count < 0, name="stops")
    verdict = one_search(Bounded(), stops)["stops"]
    assert (verdict.waits, verdict.why.endswith(REASON)) == (Waits.GROWING, True)


@frozen
class Lateness(Observer):
    was_late: bool = False

    def observe(self, event):
        return Lateness(True) if event.action.is_late else self


def test_early_timeouts_decide_nothing_if_an_observer_can_tell_them_from_late_ones():
    class Watched(Bounded):
        def observers(self):
            return {"lateness": Lateness()}

    assert_undecided(check(Watched(), always(lambda world: not world.observer("lateness").was_late)))


@frozen
class Chooser(Counter):
    """Sends heartbeats to only one of two alarms."""

    chosen: str | None = durable(None)

    @choice
    def tick(self):
        for listener in [self.chosen] if self.chosen else ["A", "B"]:
            yield self.become(count=self.count + 1, chosen=listener).send(listener, Beat())


def test_under_symmetry_the_run_starves_the_timer_that_is_named():
    class Symmetric(Bounded):
        def nodes(self):
            return {"A": Alarm(), "B": Alarm(), "N0": Chooser()}

        def interchangeable(self):
            return [["A", "B"]]

    report = one_search(
        Symmetric(), always(lambda world: not any(one.has_rung for one in world.nodes(Alarm)))
    )
    run = report.verdicts[0].unconfirmed.verdict
    assert report.statistics.alike
    assert {run.stall.timer.node, run.path[-1].state["N0"].chosen} == {"A", "B"}


@pytest.mark.slow
def test_the_automatic_search_shows_the_run_of_a_timer_that_starves_after_a_fault(capsys):
    class Punctual(Bounded):
        assumes = (assume(premature=0),)

    found = climb(
        Punctual((Counter(("alarm",)), Counter()), bound=1), [silent], max_work=1, quick=True, workers=1
    )
    [run] = found.unconfirmed
    assert (found.outcome, run.combination.faults) == (Outcome.UNKNOWN, {"crashes": 1})
    assert case_of(run).counterexample().stall.startswith(REASON)
    assert describe_outcome(found).startswith("Undecided")
    with printing_frontier(found, ReportOptions(), ["m.py"]):
        assert " ".join(capsys.readouterr().out.split()).count(REASON) == 1
