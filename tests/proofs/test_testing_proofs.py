"""assert_proved: what it returns, and what it says when it fails."""

import pytest

from everyway.proofs.theories.fencing import Fencing
from everyway.proofs.theories.raft_election import RaftElection
from everyway.testing import CounterexampleFound, assert_proved


def test_a_proof_is_returned():
    assert len(assert_proved(Fencing, timeout=60.0).obligations) == 11


def test_the_step_that_breaks_a_lemma_is_reported_in_one_line():
    with pytest.raises(CounterexampleFound) as found:
        assert_proved(Fencing.variants()["no-fencing"], timeout=60.0)
    assert str(found.value) == (
        "Fencing (no-fencing) not proved: 1 of 11 obligations fails; write(c = c1, k = k1) breaks writes-never-go-back"
    )
    assert found.value.trace is None


def test_a_goal_that_does_not_follow_is_reported():
    with pytest.raises(CounterexampleFound) as found:
        assert_proved(RaftElection.variants()["half-quorum"], timeout=60.0)
    assert str(found.value) == (
        "Raft election (half-quorum) not proved: 1 of 22 obligations fails; safety of election-safety fails"
    )
