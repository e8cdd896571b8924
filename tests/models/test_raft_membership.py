"""Raft's single-server membership changes, and the rule that was added after publication."""

import pytest

from everyway.models.raft import leader_completeness
from everyway.models.raft_membership import NoEntryOfOwnTerm, RaftMembership
from everyway.testing import assert_holds, assert_violated


@pytest.mark.slow
def test_with_the_rule_every_promise_holds():
    report = assert_holds(RaftMembership(), crashes=0)
    assert (report.statistics.states, report.notices) == (127_300, ())


@pytest.mark.slow
def test_without_the_rule_competing_changes_lose_a_committed_entry():
    assert_violated(NoEntryOfOwnTerm(), leader_completeness, length=18)
