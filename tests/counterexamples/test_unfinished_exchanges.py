"""Causes that involve a message which the run leaves in flight, or which its receiver ignores."""

import pytest
from attrs import frozen
from test_root_causes import counterexample

from everyway import LATER, Message, Node, Protocol, always, choice, eventually, on, recoverable, timeout
from everyway.counterexamples.explanation import describe_cause
from everyway.counterexamples.terminal import to_text
from everyway.models.catalogue import model


class Read(Message): ...


class Free(Message): ...


class Increment(Message): ...


@frozen
class Limiter(Node):
    limit: int
    count: int = 0

    @on(Read)
    def read(self, message, sender):
        if self.count < self.limit:
            return self.send(sender, Free())

    @on(Increment)
    def increment(self):
        return self.become(count=self.count + 1)


@frozen
class Client(Node):
    phase: str = "new"

    @choice
    def ask(self):
        if self.phase == "new":
            return self.become(phase="waiting").send("limiter", Read())

    @on(Free)
    def enter(self):
        return self.become(phase="admitted").send("limiter", Increment())


@frozen
class RateLimit(Protocol):
    limit: int = 1

    def nodes(self):
        return {"a": Client(), "b": Client(), "limiter": Limiter(self.limit)}

    def promises(self):
        return [always(lambda world: sum(world[name].phase == "admitted" for name in "ab") <= 1, name="one")]


def test_two_reads_before_an_increment_are_a_race():
    assert describe_cause(counterexample(RateLimit())) == (
        "step 5: limiter reads count = 0 as step 3 did, before increment from a writes count = 1"
    )


def test_a_stale_replica_reads_before_the_write_arrives():
    trace = counterexample(model("cap").variants()["ap"](), "linearizable", stop_when_decided=True)
    assert describe_cause(trace) == "step 2: N2 reads value = 0 before store 1 from N1 writes value = 1"


def test_a_second_candidate_is_not_blamed_for_a_miscounted_election():
    assert describe_cause(counterexample(model("raft").variants()["as-noted"](), "election safety")) == ""


def test_a_limit_that_is_too_high_is_no_race():
    assert describe_cause(counterexample(RateLimit(limit=2))) == ""


@frozen
class ImpatientClient(Client):
    @timeout
    def give_up(self):
        if self.phase == "waiting":
            return self.become(phase="failed")


class Impatience(Protocol):
    def nodes(self):
        return {"a": ImpatientClient(), "limiter": Limiter(1)}

    def promises(self):
        return [always(lambda world: world["a"].phase != "failed", name="patient")]


@pytest.mark.parametrize("options", [{"premature": 1}, {"timeouts": "early"}])
def test_a_timeout_that_awaits_nobody_names_the_message_in_flight(options):
    assert describe_cause(counterexample(Impatience(), **options)) == (
        "the early timeout of a in step 2, which fires while read to limiter is in flight"
    )


@frozen
class SlowLimiter(Limiter):
    @choice
    def start(self):
        if not self.limit:
            return self.become(limit=1)


class SlowStart(Protocol):
    def nodes(self):
        return {"a": Client(), "limiter": SlowLimiter(0)}

    def promises(self):
        return [eventually(lambda world: world["a"].phase == "admitted", name="served")]


@frozen
class Lock(Limiter):
    def read(self, message, sender):
        return LATER if self.count else self.become(count=1).send(sender, Free())


class NoRelease(Protocol):
    def nodes(self):
        return {"a": Client(), "b": Client(), "limiter": Lock(1)}

    def promises(self):
        return [recoverable(lambda world: world["b"].phase == "admitted", name="served")]


def test_a_trap_names_the_request_that_waits_for_ever():
    trace = counterexample(NoRelease())
    assert "once limiter.count = 1, limiter can no longer" in describe_cause(trace)
    assert "Later, for example, limiter never handles read from b." in to_text(trace)


def test_an_ignored_message_has_the_line_of_its_handler():
    line = Limiter.read.__code__.co_firstlineno
    assert f"and ignores it (:{line})" in to_text(counterexample(SlowStart()), 120)


def test_a_message_that_comes_too_early_is_the_cause_of_a_wait():
    assert describe_cause(counterexample(SlowStart())) == (
        "step 2: limiter ignores read from a, which arrives before limiter.start"
    )
