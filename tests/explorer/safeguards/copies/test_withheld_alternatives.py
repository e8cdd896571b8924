"""A withheld alternative is a step of its fairness class, so fairness forces none of the others."""

import pytest
from attrs import frozen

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
    on,
    timeout,
)


class Read(Message): ...


class Value(Message): ...


@frozen
class Server(Node):
    @on(Read)
    def read(self):
        return self.send("client", Value())


@frozen
class Client(Node):
    can_crash = False
    is_done: bool = durable(False)

    @on(Value)
    def finish(self):
        return self.become(is_done=True)

    def ask_either(self):
        return [] if self.is_done else [self.send(server, Read()) for server in "AB"]


@frozen
class Retrying(Client):
    @timeout
    def retry(self):
        return self.ask_either()


@frozen
class Timed(Client):
    @timeout(after="1s")
    def retry(self):
        return self.ask_either()


@frozen
class Choosing(Client):
    @choice
    def ask(self):
        return self.ask_either()


@frozen
class TwoChoices(Client):
    @choice
    def ask_a(self):
        return self.ask_either()[:1]

    @choice
    def ask_b(self):
        return self.ask_either()[1:]


@frozen
class Pick(Protocol):
    client: Client

    def nodes(self):
        return {"client": self.client, "A": Server(), "B": Server()}

    def promises(self):
        return [eventually(lambda world: world["client"].is_done, name="finishes")]


@pytest.mark.parametrize("engine", ["auto", "reference"])
@pytest.mark.parametrize("client", [Retrying(), Choosing()], ids=["timeout", "choice"])
def test_a_client_may_ask_the_dead_server_forever(client, engine):
    report = check(Pick(client), crashes=1, engine=engine)
    assert report.outcome is Outcome.VIOLATED
    trace = report.trace(report.verdicts[0])
    assert [step.action.is_repeated for step in trace.steps[trace.loop :]] == [True]
    assert check(Pick(client), losses=1, engine=engine).outcome is Outcome.HOLDS


def test_so_may_a_client_with_durations():
    assert check(Pick(Timed()), crashes=1).outcome is Outcome.VIOLATED


def test_separate_choices_are_fair_unless_they_count_as_one():
    assert check(Pick(TwoChoices()), crashes=1).outcome is Outcome.HOLDS
    assert check(Pick(TwoChoices()), crashes=1, fairness=Fairness(per="process")).outcome is Outcome.VIOLATED
