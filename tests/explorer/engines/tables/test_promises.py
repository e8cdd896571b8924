"""A predicate is evaluated once for all states or steps that agree on what it reads."""

import pytest
from testkit.agreement import WAYS
from testkit.markets import market

from everyway import System, every_step, possible
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.gray_lamport import TwoPhase


@pytest.mark.slow
@pytest.mark.parametrize("way", WAYS)
def test_a_predicate_is_evaluated_once_for_all_states_with_equal_reads(way):
    asked = []

    def judge(world):
        asked.append(world)
        return world["R1"].state is not world["R2"].state or not world.is_up("TM")

    properties = [possible(judge, name="differ"), *TwoPhase(3).promises()]
    tables = TableSearch(System(TwoPhase(3)), properties, **way).run()
    assert tables.statistics.states == 288
    assert len(asked) <= 16  # it reads two managers, which have 4 states each


@pytest.mark.slow
def test_a_step_predicate_is_evaluated_once_for_all_steps_with_equal_reads():
    asked = []

    def judge(before, action, after):
        asked.append(action)
        return before["R1"].state == after["R1"].state or action.node == "R1"

    tables = TableSearch(System(TwoPhase(4)), [every_step(judge, name="alone")]).run()
    assert tables.statistics.transitions == 8_257
    assert len(set(asked)) <= len(asked) < 300


def test_the_values_of_each_part_are_reported():
    for way in WAYS:
        tables = TableSearch(market(network="fifo", losses=1)(), **way).run()
        assert tables.statistics.values == {
            "node A": 3,
            "node B": 2,
            "node C": 2,
            "faults left": 2,
            "partition": 1,
            "start": 1,
            "messages from A to B": 2,
            "messages from A to C": 2,
            "messages from B to A": 2,
            "messages from C to A": 2,
        }
