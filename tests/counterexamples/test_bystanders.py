"""The mark of a loop or a missed deadline is on no bystander, and an ``if`` shows every operand that decided it."""

import pytest
from attrs import frozen
from testkit.causes import counterexample, waiting
from testkit.racing_designs import model_of
from testkit.terminal_text import to_text

from everyway import (
    Message,
    Node,
    always,
    always_eventually,
    choice,
    durable,
    eventually,
    eventually_always,
    on,
    timeout,
)
from everyway.counterexamples.drawing.annotations import step_notes
from everyway.counterexamples.trace import Fate


class Append(Message):
    has_time: bool = False


class Ack(Message): ...


@frozen
class Leader(Node):
    acks: frozenset = durable(frozenset())
    is_done: bool = durable(False)

    @choice
    def replicate(self):
        if not self.is_done:
            return self.send(["healthy", "stuck"], Append())

    @on(Ack)
    def count(self, ack, sender):
        if len(self.acks | {sender}) == 2:
            return self.become(is_done=True)
        return self.become(acks=self.acks | {sender})


@frozen
class Healthy(Node):
    log: frozenset = durable(frozenset("a"))
    phase: str = durable("locked")
    is_expired: bool = durable(True)

    @on(Append)
    def append(self, request, sender):
        return self.send(sender, Ack())


class FalseOr(Healthy):
    def append(self, request, sender):
        if self.phase == "empty" or (self.is_expired and request.has_time):
            return self.send(sender, Ack())
        return self.stay()


class ReversedOr(Healthy):
    def append(self, request, sender):
        if (self.is_expired and request.has_time) or self.phase == "empty":
            return self.send(sender, Ack())


class TrueAnd(Healthy):
    def append(self, request, sender):
        if not request.has_time and self.phase != "empty":
            return self.stay()
        return self.send(sender, Ack())


class OrInHelper(Healthy):
    def may_answer(self, request):
        return request.has_time or self.phase == "empty"

    def append(self, request, sender):
        if self.may_answer(request):
            return self.send(sender, Ack())
        return self.stay()


def cluster(stuck):
    return model_of(leader=Leader(), healthy=Healthy(), stuck=stuck)


is_done = eventually(lambda world: world["leader"].is_done, name="done")


@pytest.mark.parametrize("follower", [FalseOr, ReversedOr, TrueAnd, OrInHelper])
def test_a_loop_has_no_guessed_mark_and_shows_both_operands_of_the_refusal(follower):
    trace = counterexample(cluster(follower()), is_done)
    assert (step_notes(trace), trace.all_marked) == ({}, [])
    shown = {condition.source for step in trace.steps if step.node == "stuck" for condition in step.deciding}
    assert {source.split()[0] for source in shown} == {"request.has_time", "self.phase"}


@frozen
class Sweeper(Node):
    phase: str = durable("locked")
    has_lease: bool = durable(False)
    is_forced: bool = durable(False)

    @choice
    def sweep(self):
        if self.phase == "locked" and (self.has_lease or self.is_forced):
            return self.become(phase="free")


def test_a_disabled_handler_shows_both_operands_but_not_its_phase():
    trace = counterexample(model_of(A=Sweeper()), eventually(lambda world: world["A"].phase == "free"))
    assert waiting(trace) == ["A.sweep is disabled: self.has_lease is false; self.is_forced is false"]


def logs_agree(world):
    return len({node.log for node in world.live(Healthy)}) == 1


@pytest.mark.parametrize("kind", [always, eventually_always])
def test_values_that_differ_are_listed_with_their_nodes(kind):
    model = model_of(r1=Healthy(), r2=Healthy(), r3=Healthy(log=frozenset("ab")))
    assert (
        counterexample(model, kind(logs_agree)).notes[-1] == "Values of log: {a} at r1 and r2; {a, b} at r3."
    )


@frozen
class Announcer(Node):
    sent: int = durable(0)

    @choice
    def announce(self):
        return self.become(sent=self.sent + 1).send(["a", "b", "c"], Append(self.sent))


@pytest.mark.campaign
@pytest.mark.slow
def test_the_terminal_counts_each_message_of_a_broadcast_as_pictures_do():
    model = model_of(leader=Announcer(), a=Healthy(), b=Healthy(), c=Healthy())
    promise = always(lambda world: world["leader"].sent < 6 or not world.in_flight(Ack), name="few")
    trace = counterexample(model, promise)
    in_flight = " ".join(to_text(trace).partition("in flight")[2].split())
    assert (
        "to b and c (step 1); append has_time=1 from leader to a, b and c (step 2); and 13 more" in in_flight
    )
    assert sum(message.fate is Fate.IN_FLIGHT for message in trace.messages) == 2 + 3 + 13


class Get(Message): ...


class Evict(Message): ...


@frozen
class Cache(Node):
    is_stale: bool = durable(False)
    was_filled: bool = durable(False)

    @timeout(after="1s")
    def fill(self):
        if not self.was_filled:
            return self.become(is_stale=True, was_filled=True)

    @timeout(after="60s", since="is_stale")
    def expire(self):
        if self.is_stale:
            return self.become(is_stale=False)

    @on(Get)
    def get(self):
        return self.stay()

    @on(Evict)
    def evict(self):
        return self.become(is_stale=False)


@frozen
class Client(Node):
    has_read: bool = durable(False)
    has_purged: bool = durable(False)

    @choice
    def browse(self):
        if not self.has_read:
            return self.become(has_read=True).send("cache", Get())

    @choice
    def purge(self):
        if not self.has_purged:
            return self.become(has_purged=True).send("cache", Evict())


def is_fresh(world):
    return not world["cache"].is_stale


def test_a_missed_deadline_marks_the_start_of_its_wait_and_names_only_a_choice_that_ends_it():
    trace = counterexample(model_of(client=Client(), cache=Cache()), always_eventually(is_fresh, within="2s"))
    assert step_notes(trace) == {1: "The wait of 2 s begins with this step.", 2: "The violation occurs here."}
    assert trace.steps[0].action.handler == "fill"
    assert [note.partition(" could run")[0] for note in trace.notes] == ["purge of client"]


def test_a_wait_from_the_start_marks_no_earlier_step():
    promise = eventually(lambda world: world["cache"].was_filled and is_fresh(world), within="2s")
    trace = counterexample(model_of(cache=Cache()), promise)
    assert trace.all_marked == [len(trace.steps)]
