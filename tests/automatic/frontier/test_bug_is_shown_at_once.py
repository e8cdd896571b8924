"""A bug does not wait for the checks of the promises that hold."""

import math

from attrs import frozen

from everyway import Faults, Node, Protocol, always, choice, climb, durable, timeout
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.work import work_of
from everyway.explorer.check import Check
from everyway.explorer.control import prices


@frozen
class Blinker(Node):
    """Each timeout leads to a new livelock, for which the search starts over."""

    last: int
    is_on: bool = durable(False)
    count: int = durable(0)

    @choice
    def blink(self):
        return self.become(is_on=not self.is_on)

    @timeout
    def expire(self):
        return self.become(count=self.count + 1) if self.count < self.last else None


def blinking(last):
    class Blinking(Protocol):
        def nodes(self):
            return {"A": Blinker(last)}

    return Blinking()


NATURAL = always(lambda world: world["A"].count >= 0, name="natural")


def test_repeated_passes_count_against_the_limit_on_work():
    low = always(lambda world: world["A"].count < 2, name="low")
    right, wrong = (
        CachedChecker(Check.of(blinking(15), promises)).run(Faults(), max_work=0.09)
        for promises in ([NATURAL], [NATURAL, low])
    )
    assert (right.is_complete, wrong.is_complete, list(wrong.broken)) == (False, False, ["low"])
    unlimited = CachedChecker(Check.of(blinking(15), [NATURAL])).run(Faults())
    assert unlimited.is_complete
    assert work_of(unlimited.effort) > prices.CHECK_DEPTH * sum(range(15))


def test_a_bug_of_one_fault_is_announced_before_the_other_samples_end(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.ending.WORK_AFTER_BUG", 0)
    announced = []

    def note(search):
        if search.has_counterexample:
            announced.append(search.checks)

    promises = [NATURAL, always(lambda world: world.is_up("A"), name="up")]
    found = climb(
        blinking(1), promises, within=math.inf, max_work=9, workers=1, stop_at_bug=True, on_progress=note
    )
    assert announced[0] < found.checks
