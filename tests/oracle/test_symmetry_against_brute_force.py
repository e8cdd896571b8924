"""With symmetry reduction, random protocols have one state per orbit, and the same verdicts and path lengths."""

from itertools import pairwise

from hypothesis import event, reject
from hypothesis import strategies as st
from testkit.random_cases import tried
from testkit.symmetric_promises import promises
from testkit.symmetric_systems import SymmetricCase, orbits, symmetric_cases

from everyway import Limits, Outcome
from everyway.counterexamples.replaying.replay import replayed
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch

FEW = Limits(max_states=1_500)

WAYS = {
    "many at a time": {},
    "state by state": {"block": 1},
    "two at a time": {"block": 2},
}


def reference(case: SymmetricCase, goal: int) -> Exploration:
    return Exploration(case.system(), promises(case, goal), limits=FEW).run()


def reduced(case: SymmetricCase, goal: int, **how) -> TableSearch:
    search = TableSearch(case.system(), promises(case, goal), limits=FEW, symmetry=True, **how).run()
    search.verdicts()
    return search


@tried(6, 20, way=st.sampled_from([*WAYS]), case=symmetric_cases(), goal=st.integers(1, 5))
def test_states_are_the_orbits_and_verdicts_those_without_symmetry(way, case, goal):
    plain = reference(case, goal)
    if not plain.is_complete:
        reject()
    found = reduced(case, goal, **WAYS[way])
    event(f"{found.statistics.states // 50 * 50} states or more")
    assert found.is_complete
    assert found.statistics.states == orbits(plain.states, case.protocol.peers)
    assert found.statistics.depth == plain.statistics.depth
    assert found.symmetry.description
    for ours, theirs in zip(found.verdicts(), plain.verdicts(), strict=True):
        assert (ours.property.name, ours.outcome, ours.length, ours.is_shortest) == (
            theirs.property.name,
            theirs.outcome,
            theirs.length,
            theirs.is_shortest,
        )
        if theirs.trapped:
            assert len(ours.trapped) == orbits(theirs.trapped, case.protocol.peers)


@tried(4, 8, case=symmetric_cases(), goal=st.integers(1, 5))
def test_paths_are_runs_of_the_system_in_real_names(case, goal):
    plain = reference(case, goal)
    if not plain.is_complete:
        reject()
    system = case.system()
    for verdict in reduced(case, goal).verdicts():
        if verdict.path is None:
            continue
        assert verdict.path[0].state in set(system.initial())
        for before, after in pairwise(verdict.path):
            assert (after.action, after.state) in list(system.steps(before.state))
        trace = replayed(
            system,
            verdict.property,
            [(visit.action, visit.state) for visit in verdict.path],
            is_violation=verdict.outcome is Outcome.VIOLATED,
            is_shortest=verdict.is_shortest,
            remark=verdict.why,
        )
        assert len(trace.steps) == verdict.length
