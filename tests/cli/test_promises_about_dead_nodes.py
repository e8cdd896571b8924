"""A promise about what the others do while a node is down gets that run, and no advice to assume restarts."""

import pytest
from attrs import frozen

from everyway import (
    Fairness,
    Message,
    Node,
    NodeId,
    Protocol,
    always_eventually,
    assume,
    choice,
    durable,
    eventually_always,
    on,
    timeout,
    volatile,
)


class Beat(Message): ...


class Job(Message): ...


class Done(Message): ...


@frozen
class Member(Node):
    @choice
    def beat(self):
        return self.send("registry", Beat())


@frozen
class Registry(Node):
    """Wrong: it never removes an entry."""

    can_crash = False
    listed: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.become(listed=True)


@eventually_always
def a_dead_member_is_forgotten(world):
    return world.is_up("member") or not world["registry"].listed


class Membership(Protocol):
    def nodes(self):
        return {"member": Member(), "registry": Registry()}

    def promises(self):
        return [a_dead_member_is_forgotten]


@frozen
class Worker(Node):
    busy: bool = volatile(False)

    @on(Job)
    def start(self):
        return self.become(busy=True)

    @choice
    def finish(self):
        if self.busy:
            return self.become(busy=False).send("boss", Done())


@frozen
class Boss(Node):
    """Wrong: it never hands the job to another worker."""

    can_crash = False
    given_to: NodeId | None = durable(None)
    done: bool = durable(False)

    @choice
    def assign(self):
        if self.given_to is None:
            return self.become(given_to="W1").send("W1", Job())

    @on(Done)
    def note(self):
        return self.become(done=True)


@eventually_always
def done_unless_all_are_down(world):
    return world["boss"].done or not world.live(Worker)


class Scheduler(Protocol):
    fairness = Fairness(heals="weak")
    assumes = (assume(losses=0),)

    def nodes(self):
        return {"boss": Boss(), "W1": Worker(), "W2": Worker(), "W3": Worker()}

    def promises(self):
        return [done_unless_all_are_down]


@frozen
class Server(Node):
    is_primary: bool = durable(True)


@always_eventually
def a_primary_is_up(world):
    return any(server.is_primary for server in world.live(Server))


class Service(Protocol):
    def nodes(self):
        return {"server": Server()}

    def promises(self):
        return [a_primary_is_up]


class Copy(Message): ...


class Ack(Message): ...


@frozen
class Replica(Node):
    """Wrong: it acknowledges a copy that a crash erases."""

    other: str
    is_acked: bool = durable(False)
    has_copy: bool = volatile(False)

    @timeout
    def send_copy(self):
        if not self.is_acked:
            return self.send(self.other, Copy())

    @on(Copy)
    def store(self):
        return self.become(has_copy=True).send(self.other, Ack())

    @on(Ack)
    def note(self):
        return self.become(is_acked=True)


@eventually_always
def both_have_a_copy(world):
    return sum(replica.has_copy for replica in world) == 2


class Pair(Protocol):
    def nodes(self):
        return {"a": Replica("b"), "b": Replica("a")}

    def promises(self):
        return [both_have_a_copy]


def report(everyway, model, *options):
    result = everyway("check", f"{__file__}:{model}", *options)
    assert result.exit_code == 1
    return " ".join(result.output.split())


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("model", "is_advised"), [("Membership", False), ("Service", True)])
@pytest.mark.parametrize(
    "options",
    [("--crashes", "1"), pytest.param(("--quick", "--on", "1"), marks=pytest.mark.slow)],
    ids=" ".join,
)
def test_restarts_are_advised_only_if_the_promise_needs_the_dead_node(everyway, model, is_advised, options):
    assert ("restarts=weak" in report(everyway, model, *options).replace('"', "")) is is_advised


@pytest.mark.slow
def test_the_run_with_one_dead_worker_of_three_is_not_replaced_by_one_with_a_restart(everyway):
    text = report(everyway, "Scheduler", "--quick", "--on", "1")
    assert ("W1 crashes" in text, "W1 restarts" in text) == (True, False)


@pytest.mark.slow
def test_a_bug_in_the_recovery_is_shown_rather_than_a_node_that_stays_down(everyway):
    assert "erases has_copy" in report(everyway, "Pair", "--quick", "--on", "1")
