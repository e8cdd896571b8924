"""The part of the state that kept growing is named, whichever engine stopped."""

import pytest
from testkit.agreement import WAYS
from testkit.counters import Counter, Flooding, Pair

from everyway import Limits, Map, System
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.growth.parts import growing_part
from everyway.models.gray_lamport import TwoPhase


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize(
    ("kind", "growing"),
    [
        (Counter, {"node A, field count", "node B, field count"}),
        (Flooding, {"messages from B to A", "messages from A to A"}),
    ],
)
def test_the_growing_part_of_the_state_is_named(way, kind, growing):
    tables = TableSearch(System(Pair(kind)), limits=Limits(max_states=200), **way).run()
    growth = tables.growth()
    assert growth.component in growing
    assert growth.values > 8
    assert "kept growing" in str(growth)


@pytest.mark.parametrize("way", WAYS)
def test_a_finite_space_reports_no_growth(way):
    assert TableSearch(System(TwoPhase(3)), **way).run().growth() is None


@pytest.mark.parametrize(
    ("value_at", "grows"),
    [
        (lambda step: step, True),
        (lambda step: "a" * step, True),
        (lambda step: Map({"log": (0,) * step}), True),
        (lambda step: min(step, 15), False),  # it has reached its limit in the first half
        (lambda step: max(0, step - 30), False),  # a status that is coded as a number
        (lambda step: Map({1: "ABCDEF"[step // 6], 2: "ABCDEF"[step % 6]}), False),
    ],
)
def test_only_a_part_with_ever_larger_values_is_said_to_grow(value_at, grows):
    growth = growing_part(("part", value_at(step), step >= 18) for step in range(36))
    assert (growth is not None) is grows
