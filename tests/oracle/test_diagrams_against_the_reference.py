"""The diagram engine gives the reference explorer's counts and verdicts on small random models."""

from contextlib import ExitStack
from itertools import pairwise
from unittest import mock

from attrs import evolve, frozen
from generated_systems import Scripted, cases
from hypothesis import event
from hypothesis import strategies as st
from random_cases import tried
from test_shared_variables_against_the_reference import Ruled, promises, rules
from test_tables_against_the_reference import Question, properties_for

from everyway import Limits, always, every_step
from everyway.explorer import Exploration
from everyway.explorer.diagrams import mdd, predicates, search
from everyway.explorer.diagrams.adapter import UnsupportedError
from everyway.explorer.diagrams.search import DiagramSearch
from everyway.invariants import PropertyKind, no_deadlock
from everyway.invariants.consistency import EverSeen

FEW = Limits(max_states=400)
SETTINGS = {
    "default": [],
    "short stages": [(mdd, "WORK_PER_POLL", 20), (search, "FIRST_STAGE_WORK", 300)],
    "no shortest paths": [(search, "MIN_PATH_WORK", 0), (search, "PATH_WORK_SHARE", 0)],
    "split views": [(predicates, "MIN_SPLIT_VIEWS", 2), (predicates, "MAX_BATCH_VIEWS", 3)],
    "constant garbage collection": [
        (mdd, "WORK_PER_POLL", 5),
        (mdd, "MAX_CACHE_BYTES", 0),
        (mdd.Manager, "_node_bytes", property(lambda manager: manager._collect_at + 1)),
    ],
}
settings = st.sampled_from([*SETTINGS])


def saturated(system, properties, setting):
    with ExitStack() as patches:
        for patch in SETTINGS[setting]:
            patches.enter_context(mock.patch.object(*patch))
        return DiagramSearch(system, properties).run()


def assert_same(reference, diagrams):
    assert diagrams.is_complete
    expected, counted = reference.statistics, diagrams.statistics
    of_steps = {prop.name for prop in reference.properties if prop.kind is PropertyKind.EVERY_STEP}
    verdicts = reference.verdicts()
    for statistics in (expected, counted):
        statistics.depth = statistics.seconds = 0
        for name in of_steps:  # the diagrams count the states that have such a step
            statistics.premises[name] = min(statistics.premises[name], 1)
    assert counted == expected
    for wanted, verdict in zip(verdicts, diagrams.verdicts(), strict=True):
        name = wanted.property.name
        assert (name, verdict.outcome, verdict.why) == (name, wanted.outcome, wanted.why)
        assert len(verdict.trapped) == len(wanted.trapped)
        assert set(verdict.trapped) == set(wanted.trapped)
        assert all((state in verdict.trapped) == (state in wanted.trapped) for state in reference.states[:20])
        assert (verdict.path is None) == (wanted.path is None)
        if verdict.path is not None:
            assert verdict.length == wanted.length if verdict.is_shortest else verdict.length >= wanted.length
            assert verdict.path[0].state in reference.system.initial()
            for before, visit in pairwise(verdict.path):
                assert (visit.action, visit.state) in reference.system.steps(before.state)


def compare(case, properties, setting):
    reference = Exploration(case.system(), properties, limits=FEW).run()
    if not reference.is_complete:
        return
    try:
        diagrams = saturated(case.system(), properties, setting)
    except UnsupportedError as error:
        assert str(error) == "late timeouts are armed in a livelock"  # noqa: PT017
        event("livelock")
        return
    assert_same(reference, diagrams)


@tried(12, 70, case=cases(), goal=st.integers(1, 5), setting=settings)
def test_protocols_have_the_same_counts_and_verdicts(case, goal, setting):
    compare(case, properties_for(case, Question(goal, True)), setting)


def own_memories(event):
    return [(event.node, event.after.memory)] if event.after else []


def any_memories(event):
    return [event.after.memory] if event.after else [event.kind]


@frozen
class Remembering(Scripted):
    def observers(self):
        return {"own": EverSeen(own_memories), "any": EverSeen(any_memories, frozenset([0]))}


@tried(5, 30, case=cases(), setting=settings)
def test_history_variables_count_the_same_whether_or_not_they_are_split(case, setting):
    fields = {one.alias: getattr(case.protocol, one.name) for one in Scripted.__attrs_attrs__}
    properties = [
        always(lambda world: len(world.observer("own").values) < 3, name="few own"),
        always(lambda world: 2 not in world.observer("any").values, name="never two"),
        every_step(lambda before, _, after: before.observer("own") == after.observer("own"), name="constant"),
    ]
    compare(evolve(case, protocol=Remembering(**fields)), properties, setting)


@tried(20, 200, rules=rules, firsts=st.sampled_from([(0,), (0, 1)]), setting=settings)
def test_shared_variables_have_the_same_counts_and_verdicts(rules, firsts, setting):
    model = Ruled(rules, firsts)
    properties = [prop for prop in promises() if prop.kind is not PropertyKind.TEMPORAL]
    properties.append(no_deadlock(lambda state: state.cells[0] == 0))
    reference = Exploration(model, properties, limits=FEW).run()
    assert_same(reference, saturated(model, properties, setting))
