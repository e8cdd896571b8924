"""The automatic search gives safety promises to the reduced search, and the rest to the tables."""

import pytest
from attrs import frozen
from testkit.planning import bare_climb, omit_stages, replace_stage, set_limits

from everyway import (
    Message,
    Network,
    Node,
    Outcome,
    Protocol,
    Timeouts,
    always,
    choice,
    climb,
    durable,
    never,
    on,
    parameter,
    timeout,
)
from everyway.answer.case import case_of
from everyway.explorer.automatic.frontier.frontier import Size
from everyway.explorer.automatic.frontier.planning import plan, requests
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.reports.frontier_wording import survived


def search(model, *properties, max_work=1, **options):
    return bare_climb(model, properties or None, max_work=max_work, **options)


@pytest.fixture
def reduced_results(monkeypatch):
    """The results of the reduced search."""
    results, record = [], requests.History.record

    def note(self, request, result):
        if result.is_from_reduced_search:
            results.append(result)
        record(self, request, result)

    monkeypatch.setattr(requests.History, "record", note)
    return results


class Item(Message):
    number: int


@frozen
class Sender(Node):
    items: int
    sent: int = durable(0)

    @choice
    def push(self):
        if self.sent < self.items:
            return self.become(sent=self.sent + 1).send("sink", Item(self.sent + 1))


@frozen
class Maximum(Node):
    last: int = durable(0)

    @on(Item)
    def take(self, item):
        if item.number > self.last:
            return self.become(last=item.number)


@frozen
class Flood(Protocol):
    """Any subset of the items may be in flight, so the tables have far too many states."""

    items: int = parameter(24, at_least=24, no_more_than=24)

    def nodes(self):
        return {"sender": Sender(self.items), "sink": Maximum()}

    def promises(self):
        return [always(lambda world: world["sink"].last <= world["sender"].sent, name="was sent")]


@pytest.mark.slow
def test_an_invariant_is_decided_under_all_faults_where_the_tables_decide_nothing(monkeypatch):
    set_limits(monkeypatch, MAX_DEPTH=4, PROBES=0, MIN_SLICE_WORK=0.1)
    found = search(Flood(), max_work=4, quick=True)
    kinds = ("losses", "duplicates", "crashes", "restarts", "partitions")
    assert [found["was sent"].most_survived(kind) for kind in kinds] == [ANY] * 5


def test_a_larger_size_is_covered_with_faults():
    @frozen
    class Few(Flood):
        items: int = parameter(1, at_least=1, no_more_than=2)

    found = search(Few(), max_work=5)
    assert found["was sent"].sizes == (Size("items", 2, found.kinds, is_unlimited=True),)
    assert survived(found["was sent"], found.kinds) == "survives any number of faults"
    [size] = found["was sent"].sizes
    assert (size.parameter, size.value, size.is_unlimited) == ("items", 2, True)


@frozen
class Sequence(Node):
    last: int = durable(0)
    is_confused: bool = durable(False)

    @on(Item)
    def take(self, item):
        if item.number == self.last + 1:
            return self.become(last=item.number)
        if item.number == self.last >= 5:
            return self.become(is_confused=True)


@frozen
class Stream(Protocol):
    network = Network.FIFO
    items: int = parameter(1, at_least=1)

    def nodes(self):
        return {"sender": Sender(self.items), "sink": Sequence()}


@pytest.mark.slow
def test_a_bug_that_needs_a_fault_and_a_size_beyond_the_samples_is_found(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    confused = never(lambda world: world["sink"].is_confused, name="confused")
    (bug,) = search(Stream(), confused, max_work=20, stop_at_bug=True).mistakes
    assert (bug.combination.describe(), len(case_of(bug).counterexample().steps)) == (
        "1 duplicate (items = 5)",
        12,
    )


@frozen
class Impatient(Maximum):
    has_given_up: bool = durable(False)

    @timeout
    def give_up(self):
        if not (self.last or self.has_given_up):
            return self.become(has_given_up=True)


class Waiting(Protocol):
    timeouts = Timeouts.LATE

    def nodes(self):
        return {"sender": Sender(1), "sink": Impatient()}


def test_a_promise_that_needs_late_timeouts_is_left_to_the_tables():
    patient = always(lambda world: not world["sink"].has_given_up, name="patient")
    found = climb(Waiting(), patient, premature="0:sender", max_work=0.6, workers=1)
    assert found["patient"].most_survived("duplicates") > 0
    assert {str(bug.combination) for bug in found.mistakes} == {"1 loss", "1 crash", "1 partition"}


def test_a_promise_that_reads_messages_does_not_keep_the_others_from_the_reduced_search(
    reduced_results, monkeypatch
):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    few = always(lambda world: len(world.in_flight()) < 100, name="few")
    small = always(lambda world: world["sink"].last < 2, name="small")
    search(Waiting(), few, small, max_work=0.6, quick=True)
    assert (reduced_results[0].irreducible, reduced_results[0].held) == ({"few"}, {"small"})


@pytest.mark.slow
def test_the_tables_take_over_when_the_reduced_search_gives_up(monkeypatch, reduced_results):
    monkeypatch.setattr(plan.PlanState, "reduced_work", lambda *_: 1e-6)
    set_limits(monkeypatch, PROBES=0)
    replace_stage(monkeypatch, "pairs of faults")
    replace_stage(monkeypatch, "cheap cells")

    @frozen
    class Smaller(Flood):
        items: int = parameter(11, at_least=11, no_more_than=11)

    assert search(Smaller(), max_work=2, quick=True).outcome is Outcome.HOLDS
    assert {result.is_complete for result in reduced_results} == {False}
