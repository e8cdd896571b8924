"""Depth-first search on tables agrees with the reference explorer on small random protocols."""

import pytest
from hypothesis import assume, reject
from hypothesis import strategies as st
from testkit.automata import automata, in_phase
from testkit.generated_systems import Case, cases
from testkit.one_search import one_search
from testkit.random_cases import tried

from everyway import Limits, Outcome, System, always, every_step, never, possible, recoverable
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants import no_deadlock
from everyway.models.gray_lamport import TwoPhase


def total(world) -> int:
    return sum(actor.memory + actor.disk for actor in world)


def promises(goal: int):
    return [
        always(lambda world: total(world) != goal, name="never the goal"),
        never(lambda world: any(actor.disk and world.is_up(actor) for actor in world), name="no disk"),
        always(
            lambda world: len(world.in_flight()) < 3,
            name="few in flight",
            when=lambda world: world["A"].memory == 1,
        ),
        possible(lambda world: total(world) == goal, name="the goal"),
        recoverable(lambda world: total(world) == goal, name="back to the goal"),
        recoverable(lambda world: world["A"].memory == 2, name="back alone", repairs=False),
        every_step(lambda before, action, after: before["A"].memory <= after["A"].memory, name="grows"),
        every_step(
            lambda before, action, after: after["A"].memory != 1,
            name="not one",
            when=lambda before, action, after: action.kind.value == "delivery",
        ),
        no_deadlock(lambda world: total(world) >= goal),
    ]


def assert_same(case: Case, goal: int, limits: Limits) -> None:
    expected = Exploration(case.system(), promises(goal), search="dfs", limits=limits).run()
    found = TableSearch(case.system(), promises(goal), search="dfs", limits=limits, block=1).run()
    assert found.stopped_by == expected.stopped_by
    if expected.stopped_by:
        assert found.statistics.states == expected.statistics.states
        return
    found.statistics.seconds = expected.statistics.seconds
    assert found.statistics == expected.statistics
    for ours, theirs in zip(found.verdicts(), expected.verdicts(), strict=True):
        assert (ours.outcome, ours.path, ours.broken, ours.why, ours.is_shortest) == (
            theirs.outcome,
            theirs.path,
            theirs.broken,
            theirs.why,
            theirs.is_shortest,
        )
        assert set(ours.trapped) == set(theirs.trapped)
    for number in range(0, expected.statistics.states, 7):
        assert found.path_to(number) == expected.path_to(number)


limits = st.sampled_from([Limits(max_states=600), Limits(max_states=25)])


@tried(5, 50, case=cases(), goal=st.integers(1, 5), limits=limits)
def test_unbatched_search_visits_states_in_the_reference_order(case, goal, limits):
    assert_same(case, goal, limits)


@tried(5, 50, case=cases(), goal=st.integers(1, 5))
def test_batched_search_gives_the_same_results(case, goal):
    expected = Exploration(case.system(), promises(goal), search="dfs", limits=Limits(max_states=600)).run()
    if not expected.is_complete:
        reject()
    found = TableSearch(case.system(), promises(goal), search="dfs").run()
    ours, theirs = found.statistics, expected.statistics
    assert (ours.states, ours.transitions, ours.ends) == (theirs.states, theirs.transitions, theirs.ends)
    assert ours.action_counts == theirs.action_counts
    outcomes = [(verdict.outcome, set(verdict.trapped)) for verdict in expected.verdicts()]
    assert [(verdict.outcome, set(verdict.trapped)) for verdict in found.verdicts()] == outcomes


shallow = st.builds(Limits, max_depth=st.integers(0, 9), max_states=st.sampled_from([600, 600, 25]))


@tried(6, 60, case=cases(), goal=st.integers(1, 5), limits=shallow, block=st.sampled_from([1, None]))
def test_depth_limited_search_covers_the_states_of_breadth_first_search(case, goal, limits, block):
    expected = Exploration(case.system(), promises(goal), limits=limits).run()
    found = TableSearch(case.system(), promises(goal), search="dfs", limits=limits, block=block).run()
    ours, theirs = found.statistics, expected.statistics
    assert (found.stopped_by, ours.states) == (expected.stopped_by, theirs.states)
    assume(not expected.stopped_by)
    assert (ours.transitions, ours.ends, ours.cut) == (theirs.transitions, theirs.ends, theirs.cut)
    assert {found.world(number) for number in range(ours.states)} == set(expected.states)
    assert max(len(found.path_to(number)) - 1 for number in range(ours.states)) <= limits.max_depth
    outcomes = [(verdict.outcome, set(verdict.trapped)) for verdict in expected.verdicts()]
    assert [(verdict.outcome, set(verdict.trapped)) for verdict in found.verdicts()] == outcomes


def test_a_depth_limit_that_no_path_reaches_changes_nothing():
    options = {"partitions": 1, "search": "dfs", "max_states": 800}
    unbounded, bounded = (one_search("3pc", "agreement", max_depth=depth, **options) for depth in (None, 50))
    assert bounded.outcome is Outcome.VIOLATED
    assert bounded["agreement"].path == unbounded["agreement"].path


def test_a_state_beyond_a_detour_is_found_on_the_shorter_path():
    detour = [(0, "choice", 1), (1, "choice", 2), (2, "choice", 3), (3, "choice", 4)]
    system = automata([*detour, (0, "choice", 5), (5, "choice", 3), (4, "choice", 6), (6, "choice", 7)])
    promise = never(in_phase("A", 6), name="six")
    search = TableSearch(system, [promise], search="dfs", limits=Limits(max_depth=4), block=1).run()
    [verdict] = search.verdicts()
    assert [visit.state["A"].phase for visit in verdict.path] == [0, 5, 3, 4, 6]
    assert (search.statistics.states, search.statistics.cut) == (7, 1)


@pytest.mark.slow
def test_a_published_count():
    found = explore(Check(System(TwoPhase(managers=5)), search="dfs", symmetry=False))
    assert (found.statistics.states, found.statistics.transitions) == (8_832, 58_145)
