"""``assert_violated`` treats a list of an invariant module as it does the module."""

import pytest
from attrs import frozen

from everyway import Node, Protocol, choice, durable
from everyway.invariants.leader_election import without_terms
from everyway.testing import assert_violated


@frozen
class Usurper(Node):
    is_leader: bool = durable(False)

    @choice
    def take_over(self):
        if not self.is_leader:
            return self.become(is_leader=True)


class Election(Protocol):
    def nodes(self):
        return {"A": Usurper(), "B": Usurper()}


@pytest.mark.parametrize("promises", [without_terms, [without_terms]])
def test_one_violation_is_enough(promises):
    assert assert_violated(Election, promises, length=2)["one leader"].length == 2


def test_each_promise_of_the_callers_own_list_must_be_violated():
    with pytest.raises(AssertionError, match="was expected to be violated"):
        assert_violated(Election, list(without_terms), crashes=0)
    with pytest.raises(AssertionError, match="a violation was expected in election, but\n  can elect holds"):
        assert_violated(Election, list(without_terms))
