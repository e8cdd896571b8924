"""Conditions of the timed search that random systems rarely meet. Without any of them, a result is wrong."""

import math

from attrs import frozen
from testkit.one_search import one_search
from testkit.timed_designs import model_of

from everyway import (
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    always_eventually,
    choice,
    durable,
    eventually,
    never,
    on,
    timeout,
)
from everyway.explorer.engines.timed import reachable, runner, series


class Beat(Message): ...


# The cache of timer changes.


@frozen
class Switch(Node):
    flag: str

    @choice
    def flip(self, now):
        if not getattr(now, self.flag):
            setattr(now, self.flag, True)
            return self.stay()


@frozen
class Beater(Node):
    @timeout(after="1s")
    def beat(self, now):
        if not (now.x and now.y):
            return self.send("monitor", Beat())


@frozen
class Monitor(Node):
    has_alarm: bool = durable(False)

    @on(Beat)
    def hear(self):
        return self.stay()

    @timeout(after="5s", awaiting=lambda node: "beater")
    def alarm(self):
        if not self.has_alarm:
            return self.become(has_alarm=True)


class Switched(Protocol):
    def variables(self):
        return {"x": False, "y": False}

    def nodes(self):
        return {"X": Switch("x"), "Y": Switch("y"), "beater": Beater(), "monitor": Monitor()}


def test_the_same_write_stops_a_timer_only_beside_another_variable(monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", 0)
    report = one_search(Switched(), never(lambda world: world["monitor"].has_alarm))
    assert (report.outcome, report.stopped_by == "audit") == (Outcome.VIOLATED, False)


# Worst cases.


@frozen
class Stepper(Node):
    step: int = durable(0)

    @timeout(after="1s", awaiting="id")
    def advance(self):
        return self.become(step=(self.step + 1) % 9)


def test_an_unfinished_exact_search_does_not_give_the_worst_case(monkeypatch):
    monkeypatch.setattr(reachable, "MIN_ZONES", -math.inf)
    monkeypatch.setattr(runner, "AUDITED_ZONES", 0)
    monkeypatch.setattr(series, "WORST_CASE_WORK", -1)
    in_time = always_eventually(lambda world: world["A"].step == 0, within="20s")
    [verdict] = one_search(model_of(A=Stepper()), in_time).verdicts
    assert (verdict.worst_case.seconds, verdict.worst_case.is_exact) == (8, False)


# Deadlines beyond the bound.


class Ask(Message):
    attempt: int


@frozen
class Client(Node):
    attempt: int = durable(0)
    is_served: bool = durable(False)

    @timeout(after="1s")
    def ask(self):
        if not self.is_served:
            return self.become(attempt=self.attempt + 1).send("server", Ask(self.attempt + 1))

    @on(Beat)
    def finish(self):
        return self.become(is_served=True)


@frozen
class Server(Node):
    @on(Ask)
    def serve(self, _, sender):
        return self.send(sender, Beat())


def test_fair_heals_do_not_keep_a_deadline_beyond_the_bound():
    served = eventually(lambda world: world["client"].is_served, within="5s")
    options = {"partitions": 1, "fairness": Fairness(heals="weak"), "bound": {"client.attempt": 2}}
    assert (
        one_search(model_of(client=Client(), server=Server()), served, **options).outcome is Outcome.VIOLATED
    )


# Candidates for fair cycles.


@frozen
class Wanderer(Node):
    place: str = durable("home")

    @timeout(after="1s")
    def move(self):
        if self.place == "home":
            return [self.become(place="park"), self.become(place="shop")]
        if self.place != "done":
            return self.become(place="home")

    @choice
    def buy(self):
        if self.place == "shop":
            return self.become(place="done")


def test_a_timed_loop_may_avoid_the_state_that_enables_a_strongly_fair_choice():
    done = eventually(lambda world: world["A"].place == "done")
    assert one_search(model_of(A=Wanderer()), done, fairness="strong").outcome is Outcome.VIOLATED
