"""A step is called a cause only if the violation disappears without it, whatever the order of the nodes."""

import itertools

import pytest
from attrs import frozen
from testkit.causes import Bank, causes, counterexample, waiting
from testkit.one_search import one_search

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    Shared,
    System,
    action,
    always,
    choice,
    durable,
    each,
    eventually,
    on,
    restart,
)
from everyway.counterexamples.explaining.explanation import cause_sections
from everyway.counterexamples.replaying.replay import replayed
from everyway.language import Faults
from everyway.models.three_phase_commit import ThreePhaseCommit


class CaughtUp(Message): ...


class Admit(Message): ...


class Hello(Message): ...


class Welcome(Message): ...


@frozen
class Member(Node):
    has_data: bool = durable(True)
    has_reported: bool = durable(False, survives_wipes=True)
    is_serving: bool = durable(True)

    @choice
    def report(self):
        if self.has_data and not self.has_reported:
            return self.become(has_reported=True).send("leader", CaughtUp())

    @restart
    def come_back(self):
        return self.become(has_data=False, is_serving=False).send("registry", Hello())

    @on(Welcome)
    def serve(self):
        return self.become(is_serving=True)


@frozen
class Leader(Node):
    @on(CaughtUp)
    def forward(self):
        return self.send("registry", Admit())


@frozen
class Registry(Node):
    is_in_sync: bool = durable(False)

    @on(Hello)
    def evict(self):
        return self.become(is_in_sync=False).send("member", Welcome())

    @on(Admit)
    def admit(self):
        return self.become(is_in_sync=True)


@frozen
class StaleRequest(Protocol):
    order: tuple

    def nodes(self):
        nodes = {"leader": Leader(), "registry": Registry(), "member": Member()}
        return {name: nodes[name] for name in self.order}

    def promises(self):
        def complete(world):
            return world["member"].has_data or not (
                world["member"].is_serving and world["registry"].is_in_sync
            )

        return [always(complete)]


@pytest.mark.parametrize(
    "order", list(itertools.permutations(["leader", "registry", "member"])), ids="-".join
)
def test_the_fault_is_named_in_any_order_of_the_nodes(order):
    trace = counterexample(StaleRequest(order), wipes="1:member")
    handlers = ["", *(step.action.handler for step in trace.steps)]
    found = [(handlers[cause.step], handlers[cause.after]) for cause in trace.root_causes]
    assert found == [("come_back", "")]


def test_a_fault_that_the_violation_does_not_need_is_no_cause():
    system, promise = System(Bank(), Faults(losses=1)), Bank().promises()[1]
    run = [(None, *system.initial())]
    for words in ("send credit", "loses hello", "receives credit"):
        run.append(next(step for step in system.steps(run[-1][1]) if words in str(step[0])))
    assert replayed(system, promise, run).root_causes == ()


def test_a_timeout_that_would_do_something_else_earlier_is_no_race():
    trace = counterexample(ThreePhaseCommit(), "agreement", partitions=1)
    assert causes(trace) == ["step 6: the partition of C from P1 and P2"]


@frozen
class Mill(Shared):
    fairness = Fairness(exempt="jam")

    def variables(self):
        return {"is_jammed": False, "turn": 0, "is_done": False}

    @action
    def jam(self, now):
        if not now.is_jammed:
            now.is_jammed = True

    @action
    def rotate(self, now):
        now.turn = 1 - now.turn

    @action
    def finish(self, now):
        if not now.is_jammed:
            now.is_done = True

    def promises(self):
        return [eventually(lambda state: state.is_done, name="ends")]


def test_an_action_that_other_runs_take_is_not_listed_as_blocked():
    assert waiting(counterexample(Mill())) == []


@frozen
class ShyMill(Mill):
    @action
    def jam(self, now):
        pass

    @action
    def finish(self, now):
        if now.turn:
            now.is_done = True


def test_a_loop_that_only_avoids_the_goal_has_no_cause():
    sections = dict(cause_sections(counterexample(ShyMill())))
    assert "what broke it" not in sections


@frozen
class Workshop(Shared):
    def variables(self):
        return {"route": None, "done": each(range(2), False)}

    @action
    def choose(self, now):
        if now.route is None:
            now.route = now.pick(["short"])

    @action(part=range(2))
    def work(self, now, part):
        if part == 1 and now.route == "long":
            now.done[part] = True

    def is_final(self, state):
        return all(state.done.values())


def test_a_deadlock_shows_the_guard_of_an_action_that_never_runs():
    report = one_search(Workshop())
    assert waiting(report.trace(report.shown())) == [
        'work(1) is disabled: now.route == "long" is false: short == long'
    ]
