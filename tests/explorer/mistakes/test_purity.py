"""Impure predicates, observers and plain systems are detected and named."""

import time
from functools import cached_property

import pytest
from attrs import frozen

from everyway import (
    ModelError,
    Node,
    Observer,
    Protocol,
    Shared,
    action,
    always,
    check,
    choice,
    every_step,
    on,
    simulate,
    volatile,
)


@frozen
class Counter(Node):
    count: int = volatile(0)

    @choice
    def up(self):
        if self.count < 2:
            return self.become(count=self.count + 1)


@frozen
class Counters(Protocol):
    """Two counters."""

    observer: Observer | None = None

    def nodes(self):
        return {"A": Counter(), "B": Counter()}

    def observers(self):
        return {"first": self.observer} if self.observer else {}


SEEN = []


def seldom_asked(world):
    SEEN.append(world)
    return len(SEEN) < 100


@pytest.mark.parametrize("way", [check, simulate])
@pytest.mark.parametrize(
    ("predicate", "words"),
    [
        (seldom_asked, "the global variable 'SEEN' of test_purity.py changed"),
        (
            lambda world: next(iter({node.id for node in world})) == "A",
            "returned something else when evaluated again",
        ),
        (lambda world: time.time() > 0, "calls time.time()"),
    ],
)
def test_a_predicate_that_depends_on_anything_but_the_state_is_refused(way, predicate, words):
    with pytest.raises(ModelError) as caught:
        way(Counters(), always(predicate, name="the promise"))
    assert words in str(caught.value)


def test_a_promise_about_steps_must_not_depend_on_identity():
    # Whether an unchanged value is the same object depends on the engine.
    promise = every_step(
        lambda before, action, after: before["B"] is not after["B"] or before["A"] == after["A"], name="steps"
    )
    for engine in ("auto", "reference"):
        with pytest.raises(ModelError, match="property 'steps' returned something else"):
            check(Counters(), promise, engine=engine)


def test_an_observer_that_depends_on_the_order_of_a_set_is_refused():
    @frozen
    class First(Observer):
        name: str = ""

        def observe(self, event):
            return self if self.name else First(next(iter({"A", "B", "C"})))

    with pytest.raises(ModelError, match="observer first returned something else"):
        check(Counters(First()), always(lambda world: True, name="true"))


def test_a_model_without_source_is_checked_with_an_assumption():
    names = {"__name__": "typed_in"}
    exec(
        "from everyway import *\nfrom attrs import frozen\n"
        "@frozen\nclass N(Node):\n    @choice\n    def rest(self):\n        return None\n"
        "@frozen\nclass P(Protocol):\n    'Typed in.'\n    may_be_unused = ('rest',)\n"
        "    def nodes(self):\n        return {'A': N()}\n",
        names,
    )
    report = check(names["P"](), always(lambda world: True, name="true"))
    assert report.outcome.value == "holds"
    found = {finding.code: finding.text for finding in report.findings}
    assert "N.rest and P.nodes" in found["source-not-found"]


def test_a_plain_system_may_take_its_steps_in_any_order_but_not_choose_by_it():
    class Free:
        def initial(self):
            return ["start"]

        def steps(self, state):
            for name in {"left", "right"} if state == "start" else ():
                yield name, name

    class Bound(Free):
        def steps(self, state):
            if state == "start":
                yield "go", next(iter({"left", "right"}))

    true = always(lambda state: True, name="true")
    assert check(Free(), true).statistics.states == 3
    with pytest.raises(ModelError, match=r"Bound\.steps returned something else"):
        check(Bound(), true)


def test_the_exact_type_of_a_set_does_not_depend_on_its_order():
    promise = always(lambda world: type(frozenset(node.id for node in world)) is frozenset, name="exact")
    assert repr(check(Counters(), promise).verdicts) == "(<exact holds>,)"


def test_an_action_is_repeated_in_every_set_order_although_an_earlier_state_had_the_same_reads():
    @frozen
    class Election(Shared):
        def variables(self):
            return {"voters": frozenset({1, 2}), "round": 0, "first": 0}

        @action()
        def next_round(self, now):
            if now.round < 2:
                now.round += 1

        @action()
        def elect(self, now):
            first = next(iter(now.voters))
            if now.round == 2:
                now.first = first

    with pytest.raises(ModelError, match="returned something else when called again"):
        check(Election(), [always(lambda state: state.round <= 2)])


@frozen
class Chooser(Node):
    options: frozenset[int] = frozenset({1, 2})
    chosen: int = volatile(0)

    @cached_property
    def first(self):
        return next(iter(self.options))

    @on(int)
    def choose(self, number):
        if self.first and number == 8:
            return self.become(chosen=self.first)


@frozen
class Asker(Node):
    has_asked: bool = volatile(False)

    @choice
    def ask(self):
        step = self.become(has_asked=True)
        for number in range(1, 9):
            step = step.send("chooser", number)
        return None if self.has_asked else step


def test_a_set_order_that_an_earlier_call_stored_in_a_cached_property_is_detected():
    @frozen
    class Choosing(Protocol):
        def nodes(self):
            return {"asker": Asker(), "chooser": Chooser()}

    with pytest.raises(ModelError, match=r"Chooser\.choose .* returned something else"):
        check(Choosing(), [])


@frozen(slots=False)
class Roll(Node):
    names: frozenset = frozenset({"a", "b", "c"})

    @cached_property
    def first(self):
        return next(iter(self.names))


class Rolled(Protocol):
    def nodes(self):
        return {"R": Roll(), "C": Counter()}


@pytest.mark.parametrize("name", "abc")
def test_a_set_order_that_a_predicate_stored_in_an_earlier_state_is_detected(name):
    """All states share the node R, and its order affects the result only after the first state."""

    def begins_with_name(world):
        return world["R"].first == name or world["C"].count == 0

    with pytest.raises(ModelError, match="begins with name"):
        check(Rolled(), [always(begins_with_name)])
