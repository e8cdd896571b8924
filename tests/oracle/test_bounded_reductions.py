"""Under a bound on nodes, the reduced search covers all that the reference reaches, and gives real runs."""

import random
from collections import Counter

import attrs
import pytest
from attrs import frozen
from reducible_systems import collect, node_state, node_step, random_system
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN, assert_few_skips

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    always,
    check,
    choice,
    durable,
    every_step,
    never,
    on,
    possible,
    timeout,
)
from everyway.explorer.engines.reduction.search import ReducedSearch
from everyway.explorer.engines.reduction.tables import Tables
from everyway.explorer.verdict import UndecidedBy
from everyway.language.semantics.bound import Bound
from everyway.language.transition_system import with_bound

MAX_STATES, MAX_WORK = 400, 1_000_000
BOUNDS = {
    "Member.term=0": lambda node: node.term <= 0,
    "Member.term=1": lambda node: node.term <= 1,
    "Member.term=2": lambda node: node.term <= 2,
    "A.term=1": lambda node: node.id != "A" or node.term <= 1,
    "Member.term=1,len(Member.heard)=0": lambda node: node.term <= 1 and not node.heard,
    "Member.phase=1": lambda node: node.phase <= 1,  # a crash resets this field
}


def explore(system, allows):
    """Return the worlds and the steps between node states, without expanding a world that exceeds the bound."""
    worlds = list(dict.fromkeys(system.initial()))
    known, steps = set(worlds), set()
    for world in worlds:
        if len(worlds) > MAX_STATES:
            return None
        for action, after in system.steps(world) if all(map(allows, world)) else ():
            steps.add(node_step(world, action, after))
            if after not in known:
                known.add(after)
                worlds.append(after)
    return worlds, steps - {None}


def anticipates_outages(system):
    """Return whether the reduced search adds steps that need an outage: suspicions, and losses from a queue."""
    return system.suspects_in_outages or (system.has_outages and system.network.is_ordered)


def compare(seed):
    """Compare the searches of one random system; return the names of its features."""
    draw = random.Random(f"bound {seed}")
    text, allows = draw.choice(list(BOUNDS.items()))
    unbounded = random_system(seed)
    system = reference = with_bound(unbounded, Bound.parse(text))
    if (
        system.has_late_timeouts and not system.roster.observers
    ):  # this includes the timers that are kept waiting
        faults = attrs.evolve(system.faults, premature=0)
        reference = System(system.protocol, faults, timeouts="early", network=system.network)
    if (explored := explore(reference, allows)) is None:
        return ["too large"]
    worlds, steps = explored
    targets = [worlds[-1], draw.choice(worlds)]
    avoided = [
        never(lambda world, target=target: node_state(world) == target, name=f"target {number}")
        for number, target in enumerate(map(node_state, targets))
    ]
    search = ReducedSearch(
        system, [*avoided, always(lambda world: True, name="open")], max_work=MAX_WORK
    ).run()
    if not search.is_complete:
        return ["refused"]

    assert set(map(node_state, worlds)) <= collect(search, always, node_state), f"missing states: {seed}"
    assert steps <= collect(search, every_step, node_step), f"missing steps: {seed}"
    assert reference is not system or all(search.recall(worlds, [])[0]), seed
    for target, verdict in zip(targets, search.verdicts(), strict=False):
        if verdict.outcome is Outcome.UNKNOWN:
            assert system.has_late_timeouts or anticipates_outages(system) or not all(map(allows, target)), (
                seed
            )
            continue
        for before, visit in zip(verdict.path, verdict.path[1:], strict=False):
            assert all(map(allows, before.state)), seed
            assert (visit.action, visit.state) in system.steps(before.state), seed
    undecided = [
        "undecided" for verdict in search.verdicts()[: len(targets)] if verdict.outcome is Outcome.UNKNOWN
    ]
    if all(allows(node) for world in worlds for node in world):
        return ["within the bound", *undecided]
    assert search.statistics.pruned, seed
    features = {
        "pruned": True,
        "symmetry": search.statistics.alike,
        "queues": system.network.is_ordered,
        "observers": system.roster.observers,
        "late timeouts": system.has_late_timeouts,
    }
    return [name for name, has_feature in features.items() if has_feature] + undecided


@pytest.mark.slow
@pytest.mark.parametrize(
    "seeds", [range(30), pytest.param(range(30, 600), marks=CAMPAIGN)], ids=["few", "many"]
)
def test_it_covers_the_states_and_steps_of_the_reference(seeds):
    results = [compare(seed) for seed in seeds]
    assert_few_skips((result in (["too large"], ["refused"]) for result in results), 3 / 4)
    assert_few_skips(("undecided" in result for result in results), 1 / 4)
    features = Counter(feature for result in results for feature in result)
    assert features.keys() >= {"symmetry", "queues", "observers", "late timeouts"}


def test_the_comparison_notices_if_the_step_that_leaves_the_bound_is_lost(monkeypatch):
    moves = Tables.moves
    monkeypatch.setattr(
        Tables,
        "moves",
        lambda self, *key: [move for move in moves(self, *key) if not self.is_halted(move.after)],
    )
    with pytest.raises(AssertionError, match="missing"):
        list(map(compare, range(30)))


class Tick(Message):
    number: int


@frozen
class Clock(Node):
    count: int = durable(0)

    @choice
    def tick(self):
        return self.become(count=self.count + 1).send("log", Tick(self.count + 1))


@frozen
class Log(Node):
    latest: int = durable(0)
    has_flushed: bool = durable(False)

    @on(Tick)
    def note(self, tick):
        return self.become(latest=max(self.latest, tick.number))

    @timeout
    def flush(self):
        if not self.has_flushed:
            return self.become(has_flushed=True)


class Clocks(Protocol):
    def nodes(self):
        return {"a": Clock(), "b": Clock(), "log": Log()}


@always
def nothing_invented(world):
    return world["log"].latest <= max(world["a"].count, world["b"].count)


BEYOND = UndecidedBy.RUN_BEYOND_BOUND
"""The promise holds within the bound, and the search without the bound withholds the pass."""


@pytest.mark.parametrize(
    ("kind", "predicate", "timeouts", "outcome"),
    [
        pytest.param(
            never,
            lambda w: w["a"].count == 3 and w["log"].latest == 2,
            "early",
            Outcome.VIOLATED,
            id="one node beyond",
        ),
        pytest.param(
            never, lambda w: w["a"].count == w["b"].count == 3, "early", BEYOND, id="two nodes beyond"
        ),
        pytest.param(never, lambda w: w["log"].latest == 3, "early", BEYOND, id="the last message"),
        pytest.param(possible, lambda w: w["a"].count == 4, "early", Outcome.UNKNOWN, id="a far goal"),
        pytest.param(never, lambda w: w["log"].latest == 3, "late", BEYOND, id="a harmless timer"),
    ],
)
@pytest.mark.parametrize("reduce", [False, True])
def test_it_has_the_verdict_of_the_table_engine(kind, predicate, timeouts, outcome, reduce):
    report = check(
        Clocks(), kind(predicate, name="promise"), bound="Clock.count=2", timeouts=timeouts, reduce=reduce
    )
    verdict = report["promise"]
    assert (BEYOND if verdict.undecided_by is BEYOND else verdict.outcome) is outcome


def test_a_timer_that_the_bound_keeps_waiting_prevents_a_pass(monkeypatch):
    monkeypatch.setattr("everyway.language.semantics.timeouts.numbered_cycles.STEPS_FOR_TIMEOUT", 100)

    class WithIdleLog(Clocks):
        def nodes(self):
            return super().nodes() | {"idle": Log()}

    promise = never(lambda world: world["idle"].has_flushed, name="flushed")
    report = one_search(WithIdleLog(), promise, bound="Clock.count=2", reduce=True)
    [verdict] = ReducedSearch(report.system, [promise]).run().verdicts()
    assert (report.outcome, verdict.outcome) == (Outcome.VIOLATED, Outcome.UNKNOWN)
    assert verdict.why == "the reduced run needs an early timeout or a step beyond the bound"


def test_any_number_of_duplicates_is_decided_and_the_bound_is_stated():
    report = one_search(Clocks(), nothing_invented, bound="Clock.count=2", duplicates="any", reduce=True)
    assert (report.outcome, report.statistics.engine) == (Outcome.HOLDS, "reduced")
    assert "search-bounded" in [finding.code for finding in report.assumptions]


@pytest.mark.parametrize("bound", ["messages=2", "Tick.number=2", "Clock.count=2,messages=2"])
def test_a_bound_on_messages_is_refused(bound):
    search = ReducedSearch(with_bound(System(Clocks()), Bound.parse(bound))).run()
    assert search.obstacle == "the bound limits more than the fields of nodes"
