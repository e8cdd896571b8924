"""The result of a predicate is cached for all states that agree on what it reads."""

import pytest
from attrs import frozen
from testkit.agreement import WAYS, assert_agree

from everyway import ModelError, Node, Protocol, System, always, choice, never, possible, volatile
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.gray_lamport import RM, TM, TwoPhase, states


def two_phase() -> System:
    return System(TwoPhase(3))


@always
def agrees(world):
    return not {RM.COMMITTED, RM.ABORTED} <= states(world)


@always
def is_quiet_when_all_is_done(world):
    return states(world) != {RM.COMMITTED} or len(world.in_flight()) < 6


@never
def aborts_when_all_are_prepared(world):
    return states(world) == {RM.PREPARED} and world["TM"].state is TM.ABORTED


@possible
def all_abort_while_the_manager_is_up(world):
    return states(world) == {RM.ABORTED} and world.is_up("TM")


@pytest.mark.slow
def test_a_predicate_may_read_more_in_a_few_states_that_are_found_late():
    looking_further = [
        is_quiet_when_all_is_done,
        aborts_when_all_are_prepared,
        all_abort_while_the_manager_is_up,
    ]
    assert_agree(two_phase, [agrees, *looking_further])


@frozen
class Clock(Node):
    """A clock whose hours wrap around, and which counts the rounds."""

    hour: int = volatile(0)
    rounds: int = volatile(0)

    @choice
    def strike(self):
        if self.rounds < 4:
            return self.become(hour=(self.hour + 1) % 3, rounds=self.rounds + (self.hour == 2))


@frozen
class Clocks(Protocol):
    def nodes(self):
        return {"A": Clock(), "B": Clock(), "C": Clock()}


@pytest.mark.parametrize("way", WAYS)
def test_fields_that_are_not_read_may_take_many_values(way):
    asked = []

    @always
    def not_all_at_noon(world):
        asked.append(world)
        return [clock.hour for clock in world] != [2, 2, 2]

    tables = TableSearch(System(Clocks()), [not_all_at_noon], **way).run()
    assert tables.statistics.states == 13**3
    assert len(asked) <= 3 * 27 + 3  # there are 27 combinations of hours; the rounds do not count


@always
def minds_the_end(world):
    if states(world) == {RM.COMMITTED}:
        raise ValueError("no end in sight")
    return True


@pytest.mark.parametrize("way", WAYS)
def test_an_exception_late_in_the_search_is_reported(way):
    with pytest.raises(ModelError, match="property 'minds the end' raised ValueError: no end in sight"):
        TableSearch(two_phase(), [minds_the_end], **way).run()
