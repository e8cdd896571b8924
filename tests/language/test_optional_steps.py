"""A step that need never happen delays no late timeout."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    check,
    choice,
    durable,
    eventually,
    never,
    on,
    timeout,
)
from everyway.answer.answer import answer_of

ENGINES = ["auto", "reference", "diagrams"]


class Order(Message): ...


@frozen
class Leader(Node):
    has_spoken: bool = durable(False)

    @choice
    def speak(self):
        if not self.has_spoken:
            return self.become(has_spoken=True).send("backup", Order())


@frozen
class SlowLeader(Node):
    has_spoken: bool = durable(False)

    @timeout
    def speak(self):
        if not self.has_spoken:
            return self.become(has_spoken=True).send("backup", Order())


@frozen
class BeatingLeader(Node):
    @choice
    def speak(self):
        return self.send("backup", Beat())


class Beat(Message): ...


@frozen
class Backup(Node):
    state: str = durable("waiting")
    boss = "leader"

    @on(Order)
    def obey(self):
        if self.state == "waiting":
            return self.become(state="obeyed")

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(awaiting="boss")
    def take_over(self):
        if self.state == "waiting":
            return self.become(state="in charge")


@frozen
class Pair(Protocol):
    leader: type = Leader

    def nodes(self):
        return {"leader": self.leader(), "backup": Backup()}


takes_over = never(lambda world: world["backup"].state == "in charge", name="takes over")
finishes = eventually(lambda world: world["backup"].state != "waiting", name="finishes")


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("leader", [Leader, SlowLeader, BeatingLeader])
def test_the_backup_times_out_only_if_the_leader_may_stay_silent(leader, engine):
    assert one_search(Pair(leader), takes_over, engine=engine).outcome is Outcome.HOLDS
    report = one_search(Pair(leader), takes_over, engine=engine, fairness=Fairness(exempt="speak"))
    assert report["takes over"].length == 1


@pytest.mark.parametrize("leader", [Leader, SlowLeader])
def test_a_run_without_the_optional_step_goes_on(leader):
    assert one_search(Pair(leader), finishes, fairness="exempt=speak").outcome is Outcome.HOLDS


def test_the_bounds_of_a_safety_check_name_the_optional_steps():
    assert "speak need never happen" in one_search(Pair(), takes_over, fairness="exempt=speak").check.bounds
    assert (
        "never happen"
        not in one_search(Pair(), takes_over, fairness="exempt=speak", timeouts="early").check.bounds
    )


@pytest.mark.parametrize(
    ("leader", "kinds"),
    [(Leader, "deliveries, choices and timeouts"), (SlowLeader, "deliveries and timeouts")],
)
def test_the_scope_names_only_the_kinds_of_steps_that_the_model_has(leader, kinds):
    report = check(Pair(leader), finishes, fairness="exempt=speak")
    assert answer_of(report).assumptions(is_verbose=True)[1:3] == [
        f"{kinds} are not delayed forever (weak fairness)",
        "the step `speak` is optional",
    ]
