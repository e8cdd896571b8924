"""Updating a node twice in one handler: "step down, then vote"."""

import pytest
from attrs import evolve, frozen

from everyway import ModelError, Node, Outcome, Protocol, check, choice, durable, possible


def check_with(update):
    @frozen
    class Voter(Node):
        term: int = durable(0)
        voted_in: int = durable(0)

        @choice
        def vote(self):
            node = update(self, term=1)
            return node.become(voted_in=node.term)

    class Election(Protocol):
        def nodes(self):
            return {"A": Voter()}

    return check(
        Election(), possible(lambda world: world["A"].voted_in == world["A"].term == 1, name="votes")
    )


def test_evolve_keeps_both_updates():
    assert check_with(evolve).outcome is Outcome.HOLDS


def test_a_step_in_place_of_the_node_gets_that_advice():
    with pytest.raises(ModelError, match=r"returns a step, not the node.*attrs\.evolve"):
        check_with(Node.become)
