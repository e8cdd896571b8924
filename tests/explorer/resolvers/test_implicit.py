"""Every check decides the implicit promises of its nodes, and reports them only if they are violated."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Node, Outcome, Protocol, always, check, choice, durable, every_step, possible, simulate
from everyway.testing import CounterexampleFound, assert_holds, assert_violated

ENGINES = pytest.mark.parametrize("engine", ["auto", "reference"])


@every_step
def below_three(_before, _action, after):
    return after["A"].count < 3 or "it counted to three"


@frozen
class Counter(Node):
    top: int
    count: int = durable(0)

    @choice
    def increment(self):
        if self.count < self.top:
            return self.become(count=self.count + 1)

    def _implicit_promises(self):
        return [below_three]


@frozen
class Counting(Protocol):
    top: int = 5

    def nodes(self):
        return {"A": Counter(self.top), "B": Counter(0)}

    def promises(self):
        return [always(lambda world: True, name="fine")]


def reaches(count):
    return always(lambda world: world["A"].count < count, name="small")


def outcomes(report):
    return [(one.property.name, one.outcome.value, one.length) for one in report.verdicts]


@ENGINES
def test_an_implicit_promise_that_holds_adds_no_verdict(engine):
    report = check(Counting(2), engine=engine)
    assert outcomes(report) == [("fine", "holds", None)]
    assert (report.findings, len(report.check.properties)) == ((), 1)
    assert outcomes(simulate(Counting(2), walks=2, engine=engine)) == [("fine", "unknown", None)]


@ENGINES
@pytest.mark.parametrize("properties", [None, "fine"])
def test_a_violated_implicit_promise_is_a_verdict_with_its_schedule(engine, properties):
    report = check(Counting(), properties, engine=engine)
    assert outcomes(report) == [("fine", "holds", None), ("below three", "violated", 3)]
    assert report.outcome is Outcome.VIOLATED
    assert [step.text for step in report.trace(report["below three"]).steps] == ["A: increment"] * 3
    assert report.explanation(report["below three"]).ways_out == ((), (), ())
    assert simulate(Counting(), properties, walks=2, engine=engine)["below three"].length == 3
    with pytest.raises(CounterexampleFound, match="below three violated in 3 steps: it counted to three"):
        assert_holds(Counting(), properties, engine=engine, crashes=0)


@pytest.mark.parametrize("asked", [below_three, "below-three"])
def test_a_requested_implicit_promise_is_reported_once_even_if_it_holds(asked):
    assert outcomes(one_search(Counting(), asked)) == [("below three", "violated", 3)]
    assert outcomes(one_search(Counting(2), asked)) == [("below three", "holds", None)]


def test_another_property_of_the_same_name_does_not_hide_it():
    report = one_search(Counting(), always(lambda world: True, name="below three"))
    assert outcomes(report) == [("below three", "holds", None), ("below three (implicit)", "violated", 3)]


@ENGINES
def test_it_neither_delays_nor_hastens_the_end_of_a_search(engine):
    early = one_search(Counting(100), reaches(1), stop_when_decided=True, engine=engine)
    assert (early.stopped_by, outcomes(early)) == ("decided", [("small", "violated", 1)])
    late = one_search(Counting(100), reaches(50), stop_when_decided=True, engine=engine)
    assert outcomes(late) == [("small", "violated", 50), ("below three", "violated", 3)]


def test_a_green_verdict_says_that_it_was_left_undecided():
    report = check(
        Counting(), possible(lambda world: world["A"].count == 1, name="one"), stop_when_decided=True
    )
    assert report.outcome is Outcome.HOLDS
    assert [one.text for one in report.assumptions] == [
        "'below three' was checked only in the states that were visited"
    ]


def test_assert_violated_considers_only_the_requested_properties():
    assert_violated(Counting(2), reaches(2), crashes=0, length=2)
    assert_violated(Counting(), reaches(5), crashes=0, length=5)
    with pytest.raises(
        AssertionError, match=r"fine was expected to be violated, but it holds.*below three violated"
    ):
        assert_violated(Counting(), crashes=0)
