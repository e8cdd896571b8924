"""Paxos keeps its promises at small bounds.

A proposer receives each promise in a separate step, and proposes in the step that completes its quorum.
"""

import pytest

from everyway import Outcome, check
from everyway.models.paxos import Acceptor, Paxos, agreement


def length(model, prop=agreement, faults=None):
    """Return the length of the shortest counterexample; None if the promise holds."""
    (verdict,) = check(model, [prop], faults=faults).verdicts
    assert verdict.outcome is not Outcome.UNKNOWN
    return verdict.length if verdict.outcome is Outcome.VIOLATED else None


@pytest.mark.parametrize(("proposers", "learners", "states"), [(1, 0, 53), (2, 0, 2_905), (1, 1, 129)])
def test_the_textbook_keeps_all_its_promises(proposers, learners, states):
    report = check(Paxos(proposers=proposers, learners=learners), symmetry=False)
    assert report.outcome is Outcome.HOLDS
    assert report.statistics.states == states


def test_an_override_of_take_may_yield_its_steps():
    class YieldingAcceptor(Acceptor):
        def take(self, proposal):
            yield super().take(proposal)

    class Yielding(Paxos):
        acceptor_class = YieldingAcceptor

    assert check(Yielding(proposers=1, learners=0), [agreement], symmetry=False).statistics.states == 53
