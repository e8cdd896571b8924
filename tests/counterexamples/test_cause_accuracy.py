"""An explanation calls no overwritten value current, and says what a crash erased."""

import pytest
from attrs import frozen
from testkit.causes import Credit, Hello, causes, counterexample

from everyway import Node, Protocol, Shared, action, always, choice, durable, on, volatile
from everyway.counterexamples.explaining.explanation import blamed_steps
from everyway.counterexamples.replaying.replay import ReplayError


@frozen
class Members(Shared):
    history: tuple

    def variables(self):
        return {"members": frozenset(self.history[0]), "position": 0}

    @action
    def advance(self, now):
        if now.position + 1 < len(self.history):
            now.position += 1
            now.members = frozenset(self.history[now.position])

    def promises(self):
        return [always(lambda state: len(state.members) < 2, name="few")]


def test_only_writes_with_a_lasting_item_are_listed_and_say_when_they_were_overwritten():
    trace = counterexample(Members(("c", "", "a", "b", "ab")))
    assert list(blamed_steps(trace)) == [(3, "members = {b} (until step 4)"), (4, "members = {a, b}")]


@frozen
class Payer(Node):
    attempts: int = durable(0)
    can_fail = False

    @choice
    def pay(self):
        if self.attempts < 2:
            return self.become(attempts=self.attempts + 1).send("payee", Credit(5))


@frozen
class Payee(Node):
    cents: int = durable(0)
    is_paid: bool = volatile(False)
    last_sender: str = volatile("")

    @on(Credit)
    def book(self, message, sender):
        if not self.is_paid:
            booked = self.become(cents=self.cents + message.cents, is_paid=True, last_sender=sender)
            return booked.send(sender, Hello())


class Payment(Protocol):
    def nodes(self):
        return {"payer": Payer(), "payee": Payee()}

    def promises(self):
        return [always(lambda world: world["payee"].cents <= 5, name="once")]


def test_a_crash_inside_a_handler_erases_what_the_handler_wrote():
    [crash] = [one for one in causes(counterexample(Payment(), crashes=1, restarts=1)) if "crash" in one]
    assert "the crash of payee, which erases is_paid = True before step " in crash


def test_a_node_class_that_is_created_on_each_call_is_named():
    class LocalPayment(Payment):
        def nodes(self):
            @frozen
            class LocalPayee(Payee):
                cents: int = durable(1)

            return {"payer": Payer(), "payee": LocalPayee()}

    with pytest.raises(ReplayError, match=r"nodes\(\) creates a new class LocalPayee on each call"):
        counterexample(LocalPayment())
