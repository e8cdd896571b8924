"""The result of a step property is cached for all actions that agree on what it reads."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Kind,
    Message,
    Node,
    NodeId,
    Outcome,
    Protocol,
    System,
    always,
    choice,
    every_step,
    volatile,
)
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.gray_lamport import TwoPhase


@every_step
def says_more_of_some(before, action, after):
    """Reads the message only after the decision, and the node only for deliveries."""
    if before["TM"] != after["TM"]:
        return True
    if "COMMITTED" in str(before["TM"]) and action.kind is Kind.DELIVERY:
        return action.node != "R2" or "COMMITTED" in str(after["R2"])
    return True


@every_step
def looks_at_nothing_at_first(before, action, after):
    """Reads the action late in the search, when results for other actions are already cached."""
    done = [name for name in ("R1", "R2", "R3") if "ABORTED" in str(after[name])]
    return len(done) < 3 or action.kind is Kind.CHOICE or action.node == "R3"


@pytest.mark.parametrize("prop", [says_more_of_some, looks_at_nothing_at_first], ids=lambda prop: prop.name)
def test_both_engines_agree_on_step_properties(prop):
    by_hand = one_search(TwoPhase(), [prop], engine="reference", symmetry=False).verdicts[0]
    for symmetry in (True, False):
        verdict = one_search(TwoPhase(), [prop], symmetry=symmetry).verdicts[0]
        assert (verdict.outcome, verdict.length) == (by_hand.outcome, by_hand.length)


def test_a_property_that_ignores_the_action_is_evaluated_once_per_pair_of_reads():
    asked = []

    @every_step
    def stays_decided(before, action, after):
        """The transaction manager never revokes its decision."""
        asked.append(action)
        return before["TM"].state is after["TM"].state or before["TM"].state.name == "INIT"

    search = TableSearch(System(TwoPhase(managers=4)), [stays_decided]).run()
    assert search.is_complete
    assert len(asked) < 10, "it can only see few pairs of states of one node"


class Call(Message): ...


@frozen
class Caller(Node):
    other: NodeId
    rest: int = volatile(0)

    @choice
    def go_on(self):
        if self.rest > 0:
            return self.become(rest=self.rest - 1)

    @choice
    def call(self):
        if self.rest == 0:
            return self.become(rest=-1).send(self.other, Call())


@frozen
class Calls(Protocol):
    """A calls at once and B only later, so the channel from B to A appears late in the search."""

    def nodes(self):
        return {"A": Caller("B"), "B": Caller("A", rest=2)}


@pytest.mark.parametrize(
    "one_at_a_time",
    [
        always(lambda world: len(world.in_flight()) < 2, name="in states"),
        every_step(lambda before, action, after: len(after.in_flight()) < 2, name="on steps"),
    ],
    ids=lambda prop: prop.name,
)
def test_cached_results_about_messages_are_dropped_when_a_new_channel_appears(one_at_a_time):
    verdict = one_search(Calls(), [one_at_a_time]).verdicts[0]
    assert (verdict.outcome, verdict.length) == (Outcome.VIOLATED, 4)
