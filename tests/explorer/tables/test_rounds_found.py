"""A search notices every round, so that no late timeout is missed."""

import pytest
from attrs import frozen

from everyway import Limits, Message, Node, Outcome, Protocol, check, choice, never, on, timeout, volatile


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
def test_a_timeout_fires_in_a_round(options, outcome):
    bored = never(lambda world: world["T"].is_bored, name="bored")
    assert check(Game(), bored, engine="reference", **options).outcome is outcome
    assert check(Game(), bored, **options).outcome is outcome
