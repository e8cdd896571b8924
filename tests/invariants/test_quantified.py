"""Promises about every node of a class, and about every pair."""

import numpy as np
import pytest
from testkit.automata import Automaton, X, automata, world_after

from everyway import ModelError
from everyway.invariants import Broken
from everyway.invariants.machinery.needs import needs_of
from everyway.invariants.quantified import every, every_pair


class Member(Automaton): ...


def world_with(*phases):
    return world_after(automata(*(Member(phase=phase) for phase in phases), Automaton()))


@pytest.mark.parametrize("truth", [bool, np.bool_])
def test_every_node_of_the_class_is_tested_and_the_first_failure_is_blamed(truth):
    is_idle = every(Member)(lambda node: truth(node.phase == 0))
    assert is_idle.judge(world_with(0, 0)) is None
    assert is_idle.judge(world_with(0, 1, 1)) == Broken("", ("B",))


@pytest.mark.parametrize(("phases", "blamed"), [((1, 0), ("A", "B")), ((0, 1), ("B", "A"))])
def test_a_pair_is_tested_in_both_orders(phases, blamed):
    promise = every_pair(Member)(lambda one, other: one.phase <= other.phase)
    assert promise.judge(world_with(*phases)) == Broken("", blamed)


def test_a_node_is_not_paired_with_itself():
    assert every_pair(Member)(lambda one, other: one.phase != other.phase).judge(world_with(0, 1)) is None


def test_a_reason_is_a_violation():
    assert every(Member)(lambda node: "too early").judge(world_with(0)).reason == "too early"


@pytest.mark.parametrize(
    ("quantifier", "needed", "absent"), [(every, 1, "no node"), (every_pair, 2, "no two nodes")]
)
def test_a_promise_about_too_few_nodes_is_vacuous(quantifier, needed, absent):
    [probe] = needs_of(quantifier(Member)(lambda *nodes: True))
    assert probe.property.name == f"the model has {absent} of the class Member"
    assert probe.property.judge(world_with(*range(needed - 1))) is None
    assert probe.property.judge(world_with(*range(needed))) is not None


def test_the_name_and_the_text_come_from_the_relation():
    def _is_idle(node):
        """No node has started.

        Details.
        """

    promise = every(Member)(_is_idle)
    assert (promise.name, promise.promise) == ("is idle", "No node has started.")
    assert every(Member, name="rest")(_is_idle).name == "rest"


@pytest.mark.parametrize("quantifier", [every, every_pair])
@pytest.mark.parametrize("kind", [X, "Member", world_with])
def test_only_a_class_of_nodes_is_accepted(quantifier, kind):
    with pytest.raises(ModelError, match=rf"^{quantifier.__name__}\b.* takes a class of nodes"):
        quantifier(kind)
