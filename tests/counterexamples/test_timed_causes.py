"""The experiments on a timed run keep to its clocks, so a fault that only lets a timer expire is a cause."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.terminal_text import to_text
from testkit.timed_designs import Payment, model_of

from everyway import (
    LATER,
    PASSED,
    Deadline,
    Kind,
    Message,
    Node,
    Timing,
    deadline,
    durable,
    eventually_always,
    never,
    on,
    suspect,
    timeout,
)
from everyway.counterexamples.drawing.annotations import step_notes
from everyway.counterexamples.drawing.layout import format_times
from everyway.counterexamples.explaining.explanation import summarize_cause
from everyway.counterexamples.replaying.replay import replayed, schedule_of
from everyway.language import System
from everyway.language.semantics.runs import follow


class Beat(Message): ...


@frozen
class Worker(Node):
    @timeout(after="1s")
    def beat(self):
        return self.send("master", Beat())


@frozen
class Master(Node):
    worker: str = "worker"
    has_evicted: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(after="3s", awaiting="worker")
    def evict(self):
        if not self.has_evicted:
            return self.become(has_evicted=True)


@frozen
class Detector(Node):
    has_evicted: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @suspect(after="3s")
    def evict(self, _):
        if not self.has_evicted:
            return self.become(has_evicted=True)


@never
def evicted(world):
    return world["master"].has_evicted


@eventually_always
def is_member(world):
    return not world["master"].has_evicted


EVICTION = model_of(worker=Worker(), master=Master())


def trace_of(model, promise, **options):
    report = one_search(model, promise, deadlock=False, **options)
    return report.trace(report.verdicts[0])


def causes_of(trace):
    return [cause.text for cause in trace.root_causes]


@pytest.mark.parametrize("promise", [evicted, is_member])
@pytest.mark.parametrize(
    ("faults", "cause"),
    [
        ({"pauses": "1:master"}, "the pause of master"),
        ({"pauses": "1:worker"}, "the pause of worker"),
        ({"partitions": 1}, "the partition of worker from master"),
        ({"crashes": "1:worker"}, "the crash of worker"),
    ],
)
def test_an_outage_that_lets_a_timer_fire_is_marked(promise, faults, cause):
    trace = trace_of(EVICTION, promise, **faults)
    number = next(step.number for step in trace.steps if step.is_fault)
    effect = ", which lets evict of master fire"
    assert causes_of(trace) == [cause + effect]
    assert number in trace.marked
    assert list(summarize_cause(trace)) == [("caused by", [f"{cause} in step {number}{effect}"])]


def test_a_partition_that_lets_a_detector_report_is_marked():
    trace = trace_of(model_of(worker=Worker(), master=Detector()), evicted, partitions=1)
    assert causes_of(trace) == ["the partition of worker from master, which lets evict of master fire"]


@pytest.mark.parametrize("delay", ["0s", "0..100ms"])
def test_each_lost_heartbeat_is_marked_and_their_effect_is_stated_once(delay):
    trace = trace_of(EVICTION, evicted, losses=2, timing=Timing(delay))
    loss = "the loss of beat from worker to master"
    assert causes_of(trace) == [loss, f"{loss}, which lets evict of master fire"]
    assert trace.marked == (*(step.number for step in trace.steps if step.is_fault), len(trace.steps))


def test_the_first_of_many_equal_losses_stands_for_all():
    trace = trace_of(EVICTION, evicted, losses=9, timing=Timing(timeouts={"evict": "10s"}))
    assert causes_of(trace) == [
        "the loss of beat from worker to master, repeated 8 more times, which lets evict of master fire"
    ]


def test_a_few_equal_losses_are_all_marked():
    trace = trace_of(EVICTION, evicted, losses=5, timing=Timing(timeouts={"evict": "6s"}))
    assert len(trace.root_causes) == 1
    assert sorted(step_notes(trace)) == list(trace.marked)
    assert trace.marked == (*(step.number for step in trace.steps if step.is_fault), len(trace.steps))


def test_a_fault_without_which_the_timer_fires_too_is_not_marked():
    model = model_of(worker=Worker(), master=Master(), bystander=Worker())
    report = one_search(model, evicted, deadlock=False, crashes="1:worker", pauses="1:bystander")
    trace = report.trace(report.verdicts[0])
    system, [(_, start), *_] = report.check.system, schedule_of(trace)
    assert isinstance(system, System)
    pause = next(one for one, _ in system.steps(start) if one.kind is Kind.PAUSE)
    kept = [step for step in trace.steps if "bystander" not in step.text]
    run = follow(system, start, [pause, *(step.action for step in kept)])
    times = [0, 0, *(step.time for step in kept)]
    longer = replayed(system, report.verdicts[0].property, run, timing=report.check.timing, times=times)
    assert causes_of(longer) == ["the crash of worker, which lets evict of master fire"]


def test_a_crash_is_named_with_a_timer_that_needs_it_and_not_with_a_longer_one():
    trace = trace_of(Payment(), "charged once", crashes="1:client", restarts=1)
    assert causes_of(trace) == ["the crash of client, which lets retry of client fire"]


class Acquire(Message): ...


class Write(Message): ...


@frozen
class Writer(Node):
    has_written: bool = durable(False)

    @timeout(after="1s")
    def write(self):
        if not self.has_written:
            return self.become(has_written=True).send("store", Write())


@frozen
class Store(Node):
    lease = deadline("1min")
    until: Deadline = durable(PASSED)
    is_open: bool = durable(False)
    is_late: bool = durable(False)

    @timeout(after="0s")
    def open(self):
        if not self.is_open:
            return self.become(is_open=True, until=self.lease())

    @on(Write)
    def write(self):
        return self.become(is_late=self.is_open and self.until.has_passed)

    @on(Acquire)
    def grant(self):
        return self.become(is_late=True) if self.is_open and self.until.has_passed else LATER


@never
def late(world):
    return world["store"].is_late


def test_a_pause_that_interrupts_a_timeout_is_a_cause():
    model = model_of(writer=Writer(), store=Store())
    report = one_search(model, late, deadlock=False, pauses="1:writer")
    trace = report.trace(report.verdicts[0])
    assert [step.kind for step in trace.steps if step.paused] == [Kind.TIMEOUT]
    assert causes_of(trace) == ["the pause of writer"]
    assert [heading for heading, _ in summarize_cause(trace)] == ["caused by"]
    assert "store's deadline lease passes (set at 0 s)" in [step.description for step in trace.steps]


@frozen
class Asker(Node):
    has_asked: bool = durable(False)

    @timeout(after="1s")
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("store", Acquire())


@frozen
class Shelf(Node):
    is_held: bool = durable(False)
    was_held: bool = durable(False)
    is_late: bool = durable(False)

    @on(Acquire)
    def grant(self):
        return LATER if self.is_held else self.become(is_held=True, was_held=True, is_late=self.was_held)

    @timeout(after="30s", since="is_held")
    def release(self):
        if self.is_held:
            return self.become(is_held=False)


def test_a_deferred_message_is_said_to_wait_at_its_receiver():
    trace = trace_of(model_of(asker=Asker(), store=Store()), late, timing=Timing("0..1s"))
    [remark] = [step.remark for step in trace.steps if step.remark]
    assert remark == f" (acquire waits at store, which defers it until step {len(trace.steps)})"
    assert "acquire waits at store" in to_text(trace, width=200)


def test_a_message_that_is_still_deferred_at_the_end_is_said_to_wait():
    @never
    def expired(world):
        return world["store"].is_open and world["store"].until.has_passed

    trace = trace_of(model_of(asker=Asker(), store=Store()), expired)
    assert [step.remark for step in trace.steps if step.sent] == [
        " (acquire waits at store, which defers it)"
    ]


def test_a_deferred_duplicate_is_said_to_wait():
    trace = trace_of(model_of(asker=Asker(), store=Shelf()), late, duplicates=1)
    remarks = [step.remark for step in trace.steps if step.is_fault]
    assert remarks == [f" (the copy waits at store, which defers it until step {len(trace.steps)})"]
    assert [heading for heading, _ in summarize_cause(trace)] == ["caused by"]


def test_a_message_that_arrives_after_a_partition_is_said_to_be_held_up():
    trace = trace_of(model_of(writer=Writer(), store=Store()), late, partitions=1)
    remarks = [step.remark for step in trace.steps if step.remark]
    assert remarks == [f" (write is held up by the partition until step {len(trace.steps)})"]


def test_a_message_to_a_paused_node_gets_no_remark():
    assert not any(step.remark for step in trace_of(EVICTION, evicted, pauses="1:master").steps)


@frozen
class Job(Node):
    tries: int = durable(0)

    @timeout(after=lambda node: "30s" if node.tries else "1h", awaiting="id")
    def attempt(self):
        if self.tries < 3:
            return self.become(tries=self.tries + 1)


def test_the_times_of_a_run_have_one_format():
    @never
    def gives_up(world):
        return world["job"].tries == 3

    trace = trace_of(model_of(job=Job()), gives_up)
    assert list(format_times(trace)) == ["1 h", "1 h 30 s", "1 h 1 min"]
    assert trace.moment == "at 1 h 1 min"
