"""What a diagram adds to a run: notes, messages that never arrive, and what happens in a trap."""

import itertools

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import LATER, Message, Node, Protocol, choice, durable, never, on, recoverable
from everyway.counterexamples.drawing.annotations import describe_ending, frame_of
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.drawing.run_graph_svg import run_graph_svg
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.runs.continuation import MAX_STEPS, continued
from everyway.models.paxos import Paxos
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


def run_of(model, promise, **options):
    report = one_search(model, promise, **options)
    return report.system, report.trace(report.shown())


def test_the_blocked_participant_asks_the_crashed_coordinator():
    system, trace = run_of(TwoPhaseCommit(), "non-blocking", crashes=1)
    layout = lay_out_picture(trace)
    assert layout.continued_after == len(trace.steps) == 2
    assert [group.text for group in layout.stopped] == [
        "prepare to P2 is never sent",
        "yes to C never arrives",
        "inquire to C never arrives",
    ]
    whole = continued(trace)
    for step, (before, after) in zip(whole.steps, itertools.pairwise(whole.states), strict=True):
        assert (step.action, after) in system.steps(before)


def test_a_trap_at_the_start_shows_the_requests_that_are_ignored():
    _, trace = run_of(Paxos.variants()["as-noted"](proposers=1), "can finish")
    (ignored,) = lay_out_picture(trace).stopped
    assert trace.steps == ()
    assert ignored.text.startswith("accept")
    assert ignored.text.endswith("to A1, A2 and A3 arrives, but is ignored")


def test_only_the_cause_and_the_breaking_step_are_marked():
    _, trace = run_of(ThreePhaseCommit(), "agreement", partitions=1)
    layout = lay_out_picture(trace)
    assert {number: " ".join(lines) for number, lines in layout.notes.items()} == {
        6: "Without the partition of C from P1 and P2, the promise holds in this run.",
        10: "The violation occurs here.",
    }
    assert [mark.row for mark in layout.marks if mark.is_blamed] == [10]
    assert frame_of(trace).promise == "Expected: No two nodes decide differently (agreement)."


@pytest.mark.parametrize(
    ("docstring", "subtitle"),
    [("C always waits.", "Never a decision: C always waits."), (None, "Promise: never a decision")],
)
def test_the_subtitle_keeps_the_never_of_a_promise(docstring, subtitle):
    def a_decision(world):
        return world["C"].decision is not None and "C has decided"

    a_decision.__doc__ = docstring
    report = one_search(TwoPhaseCommit(participants=1), never(a_decision), crashes=0)
    assert frame_of(report.trace(report.verdicts[0])).promise == subtitle


def test_the_message_that_a_timeout_overtook_is_drawn():
    _, trace = run_of(ThreePhaseCommit.variants()["as-noted"](), "agreement", premature=1)
    (late,) = [group for group in lay_out_picture(trace).stopped if not group.is_incidental]
    assert (late.step, late.sender, late.receivers, late.is_late) == (8, "P2", ("C",), True)
    assert 'stroke-dasharray="5 4"' not in to_svg(trace)  # the line of a lost message
    assert frame_of(trace).notes[-1].startswith("As commonly taught: a yes vote")


def test_a_witness_names_its_goal_once():
    _, trace = run_of(TwoPhaseCommit(), "commit is possible")
    frame = frame_of(trace)
    assert (frame.headline, frame.promise) == ("Commit is possible: an example", trace.description)


class Write(Message):
    value: int


@frozen
class Writer(Node):
    sent: int = durable(0)

    @choice
    def write(self):
        if self.sent < 2:
            return self.become(sent=self.sent + 1).send("store", Write(self.sent + 1))


@frozen
class Store(Node):
    log: tuple[int, ...] = durable(())

    @on(Write)
    def append(self, write):
        return self.become(log=(*self.log, write.value))


class Writes(Protocol):
    def nodes(self):
        return {"writer": Writer(), "store": Store()}


def test_both_pictures_say_when_an_overtaken_message_was_sent():
    _, trace = run_of(Writes(), never(lambda world: world["store"].log == (2, 1), name="reordered"))
    assert to_svg(trace).count(">sent in step") == to_svg(trace).count(">sent in step 1<") == 1
    assert "sends “write value=1” to store, which is delayed until step 4" in run_graph_svg(trace)


class FullStore(Store):
    @on(Write)
    def append(self, write):
        return LATER if self.log else self.become(log=(write.value,))


class BlockedWrites(Protocol):
    def nodes(self):
        return {"writer": Writer(), "store": FullStore()}

    def is_final(self, world):
        return len(world["store"].log) == 2


@pytest.mark.parametrize("promises", [[], [recoverable(BlockedWrites().is_final, name="stored")]])
def test_a_request_that_is_put_off_for_ever_is_drawn(promises):
    report = one_search(BlockedWrites(), *promises)
    (blocked,) = lay_out_picture(report.trace(report.shown())).stopped
    assert blocked.text.endswith("to store is never handled")


def test_a_run_without_a_delivery_shows_the_messages_in_flight():
    _, trace = run_of(Writes(), never(lambda world: world["writer"].sent == 1, name="sent"))
    assert [group.text for group in lay_out_picture(trace).stopped] == [
        "write value=1 to store is still in flight"
    ]


class Chain:
    def __init__(self, successors):
        self.successors = successors

    def initial(self):
        return [0]

    def steps(self, number):
        return [("go", self.successors[number])] if number < len(self.successors) else []


@pytest.mark.parametrize(
    ("successors", "length", "ending"),
    [
        ([1, 2], 2, "Nothing more happens: the wait never ends."),
        ([1, 2, 1], 3, "Steps 2 to 3 repeat forever. No other order of steps reaches the goal."),
        (range(1, 2 * MAX_STEPS), MAX_STEPS, "The run goes on, but no order of steps reaches the goal."),
    ],
)
def test_a_continuation_stops_loops_or_is_cut(successors, length, ending):
    _, trace = run_of(Chain(successors), recoverable(lambda number: number < 0, name="negative"))
    assert (len(trace.continuation.steps), describe_ending(trace)) == (length, ending)
