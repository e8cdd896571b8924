"""Which nodes are blamed for a violation."""

import pytest
from pings import trace_to

from everyway import broken
from everyway.invariants import always, never


@pytest.mark.parametrize("kind", [always, never])
def test_the_nodes_with_decisive_values_are_blamed(kind):
    def both(world):
        return world["B"].pings == 1 and world["C"].pings == 1

    predicate = both if kind is never else lambda world: not both(world)
    assert set(trace_to(predicate, kind=kind).guilty) == {"B", "C"}


def test_a_node_whose_earlier_states_do_not_help_is_not_blamed():
    trace = trace_to(lambda world: world["B"].pings < 1, kind=always)
    assert trace.guilty == ("B",)


def test_nodes_named_by_the_predicate_take_precedence():
    def blames(world):
        return broken("C is to blame", "C") if world["B"].pings else True

    trace = trace_to(blames, kind=always)
    assert trace.guilty == ("C",)
    assert trace.sentence == "C is to blame."


def test_without_a_decisive_value_the_nodes_read_are_blamed():
    trace = trace_to(lambda world: world["B"].pings + world["C"].pings < 0, kind=always)
    assert trace.guilty == ("B", "C")


@pytest.mark.parametrize(
    "select",
    [
        lambda world: world.live(kind=type(world["B"])),
        lambda world: world.nodes(kind=type(world["B"])),
        lambda world: world.states[1:],
    ],
)
def test_reads_are_recorded_through_any_method_of_the_world(select):
    trace = trace_to(lambda world: sum(node.pings for node in select(world)) < 0, kind=always)
    assert (trace.guilty, trace.read) == (("B", "C"), {"pings"})
