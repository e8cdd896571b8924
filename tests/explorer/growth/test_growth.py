"""The part of the state that kept growing is named, whichever engine stopped."""

import pytest
from testkit.agreement import WAYS
from testkit.counters import Counter, Flooding, Pair

from everyway import Limits, System
from everyway.explorer.engines.tables.search import TableSearch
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
