"""The diagram engine gives the reference explorer's counts and verdicts on small random models."""

import asyncio
from contextlib import ExitStack, suppress
from itertools import pairwise
from unittest import mock

import pytest
from attrs import evolve, frozen
from hypothesis import assume, event
from hypothesis import strategies as st
from testkit.generated_systems import Case, Scripted, cases
from testkit.questions import Question, properties_for
from testkit.random_cases import tried
from testkit.shared_variable_systems import Ruled, promises, rules

from everyway import Faults, Limits, Network, Protocol, System, Timeouts, always, every_step, recoverable
from everyway.code import client, service
from everyway.explorer import Exploration
from everyway.explorer.engines.decision_diagrams import mdd, predicates, search
from everyway.explorer.engines.decision_diagrams.adapter import UnsupportedError
from everyway.explorer.engines.decision_diagrams.search import DiagramSearch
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


def own_memories(event):
    return [(event.node, event.after.memory)] if event.after else []


def any_memories(event):
    return [event.after.memory] if event.after else [event.kind]


@frozen
class Remembering(Scripted):
    """Has two more history variables: one that stays split by node, and one that must be merged."""

    def observers(self):
        histories = {"own": EverSeen(own_memories), "any": EverSeen(any_memories, frozenset([0]))}
        return {**super().observers(), **histories}


HISTORY_PROPERTIES = [
    always(lambda world: len(world.observer("own").values) < 3, name="few own"),
    always(lambda world: 2 not in world.observer("any").values, name="never two"),
    every_step(lambda before, _, after: before.observer("own") == after.observer("own"), name="constant"),
]


def with_histories(case):
    fields = {one.alias: getattr(case.protocol, one.name) for one in Scripted.__attrs_attrs__}
    return evolve(case, protocol=Remembering(**fields))


REFUSALS = ("late timeouts are armed in a livelock", "a late timeout waits for a node that retries forever")
"""The rules of late timeouts that decision diagrams leave to the table engine."""


def compare(case, properties, setting):
    """Compare the engines if the case is small enough, and return whether they were compared."""
    reference = Exploration(case.system(), properties, limits=FEW).run()
    if not reference.is_complete:
        return False
    try:
        diagrams = saturated(case.system(), properties, setting)
    except UnsupportedError as error:
        assert str(error) in REFUSALS  # noqa: PT017
        event(str(error))
        return False
    assert_same(reference, diagrams)
    return True


@tried(3, 70, case=cases(), goal=st.integers(1, 5), setting=settings)
def test_protocols_have_the_same_counts_and_verdicts(case, goal, setting):
    assume(compare(case, properties_for(case, Question(goal, True)), setting))
    compare(with_histories(case), HISTORY_PROPERTIES, setting)


CONDITIONS = {
    "default": (Faults(crashes=1, restarts=1), Timeouts.LATE, Network.BAG),
    "short stages": (Faults(premature=1, losses=1), Timeouts.LATE, Network.FIFO),
    "no shortest paths": (Faults(partitions=1, heals=1), Timeouts.LATE, Network.CONNECTION),
    "split views": (Faults(suspicions=1), Timeouts.NEVER, Network.SET),
    "constant garbage collection": (Faults(duplicates=1), Timeouts.EARLY, Network.AT_LEAST_ONCE),
}
"""A few random cases may miss a setting, a kind of fault, a timeout mode or a network. These have them all."""


@tried(1, 5, case=cases(), goal=st.integers(1, 5))
def test_every_fault_and_network_gives_the_same_counts_and_verdicts(case, goal):
    compared = [
        compare(Case(case.protocol, *conditions), properties_for(case, Question(goal, True)), setting)
        for setting, conditions in CONDITIONS.items()
    ]
    assume(any(compared))


@tried(20, 200, rules=rules, firsts=st.sampled_from([(0,), (0, 1)]), setting=settings)
def test_shared_variables_have_the_same_counts_and_verdicts(rules, firsts, setting):
    model = Ruled(rules, firsts)
    properties = [prop for prop in promises() if prop.kind is not PropertyKind.TEMPORAL]
    properties.append(no_deadlock(lambda state: state.cells[0] == 0))
    reference = Exploration(model, properties, limits=FEW).run()
    assert_same(reference, saturated(model, properties, setting))


class Log:
    def __init__(self):
        self.notes = ()

    def note(self, text):
        self.notes += (text,)


async def impatient(log):
    with suppress(TimeoutError):
        await asyncio.wait_for(log.note("early"), 1)
    await asyncio.sleep(2)
    await log.note("late")


async def sleepy(log):
    await asyncio.sleep(1)
    await log.note("sleepy")


@frozen
class Sleepers(Protocol):
    def nodes(self):
        return {"a": client(impatient, log="log"), "b": client(sleepy, log="log"), "log": service(Log)}


@pytest.mark.parametrize(
    "faults",
    [
        Faults(),
        *(pytest.param(Faults(**{kind: 1}), marks=pytest.mark.slow) for kind in ("losses", "premature")),
    ],
)
def test_code_with_timers_has_the_same_counts_and_verdicts(faults):
    properties = [
        always(lambda world: world["log"].notes[-2:] != ("late", "sleepy"), name="in order"),
        recoverable(lambda world: len(world["log"].notes) == 3, name="all noted"),
    ]
    reference = Exploration(System(Sleepers(), faults), properties).run()
    assert_same(reference, saturated(reference.system, properties, "default"))
