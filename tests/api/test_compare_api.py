"""Two protocols are compared by what breaks one of them and not the other."""

import math

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, Steps, World, always, choice, compare, durable, on
from everyway.counterexamples.trace import Divergence
from everyway.reports.frontier_json import comparison_as_json


class Deposit(Message):
    pass


@frozen
class Account(Node):
    other: NodeId
    euros: int = durable(1)
    has_received: bool = durable(False)

    def __str__(self) -> str:
        return f"{self.euros} euros"

    @choice
    def transfer(self) -> Steps:
        if self.euros == 1:
            return self.become(euros=0).send(self.other, Deposit())

    @on(Deposit)
    def receive(self) -> Steps:
        if not self.has_received:
            return self.become(euros=self.euros + 1, has_received=True)


@frozen
class Trusting(Account):
    @on(Deposit)
    def receive(self) -> Steps:
        return self.become(euros=min(self.euros + 1, 3))


@always
def no_money_from_nowhere(world: World) -> bool:
    """There are never more than two euros."""
    return sum(account.euros for account in world.nodes(Account)) <= 2


class Transfer(Protocol):
    account = Account

    def nodes(self) -> dict[str, Node]:
        return {"ann": self.account("bob"), "bob": self.account("ann")}

    def promises(self) -> list[object]:
        return [no_money_from_nowhere]


class TrustingTransfer(Transfer):
    """Wrong: whatever arrives is paid in, also what came before."""

    variant = "trusting"
    account = Trusting


def test_a_variant_breaks_where_its_original_does_not() -> None:
    found = compare(Transfer, TrustingTransfer, within="10m", workers=1)
    assert found.names == ("transfer", "transfer (trusting)")
    first = found.differences[0]
    assert (first.promise, first.breaker) == ("no money from nowhere", 1)
    assert str(first.broken.combination) == "1 duplicate"
    assert first.states > 0
    assert first.parting == Divergence(4, "bob receives deposit from ann and ignores it")
    assert found.alike == found.undecided == ()
    (told,) = [one for one in comparison_as_json(found)["differences"] if one["broken_by"]["length"] == 4]
    assert told["broken_in"] == "transfer (trusting)"
    assert told["parting"] == {"step": 4, "instead": "bob receives deposit from ann and ignores it"}


def test_a_protocol_does_not_differ_from_itself() -> None:
    found = compare(Transfer, Transfer, within="10m", workers=1)
    assert found.differences == ()
    assert found.alike == ("no money from nowhere",)


def test_a_work_budget_ends_both_searches() -> None:
    found = compare(Transfer, Transfer, within=math.inf, max_work=0.03, workers=1)
    assert [frontier.ended_by for frontier in found.frontiers] == ["max_work", "max_work"]


def test_a_work_budget_also_limits_the_check_of_the_other_protocol(monkeypatch) -> None:
    monkeypatch.setattr("everyway.api.compare.STATES_PER_WORK", 2)
    found = compare(Transfer, TrustingTransfer, within=math.inf, max_work=0.5, workers=1)
    assert (found.differences, found.broken_in_one) == ((), ("no money from nowhere",))
