"""The table engine and the reference explorer agree on temporal properties of small random protocols."""

from unittest import mock

from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import cases
from testkit.random_cases import tried
from testkit.temporal_promises import promises

from everyway import Limits, System
from everyway.explorer import Exploration, Outcome
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.liveness import candidates as arena
from everyway.invariants.machinery.fair_runs import lasso_satisfies, unfairness
from everyway.language.fairness import fairness_classes

FAIRNESS = ["weak", "strong", "none", "weak,restarts=strong", "weak,heals=weak,timeouts=none"]


def text(search):
    return [(verdict.property.name, verdict.outcome, verdict.why) for verdict in search.verdicts()]


@tried(
    4,
    20,
    case=cases(),
    goal=st.integers(0, 4),
    fairness=st.sampled_from(FAIRNESS),
    limits=st.sampled_from([Limits(max_states=900), Limits(max_depth=4), Limits(max_states=40)]),
    how=st.sampled_from([{}, {"block": 1}, {"block": 5}, {"search": "dfs"}, {"search": "dfs", "block": 1}]),
)
def test_both_engines_give_the_same_verdicts(case, goal, fairness, limits, how):
    drawn = case.system()
    system = System(
        drawn.protocol, drawn.faults, timeouts=drawn.timeouts, network=drawn.network, fairness=fairness
    )
    is_deep = "search" in how
    assume(not is_deep or limits.max_depth is None)
    expected = Exploration(system, promises(goal), limits=limits, search=how.get("search", "bfs")).run()
    found = TableSearch(system.again(), promises(goal), limits=limits, **how).run()
    # At a state limit, depth-first searches of the two engines may have visited different states.
    if not is_deep or not expected.stopped_by:
        assert text(found) == text(expected)
    for verdict in [*expected.verdicts(), *found.verdicts()]:
        if verdict.outcome is Outcome.VIOLATED:
            run = [(visit.action, visit.state) for visit in verdict.path]
            assert not unfairness(system, run, verdict.loop, fairness_classes(system))
            assert not lasso_satisfies(verdict.property.formula, run, verdict.loop)


@tried(6, 20, case=cases(), fairness=st.sampled_from(FAIRNESS), block=st.sampled_from([3, 50, 10_000]))
def test_leaving_out_states_that_lie_on_no_cycle_changes_no_verdict_and_no_run(case, fairness, block):
    drawn = case.system()

    def verdicts():
        system = System(
            drawn.protocol, drawn.faults, timeouts=drawn.timeouts, network=drawn.network, fairness=fairness
        )
        search = TableSearch(system, promises(2), limits=Limits(max_states=600)).run()
        return [(verdict.outcome, verdict.path, verdict.loop) for verdict in search.verdicts()]

    with mock.patch.object(arena, "_may_cycle", lambda graph, among: among):
        expected = verdicts()
    with mock.patch.object(arena, "BLOCK_SIZE", block):
        assert verdicts() == expected
