"""A report names a counter without a bound, a comma between steps, and a choice that timeouts wait for."""

import itertools
import time

import pytest
from attrs import frozen
from testkit.automata import automata
from testkit.one_search import one_search

from everyway import (
    Envelope,
    Message,
    Node,
    Process,
    Protocol,
    System,
    always,
    check,
    choice,
    durable,
    on,
    possible,
    timeout,
)
from everyway.explorer import Check
from everyway.explorer.control import time_limit
from everyway.explorer.growth import probe as growth_probe
from everyway.explorer.growth.probe import probe_growth
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.testing import CounterexampleFound, assert_holds

ANYTHING = always(lambda world: world.is_up("A"), name="anything")


class Order(Message):
    number: int = 0


class Sink(Node): ...


def pair(first, second=None, messages=()):
    class Pair(Protocol):
        may_be_unused = (Order,)

        def nodes(self):
            return {"A": first, "B": second or Sink()}

        def in_flight(self):
            return messages

    return Pair()


@frozen
class Client(Node):
    issued: int = durable(0)
    is_done: bool = durable(False)

    @choice
    def order(self):
        if not self.is_done:
            return self.become(issued=self.issued + 1).send("B", Order(self.issued))


class Quitting(Client):
    @choice
    def order(self):
        if not self.is_done:
            yield self.become(issued=self.issued - 1)
            yield self.become(is_done=True)


class Waiting(Client):
    @timeout
    def expire(self):
        return self.become(is_done=True)


class Wrapping(Client):
    @choice
    def order(self):
        return self.become(issued=(self.issued + 1) % 40)


class Echo(Node):
    @on(Order)
    def echo(self, order, sender):
        return self.send(sender, Order(order.number + 1))


@pytest.mark.parametrize("client", [Client, Quitting, Waiting])
def test_a_counter_is_found_behind_dead_ends_and_beside_late_timeouts(client):
    assert probe_growth(System(pair(client()))).component == "node A, field issued"


def test_a_counter_that_only_messages_carry_is_found():
    growth = probe_growth(System(pair(Echo(), Echo(), [Envelope("A", "B", Order())])))
    assert (growth.component, growth.bound.argument) == ("Order.number", "Order.number=3")


class Produce(Message):
    epoch: int
    number: int


class Reply(Message):
    is_accepted: bool


@frozen
class Producer(Process):
    epoch: int = durable(0)
    number: int = durable(0)

    @choice
    def produce(self):
        if not self.calls:
            return self.become(number=self.number + 1).call("B", Produce(self.epoch, self.number + 1))

    @on(Reply)
    def note(self, reply):
        return self.stay() if reply.is_accepted else self.become(epoch=self.epoch + 1, number=0)

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Broker(Process):
    epoch: int = durable(0)
    number: int = durable(0)

    @on(Produce)
    def append(self, batch):
        expected = self.number + 1 if batch.epoch == self.epoch else 1
        if batch.epoch >= self.epoch and batch.number == expected:
            return self.become(epoch=batch.epoch, number=batch.number).answer(Reply(True))
        return self.answer(Reply(False))


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize("seed", [1, 2])
def test_a_counter_is_found_although_each_increase_takes_the_probe_longer(seed):
    system = Check.of(pair(Producer(), Broker()), ANYTHING, timeouts="early", bound="A.number=3").system
    assert probe_growth(system, seed, patience=1 + seed).bound.argument == "A.epoch=3"


def test_counters_that_wrap_around_do_not_grow():
    assert probe_growth(System(pair(Wrapping(), Wrapping()))) is None


def test_a_running_check_names_the_counter_once_and_so_does_its_report(monkeypatch, caplog):
    monkeypatch.setattr(growth_probe, "PROBE_AFTER_WORK", (0, 0))
    monkeypatch.setattr(time_limit, "TICK_SECONDS", 1e-4)
    report = check(pair(Client()), ANYTHING, max_states=500)
    assert report.growth.component == "node A, field issued"
    assert caplog.messages == [
        "A.issued keeps growing, so the search may never end. No bug lies within a small bound. "
        "To end the check at that bound, and miss any bug beyond that, add bound={'A.issued': 3}"
    ]


def test_an_undecided_assertion_names_the_counter_and_the_keyword():
    with pytest.raises(
        CounterexampleFound, match=r"undecided.*\nA.issued keeps growing.*bound=\{'A.issued': 3\}"
    ):
        assert_holds(pair(Client()), ANYTHING, max_states=500)


@pytest.mark.parametrize("engine", ["auto", "reference", "diagrams"])
@pytest.mark.parametrize(("threshold", "probes"), [(1e-9, 1), (2, 0)])
def test_counted_work_starts_the_probe_however_slow_the_machine_is(monkeypatch, engine, threshold, probes):
    probed = []
    monkeypatch.setattr(growth_probe, "PROBE_AFTER_WORK", (threshold,))
    monkeypatch.setattr(growth_probe, "probe_growth", lambda system, **_: probed.append(system))
    monkeypatch.setattr(time, "monotonic", itertools.count(time.monotonic(), 10).__next__)
    assert check(pair(Wrapping()), ANYTHING, engine=engine).is_complete
    assert len(probed) == probes


@pytest.mark.parametrize(
    ("steps", "codes"),
    [
        (lambda node: (node.become(is_done=True), node.send("B", Order())), ["tuple-of-steps"]),
        (lambda node: (node.send("B", Order()), node.become(is_done=True)), ["tuple-of-steps"]),
        (lambda node: [node.become(is_done=True), node.send("B", Order())], []),
        (lambda node: (node.stay(), node.send("B", Order())), []),
        (lambda node: (node.become(is_done=True), node.become(issued=1).send("B", Order())), []),
    ],
)
def test_a_tuple_is_named_if_one_step_only_changes_the_node_and_the_other_only_sends(steps, codes):
    @frozen
    class Replier(Node):
        issued: int = durable(0)
        is_done: bool = durable(False)

        @on(Order)
        def reply(self):
            return steps(self)

    report = one_search(pair(Replier(), messages=[Envelope("B", "A", Order())]), ANYTHING)
    assert [notice.code for notice in report.notices if notice.code == "tuple-of-steps"] == codes


def test_the_handler_with_the_comma_is_named():
    class Split(Client):
        @choice
        def order(self):
            if not self.is_done:
                return self.become(is_done=True), self.send("B", Order())

    line = Split.order.__code__.co_firstlineno
    texts = {finding.code: finding.text for finding in one_search(pair(Split()), ANYTHING).notices}
    assert texts["tuple-of-steps"].startswith(f"test_draft_hints.py:{line}: Split.order returns a tuple")


@frozen
class Customer(Node):
    has_cancelled: bool = durable(False)

    @choice
    def cancel(self):
        if not self.has_cancelled:
            return self.become(has_cancelled=True)


@pytest.mark.parametrize(
    ("awaited", "options", "is_named"),
    [
        ((), {}, True),
        (("B",), {}, False),
        ((), {"fairness": "exempt=cancel"}, False),
        ((), {"timeouts": "early"}, False),
    ],
)
def test_a_choice_is_named_if_a_late_timeout_waits_for_it_unexpectedly(awaited, options, is_named):
    @frozen
    class Expiring(Node):
        has_expired: bool = durable(False)

        @timeout(awaiting=lambda node: awaited)
        def expire(self):
            if not self.has_expired:
                return self.become(has_expired=True)

    model = pair(Expiring(), Customer())
    assert assumptions(check(model, ANYTHING, **options).findings) == ()  # nothing is missed
    goal = possible(
        lambda world: world["A"].has_expired and not world["B"].has_cancelled, name="expires first"
    )
    report = check(model, [ANYTHING, goal], **options)
    text = "timeouts do not fire while the choice cancel is possible"
    text += "; to let them fire first, use --fairness exempt=cancel"
    assert [finding.text for finding in assumptions(report.findings)] == ([text] if is_named else [])


def test_a_choice_is_named_if_it_keeps_a_heartbeat_from_ever_being_sent():
    design = automata([(0, "choice", 1), (0, "timeout", 0, "B!x")], [(0, "x", 0)]).protocol
    texts = [finding.text for finding in assumptions(check(design, ANYTHING).findings)]
    assert [text.partition(";")[0] for text in texts] == [
        "timeouts do not fire while the choice choose is possible"
    ]


@pytest.mark.parametrize(("lowest", "outcome"), [(0, "holds"), (1, "violated")])
def test_a_huge_range_in_a_condition_is_not_listed(lowest, outcome):
    fits = always(lambda world: world["A"].issued in range(lowest, 2**64), name="fits")
    assert check(pair(Wrapping()), fits).outcome.value == outcome
