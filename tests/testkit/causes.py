"""Finds a counterexample and reads its explanation. `Bank` is a small model that has counterexamples."""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on
from everyway.counterexamples.explaining.explanation import cause_sections
from testkit.one_search import one_search


def counterexample(model, *names, **options):
    report = one_search(model, *names, deadlock=False, **options)
    return report.trace(report.shown())


def waiting(trace):
    return [f"{blocked.text}: {'; '.join(map(str, blocked.conditions))}" for blocked in trace.waiting]


def causes(trace):
    return dict(cause_sections(trace)).get("what broke it", [])


class Hello(Message): ...


class Credit(Message):
    cents: int


@frozen
class Teller(Node):
    has_sent: bool = durable(False)

    @choice
    def send_credit(self):
        if not self.has_sent:
            step = self.become(has_sent=True).send("ledger", Hello()).send("ledger", Hello())
            return step.send("ledger", Credit(5))


@frozen
class Ledger(Node):
    is_open: bool = True
    balance_cents: int = durable(0)

    @on(Credit)
    def book_credit(self, message):
        if self.is_open:
            return self.become(balance_cents=self.balance_cents + message.cents)


class Bank(Protocol):
    def nodes(self):
        return {"teller": Teller(), "ledger": Ledger()}

    def promises(self):
        return [
            always(lambda world: world["ledger"].balance_cents <= 5, name="once"),
            always(lambda world: world["ledger"].balance_cents == 0, name="empty"),
        ]
