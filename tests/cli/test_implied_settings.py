"""An option changes only what it names, or else the verdict says what more it has changed."""

import pytest

from everyway import Fairness, check
from everyway.answer.arguments import format_fairness
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.models.cap_register import AnswerAnyway, linearizable

ORDER = """
from attrs import frozen
from everyway import Fairness, Message, Node, Protocol, choice, durable, eventually, on

class Money(Message): ...

@frozen
class Customer(Node):
    done: bool = durable(False)

    @choice
    def pay(self):
        if not self.done:
            return self.become(done=True).send("shop", Money())

@frozen
class Shop(Node):
    has_money: bool = durable(False)

    @on(Money)
    def book(self):
        return self.become(has_money=True)

@eventually
def paid(world):
    return world["shop"].has_money

@frozen
class Order(Protocol):
    fairness = Fairness(exempt={"pay"})

    def nodes(self):
        return {"customer": Customer(), "shop": Shop()}

    def promises(self):
        return [paid]
"""


def test_an_undecided_verdict_says_that_no_fault_was_tried(everyway):
    output = " ".join(everyway("check", "2pc", "--max-depth", 2, "-p", "agreement").stdout.split())
    assert "1 promise undecided without faults" in output


@pytest.mark.parametrize(("fairness", "code"), [("weak", 1), ("weak,exempt=", 0)])
def test_a_strength_of_fairness_keeps_the_optional_steps(everyway, tmp_path, fairness, code):
    path = tmp_path / "optional_payment.py"
    path.write_text(ORDER, encoding="utf-8")
    assert everyway("check", path, "--quiet", "--crashes", 0, "--fairness", fairness).exit_code == code


def test_a_replaced_fairness_names_the_steps_that_are_no_longer_optional():
    report = check(AnswerAnyway(replicas=2), linearizable, timeouts="late", fairness="exempt=read")
    assert [finding.text for finding in assumptions(report.findings)] == [
        "timeouts wait for write: the model makes it optional, but the given fairness lacks exempt=write"
    ]


@pytest.mark.parametrize(
    "wanted", [Fairness(), Fairness(exempt="ship"), Fairness(heals="strong", exempt="pay")]
)
def test_a_suggested_option_reproduces_the_fairness(wanted):
    declared = Fairness(restarts="weak", exempt="pay", per="process")
    assert declared.updated(format_fairness(wanted, declared)) == wanted
