"""A small finite model gets no bound, although its counter rises for longer than a probe follows it."""

import math

import pytest
from attrs import frozen

from everyway import (
    Node,
    Outcome,
    Protocol,
    always,
    always_eventually,
    choice,
    climb,
    durable,
    recoverable,
    restart,
)
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.doubted import stalls_without_faults
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.planning.stages.high_limits import search_without_bound
from everyway.explorer.growth.parts import GrowingPart
from everyway.language.semantics.bound import Bound

pytestmark = pytest.mark.slow


@frozen
class Dial(Node):
    can_fail = False
    top: int
    back_to: int = 0
    value: int = durable(0)

    @choice
    def turn(self):
        return self.become(value=self.back_to if self.value == self.top else self.value + 1)


def search(dial):
    class Dials(Protocol):
        def nodes(self):
            return {"dial": dial}

        def promises(self):
            return [always_eventually(lambda world: world["dial"].value == 0, name="returns")]

    return climb(Dials(), within=math.inf, max_work=100, workers=1, quick=True)


@pytest.mark.parametrize(
    ("top", "back_to", "outcome"), [(1_000, 0, Outcome.HOLDS), (150, 150, Outcome.VIOLATED)]
)
def test_a_counter_with_a_high_limit_is_searched_completely(top, back_to, outcome):
    found = search(Dial(top, back_to))
    assert (found.outcome, found.bound.limits) == (outcome, ())


def test_only_the_fault_that_makes_it_endless_gets_a_bound(monkeypatch):
    class Overshoots(Dial):
        can_fail = True

        @restart
        def skip(self):
            return self.become(value=self.top + 1)

    class Dials(Protocol):
        def nodes(self):
            return {"dial": Overshoots(100)}

        def promises(self):
            return [always(lambda world: world["dial"].value >= 0, name="natural")]

    running = Climb(Dials(), CheckTemplate(None, ()), within=math.inf)
    evidence, space = running.evidence, running.evidence.space
    evidence.bounding.is_enabled = True
    evidence.bounding.add_growth(space.default, Bound(), [GrowingPart("dial.value", (0, 1, 2))])
    crash, with_restart = (
        space.alone(axis, 1) for axis in space.axes if axis.name in ("crashes", "restarts")
    )
    batches = search_without_bound(evidence, running.history, [crash, with_restart], 0.5)
    monkeypatch.setattr(running.plan, "batches", lambda: batches)
    inherited = []
    running.between_batches = lambda: inherited.append(evidence.bounding.for_another_search())
    running.run()
    after_crash = inherited[1]
    assert not after_crash.is_endless(space.default)
    assert not after_crash.may_probe(space.default)
    assert evidence.bounding.endless == [with_restart]


def test_a_stall_without_faults_is_dropped_if_the_complete_search_has_passed(monkeypatch):
    class Fallible(Dial):
        can_fail = True

    class Dials(Protocol):
        def nodes(self):
            return {"dial": Dial(1_000), "other": Fallible(0)}

        def promises(self):
            return [recoverable(lambda world: world["dial"].value == 1_000, name="ends")]

    def stalls(*, is_known_finite):
        running = Climb(Dials(), CheckTemplate(None, ()), within=math.inf)
        evidence, space = running.evidence, running.evidence.space
        [crash] = [space.alone(axis, 1) for axis in space.axes if axis.name == "crashes"]
        evidence.bounding.add_growth(crash, Bound(), [GrowingPart("dial.value", (0, 1, 2))])
        if is_known_finite:
            evidence.bounding.finite.add(space.default)
            evidence.held["ends"].add(space.default)
        monkeypatch.setattr(running.plan, "batches", lambda: [[Request(crash, 0.5)]])
        running.run()
        assert crash not in evidence.held["ends"]
        return stalls_without_faults(evidence)

    assert (stalls(is_known_finite=False), stalls(is_known_finite=True)) == ({"ends"}, set())
