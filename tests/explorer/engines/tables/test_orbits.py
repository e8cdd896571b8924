"""Large symmetry groups: whole orbits are checked, or else the verdict says that symmetry was assumed."""

import random

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Limits,
    Node,
    Outcome,
    Protocol,
    Shared,
    action,
    always,
    check,
    choice,
    durable,
    each,
    every_step,
    never,
)
from everyway.explorer.engines.tables.symmetry import property_orbits, symmetry
from everyway.explorer.engines.tables.symmetry.orbits import find_orbit, generators_of
from everyway.models.gray_lamport import RM, TwoPhase

NAMES = tuple("ABCDEF")


def test_the_generators_reach_every_permutation():
    def orbit(max_size):
        generators = generators_of(["ABCD", "XY"])
        return find_orbit(
            "ABCDXY", generators, lambda word, names: [word.translate(str.maketrans(names))], str, max_size
        )

    assert len(orbit(48).members) == 48
    assert orbit(47) is None


@pytest.mark.parametrize(("managers", "states"), [(5, 314), (6, 553)])
def test_symmetry_is_proven_on_whole_orbits(managers, states):
    report = one_search(TwoPhase(managers))
    assert (report.outcome, report.statistics.states, report.statistics.sample) == (Outcome.HOLDS, states, "")


@pytest.mark.parametrize("seed", range(4))
def test_a_promise_that_names_nodes_is_violated_as_without_symmetry(seed):
    names = random.Random(seed).sample(["R1", "R2", "R3", "R4", "R5"], 3)
    wanted = [RM.ABORTED, RM.WORKING, RM.PREPARED]
    promise = never(lambda world: [world[name].state for name in names] == wanted, name="named")
    report = one_search(TwoPhase(5), promise, stop_when_decided=True)
    assert (report["named"].length, report.statistics.alike) == (2, "")


@frozen
class Levels(Shared):
    def variables(self):
        return {"level": each(NAMES, 0)}

    def interchangeable(self):
        return [NAMES]

    @action(who=NAMES)
    def rise(self, now, who):
        if now.level[who] < 2:
            now.level[who] += 1


def is_special(state) -> bool:
    return list(state.level.values()) == [1, 2, 0, 2, 0, 1]


def test_a_promise_about_one_state_of_an_orbit_is_violated():
    assert one_search(Levels(), never(is_special, name="special"))["special"].length == 6


def test_a_promise_about_one_step_of_an_orbit_is_violated():
    promise = every_step(
        lambda _, act, after: act.arguments != ("D",) or sum(after.level.values()) < 3, name="d"
    )
    assert one_search(Levels(), promise)["d"].length == 3


@frozen
class Collector(Node):
    seen: frozenset[str] = durable(frozenset())
    is_broken: bool = durable(False)

    @choice
    def collect(self):
        if self.seen == {"B", "D", "F"}:
            return self.become(is_broken=True)
        return [self.become(seen=self.seen | {name}) for name in NAMES if name not in self.seen]


@frozen
class Idle(Node):
    pass


@frozen
class Collecting(Protocol):
    def nodes(self):
        return {"collector": Collector(), **dict.fromkeys(NAMES, Idle())}

    def interchangeable(self):
        return [NAMES]


def test_a_handler_that_treats_one_set_of_names_differently_is_found():
    report = one_search(Collecting(), never(lambda world: world["collector"].is_broken, name="broken"))
    assert report["broken"].length == 4
    assert report.statistics.asymmetry.startswith("collector acts differently when")


bounded = always(lambda state: max(state.level.values()) <= 2, name="bounded")


@pytest.mark.parametrize(
    ("module", "budget", "what"),
    [
        (property_orbits, "MAX_VIEWS", "the promises"),
        (property_orbits, "MAX_VIEWS_IN_ALL", "the promises"),
        (symmetry, "MAX_RENAMED_CALLS", "the model"),
    ],
)
def test_beyond_a_budget_the_verdict_says_that_symmetry_was_assumed(module, budget, what, monkeypatch):
    monkeypatch.setattr(module, budget, 5)
    report = one_search(Levels(), bounded)
    sample = f"symmetry was assumed: it was tested for {what} on a sample of the 720 permutations"
    assert (report.statistics.states, report.statistics.sample) == (28, sample)
    assert [one.text.startswith(sample) for one in report.findings if one.is_assumption] == [True]


def test_a_resumed_search_does_not_claim_that_earlier_orbits_were_checked(tmp_path):
    assert check(Levels(), bounded).statistics.sample == ""
    check(Levels(), bounded, limits=Limits(max_states=10), checkpoints=tmp_path / "kept")
    report = check(Levels(), bounded, checkpoints=tmp_path / "kept", resumes=True)
    assert report.statistics.states == 28
    assert report.statistics.sample.startswith("symmetry was assumed")
