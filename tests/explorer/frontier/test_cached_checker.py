"""Checks on shared transition tables agree with independent single checks."""

from __future__ import annotations

import pytest

from everyway import Faults, Outcome, Protocol
from everyway.explorer import Check, explore
from everyway.explorer.frontier.cached_checker import CachedChecker
from everyway.models.bully import Bully
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit

BUDGETS = [
    Faults(crashes=1, restarts=1),
    Faults(),
    Faults(partitions=1),
    Faults(losses=1, premature=1),
    Faults(duplicates=2),
    Faults(crashes=1, losses=1),
]


@pytest.mark.parametrize(
    "protocol",
    [
        TwoPhaseCommit(),
        pytest.param(ThreePhaseCommit(), marks=pytest.mark.slow),
        pytest.param(Bully(processes=2), marks=pytest.mark.slow),
    ],
    ids=str,
)
def test_states_and_verdicts_do_not_depend_on_earlier_checks(protocol: Protocol) -> None:
    checker = CachedChecker(Check.of(protocol))
    for faults in BUDGETS:
        found = checker.run(faults)
        single = explore(Check.of(protocol, faults=faults, symmetry=False, stop_when_decided=True))
        verdicts = single.verdicts()
        assert found.states == single.statistics.states, faults
        assert {name: violation.length for name, violation in found.broken.items()} == {
            verdict.property.name: verdict.length
            for verdict in verdicts
            if verdict.outcome is Outcome.VIOLATED
        }
        assert found.held == {
            verdict.property.name for verdict in verdicts if verdict.outcome is Outcome.HOLDS
        }
