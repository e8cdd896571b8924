"""A crash is shown with the handler and the erased values that matter, and no others."""

from attrs import frozen
from testkit.one_search import one_search
from testkit.terminal_text import to_text

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    durable,
    eventually,
    on,
    recoverable,
    timeout,
    volatile,
)
from everyway.counterexamples.explaining.explanation import describe_cause


class Drain(Message): ...


class Accepted(Message): ...


class Drained(Message): ...


@frozen
class Deployer(Node):
    phase: str = durable("asking")

    @timeout
    def ask(self):
        if self.phase == "asking":
            return self.send("server", Drain())

    @on(Accepted)
    def wait(self):
        if self.phase == "asking":
            return self.become(phase="waiting")

    @on(Drained)
    def deploy(self):
        return self.become(phase="done")


@frozen
class Server(Node):
    draining: bool = volatile(False)
    is_logged: bool = volatile(False)

    @on(Drain)
    def begin(self):
        return self.become(draining=True, is_logged=True).send("deployer", Accepted())

    @timeout
    def report(self):
        if self.draining:
            return self.send("deployer", Drained())


@eventually
def deployed(world):
    return world["deployer"].phase == "done"


class Rollout(Protocol):
    fairness = Fairness(restarts="weak", heals="weak")

    def nodes(self):
        return {"deployer": Deployer(), "server": Server()}

    def promises(self):
        return [deployed]


def test_a_plain_crash_replaces_one_within_a_handler_that_writes_nothing():
    report = one_search(Rollout(), crashes=1, restarts=1)
    trace = report.trace(report["deployed"])
    assert [str(step.action) for step in trace.steps[3:]] == ["server crashes", "server restarts"]


def test_the_cause_names_only_the_erased_value_that_the_goal_needs():
    report = one_search(Rollout(), crashes=1, restarts=1)
    cause = describe_cause(report.trace(report["deployed"]))
    assert cause == "the crash of server in step 4, which erases draining = True"


@frozen
class AnswersOnce(Node):
    is_drained: bool = durable(False)

    @on(Drain)
    def drain(self):
        if not self.is_drained:
            return self.become(is_drained=True).send("deployer", Drained())


def test_a_trap_after_a_crash_says_why_the_restart_does_not_help():
    class OneAnswer(Rollout):
        def nodes(self):
            return {"deployer": Deployer(), "server": AnswersOnce()}

    promise = recoverable(lambda world: world["deployer"].phase == "done", name="done")
    report = one_search(OneAnswer(), promise, crashes=1, restarts=1)
    text = " ".join(to_text(report.trace(report["done"])).split())
    assert "server receives drain from deployer and ignores it" in text
    assert "self.is_drained is true" in text
