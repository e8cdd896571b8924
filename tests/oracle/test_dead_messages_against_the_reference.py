"""Removing dead messages changes no verdict on random protocols, and its counterexamples are real runs."""

import random
from collections import Counter

import pytest
from dead_message_systems import (
    UNORDERED_CASES,
    compare_case,
    compare_seed,
    promises_about,
    stored,
    system_of,
)
from hypothesis import assume, reject
from hypothesis import strategies as st
from testkit.generated_systems import Ping
from testkit.random_cases import assert_few_skips, tried

from everyway import Limits, Outcome
from everyway.explorer import Exploration
from everyway.explorer.engines.dead_messages.search import DeadMessageSearch


@tried(3, 12, max_skipped=0.8, case=UNORDERED_CASES, seed=st.integers(0, 1000))
def test_protocols_with_calls_and_variables_keep_their_verdicts_and_node_states(case, seed):
    assume(not compare_case(case, seed)["too large"])


@pytest.mark.slow
def test_symmetric_protocols_with_random_fairness_keep_their_verdicts_and_node_states():
    seeds = [seed for seed in range(20, 70) if system_of(seed).protocol.roles == (0, 0)]
    results = [compare_seed(seed) for seed in seeds]
    assert_few_skips(result["too large"] for result in results)
    counts = sum(results, Counter())
    assert counts.keys() >= {
        "with dead messages and symmetry",
        "with dead messages and observers",
        "with liveness proved without dead messages",
        "with liveness proved with symmetry",
        "with a lasso",
    }


def test_a_lasso_is_kept_when_a_livelock_restarts_the_search():
    assert compare_seed(1030)["with a lasso"] == 1


def test_a_fair_step_may_lead_to_the_same_reduced_state():
    assert compare_seed(278767754)["with a lasso"] == 1


@pytest.mark.parametrize("seed", [1768, 2041])
def test_a_run_is_shortest_in_a_system_with_cycles(seed):
    assert compare_seed(seed)["with dead messages"] == 1


@tried(3, 15, case=UNORDERED_CASES, goal=st.integers(1, 5), most=st.integers(2, 30))
def test_a_reduced_search_that_is_stopped_early_reports_only_real_violations(case, goal, most):
    asked = promises_about(stored, goal, random.Random(most), Ping)
    reference = Exploration(case.system(), asked, limits=Limits(max_states=300)).run()
    if not reference.is_complete:
        reject()
    reduced = DeadMessageSearch(case.system(), asked, limits=Limits(max_states=most)).run()
    for expected, verdict in zip(reference.verdicts(), reduced.verdicts(), strict=True):
        assert verdict.outcome in (expected.outcome, Outcome.UNKNOWN)
