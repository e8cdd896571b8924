"""The engines agree on timeouts that fire together or would starve. No audit runs here."""

import pytest
from testkit.random_cases import CAMPAIGN
from waiting_systems import Waiters

from everyway.explorer import Check, Exploration, explore

BUDGETS = [{}, {"crashes": 1, "restarts": 1}, {"losses": 1}, {"premature": 1}, {"partitions": 1}]
SEEDS = [pytest.param(seed, marks=pytest.mark.slow if seed < 4 else CAMPAIGN) for seed in range(60)]


@pytest.mark.parametrize("seed", SEEDS)
def test_the_engines_reach_the_states_of_the_reference(seed):
    def check(**options):
        return Check.of(Waiters(seed), [], deadlock=False, **BUDGETS[seed % len(BUDGETS)], **options)

    expected = Exploration(check().system, []).run().statistics
    for options in ({}, {"search": "dfs"}, {"engine": "diagrams"}):
        counts = explore(check(**options)).statistics
        assert (counts.states, counts.transitions) == (expected.states, expected.transitions), options
