"""A counter that nobody reads changes no verdict on a random system. ``benchmarks/`` counts that for many more."""

import math

import pytest
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN
from testkit.unread_counters import ALLOWED_ANSWERS, compare_twins, random_twins

from everyway import Faults, System
from everyway.explorer.control.time_limit import TimeLimit
from everyway.explorer.safeguards.regions.region import ReferenceRegion
from everyway.explorer.safeguards.regions.tables import TableRegion
from everyway.explorer.safeguards.stalls.goal_waits import WaitSearch
from everyway.explorer.safeguards.stalls.loops import LoopSearch
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.semantics.bound import Bound

SEEDS = [*range(4), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(4, 100))]
pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", SEEDS)
def test_the_search_alone_gives_the_verdict_of_the_finite_twin(seed, monkeypatch):
    monkeypatch.setattr(LoopSearch, "find", lambda *_: None)
    monkeypatch.setattr(WaitSearch, "_audit", lambda _: None)
    [(_, holds, answer)] = compare_twins(*random_twins(seed), search=one_search)
    assert answer in ALLOWED_ANSWERS[holds]


@pytest.mark.parametrize(
    "seed", [*range(2, 4), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(4, 36))]
)
def test_loops_and_a_heal_at_the_bound_give_the_verdict_of_the_finite_twin(seed, monkeypatch):
    monkeypatch.setattr("everyway.explorer.safeguards.stalls.examination.HEAL_FIRST_WORK", math.inf)
    monkeypatch.setattr(WaitSearch, "_audit", lambda _: None)
    [(_, holds, answer)] = compare_twins(*random_twins(seed, breaks_links=True), search=one_search)
    assert answer in ALLOWED_ANSWERS[holds]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_region_on_tables_has_the_steps_of_the_reference(seed, monkeypatch):
    monkeypatch.setattr(WaitSearch, "_audit", lambda _: None)
    _, counting, _, faults = random_twins(seed)
    system = System(counting, Faults(**faults))
    goal = Property("goal", PropertyKind.ATOM, lambda world: world["b"].state == 2)

    def steps_in(region):
        search = WaitSearch(region, [goal], region.add(list(system.initial())), must_last=seed % 2 == 0)
        for limit in (1, 3):
            search.extend(Bound.parse({"a.unread": limit}))
        sources, targets, labels = region.steps(search._reached).T
        actions = [region.actions[label] for label in labels]
        return set(zip(region.states(sources), actions, region.states(targets), strict=True))

    assert steps_in(TableRegion(system, math.inf, TimeLimit())) == steps_in(ReferenceRegion(system, math.inf))
