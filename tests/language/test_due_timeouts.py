"""A late timeout may fire right after another node's, if it was due before that."""

import pytest
from attrs import frozen
from testkit.marks import slow_cases
from testkit.one_search import one_search

from everyway import Message, Node, Outcome, Protocol, always, check, durable, on, timeout
from everyway.answer.answer import answer_of

ROUTES = [
    {},
    {"symmetry": False},
    {"engine": "reference"},
    *slow_cases({"engine": "diagrams"}, {"reduce": True}),
]


class Leading(Message): ...


@frozen
class Standby(Node):
    others: frozenset[str]
    role: str = durable("standby")

    @timeout
    def take_over(self):
        if self.role == "standby":
            return self.become(role="leader").send(self.others, Leading())

    @on(Leading)
    def follow(self):
        if self.role == "standby":
            return self.become(role="follower")


@frozen
class Standbys(Protocol):
    names: str = "ABC"

    def nodes(self):
        return {name: Standby(frozenset(self.names) - {name}) for name in self.names}

    def interchangeable(self):
        return [list(self.names)]


def at_most(leaders):
    return always(lambda world: sum(node.role == "leader" for node in world) <= leaders, name="few leaders")


@pytest.mark.parametrize("route", ROUTES, ids=str)
@pytest.mark.parametrize(("timeouts", "leaders"), [("staggered", 1), ("late", 2)])
def test_the_mode_bounds_the_timeouts_that_fire_together(route, timeouts, leaders):
    assert one_search(Standbys(), at_most(leaders), timeouts=timeouts, **route).outcome is Outcome.HOLDS
    assert (
        one_search(Standbys(), at_most(leaders - 1), timeouts=timeouts, **route).outcome is Outcome.VIOLATED
    )


def test_an_early_timeout_adds_a_third():
    assert one_search(Standbys(), at_most(2), premature=1).outcome is Outcome.VIOLATED


def test_symmetry_and_diagrams_apply():
    assert one_search(Standbys(), at_most(2)).statistics.alike
    assert one_search(Standbys(), at_most(2), engine="diagrams").statistics.engine == "diagrams"


LATE = "timeouts fire only when nothing else can happen"


@pytest.mark.parametrize(
    ("names", "timeouts", "bound"),
    [
        ("AB", "late", [LATE]),
        ("ABC", "late", [LATE, "up to 2 timeouts fire together, although more were due"]),
        ("ABC", "staggered", [LATE, "staggered timeouts"]),
    ],
)
def test_the_scope_names_a_bound_that_matters(names, timeouts, bound):
    report = check(Standbys(names), at_most(2), timeouts=timeouts)
    assert answer_of(report).assumptions() == bound


def test_a_run_says_that_two_timeouts_fire_together():
    report = one_search(Standbys(), at_most(1))
    steps = report.trace(report["few leaders"]).steps
    assert ["together with the previous timeout" in step.story for step in steps] == [False, True]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "outcome"),
    [
        ({"crashes": 2}, Outcome.HOLDS),
        ({"crashes": 1, "restarts": 1}, Outcome.HOLDS),
        ({"losses": 2}, Outcome.VIOLATED),
    ],
)
def test_three_phase_commit_survives_crashes_but_not_losses(faults, outcome):
    assert one_search("3pc", "agreement", **faults).outcome is outcome
