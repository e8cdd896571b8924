"""Values that are equal in Python but distinguishable, such as 5 and 5.0, never count as one state."""

from dataclasses import dataclass
from decimal import Decimal
from fractions import Fraction
from typing import Any, NamedTuple

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Map,
    ModelError,
    Node,
    Observer,
    Outcome,
    Protocol,
    Shared,
    action,
    always,
    choice,
    durable,
    each,
    every_step,
    one_of,
)


@frozen
class Box:
    content: Any


@dataclass(frozen=True, slots=True)
class Slotted:
    content: Any


class Pair(NamedTuple):
    one: int
    other: int


PAIRS = [
    (5, 5.0),
    (1, True),
    (0.0, -0.0),
    (1, Fraction(1)),
    (Decimal("1.0"), Decimal("1.00")),
    ((1, (2,)), (1, (2.0,))),
    ((1, 2), Pair(1, 2)),
    (frozenset({0}), frozenset({False})),
    (Map({"a": 1}), Map({"a": True})),
    (Map({1: "a"}), Map({1.0: "a"})),
    (Box(0.0), Box(-0.0)),
    (Slotted(5), Slotted(5.0)),
]


def written(pair):
    @frozen
    class Written(Shared):
        def variables(self):
            return {"x": None}

        @action()
        def write(self, now):
            now.x = pair[now.pick([0, 1])]

    return Written()


def at_the_start(pair):
    @frozen
    class Starting(Shared):
        def variables(self):
            return {"x": one_of(*pair)}

        @action()
        def keep(self, now):
            now.x = now.x

    return Starting()


def of_one_node(node, shared=None, observer=None):
    @frozen
    class Alone(Protocol):
        def nodes(self):
            return {"A": node}

        def variables(self):
            return shared or {}

        def observers(self):
            return {"log": observer} if observer else {}

    return Alone()


def written_by_a_node(pair):
    @frozen
    class Writer(Node):
        @choice
        def write(self, now):
            now.x = now.pick(pair)

    return of_one_node(Writer(), shared={"x": None})


def sent(pair):
    @frozen
    class Sender(Node):
        has_sent: bool = durable(False)

        @choice
        def tell(self):
            return [self.become(has_sent=True).send("A", one) for one in pair if not self.has_sent]

    return of_one_node(Sender())


def observed(pair):
    @frozen
    class Chooser(Node):
        @choice
        def choose(self):
            return [self.stay(), self.stay()]

    @frozen
    class Log(Observer):
        last: Any = None

        def observe(self, event):
            return Log(pair[event.action.outcome])

    return of_one_node(Chooser(), observer=Log())


@pytest.mark.parametrize("engine", ["auto", "reference"])
@pytest.mark.parametrize("model", [written, at_the_start, written_by_a_node, sent, observed])
def test_equal_values_that_differ_are_refused(model, engine):
    for pair in PAIRS:
        with pytest.raises(ModelError, match="which are equal in Python"):
            one_search(model(pair), [], engine=engine)


def test_equal_arguments_of_an_action_are_refused():
    @frozen
    class Arguments(Shared):
        def variables(self):
            return {"x": 0}

        @action(by=[1, True])
        def stay(self, now, by):
            now.x = 0

    promise = every_step(lambda _, act, __: act.arguments[0] is not True, name="numbers")
    with pytest.raises(
        ModelError, match=r"the action stay: arguments\[0\] is 1 in one state and True in another"
    ):
        one_search(Arguments(), promise)


def test_symmetry_keeps_equal_values_of_different_places_apart():
    @frozen
    class Mixed(Shared):
        def variables(self):
            return {"count": each("AB", 0), "flag": each("AB", False)}

        def interchangeable(self):
            return ["AB"]

        @action(who=["A", "B"], to=[1])
        def count(self, now, who, to):
            now.count[who] = to

        @action(who=["A", "B"], to=[True])
        def flag(self, now, who, to):
            now.flag[who] = to

    typed = always(lambda state: {type(one) for one in state.flag.values()} == {bool}, name="typed")
    report = one_search(Mixed(), typed)
    assert (report.outcome, report.statistics.states, report.statistics.alike) == (
        Outcome.HOLDS,
        10,
        "A and B",
    )
