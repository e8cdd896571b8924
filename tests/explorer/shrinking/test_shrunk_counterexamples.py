"""Sampled counterexamples are real runs in which no step can be deleted and no bound lowered."""

import pytest

from everyway import System, simulate
from everyway.explorer import Check
from everyway.explorer.novelty.schedule import STRATEGIES
from everyway.explorer.novelty.search import NoveltySearch
from everyway.explorer.shrinking.bounds import Counterexample, lower_bounds
from everyway.explorer.shrinking.steps import shrink_path
from everyway.models.paxos import IgnoreHighest, agreement
from everyway.models.two_phase_commit import TwoPhaseCommit


def violates(system, prop, actions):
    state = next(system.initial())
    for action in actions:
        state = dict(system.steps(state)).get(action)
        if state is None:
            return False
        if prop.judge(state) is not None:
            return True
    return False


@pytest.mark.parametrize("seed", range(2))
def test_no_step_of_a_simulated_counterexample_can_be_deleted(seed):
    report = simulate(IgnoreHighest(), "agreement", walks=300, seed=seed, crashes=1, restarts=1)
    actions = [visit.action for visit in report["agreement"].path[1:]]
    assert violates(report.system, agreement, actions)
    for at in range(len(actions)):
        assert not violates(report.system, agreement, actions[:at] + actions[at + 1 :])
    assert report["agreement"].why == "it is also violated with learners = 0, crashes ≤ 0, restarts ≤ 0"


def test_a_simulated_trap_is_shrunk_to_the_shortest_one():
    report = simulate(TwoPhaseCommit(), "non-blocking", walks=300, crashes=2, losses=1)
    assert len(report.trace(report["non-blocking"]).steps) == 2


def test_sizes_are_lowered_to_their_floor_or_to_what_the_violation_needs():
    system = System(IgnoreHighest(acceptors=5, proposers=3, learners=2))
    path = NoveltySearch(system, [agreement], STRATEGIES[0]).advance(5).sample.replay(system, agreement)
    found = lower_bounds(
        Counterexample(system, agreement, shrink_path(system, agreement, path)),
        lambda model, faults: Check.of(model, faults=faults),
        {"acceptors": 3, "proposers": 1, "learners": 0},
    )
    assert found.system.protocol == IgnoreHighest(acceptors=3, proposers=2, learners=0)
    assert len(found.path) - 1 == 14
    assert violates(found.system, agreement, [visit.action for visit in found.path[1:]])
