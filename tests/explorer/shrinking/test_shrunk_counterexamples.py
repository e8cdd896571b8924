"""Sampled counterexamples are real runs in which no step can be deleted and no bound lowered."""

import math

import pytest

from everyway import Shared, System, action, eventually, never, simulate
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.shrunk_violations import add_sample
from everyway.explorer.automatic.frontier.results.merging import frontier_of
from everyway.explorer.automatic.frontier.space.novelty_schedule import STRATEGIES
from everyway.explorer.automatic.novelty.search import NoveltySearch
from everyway.explorer.shrinking.bounds import Counterexample, lower_bounds
from everyway.explorer.shrinking.steps import shrink_path
from everyway.explorer.shrinking.violations import ViolationTest
from everyway.explorer.verdict import Visit
from everyway.models.alternating_bit import NoRetransmission
from everyway.models.paxos import IgnoreHighest, agreement
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_wording import describe_standing


def violates(system, prop, actions):
    state = next(system.initial())
    for step in actions:
        state = dict(system.steps(state)).get(step)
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


def test_the_automatic_search_names_the_sizes_below_the_defaults_that_suffice():
    climb = Climb(IgnoreHighest(acceptors=3, proposers=3, learners=1), CheckTemplate(("agreement",), ()))
    sample = NoveltySearch(climb.evidence.check.system, [agreement], STRATEGIES[0]).advance(5).sample
    assert (
        add_sample(climb.evidence, climb.evidence.space.default, sample, math.inf)
        == climb.evidence.space.default
    )
    found = frontier_of(climb)
    assert [line for line, _ in describe_standing(found, found["agreement"])] == [
        "broken without added faults, 14 steps",
        "it is also violated with proposers = 2, learners = 0",
    ]


def test_a_simulated_run_that_ends_without_progress_is_shrunk_to_the_shortest_one():
    report = simulate(NoRetransmission(), walks=200, losses=2, duplicates=1)
    (verdict,) = [one for one in report.verdicts if one.loop is not None]
    assert [visit.action.kind.name for visit in verdict.path[1:]] == ["CHOICE", "LOSS"]
    assert report.trace(verdict).loop == 2


class Blinker(Shared):
    """Counts to 3, and blinks forever."""

    def variables(self):
        return {"count": 0, "is_on": False}

    @action
    def count(self, now):
        if now.count < 3:
            now.count += 1

    @action
    def blink(self, now):
        now.is_on = not now.is_on


def test_a_shrunk_lasso_is_still_fair():
    model, prop = Blinker(), eventually(lambda state: state.count == 4, name="reaches 4")
    path = [Visit(None, next(iter(model.initial())))]
    for name in ["blink", "count", "blink", "blink", "count", "blink", "count", *["blink"] * 4]:
        path.append(next(Visit(*step) for step in model.steps(path[-1].state) if step[0].name == name))
    shrunk = shrink_path(model, prop, tuple(path))
    # Blinking alone would be shorter, but unfair to the counter.
    assert [visit.action.name for visit in shrunk[1:]] == ["count"] * 3 + ["blink"] * 2
    assert ViolationTest(model, prop).find_loop(shrunk) == 3


class CountsThenStops:
    def initial(self):
        yield 0

    def steps(self, count):
        if count < 1_000:
            yield "count", count + 1


def test_a_long_lasso_that_cannot_be_shrunk_takes_bounded_work(monkeypatch):
    monkeypatch.setattr("everyway.explorer.shrinking.steps.MAX_FRUITLESS_STEPS", 5_000)
    judged = []
    goal = eventually(lambda count: judged.append(count) or False, name="never")
    path = (Visit(None, 0), *(Visit("count", count) for count in range(1, 1_001)))
    assert shrink_path(CountsThenStops(), goal, path) == path
    assert len(judged) < 10_000


def test_a_node_that_must_skip_three_views_or_none_skips_none():
    class Views(Shared):
        def variables(self):
            return {"view": 0, "leads": False}

        @action
        def skip(self, now):
            now.view += 1

        @action
        def lead(self, now):
            now.leads = now.view % 3 == 1

    model, prop = Views(), never(lambda state: state.leads, name="nobody leads")
    path = [Visit(None, next(model.initial()))]
    for name in ["skip"] * 4 + ["lead"]:
        path.append(next(Visit(*step) for step in model.steps(path[-1].state) if step[0].name == name))
    assert [visit.action.name for visit in shrink_path(model, prop, tuple(path))[1:]] == ["skip", "lead"]
