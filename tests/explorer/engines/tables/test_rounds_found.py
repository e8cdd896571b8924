"""A search detects every livelock, so that no late timeout is missed."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Limits,
    Message,
    Node,
    Outcome,
    Protocol,
    choice,
    eventually,
    never,
    on,
    recoverable,
    timeout,
    volatile,
)


class Ball(Message): ...


@frozen
class Thrower(Node):
    players: frozenset[str]
    has_thrown: bool = volatile(False)
    is_bored: bool = volatile(False)

    @choice
    def throw(self):
        for player in () if self.has_thrown else sorted(self.players):
            yield self.become(has_thrown=True).send(player, Ball())

    @timeout
    def get_bored(self):
        if not self.is_bored:
            return self.become(is_bored=True)


@frozen
class Player(Node):
    other: str

    @on(Ball)
    def pass_on(self):
        return self.send(self.other, Ball())


class Game(Protocol):
    def nodes(self):
        return {"T": Thrower(frozenset("AB")), "A": Player("B"), "B": Player("A")}

    def interchangeable(self):
        return [["A", "B"]]


@pytest.mark.parametrize(
    ("options", "outcome"),
    [
        pytest.param({}, Outcome.VIOLATED, id="its states differ only in names"),
        pytest.param(
            {"symmetry": False, "limits": Limits(max_depth=2)}, Outcome.UNKNOWN, id="it is at the depth limit"
        ),
    ],
)
def test_a_timeout_fires_in_a_livelock(options, outcome):
    bored = never(lambda world: world["T"].is_bored, name="bored")
    assert one_search(Game(), bored, engine="reference", **options).outcome is outcome
    assert one_search(Game(), bored, **options).outcome is outcome


PHASES = 8


@frozen
class Poller(Node):
    phase: int = volatile(-1)
    has_given_up: bool = volatile(False)

    @choice
    def take(self, now):
        if not now.is_taken:
            now.is_taken = True
            return self.become(phase=0)

    @choice
    def poll(self):
        if self.phase >= 0 and not self.has_given_up:
            return [self.become(phase=phase) for phase in range(PHASES)]

    @timeout
    def give_up(self):
        if self.phase >= 0:
            return self.become(has_given_up=True)


class Pollers(Protocol):
    def variables(self):
        return {"is_taken": False}

    def nodes(self):
        return {"A": Poller(), "B": Poller(), "C": Poller()}

    def interchangeable(self):
        return [["A", "B", "C"]]


def test_timeouts_fire_in_all_states_of_a_livelock_under_symmetry():
    assert one_search(Pollers(), []).statistics.states == 1 + 2 * PHASES


@frozen
class Waiter(Node):
    """Polls in 1 and 2 until it gives up, or takes a long path; both end in 50."""

    place: int = volatile(0)

    @choice
    def poll(self):
        if self.place < 3:
            return self.become(place=self.place % 2 + 1)

    @choice
    def work(self):
        if self.place not in (1, 2, 50):
            return self.become(place=max(3, self.place + 1))

    @timeout
    def give_up(self):
        if self.place in (1, 2):
            return self.become(place=50)


class Waiting(Protocol):
    def nodes(self):
        return {"A": Waiter()}


@pytest.mark.parametrize("kind", [recoverable, eventually])
def test_a_search_that_stops_before_it_finds_a_livelock_does_not_call_it_endless(kind):
    done = kind(lambda world: world["A"].place == 50, name="done")
    assert one_search(Waiting(), done).outcome is Outcome.HOLDS
    assert one_search(Waiting(), done, limits=Limits(max_states=20)).outcome is Outcome.UNKNOWN


@frozen
class Impatient(Node):
    """Polls until it gives up."""

    asks: bool = volatile(False)
    has_given_up: bool = volatile(False)

    @choice
    def poll(self):
        return self.become(asks=not self.asks)

    @timeout
    def give_up(self):
        return self.become(has_given_up=True)


class GivingUp(Protocol):
    def nodes(self):
        return {"A": Impatient()}


def test_a_premature_timeout_in_an_undetected_livelock_can_be_replayed():
    patient = never(lambda world: world["A"].has_given_up, name="patient")
    report = one_search(GivingUp(), patient, premature=1, limits=Limits(max_states=3))
    assert (report.outcome, report["patient"].length) == (Outcome.VIOLATED, 1)
