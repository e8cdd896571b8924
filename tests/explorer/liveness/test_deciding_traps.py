"""Regression tests for liveness bugs that other model checkers have had."""

from itertools import pairwise

import pytest
from attrs import evolve, frozen
from plain import Drawn
from testkit.one_search import one_search

from everyway import (
    Fairness,
    Faults,
    Limits,
    Node,
    Outcome,
    Protocol,
    Shared,
    System,
    action,
    always_eventually,
    choice,
    eventually,
    leads_to,
    parameter,
    volatile,
)
from everyway.explorer.engines.tables.checkpoints.checkpoint import Checkpoints
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants.machinery.connection import connect
from everyway.models.duel import Duel


def reached(goal):
    return eventually(lambda state: state == goal, name=f"reaches {goal}")


def test_a_state_where_paths_join_is_checked_for_each_path():
    # 0 -> 1 -> 3 and 0 -> 2 -> 3: the path through 2 joins the one that has visited 1 (Stateright).
    diamond = Drawn(4, ((0, 1, "a"), (0, 2, "a"), (1, 3, "a"), (2, 3, "a")), False)
    (verdict,) = one_search(diamond, [reached(1)]).verdicts
    assert [visit.state for visit in verdict.path] == [0, 2, 3]
    assert verdict.loop == 2


def test_an_edge_back_to_a_visited_state_closes_a_loop():
    ring = Drawn(3, ((0, 1, "a"), (1, 0, "a"), (1, 2, "b")), False)
    assert one_search(ring, [reached(2)])["reaches 2"].outcome is Outcome.VIOLATED
    (verdict,) = one_search(evolve(ring, strong=True), [reached(2)]).verdicts
    assert verdict.outcome is Outcome.HOLDS


def test_every_step_of_a_reported_loop_exists():
    # The component is a figure of eight; no step leads from 2 to 3 or back (tla-rs reported it whole).
    eight = Drawn(4, ((0, 1, "a"), (1, 2, "b"), (2, 1, "a"), (1, 3, "c"), (3, 1, "a")), True)
    (verdict,) = one_search(eight, [reached(9)]).verdicts
    states = [visit.state for visit in verdict.path]
    assert sorted(states[verdict.loop : -1]) == [1, 1, 2, 3]
    assert all(step in {(0, 1), (1, 2), (2, 1), (1, 3), (3, 1)} for step in pairwise(states))


def test_two_steps_with_one_target_are_distinguished_by_their_actions():
    # Both lead from 0 to 1, but only one of them is what strong fairness demands (Stateright).
    twins = Drawn(2, ((0, 1, "a"), (0, 1, "b"), (1, 0, "a")), True)
    (verdict,) = one_search(twins, [reached(9)]).verdicts
    around = [twins.fair(visit.action) for visit in verdict.path[verdict.loop + 1 :]]
    assert sorted(around) == ["a", "a", "a", "b"]


def test_a_path_cut_off_at_a_bound_is_not_a_complete_run():
    # TLC and FizzBee treated a state at the bound as terminal.
    line = Drawn(5, tuple((k, k + 1, "a") for k in range(4)), False)
    for most in range(4):
        (verdict,) = one_search(line, [reached(4)], limits=Limits(max_depth=most)).verdicts
        assert verdict.outcome is Outcome.UNKNOWN
    assert one_search(line, [reached(4)], limits=Limits(max_depth=4)).verdicts[0].outcome is Outcome.HOLDS


@frozen
class Guest(Node):
    """Asks for a table, gets one, and asks again."""

    waits: bool = volatile(False)

    @choice
    def ask(self):
        if not self.waits:
            return self.become(waits=True)

    @choice
    def sit_down(self):
        if self.waits:
            return self.become(waits=False)


@frozen
class Guests(Protocol):
    guests: int = parameter(2)

    def nodes(self):
        return {f"G{k}": Guest() for k in range(self.guests)}

    def interchangeable(self):
        return [[f"G{k}" for k in range(self.guests)]]


@pytest.mark.parametrize("symmetry", [True, False])
@pytest.mark.parametrize("engine", ["reference", "auto"])
def test_symmetry_does_not_change_a_liveness_verdict(symmetry, engine):
    # Guests may take turns at waiting, so that one is always waiting. Symmetry reduction confuses this fair run with
    # the unfair one in which the same guest always waits, and so may drop the first or accept the second (TLC).
    nobody = always_eventually(lambda world: not any(node.waits for node in world), name="nobody waits")
    first = always_eventually(lambda world: not world["G0"].waits, name="the first does not wait")
    report = one_search(Guests(), [nobody, first], symmetry=symmetry, engine=engine)
    assert [v.outcome for v in report.verdicts] == [Outcome.VIOLATED, Outcome.HOLDS]
    verdict = report.verdicts[0]
    around = {(visit.action.node, visit.action.handler) for visit in verdict.path[verdict.loop + 1 :]}
    assert around == {("G0", "ask"), ("G0", "sit_down"), ("G1", "ask"), ("G1", "sit_down")}


def test_fairness_never_forces_a_fault():
    most = Fairness("strong", "strong", "strong", "strong", "strong", "strong")
    faults = Faults(crashes=1, restarts=1, partitions=1)
    promises = [
        eventually(lambda world: not world.is_up("G0"), name="crashes"),
        eventually(lambda world: world.is_partitioned, name="splits"),
        leads_to(lambda world: not world.is_up("G0"), lambda world: world.is_up("G0"), name="comes up"),
    ]
    verdicts = one_search(Guests(), promises, faults=faults, fairness=most).verdicts
    assert [v.outcome for v in verdicts] == [Outcome.VIOLATED, Outcome.VIOLATED, Outcome.HOLDS]


@pytest.mark.slow
def test_a_resumed_search_decides_liveness_properties(tmp_path):
    # TLC's recovery once left out a check.
    def search(limits=None, keeper=None):
        system = connect(System(Duel(), Faults(losses=1)), Duel().promises())
        return TableSearch(system, list(Duel().promises()), limits=limits, checkpoints=keeper, block=8)

    whole = search().run()
    keeper = Checkpoints(tmp_path / "kept", every=0.0)
    keeper.prepare()
    cut = search(Limits(max_seconds=0), keeper)
    cut.run()
    assert cut.stopped_by == "max_seconds"
    assert {v.outcome for v in cut.verdicts()} == {Outcome.UNKNOWN}
    went_on = search()
    keeper.restore(went_on)
    went_on.run()
    text = [[(v.outcome, v.path, v.loop) for v in one.verdicts()] for one in (went_on, whole)]
    assert text[0] == text[1]


@frozen
class Turning(Shared):
    """Cycles through its states while a counter grows without bound."""

    fairness = Fairness(exempt="count")

    def variables(self):
        return {"at": 0, "count": 0}

    @action()
    def turn(self, now):
        now.at = (now.at + 1) % 13

    @action()
    def count(self, now):
        now.count += 1


def test_a_loop_is_found_in_an_infinite_state_space():
    # SPIN and TLC also find it in an infinite space, if they reach it.
    arrives = eventually(lambda state: state.at == 13, name="arrives")
    report = one_search(Turning(), arrives, stop_when_decided=True, limits=Limits(max_states=20_000))
    assert (report["arrives"].outcome, report["arrives"].length) == (Outcome.VIOLATED, 13)
    assert report.stopped_by == "decided"
    assert report.statistics.states < 10_000
