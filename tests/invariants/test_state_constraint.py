"""Exhausting a bound of the model is not reported as a deadlock of the protocol."""

from functools import partialmethod

import pytest
from attrs import frozen
from testkit.marks import slow_cases

from everyway import (
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    parameter,
    possible,
    recoverable,
    volatile,
)


@frozen
class Gambler(Node):
    """Tosses a coin until it wins; the model bounds the number of tosses."""

    tosses: int
    tossed: int = volatile(0)
    has_won: bool = volatile(False)
    has_lost_the_coin: bool = volatile(False)

    @choice
    def toss(self):
        if self.tossed < self.tosses and not self.has_won and not self.has_lost_the_coin:
            yield self.become(tossed=self.tossed + 1).named("lose")
            yield self.become(tossed=self.tossed + 1, has_won=True).named("win")

    @choice
    def lose_the_coin(self):
        if not self.has_won and self.may_lose_it:
            return self.become(has_lost_the_coin=True)

    may_lose_it = False


class Careless(Gambler):
    may_lose_it = True


@recoverable
def can_win(world):
    """The gambler can still win."""
    return world["G"].has_won


@possible
def wins(world):
    """The gambler can win."""
    return world["G"].has_won


@always
def never_loses(world):
    """The gambler never loses."""
    return not world["G"].tossed or world["G"].has_won


@frozen
class Unbounded(Protocol):
    gambler = Gambler
    tosses: int = parameter(3)

    def nodes(self):
        return {"G": self.gambler(self.tosses)}

    def is_final(self, world):
        return world["G"].has_won


class Bounded(Unbounded):
    def state_constraint(self, world):
        """A toss is left."""
        return world["G"].tossed < self.tosses


class Lost(Bounded):
    gambler = Careless


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_used_up_bound_is_neither_a_trap_nor_a_deadlock(engine):
    report = check(Unbounded(), can_win, engine=engine)
    assert [verdict.length for verdict in report.verdicts] == [3, 3]
    report = check(Bounded(), can_win, engine=engine)
    assert report.outcome is Outcome.HOLDS
    # The states after zero, one and two lost tosses, and after winning the first or the second.
    assert report.statistics.premises["can win"] == 5


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_real_trap_is_still_found_within_the_constraint(engine):
    report = check(Lost(), can_win, engine=engine)
    assert [(verdict.property.name, verdict.length) for verdict in report.verdicts] == [
        ("can win", 1),
        ("no deadlock", 1),
    ]
    assert report.trace(report.verdicts[0]).steps


def test_safety_properties_are_checked_outside_the_constraint_too():
    assert check(Bounded(tosses=1), never_loses)["never loses"].length == 1
    assert check(Bounded(), wins)["wins"].length == 1


def test_a_constraint_that_is_never_true_is_reported():
    report = check(Bounded(tosses=0), can_win)
    assert [finding.code for finding in report.findings if "can win" in finding.text] == [
        "premise-never-true"
    ]


def test_the_former_name_has_room_still_works_and_warns():
    with pytest.warns(DeprecationWarning, match="Former.has_room is deprecated: call it state_constraint"):

        @frozen
        class Former(Unbounded):
            def has_room(self, world):
                return world["G"].tossed < self.tosses

    assert check(Former(), can_win).outcome is Outcome.HOLDS
    with pytest.warns(DeprecationWarning, match="use declares_state_constraint"):
        assert (Former.declares_room(), Unbounded.declares_room()) == (True, False)


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_has_room_overrides_and_calls_an_inherited_state_constraint():
    class Extended(Bounded):
        def has_room(self, world):
            return super().has_room(world) or world["G"].has_won

    class Removed(Bounded):
        has_room = Protocol.has_room

    assert check(Extended(), can_win).statistics.premises["can win"] == 6
    assert check(Removed(), can_win).outcome is Outcome.VIOLATED


def has_tosses_left(world):
    return world["G"].tossed < world["G"].tosses


ROOM_METHODS = {
    "function": lambda self, world: has_tosses_left(world),
    "static": staticmethod(has_tosses_left),
    "class": classmethod(lambda cls, world: has_tosses_left(world)),
    "wrapper": lambda *args: has_tosses_left(args[-1]),
    "default": lambda self, world, slack=0: has_tosses_left(world),
    "partial": partialmethod(lambda self, slack, world: has_tosses_left(world), 0),
}


def with_has_room(method, place):
    if place == "body":
        return type("Former", (Unbounded,), {"has_room": method})
    if place == "mixin":
        return type("Former", (type("Mixin", (), {"has_room": method}), Unbounded), {})
    body = {"state_constraint": lambda self, world: True} if place == "over a constraint" else {}
    base = type("Base", (Unbounded,), body)
    kind = type("Derived", (base,), {}) if place == "later in a base" else base
    base.has_room = method
    return kind


@pytest.mark.parametrize(
    "place", ["body", "later in a base", "over a constraint", *slow_cases("mixin", "later")]
)
@pytest.mark.parametrize("form", ROOM_METHODS)
def test_has_room_counts_however_it_is_defined(form, place):
    with pytest.warns(DeprecationWarning, match="has_room is deprecated: call it state_constraint"):
        report = check(with_has_room(ROOM_METHODS[form], place)(), can_win)
    assert report.outcome is Outcome.HOLDS


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_a_patched_has_room_counts_until_it_is_undone(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(
            Bounded, "has_room", lambda self, world: Protocol.has_room(self, world) or world["G"].has_won
        )
        assert check(Bounded(), can_win).statistics.premises["can win"] == 6
        patch.setattr(Unbounded, "has_room", ROOM_METHODS["static"])
        assert check(Unbounded(), can_win).outcome is Outcome.HOLDS
    assert check(Unbounded(), can_win).outcome is Outcome.VIOLATED


@pytest.mark.parametrize(
    "other", [True, property(lambda self: False), lambda self: False, lambda self, a, b: False]
)
def test_an_unrelated_has_room_is_no_constraint(other):
    assert not type("Unrelated", (Unbounded,), {"has_room": other}).declares_state_constraint()
