"""The run of a walk loses the rounds that its violation does not need, although a counter tells them apart."""

from unittest import mock

import pytest
from attrs import frozen

from everyway import (
    Message,
    Node,
    Protocol,
    durable,
    eventually_always,
    never,
    on,
    recoverable,
    timeout,
)
from everyway.answer.traces import trace_for
from everyway.explorer import Check
from everyway.explorer.engines.timed import walks
from everyway.explorer.engines.timed.location import LocationGraph
from everyway.explorer.engines.timed.plain_table import PlainTable
from everyway.explorer.engines.timed.trails import Trail

ROUNDS = 25


@frozen
class Job(Message):
    number: int


@frozen
class Done(Message):
    number: int


@frozen
class Boss(Node):
    least: int
    number: int = durable(0)
    is_waiting: bool = durable(False)
    has_failed: bool = durable(False)

    @timeout(after="10s")
    def assign(self):
        if not self.has_failed:
            return self.become(number=self.number + 1, is_waiting=True).send("worker", Job(self.number + 1))

    @on(Done)
    def accept(self, done):
        if done.number == self.number:
            return self.become(is_waiting=False)

    @timeout(after="3s")
    def give_up(self):
        if self.is_waiting:
            return self.become(is_waiting=False, has_failed=self.number >= self.least)


@frozen
class Worker(Node):
    @on(Job)
    def work(self, job):
        return self.send("boss", Done(job.number))


def is_working(world):
    return not world["boss"].has_failed


@never
def fails(world):
    return world["boss"].has_failed


@frozen
class Jobs(Protocol):
    least: int = 1

    def nodes(self):
        return {"boss": Boss(self.least), "worker": Worker()}


def shrunk(model, promise):
    """Return the trace for a walk that loses a job after many rounds."""
    prepared = Check.of(model, [promise], deadlock=False, losses=1)
    [prop] = prepared.properties
    graph = LocationGraph.of(prepared.system, prepared.timing)
    walker = walks.Walks(PlainTable(graph), [prop])
    [start] = graph.starts()
    steps = walker._steps(Trail(0, 0, 0, start, (0,) * (graph.clock_count(start) + 1)), None)
    trail = next(one for one in steps if one.location.world["boss"].number == ROUNDS)
    walker._walk(trail, next(step for step in graph.steps(trail.location) if step.action.is_fault), 1)
    assert walker.found[prop].steps > 3 * (ROUNDS - 1)
    with mock.patch.object(walks, "FEWER_FAULTS_WORK", 0):
        return trace_for(prepared, walker.verdict(prop))


@pytest.mark.parametrize("promise", [fails, eventually_always(is_working), recoverable(is_working)])
def test_the_rounds_before_the_fault_are_deleted(promise):
    trace = shrunk(Jobs(), promise)
    assert [step.action.handler for step in trace.steps] == ["assign", "", "give_up"]
    assert 2 in trace.marked


def test_the_rounds_that_the_violation_needs_stay():
    trace = shrunk(Jobs(least=4), fails)
    assert (trace.states[-1]["boss"].number, len(trace.steps)) == (4, 12)
