"""The automatic search leaves out work that cannot change its result."""

import pickle
import random

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, choice, durable
from everyway.explorer.automatic.frontier.checks import tasks
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.planning.requests import History, Request
from everyway.explorer.safeguards.regions.region import OutOfWorkError, ReferenceRegion
from everyway.language import System
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


@frozen
class Counter(Node):
    count: int = durable(0)

    @choice
    def tick(self):
        return self.become(count=self.count + 1)


class SteadyCounter(Counter):
    can_crash = False


@pytest.mark.parametrize(("other", "is_sampled"), [(SteadyCounter, False), (Counter, True)])
def test_an_endless_model_is_sampled_with_crashes_only_if_some_node_can_crash(other, is_sampled):
    class Counters(Protocol):
        def nodes(self):
            return {"a": SteadyCounter(), "b": other()}

        def promises(self):
            return [always(lambda world: world["a"].count >= 0, name="natural")]

    evidence = Evidence(Counters(), tasks.CheckTemplate(None, ()), None, None)
    space, history = evidence.space, History(evidence)
    [crash] = [space.alone(axis, 1) for axis in space.axes if axis.name == "crashes"]
    evidence.bounding.endless.append(space.default)
    assert "natural" in history.promises_for(Request.sample(crash))
    history.started.add(Request.sample(space.default))
    assert ("natural" in history.promises_for(Request.sample(crash))) == is_sampled
    assert "natural" in history.promises_for(Request(crash, 1))


def test_garbage_is_collected_only_after_tables_were_freed_or_the_process_has_grown(monkeypatch):
    collector, collected_at = tasks._Collector(), []
    monkeypatch.setattr(tasks, "in_use", lambda: megabytes << 20)
    monkeypatch.setattr(tasks.gc, "collect", lambda: collected_at.append(megabytes))
    for megabytes in (100, 110, 120, 150, 160):
        collector.collect(has_freed_tables=megabytes == 120)
    assert collected_at == [100, 120, 160]


def test_work_that_a_region_refuses_is_not_charged():
    region = ReferenceRegion(System(TwoPhaseCommit()), 4.0)
    region.spend_ahead(1.0)
    with pytest.raises(OutOfWorkError):
        region.spend_ahead(70.0)
    assert region.work == 1.0


def test_the_polls_of_a_model_are_analysed_once_for_all_faults_but_again_for_another_size():
    evidence = Evidence(TwoPhaseCommit(), tasks.CheckTemplate(None, ()), None, None)
    axes = {axis.name: axis for axis in evidence.axes}

    def polls_with_more(name):
        return evidence.check_at(evidence.space.alone(axes[name], axes[name].usual + 1)).system.polls

    assert polls_with_more("losses") is polls_with_more("crashes")
    assert polls_with_more("losses") is not polls_with_more("participants")


@pytest.mark.parametrize("seed", range(4))
def test_shared_polls_are_those_that_each_system_would_find(seed):
    evidence = Evidence(ThreePhaseCommit(participants=2), tasks.CheckTemplate(None, ()), None, None)
    rng = random.Random(seed)
    levels = {axis.name: rng.randint(0, 2) if axis.is_fault else axis.usual for axis in evidence.axes}
    levels["restarts"] = min(levels["restarts"], levels["crashes"])
    shared = evidence.check_at(tuple(levels.values())).system
    own = evidence.template.check(shared.protocol, shared.faults).system
    assert shared.polls is evidence.check.system.polls
    assert own.polls.steps
    assert shared.polls.steps == own.polls.steps


def test_the_checks_in_the_process_of_the_planner_share_its_polls():
    search = Climb(TwoPhaseCommit(), tasks.CheckTemplate(None, ()))
    evidence = search.evidence
    tasks.clear_cache()
    for config in (evidence.space.default, evidence.space.with_more_copies(evidence.space.default)):
        task = search.dispatcher.tasks.build(Request.sample(config), {"agreement"}, 60)
        assert tasks._checker(task).check_under(task.faults).system.polls is evidence.check.system.polls
        assert pickle.loads(pickle.dumps(task.polls)) == tasks.PollSource()
