"""A paused node keeps its state and takes no step, even between a check and a send. The borders are derived."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN
from testkit.terminal_text import to_text

from everyway import (
    PASSED,
    Deadline,
    Faults,
    Kind,
    Message,
    Node,
    Observer,
    Process,
    Protocol,
    System,
    Timing,
    UsageError,
    check,
    choice,
    deadline,
    durable,
    eventually,
    every_step,
    never,
    on,
    possible,
    suspect,
    timeout,
    volatile,
)
from everyway.api.schedules import follow, spell, unknown_name
from everyway.api.views.run_page import page_data
from everyway.counterexamples.drawing.svg import to_svg
from everyway.explorer.engines.timed import runner
from everyway.proofs.timing.condition import format_cell
from everyway.proofs.timing.parameters import parameters_of
from everyway.proofs.timing.region import region
from everyway.reports.check_json import as_json


class Acquire(Message): ...


class Granted(Message):
    token: int  # 0: refused


class Write(Message):
    token: int


@frozen
class Client(Process):
    trust = deadline("6s")
    until: Deadline = volatile(PASSED)
    has_asked: bool = durable(False)
    token: int = volatile(0)

    @choice
    def acquire(self):
        if not self.has_asked:
            return self.become(has_asked=True, until=self.trust()).call("lock", Acquire())

    @on(Granted)
    def hold(self, granted):
        return self.become(token=granted.token)

    @choice
    def write(self):
        if self.token and not self.until.has_passed:
            return self.become(token=0, until=PASSED).send("storage", Write(self.token))


@frozen
class Lock(Process):
    lease = deadline("10s")
    until: Deadline = durable(PASSED)
    token: int = durable(0)

    @on(Acquire)
    def grant(self):
        if not self.until.has_passed:
            return self.answer(Granted(0))
        return self.become(until=self.lease(), token=self.token + 1).answer(Granted(self.token + 1))


@frozen
class Storage(Node):
    has_fence: bool
    written: tuple[int, ...] = durable(())

    @on(Write)
    def write(self, write):
        if not (self.has_fence and write.token < max(self.written, default=0)):
            return self.become(written=(*self.written, write.token))


@never
def stale_write(world):
    return world["storage"].written == (2, 1)


@possible
def both_write(world):
    return world["storage"].written == (1, 2)


class Unfenced(Protocol):
    has_fence = False
    timing = Timing("0..1s")

    def nodes(self):
        return {"A": Client(), "lock": Lock(), "storage": Storage(self.has_fence), "B": Client()}

    def promises(self):
        return [stale_write, both_write]


class Fenced(Unfenced):
    has_fence = True


def outcome(model, promise, length="any", delay="0s", pauses=1, **faults):
    timing = Timing(delay, lasting={"pauses": length})
    return one_search(model, [promise], pauses=pauses, timing=timing, **faults).verdicts[0].outcome.value


@pytest.mark.parametrize(("length", "expected"), [("2.9s", "holds"), ("3s", "violated")])
def test_a_pause_falls_between_the_check_and_the_write(length, expected):
    """The client checks at 6 s at the latest, and the write takes 1 s: 6 + pause + 1 < 10."""
    assert outcome(Unfenced(), stale_write, length, "0..1s") == expected


@pytest.mark.campaign
@pytest.mark.slow
def test_fencing_survives_a_pause_of_any_length():
    assert outcome(Fenced(), stale_write, "any", "0..1s") == "holds"


@frozen
class Design(Protocol):
    members: tuple

    def nodes(self):
        return dict(self.members)


@frozen
class Member(Node):
    @timeout(after="1s")
    def beat(self):
        return self.send("M", Write(0))


@frozen
class Monitor(Node):
    has_evicted: bool = durable(False)

    @on(Write)
    def hear(self):
        return self.stay()

    @timeout(after="5s", awaiting=lambda node: "A")
    def evict(self):
        if not self.has_evicted:
            return self.become(has_evicted=True)


@pytest.mark.parametrize(
    ("pauses", "length", "expected"),
    [
        ("1:M", "3.9s", "holds"),
        ("1:M", "4s", "violated"),
        ("2:A", "1.9s", "holds"),
        ("2:A", "2s", "violated"),
    ],
)
def test_an_overdue_timer_may_fire_before_the_messages_that_have_waited(pauses, length, expected):
    """The pauses begin just before a heartbeat: 1 + all pauses < 5."""
    evicted = never(lambda world: world["M"].has_evicted, name="evicted")
    assert outcome(Design((("A", Member()), ("M", Monitor()))), evicted, length, pauses=pauses) == expected


@frozen
class Caller(Process):
    result: str = durable("")

    @choice
    def ask(self):
        if not self.result and not self.calls:
            return self.call("lock", Acquire())

    @on(Granted)
    def finish(self):
        return self.become(result="answered")

    @timeout(after="5s", awaiting="calls")
    def give_up(self):
        return self.become(result="gave up")


CALL = Design((("C", Caller()), ("lock", Lock())))


@pytest.mark.parametrize("pauses", ["1:C", "1:lock"])
@pytest.mark.parametrize(("length", "expected"), [("2.9s", "holds"), ("3s", "violated")])
def test_a_pause_on_either_side_delays_a_call(pauses, length, expected):
    """Request, pause and answer: 1 + pause + 1 < 5."""
    gave_up = never(lambda world: world["C"].result == "gave up", name="gave up")
    assert outcome(CALL, gave_up, length, "1s", pauses) == expected


def test_a_pause_of_any_length_ends_and_loses_nothing():
    assert outcome(CALL, eventually(lambda world: bool(world["C"].result), name="ends"), pauses=2) == "holds"


@frozen
class Leader(Node):
    """Answers a read only if it has the lease when the read arrives."""

    asks_the_clock: bool
    lease = deadline("9s")
    until: Deadline | None = volatile(None)
    has_timed_out: bool = volatile(False)
    has_answered: bool = durable(False)

    @choice
    def lead(self):
        if self.until is None:
            return self.become(until=self.lease()).send("R", Granted(1))

    @timeout(after="9s")
    def step_down(self):
        if self.until and not self.has_timed_out:
            return self.become(has_timed_out=True)

    @on(Acquire)
    def read(self):
        return self.become(
            has_answered=not (self.until.has_passed if self.asks_the_clock else self.has_timed_out)
        )


@frozen
class LateReader(Node):
    is_waiting: bool = durable(False)

    @on(Granted)
    def wait(self):
        return self.become(is_waiting=True)

    @timeout(after="10s")
    def read(self):
        if self.is_waiting:
            return self.become(is_waiting=False).send("L", Acquire())


@pytest.mark.parametrize(("asks_the_clock", "expected"), [(True, "holds"), (False, "violated")])
def test_a_deadline_passes_during_a_pause_but_a_timer_waits(asks_the_clock, expected):
    stale_read = never(lambda world: world["L"].has_answered, name="stale read")
    assert outcome(Design((("L", Leader(asks_the_clock)), ("R", LateReader()))), stale_read) == expected


@frozen
class Watcher(Node):
    suspected: frozenset = durable(frozenset())

    @suspect
    def note(self, peer):
        if peer not in self.suspected:
            return self.become(suspected=self.suspected | {peer})


@pytest.mark.parametrize("python_zones", [1, 10_000])
@pytest.mark.parametrize(("pauses", "expected"), [(0, "holds"), ("1:A", "violated"), ("1:M", "holds")])
def test_a_paused_node_may_be_suspected(pauses, expected, python_zones, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", python_zones)
    suspected = never(lambda world: "A" in world["M"].suspected, name="suspected")
    assert (
        outcome(Design((("A", Member()), ("M", Watcher()))), suspected, pauses=pauses, crashes=0) == expected
    )


def test_a_promise_that_compares_nodes_sees_no_change_in_a_pause():
    unchanged = every_step(lambda before, _, after: before["A"] == after["A"], name="same")
    assert outcome(Design((("A", Member()), ("M", Monitor()))), unchanged) == "holds"


@frozen
class PauseCounter(Observer):
    by_kind: int = 0
    by_flag: int = 0

    def observe(self, event):
        return PauseCounter(self.by_kind + (event.kind is Kind.PAUSE), self.by_flag + event.action.paused)


class Counted(Design):
    def observers(self):
        return {"pauses": PauseCounter()}


@never
def miscounted(world):
    begun, counter = 2 - world.faults_left("pauses"), world.observer("pauses")
    return (counter.by_kind, counter.by_flag) != (begun, begun)


@pytest.mark.parametrize("python_zones", [1, 10_000])
def test_an_observer_sees_each_pause_once(python_zones, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", python_zones)
    assert outcome(Counted((("A", Member()), ("M", Monitor()))), miscounted, "1s", pauses=2) == "holds"


def test_a_paused_node_suspects_nobody():
    system = System(Design((("A", Member()), ("M", Watcher()))), Faults(pauses="1:M", crashes="1:A"))
    *_, run = follow(system, ["M pauses", "A crashes"])
    assert [spell(action) for action, _ in system.steps(run.path[-1].state)] == ["M resumes"]


@pytest.mark.parametrize("options", [{}, {"timing": Timing("1ms")}])
def test_without_durations_a_pause_is_refused(options):
    with pytest.raises(UsageError, match="--timeouts early"):
        check("2pc", pauses=1, **options)


EVICTED = never(lambda world: world["M"].has_evicted, name="evicted")


class Heartbeats(Protocol):
    def nodes(self):
        return {"A": Member(), "M": Monitor()}


@pytest.mark.parametrize(
    ("pauses", "drift", "kept"),
    [
        ("1:A", 0, "pauses < 4 s"),
        ("2:A", 0, "pauses < 2 s"),
        pytest.param("5:A", 0, "pauses < 800 ms", marks=CAMPAIGN),
        ("1:A", "1%", "pauses < 3.94 s"),
    ],
)
def test_the_longest_pause_is_found_with_a_few_checks(pauses, drift, kept):
    system = System(Heartbeats(), Faults(pauses=pauses))
    parameters = parameters_of(system, Timing("0s", drift=drift), is_delay_unknown=False, lengths=["pauses"])
    found = region(system, EVICTED, parameters)
    assert [format_cell(found, cell) for cell in found.kept] == [kept]
    assert found.is_complete
    assert found.decisions <= 12


@pytest.mark.campaign
@pytest.mark.slow
def test_every_output_shows_the_pause_on_its_node(monkeypatch):
    monkeypatch.setattr("everyway.api.views.run_page.MAX_EXPANDED_STATES", 50)
    report = check(Unfenced(), [stale_write], pauses="1:A")
    trace = report.trace(report.verdicts[0])
    (step,) = (step for step in as_json(report)["verdicts"][0]["trace"]["steps"] if step["paused"])
    assert (step["node"], step["held"]) == ("A", ["write token=1 to storage"])
    assert "╎" in to_text(trace, 80)
    assert ">paused<" in to_svg(trace, "light")
    assert "2111" in [row[1] for row in page_data(report)[0]["states"]]
    schedule = [spell(step.action) for step in trace.steps]
    assert {unknown_name(report.system, line) for line in schedule} == {""}
    *_, replayed = follow(report.system, schedule)
    assert tuple(visit.state for visit in replayed.path) == trace.states
