"""The causes of a liveness violation pass the same experiments as those of a safety violation."""

import pytest
from attrs import frozen
from testkit.causes import counterexample

from everyway import (
    Message,
    Node,
    Protocol,
    always_eventually,
    choice,
    durable,
    eventually_always,
    leads_to,
    on,
    timeout,
)
from everyway.counterexamples.explaining.explanation import describe_cause
from everyway.models.three_phase_commit import ThreePhaseCommit


class Try(Message): ...


class Tried(Message): ...


class Cancel(Message): ...


class Confirm(Message): ...


@frozen
class Manager(Node):
    phase: str = durable("new")

    @choice
    def begin(self):
        if self.phase == "new":
            return self.become(phase="trying").send("stock", Try())

    @on(Tried)
    def confirm(self):
        if self.phase == "trying":
            return self.become(phase="done").send("stock", Confirm())

    @timeout
    def give_up(self):
        if self.phase == "trying":
            return self.become(phase="done").send("stock", Cancel())


@frozen
class Stock(Node):
    reserved: bool = durable(False)

    @on(Try)
    def reserve(self):
        return self.become(reserved=True).send("manager", Tried())

    @on(Cancel, Confirm)
    def release(self):
        return self.become(reserved=False)


@eventually_always
def nothing_stays_reserved(world):
    return not world["stock"].reserved


class Tcc(Protocol):
    def nodes(self):
        return {"manager": Manager(), "stock": Stock()}

    def promises(self):
        return [nothing_stays_reserved]


def is_free(world):
    return not world["stock"].reserved


@pytest.mark.parametrize(
    "promise",
    [
        nothing_stays_reserved,
        always_eventually(is_free),
        leads_to(lambda world: world["stock"].reserved, is_free),
    ],
)
def test_a_race_is_named_beside_a_fault(promise):
    trace = counterexample(Tcc(), promise, premature=1)
    assert describe_cause(trace) == (
        "the early timeout of manager in step 2: stock receives try after cancel has overtaken it"
    )
    assert trace.marked == (2, 3, 4)


@frozen
class LeakyStock(Stock):
    def release(self):
        return None


class LeakyTcc(Tcc):
    def nodes(self):
        return {"manager": Manager(), "stock": LeakyStock()}


def test_a_goal_that_holds_only_until_the_next_steps_makes_no_step_a_cause():
    trace = counterexample(LeakyTcc(), premature=1)
    assert trace.root_causes == ()


class Ask(Message):
    term: int


class Grant(Message):
    term: int


@frozen
class Server(Node):
    peer: str
    term: int = durable(1)
    role: str = durable("follower")

    @timeout
    def campaign(self):
        if self.role != "leader":
            return self.become(role="candidate").send(self.peer, Ask(self.term + 1))

    @on(Ask)
    def grant(self, ask):
        if ask.term > self.term:
            return self.send(self.peer, Grant(self.term))  # the bug: it should be ask.term

    @on(Grant)
    def lead(self, grant):
        if grant.term >= self.term:
            return self.become(role="leader")


@always_eventually
def somebody_leads(world):
    return any(server.role == "leader" for server in world)


class Election(Protocol):
    def nodes(self):
        return {"A": Server("C", term=2), "C": Server("A")}

    def within_boundary(self, world):
        return all(server.term <= 3 for server in world)

    def promises(self):
        return [somebody_leads]


def test_a_correct_refusal_is_not_blamed_and_a_boundary_is_no_premise():
    trace = counterexample(Election())
    assert trace.root_causes == ()
    assert "grant.term >= self.term is false: 1 >= 2" in map(str, trace.deciding)
    assert trace.title.startswith("“Somebody leads” never becomes true")
    assert not any(note.startswith("Premise") for note in trace.notes)


def test_a_write_that_was_harmless_until_a_fault_is_no_cause():
    trace = counterexample(ThreePhaseCommit.variants()["as-noted"](), "non-blocking", losses=1)
    assert describe_cause(trace) == "the loss of abort from C to P1 in step 5"


class Hasty(Manager):
    @choice
    def begin(self):
        if self.phase == "new":
            return self.become(phase="done").send("stock", Try()).send("stock", Confirm())


class StrictStock(Stock):
    @on(Confirm)
    def release(self):
        if self.reserved:
            return self.become(reserved=False)


class Pipelined(Tcc):
    def nodes(self):
        return {"manager": Hasty(), "stock": StrictStock()}


def test_a_message_that_is_ignored_because_it_has_overtaken_another_is_the_cause():
    trace = counterexample(Pipelined())
    assert describe_cause(trace) == "step 2: stock ignores confirm, which has overtaken try"
    assert trace.marked == (2,)
